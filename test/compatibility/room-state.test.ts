/** Servers go on with what their index or store has known of records that retention, compaction or an erasure has taken. */
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { createServer } from 'node:http';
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
const FIXTURES = ['room-state-c8019ccf'];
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

afterEach(() => void vi.restoreAllMocks());

describe.each(FIXTURES)('with the data of %s, at the first start and the next,', async (name) => {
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
        await using site = createServer();
        await once(site.listen(0, '127.0.0.1'), 'listening');
        server.attach(site);
        await expectRemembered((site.address() as AddressInfo).port, node.writes);
      }
      expect(String(await readdir(folder.path, { recursive: true }))).not.toMatch(OLD_FILE);
    }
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
