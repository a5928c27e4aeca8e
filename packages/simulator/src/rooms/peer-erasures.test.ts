/** Tests for which servers' stores an erasure waits, and for how long. */
import { topic } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';
import type { ServerNode } from './server-node.ts';

const cards = topic('cards', { keep: 'latest', partitions: 3 });
const notes = topic('notes', { keep: 'latest', partitions: 3 });
const events = topic('events', { keep: 'forever', partitions: 3 });
const SECRET = 'the secret text';
const ROOMS = numbers(6).map((number) => `team/${number}`);
const app = defineApp({
  topics: [cards, notes, events],
  authenticate: () => undefined,
  rooms: { 'team/:id': { read: () => true } },
  handlers: {
    failing: {
      topic: 'events',
      attempts: 1,
      handle: ({ value }) => Promise.reject(new Error(String(value))),
    },
  },
});

const hasSecret = ({ store }: ServerNode): boolean =>
  [...store.tables.values()].some((table) =>
    table
      .scan({ from: '\u0001', to: '\ud7ff', count: 10_000 })
      .some(([, value]) => utf8Decode(value).includes(SECRET)),
  );

async function start(options: Partial<RoomsWorldOptions> = {}) {
  const world = await startBoard(app, {
    ...{ servers: 3, sharesPartitions: true, stores: { memoryBytes: 2 ** 20 } },
    ...options,
  });
  const [own, other] = [world.servers[0]!, world.servers.at(-1)!];
  const server = own.server!;
  const row = { key: 'a', value: SECRET, author: 'ann' };
  /** Any erasure makes the stores of peers write their buffers. */
  const writeStores = async (): Promise<void> => {
    await world.result(server.eraseAuthor('nobody'));
    if (other !== own) expect(hasSecret(other)).toBe(true);
  };
  const writeRows = async (): Promise<void> => {
    await world.result(Promise.all(ROOMS.map((name) => server.room(name).publish(cards, row))));
    await writeStores();
  };
  const deployToOther = async (): Promise<void> => {
    await world.result(other.stop());
    other.sharing = { build: 'second' };
    other.start();
    await world.until(() => other.isReady);
  };
  return { world, own, other, server, writeStores, writeRows, deployToOther };
}

type Started = Awaited<ReturnType<typeof start>>;

/** Each writes the secret, and returns the call that erases it. */
const ERASURES: Record<string, (started: Started) => Promise<() => Promise<unknown>>> = {
  async eraseAuthor({ server, writeRows }) {
    await writeRows();
    return () => server.eraseAuthor('ann');
  },
  async delete({ server, writeRows }) {
    await writeRows();
    return () => Promise.all(ROOMS.map((name) => server.room(name).delete()));
  },
  async erase({ world, server, writeStores }) {
    const room = server.room(ROOMS[0]!);
    await world.result(room.publish(events, { value: SECRET }));
    const [event] = await world.result(room.read(events));
    while ((await world.result(server.failures('failing').list())).length === 0)
      await world.wait(200);
    await writeStores();
    return () => room.erase(events, event!);
  },
};

/** Holds the disk of `other` for less time than a server needs to become unwell. */
async function expectWaitForOther(
  { world, other }: Started,
  erase: () => Promise<unknown>,
): Promise<void> {
  void world.scheduler.sleep(15_000).then(other.store.hang());
  await world.result(erase());
  expect(world.servers.filter(hasSecret).map(({ machine }) => machine)).toEqual([]);
}

