/** Drives examples/edge in Chromium, with the built package. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { assemble } from '../../packages/cli/src/commands/new/assemble.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import { expectLimitedAttempts } from '../support/limited-attempts.ts';
import { ACCESS } from '../support/template-access.ts';
import { startWorkerd } from './workerd.ts';

const ROOT = join(import.meta.dirname, '../..');
/** In this folder, the import `odradek` finds the built package. */
const FOLDER = join(ROOT, '.cache/reader/edge');
const PASSWORD = 'the password of cy';

async function signInAsCy(page: Page, password: string): Promise<void> {
  await page.getByLabel('Name').fill('cy');
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

const shows = (page: Page, id: string, text: string): Promise<void> =>
  expect.poll(() => page.locator(`#${id}`).textContent()).toBe(text);

it('runs a chat and a poll for each team', async () => {
  rmSync(FOLDER, { recursive: true, force: true });
  assemble(join(ROOT, 'examples'), 'edge', FOLDER);
  const [entryPoints, outdir] = [[join(FOLDER, 'src/page.js')], join(FOLDER, 'public/dist')];
  await build({ entryPoints, outdir, bundle: true, splitting: true, format: 'esm' });
  await using workerd = await startWorkerd({
    entry: join(FOLDER, 'src/worker.js'),
    usesPackage: true,
    objects: { TENANTS: 'Tenant' },
    variables: {
      TEAMS: ['acme', 'globex'],
      USERS_GLOBEX: `cy:${PASSWORD}`,
      SECRET: 'a secret that only these tests know',
    },
    assets: join(FOLDER, 'public'),
  });
  const { port } = workerd;
  const browser = sharedChromium();
  onTestFinished(() => browser.close());
  const open = async (team: string, user: string): Promise<Page> => {
    const page = await patientPage(browser);
    await page.goto(`http://${team}.localhost:${port}/?user=${user}`);
    if (team === 'globex') await signInAsCy(page, PASSWORD);
    await shows(page, 'status', `${user} is online`);
    return page;
  };
  const ada = await open('acme', 'ada');
  await shows(ada, 'members', 'ada');
  const [bob, cy] = [await open('acme', 'bob'), await open('globex', 'cy')];
  await shows(ada, 'members', 'ada, bob');

  await bob.getByLabel('Message').fill('<b>hello</b>');
  await bob.getByText('Send').click();
  await shows(ada, 'log', 'bob: <b>hello</b>');
  const ask = async (page: Page, seconds: number): Promise<void> => {
    await page.getByLabel('Question').fill('Lunch?');
    await page.getByLabel('Seconds').fill(String(seconds));
    await page.getByRole('button', { name: 'Ask' }).click();
  };
  await ask(ada, 3600);
  await bob.locator('#yes').click();
  await shows(ada, 'result', 'Lunch? 1 yes, 0 no (open)');
  await ask(cy, 1);
  await shows(cy, 'result', 'Lunch? 0 yes, 0 no (closed)');
  await shows(cy, 'log', '');

  await cy.evaluate("localStorage.setItem('token of cy', 'expired')");
  await cy.reload();
  await cy.getByLabel('Message').fill('kept');
  await cy.getByText('Send').click();
  await signInAsCy(cy, 'not the password');
  await shows(cy, 'problem', 'The name or the password is wrong.');
  await cy.getByText('1 unsent').waitFor();
  await signInAsCy(cy, PASSWORD);
  await shows(cy, 'status', 'cy is online');
  await shows(cy, 'log', 'cy: kept');

  const statusOf = async (path: string, init?: RequestInit): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, init)).status;
  expect([await statusOf('/healthz'), await statusOf('/readyz')]).toEqual([200, 200]);
  const headers = { origin: 'https://acme.example.org' };
  expect(await statusOf('/token', { method: 'POST', body: 'ada', headers })).toBe(403);

  const token = await cy.evaluate<string>("localStorage.getItem('token of cy')");
  const atAcme = connect({ rooms: `ws://127.0.0.1:${port}/bus`, credentials: async () => token });
  await expect(atAcme).rejects.toMatchObject({ name: 'AuthenticationFailed' });
});

it('limits the wrong passwords of each client', async () => {
  assemble(join(ROOT, 'examples'), 'edge', FOLDER);
  await using workerd = await startWorkerd({
    entry: join(FOLDER, 'src/worker.js'),
    usesPackage: true,
    objects: { TENANTS: 'Tenant' },
    variables: { TEAMS: ['acme'], USERS_ACME: `cy:${PASSWORD}`, SECRET: ACCESS.SECRET },
  });
  await expectLimitedAttempts(`${workerd.url}/token`, `cy:${PASSWORD}`, 'cf-connecting-ip');
});
