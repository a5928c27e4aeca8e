/**
 * Tests the web console when it is embedded in another page. In one test, that page also runs a broker. In the other,
 * the page imports the prebuilt console directly, without bundling it.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { startSite } from '../page/page.ts';
import { controlBrokers } from '../support/broker-control-node.ts';
import { until } from '../support/until.ts';

const dist = join(import.meta.dirname, '../../packages/console/dist/console');
const policy =
  "default-src 'none'; script-src 'self'; worker-src 'self'; connect-src 'self' ws://127.0.0.1:*; require-trusted-types-for 'script'; trusted-types lit-html";

const besideABroker = `
import { connect } from '@odradek/client';
import { defineConsole } from '@odradek/console';
import { startBroker } from '@odradek/web/broker';
const broker = await startBroker({
  name: 'embedded',
  worker: () => new Worker('./broker.worker.ts', { type: 'module' }),
});
defineConsole();
const element = document.createElement('odradek-console');
element.bus = await connect({ host: broker.clientHost, brokers: broker.bootstrap });
document.body.append(element);
`;

const withoutBuilding = `
const program = '/console/console.js';
const { openConsole } = await import(program);
app.open = (brokers) => void openConsole({ brokers });
`;

describe('the console in another page', () => {
  const brokers = controlBrokers();
  afterAll(() => brokers[Symbol.asyncDispose]());

  it('shows a broker that runs in the same page, and does not change the address of the page', async () => {
    await using site = await startSite({ code: besideABroker });
    await using opened = await site.open(
      policy.replace("; require-trusted-types-for 'script'", ''),
    );
    const { page } = opened;
    await page.getByRole('button', { name: 'Create topic' }).first().click();
    await page.getByLabel('Name').fill('here');
    await page.getByRole('button', { name: 'Create', exact: true }).click();
    await page.getByRole('link', { name: 'here' }).click();
    await page.getByRole('link', { name: 'Messages' }).click();
    await page.getByRole('button', { name: 'Send a record' }).click();
    await page.getByLabel('Value', { exact: true }).fill('no server');
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.locator('.sheet [role=row]').getByText('no server').waitFor();
    expect(new URL(page.url()).hash).toBe('');
    expect(opened.errors).toEqual([]);
  });

  it('loads as a single module without a build step', async () => {
    const { webSocket } = await brokers.start();
    const files = readdirSync(dist).map((name) => [
      `/console/${name}`,
      readFileSync(join(dist, name)),
    ]);
    await using site = await startSite({ code: withoutBuilding }, Object.fromEntries(files));
    await using opened = await site.open(policy);
    // `waitForFunction` would not work: it needs `eval` in the page, which the content policy forbids.
    await until(() => opened.page.evaluate<boolean>('app.open !== undefined'));
    await opened.page.evaluate(`app.open('${webSocket.host}:${webSocket.port}')`);
    await opened.page.getByText('No topics yet').waitFor();
    expect(opened.errors).toEqual([]);
  });
});
