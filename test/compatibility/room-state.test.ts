/** Servers go on with what their index or store has known of records that retention, compaction or an erasure has taken. */
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import * as rooms from 'odradek/rooms';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { startWorkerd } from '../edge/workerd.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './room-state/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

interface Write {
  readonly user: string;
  readonly room: string;
  readonly topic: string;
  readonly sequence: number;
  readonly offset: number;
  readonly key: string | null;
  readonly value: unknown;
}

interface Stored {
  readonly node: { readonly writes: readonly Write[]; readonly files: StoredFiles };
  readonly edge: { readonly writes: readonly Write[]; readonly statements: readonly string[] };
  readonly wallTimeMs: number;
}

/** The first has an index. */
const FIXTURES = ['c8019ccf', '98145086', '2050c415', 'c46ff575'].map((it) => `room-state-${it}`);
const OLD_FILE = /\/manifest|\.run/;

async function expectRemembered(port: number, writes: readonly Write[]): Promise<void> {
  const url = `ws://127.0.0.1:${port}/bus`;
  for (const user of ['ada', 'bob', 'eve']) {
    using page = await HandMadePage.signIn(url, user, 'tab');
    const own = writes.filter((write) => write.user === user);
    const answers = own.map(({ room, topic, sequence, key, value }) =>
      page.write(room, topic, { key, value, message: { sequence, isRepeated: true } }),
    );
    expect(await Promise.all(answers)).toMatchObject(own.map(({ offset }) => ({ offset })));
  }
  using page = await HandMadePage.signIn(url, 'ada');
  // Compaction has taken this offset, but the server knows that it was not this page's.
  page.request({ type: 'verify', room: 'team', topic: 'tasks', receipts: [[1, 5, Date.now()]] });
  expect(await page.next(['verified'])).toMatchObject({ lost: 1 });
  for (const room of new Set(writes.map((write) => write.room))) {
    const isKept = room === 'team';
    page.request({ type: 'check', room, topic: 'notes', after: { offset: 0, timestampMs: 0 } });
    const { verdict } = await page.next(['checked']);
    const records = [...(await page.follow(room, 'notes')), ...(await page.follow(room, 'tasks'))];
    expect([room, verdict, records.map(({ value }) => value)]).toEqual([
      room,
      isKept ? 'valid' : 'deleted',
      isKept ? [1001, 1003, 1004].map((sequence) => ({ sequence })) : [],
    ]);
  }
}

async function serve(server: {
  attach(site: Server): unknown;
}): Promise<Server & { port: number }> {
  const site = createServer();
  await once(site.listen(0, '127.0.0.1'), 'listening');
  server.attach(site);
  return Object.assign(site, { port: (site.address() as AddressInfo).port });
}

afterEach(() => void vi.restoreAllMocks());

describe.each(FIXTURES)('with the data of %s,', async (name) => {
  const { node, edge, wallTimeMs } = await storedData<Stored>(name);
  // Writes are remembered for 30 days.
  const { now } = Date;
  const agoMs = now() - wallTimeMs;

  it('a broker, a gateway and one with quotas know all writes and deletions', async () => {
    vi.spyOn(Date, 'now').mockImplementation(() => now() - agoMs);
    await using folder = await temporaryFolder();
    await unpack(node.files, folder.path);
    const optionsOf = (server: string) => ({
      app: appOf(rooms, server === 'sized'),
      dataDir: join(folder.path, server),
    });
    for (let start = 0; start < 2; start++) {
      await using broker = await startBroker({ ...optionsOf('broker'), port: 0 });
      await using gateway = await startGateway({
        ...optionsOf('gateway'),
        brokers: broker.brokers!,
      });
      await using sized = await startGateway({ ...optionsOf('sized'), brokers: broker.brokers! });
      for (const server of [broker, gateway, sized]) {
        await using site = await serve(server);
        await expectRemembered(site.port, node.writes);
      }
      expect(String(await readdir(folder.path, { recursive: true }))).not.toMatch(OLD_FILE);
    }
  });

  it.each([
    ['has lost its end', /^broker\/notes-0\/0+[1-9]|^broker\/\.kafka_clean/],
    ['is another one', /^broker\/[^~]/],
  ])('a broker forgets the writes if its log %s', async (_, lost) => {
    await using folder = await temporaryFolder();
    const left = Object.entries(node.files).filter(
      ([file]) => file.startsWith('broker') && !lost.test(file),
    );
    await unpack(Object.fromEntries(left), folder.path);
    await using broker = await startBroker({
      app: appOf(rooms),
      dataDir: join(folder.path, 'broker'),
    });
    await using site = await serve(broker);
    using page = await HandMadePage.signIn(`ws://127.0.0.1:${site.port}/bus`, 'ada', 'tab');
    await page.write('team', 'notes', { value: 1, message: { sequence: 1003, isRepeated: true } });
    expect(await page.follow('team', 'notes')).toMatchObject([{ value: 1 }]);
  });

  it('a Durable Object knows them, although it is killed', async () => {
    await using workerd = await startWorkerd({
      entry: new URL('room-state/worker.js', import.meta.url),
      objects: { TENANTS: 'Tenant' },
      variables: { STORED: { statements: edge.statements, agoMs } },
    });
    await expectRemembered(workerd.port, edge.writes);
    await workerd.restart();
    await expectRemembered(workerd.port, edge.writes);
    expect(await (await workerd.fetch('/dump')).text()).not.toMatch(OLD_FILE);
  });
});

it.each([
  ['after a clean stop', []],
  ['after a crash', ["DELETE FROM odradek_files WHERE name = '.kafka_cleanshutdown'"]],
])('a Durable Object that is full knows the writes of 2050c415 %s', async (_, changes) => {
  const { edge, wallTimeMs } = await storedData<Stored>('room-state-2050c415');
  const statements = [...edge.statements, ...changes];
  await using workerd = await startWorkerd({
    entry: new URL('room-state/worker.js', import.meta.url),
    objects: { TENANTS: 'Tenant' },
    variables: { STORED: { statements, agoMs: Date.now() - wallTimeMs, isFull: true } },
  });
  await expectRemembered(workerd.port, edge.writes);
});
