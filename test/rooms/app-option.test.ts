/** `--app` of `odradek up` and `odradek gateway`, with the built package. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import WebSocket from 'ws';
import { READER } from '../readme/run-block.ts';
import { COMMAND } from '../support/broker-process.ts';
import { freePortsInARow } from '../support/free-port.ts';
import { until } from '../support/until.ts';
import { HandMadePage, opened } from './hosting/hand-made-page.ts';
import { startServerProcess } from './hosting/server-process.ts';

const INSTALLED = join(READER, 'node_modules/odradek/dist/bin/odradek.cjs');
const APP = `defineApp({
  topics: [topic('messages')],
  authenticate: (request) => ({ id: request.headers.get('cookie').slice('user='.length) }),
  rooms: { lobby: { read: () => true, write: { messages: () => true } } },
})`;
const FILES = {
  'app.mjs': `import { defineApp, topic } from 'odradek/rooms'; await 0; export default ${APP};`,
  'app.cjs': `const { defineApp, topic } = require('odradek/rooms'); module.exports = Object.assign({}, { app: ${APP} });`,
  'empty.mjs': 'export default {};',
  'throws.mjs': 'throw new Error("no database");',
  'enum.ts': 'enum Role { Owner }',
};
const folder = mkdtempSync(join(READER, 'app-'));
for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
afterAll(() => rmSync(folder, { recursive: true }));

interface Addresses {
  readonly kafka: string;
  readonly rooms: string;
  readonly websocket?: string;
  readonly brokers: readonly Addresses[];
}

const start = (command: string, args: string) =>
  startServerProcess<Addresses>(folder, [command, ...args.split(' '), '--json']);

async function expectOneRoom(urls: readonly string[]): Promise<void> {
  const pages = await Promise.all(urls.map((url) => HandMadePage.signIn(url, 'ann')));
  const seen = await Promise.all(pages.map((page) => page.follow('lobby', 'messages')));
  for (const [value, page] of pages.entries()) await page.write('lobby', 'messages', { value });
  await until(() => seen.every(({ length }) => length === urls.length));
  for (const records of seen)
    expect(records).toMatchObject(urls.map((_, value) => ({ value, author: 'ann' })));
  for (const url of urls)
    await expect(opened(new WebSocket(url.replace('/bus', '/kafka')))).rejects.toThrow('404');
}

it('serves the same rooms on a broker and on a gateway, and nothing else', async () => {
  await using broker = await start(INSTALLED, 'up --app app.mjs -p 0 --http-port 0 -d data');
  await using gateway = await start(
    COMMAND,
    `gateway --app app.cjs -b ${broker.printed.kafka} --http-port 0 -d index`,
  );
  expect([broker.printed.websocket, gateway.printed.websocket]).toEqual([undefined, undefined]);
  await expectOneRoom([broker.printed.rooms, gateway.printed.rooms]);
  expect([await gateway.stop(), await broker.stop()]).toEqual([0, 0]);
  expect(readdirSync(join(folder, 'index/~derived/rooms'))).not.toEqual([]);
});

it('gives the app to each broker of a cluster', async () => {
  const port = await freePortsInARow(6);
  await using cluster = await start(
    COMMAND,
    `up --app app.mjs --brokers 3 --memory -p ${port} --http-port ${port + 3}`,
  );
  await expectOneRoom(cluster.printed.brokers.map(({ rooms }) => rooms));
  expect(await cluster.stop()).toBe(0);
});

it.each([
  ['missing.mjs', 'there is no file'],
  ['empty.mjs', 'must export the result of defineApp'],
  ['throws.mjs', 'cannot be loaded: Error: no database'],
  ['enum.ts', 'Compile it to JavaScript'],
])('explains why it cannot use %s', async (file, words) => {
  await expect(start(COMMAND, `up --memory -p 0 --http-port 0 --app ${file}`)).rejects.toThrow(
    new RegExp(`^exit code 2: odradek: --app: .*${words}`),
  );
});
