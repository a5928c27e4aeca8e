import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Endpoint } from '@odradek/ports';
import { controlBrokers } from '../support/broker-control-node.ts';
import type { ControlledBroker } from '../support/broker-control.ts';
import type { BundledApp, Outcome } from './bundled-app.ts';
import { startSite } from './page.ts';
import type { OpenPage, Site } from './page.ts';

declare const app: BundledApp;

const dist = join(import.meta.dirname, '../../packages/web/dist');
const policy = "default-src 'none'; script-src 'self'; connect-src 'self' ws://127.0.0.1:*";
const FIRST_LOAD = ['/client-core.js', '/client.js'];

describe('the built bundle client.js', () => {
  const brokers = controlBrokers({ 'odradek.websocket.allowed.origins': 'http://127.0.0.1:*' });
  let broker: ControlledBroker;
  let site: Site;
  beforeAll(async () => {
    broker = await brokers.start();
    const files = readdirSync(dist).map((name) => [`/${name}`, readFileSync(join(dist, name))]);
    site = await startSite('./bundled-application.ts', Object.fromEntries(files));
  });
  afterAll(async () => {
    await site[Symbol.asyncDispose]();
    await brokers[Symbol.asyncDispose]();
  });

  const loaded = ({ requested }: OpenPage): readonly string[] =>
    requested.filter((path) => path.startsWith('/client')).toSorted();

  it('sends and reads without loading further files', async () => {
    await using opened = await site.open(policy);
    expect(await sendAndRead(opened, broker.webSocket, 'plain')).toEqual({
      read: [1, 2, 3],
      state: undefined,
    });
    expect(loaded(opened)).toEqual(FIRST_LOAD);
    expect(opened.errors).toEqual([]);
  });

  it('loads the code for groups when a consumer joins a group', async () => {
    await using opened = await site.open(policy);
    expect(await sendAndRead(opened, broker.webSocket, 'shared', 'workers')).toEqual({
      read: [1, 2, 3],
      state: { member: 'stable' },
    });
    expect(loaded(opened)).toEqual(['/client-consumer-group.js', '/client-core.js', '/client.js']);
    expect(opened.errors).toEqual([]);
  });

  it('repeats the download of the code for groups when the page was offline', async () => {
    await using opened = await site.open(policy);
    let failures = 2;
    await opened.page.route('**/client-consumer-group.js', (route) =>
      failures-- > 0 ? route.abort('internetdisconnected') : route.continue(),
    );
    expect(await sendAndRead(opened, broker.webSocket, 'later', 'patient')).toEqual({
      read: [1, 2, 3],
      state: { member: 'stable' },
    });
    expect(failures).toBeLessThan(0);
    expect(opened.errors).toEqual([]);
  });
});

const sendAndRead = (
  { page }: OpenPage,
  bootstrap: Endpoint,
  topic: string,
  group?: string,
): Promise<Outcome> =>
  page.evaluate(([to, name, groupId]) => app.sendAndRead(to, name, groupId), [
    bootstrap,
    topic,
    group,
  ] as const);