describe.each(Object.keys(ERASURES))('%s', (name) => {
  it('waits for the store of a server of another release', async () => {
    const started = await start();
    await started.deployToOther();
    await expectWaitForOther(started, await ERASURES[name]!(started));
  });

  it('rejects while the disk of another release is full, also when it is repeated', async () => {
    const started = await start();
    const { world, other } = started;
    await started.deployToOther();
    const erase = await ERASURES[name]!(started);
    other.store.isFull = true;
    await expect(world.result(erase())).rejects.toThrow(/server s3 .*disk is full/);
    await expect(world.result(erase())).rejects.toThrow(/server s3 .*disk is full/);
    other.store.isFull = false;
    await world.result(erase());
    expect(hasSecret(other)).toBe(false);
  });

  it('rejects when it is repeated on a server without peers whose disk is full', async () => {
    const started = await start({ servers: 1, sharesPartitions: false });
    const { world, own } = started;
    const erase = await ERASURES[name]!(started);
    own.store.isFull = true;
    await expect(world.result(erase())).rejects.toThrow('disk is full');
    await expect(world.result(erase())).rejects.toThrow('disk is full');
  });

  it.each([false, true])(
    'rejects while the disk of the only server hangs, also when it is repeated (peers: %s)',
    async (sharesPartitions) => {
      const started = await start({ servers: 1, sharesPartitions });
      const { world, own } = started;
      const erase = await ERASURES[name]!(started);
      const mend = own.store.hang();
      for (let call = 0; call < 2; call++)
        await expect(world.result(erase())).rejects.toMatchObject({
          name: 'OutcomeUnknown',
          message: expect.stringMatching(/may still be in the store .*disk has not answered/),
        });
      mend();
      await world.result(erase());
      expect(hasSecret(own)).toBe(false);
    },
  );
});

describe('an erasure', () => {
  it('warns while the disk keeps a server without peers from opening its stores', async () => {
    const { world, own, writeRows } = await start({ servers: 1, sharesPartitions: false });
    await writeRows();
    own.kill();
    const mend = own.store.hang();
    own.start();
    await world.until(() => own.server !== undefined);
    const room = own.server!.room(ROOMS[0]!);
    const event = { offset: 0, timestampMs: 0 };
    const calls: Promise<unknown>[] = [];
    for (const erase of [
      () => own.server!.eraseAuthor('ann'),
      () => room.delete(),
      () => room.erase(events, event),
    ]) {
      calls.push(erase());
      await world.wait(65_000);
      const logged = JSON.stringify(world.trace.lastLines(own.machine, 500));
      expect(logged.match(/an erasure is not done/g)).toHaveLength(calls.length);
    }
    mend();
    await world.result(Promise.all(calls));
    expect(hasSecret(own)).toBe(false);
  });

  it('waits for the store of a server that is cut off from its peers', async () => {
    const started = await start();
    const { world, server, other } = started;
    await started.writeRows();
    world.network.cut([
      ['s3', 's1'],
      ['s3', 's2'],
    ]);
    const erase = (): Promise<unknown> => server.eraseAuthor('ann');
    while (!/no rooms/.test((await world.result(other.server!.writeProblems())).join()))
      await world.wait(200);
    expect(hasSecret(other)).toBe(true);
    await expectWaitForOther(started, erase);
  });

  it('rejects while the disk of a peer hangs', async () => {
    const { world, server, other, writeRows } = await start();
    await writeRows();
    const mend = other.store.hang();
    await expect(world.result(server.eraseAuthor('ann'))).rejects.toThrow(/server s3 .*disk/);
    mend();
    await world.result(server.eraseAuthor('ann'));
    expect(hasSecret(other)).toBe(false);
  });

  it('rejects if a server of another release lives, but is not done in two minutes', async () => {
    const { world, server, other, writeRows, deployToOther } = await start();
    await deployToOther();
    await writeRows();
    other.store.hang((name) => name.startsWith('cards'));
    await expect(world.result(server.eraseAuthor('ann'))).rejects.toThrow(
      /may still be in the store of the room server s3/,
    );
  });

  it.each([
    { end: 'dies', limitMs: 15_000 },
    { end: 'stops', limitMs: 1000 },
  ])('goes on without a server of another release that $end', async ({ end, limitMs }) => {
    const { world, server, other, writeRows, deployToOther } = await start();
    await deployToOther();
    await writeRows();
    if (end === 'dies') other.kill();
    else await world.result(other.stop());
    const startMs = world.scheduler.nowMs;
    await world.result(server.eraseAuthor('ann'));
    expect(world.scheduler.nowMs - startMs).toBeLessThan(limitMs);
  });

  it('of an author does not wait for the stores of the topics that it spares', async () => {
    const { world, server, writeRows, deployToOther } = await start();
    await deployToOther();
    await writeRows();
    await world.wait(10_000);
    for (const { store } of world.servers) store.hang((name) => name.startsWith('notes'));
    await world.result(server.eraseAuthor('ann', { except: ['notes'] }));
    expect(world.servers.some(hasSecret)).toBe(false);
  });
});
