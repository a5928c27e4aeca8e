/** Tests all that names a room, except pages, on the first of three servers that share the partitions. */
import { OutcomeUnknown, topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { RoomError, mutation } from '@odradek/rooms';
import { defineApp, type App, type Handler, type LimitOptions } from '@odradek/rooms/app';
import { RoomOperator } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { TestStream, outcomeOf } from '../testing/stream-world.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { WirePage } from '../testing/wire-page.ts';
import { startClient } from '../workload/client-host.ts';
import type { ServerNode } from './server-node.ts';

const events = topic('events', { keep: 'forever', partitions: 6 });
const cards = topic<string, { n: number }>('cards', { keep: 'latest', partitions: 3 });
const add = mutation('add', {
  topic: cards,
  async run(tx) {
    const n = ((await tx.get('sum'))?.n ?? 0) + 1;
    await tx.set('sum', { n });
    return n;
  },
});
const ROOMS = numbers(12).map((number) => `team/${number}`);
const yes = (): boolean => true;

interface Settings {
  readonly handlers?: Record<string, Handler<string, unknown>>;
  readonly limits?: LimitOptions;
}

const appOf = (settings: Settings): App =>
  defineApp({
    topics: [events, cards],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: ({ id }) => id !== 'eve',
        write: { events: yes },
        mutations: [add],
        streams: { create: yes, delete: yes, fork: yes },
      },
    },
    ...settings,
  });

function figureOf({ server }: ServerNode, name: string): number {
  const family = server!.metrics().find((it) => it.name === `odradek_rooms_${name}`)!;
  return (family.samples[0] as { value: number }).value;
}

async function start(settings: Settings = {}, standbys = 0, linkBytesMax = Infinity) {
  const world = await startBoard(appOf(settings), {
    servers: 3,
    sharesPartitions: { standbys, linkBytesMax },
  });
  const [own, other] = world.servers as [ServerNode, ServerNode];
  const storesOf = ({ store }: ServerNode) =>
    [...store.tables.keys()].filter((it) => it.startsWith('events-'));
  const settle = () =>
    world.until(
      () =>
        world.servers.every((it) => it.isReady && figureOf(it, 'shares') === 2) &&
        world.servers.flatMap(storesOf).length === 6 * (standbys + 1),
    );
  await settle();
  const room = (name: string) => own.server!.room(name);
  return {
    ...{ world, own, other, room, settle, server: own.server! },
    run: <T>(promise: Promise<T>) => world.result(promise),
    inAll: <T>(work: (name: string, at: number) => Promise<T>) =>
      world.result(Promise.all(ROOMS.map(work))),
    valuesIn: async (name: string) =>
      (await room(name).read(events, { last: 1000 })).map(({ value }) => value),
    stream: (name: string, user = 'ann') => new TestStream(world, name, { user }),
    async deploy(node: ServerNode, next: Settings) {
      await world.result(node.stop());
      node.app = appOf(next);
      node.start();
      await world.until(() => node.isReady);
    },
  };
}

describe('server code', () => {
  it('reads and changes all rooms, and gets the usual errors', async () => {
    const { own, room, inAll, valuesIn } = await start();
    await inAll(async (name) => {
      const here = room(name);
      const [a, b, c] = await Promise.all(
        [1, 2, 3].map((value) => here.publish(events, { value })),
      );
      expect([await here.edit(events, a!, 'new'), await here.remove(events, b!)]).toEqual([
        true,
        true,
      ]);
      expect(await here.erase(events, c!)).toEqual({ isFound: true, isErased: true });
      expect(await valuesIn(name)).toEqual(['new']);
      await expect(here.update(cards, 'sum', { n: 5 })).rejects.toThrow(RoomError);
      await Promise.all([here.mutate(add, undefined), here.update(cards, 'sum', { n: 5 })]);
      expect(await here.query(cards)).toMatchObject([{ key: 'sum', value: { n: 5 } }]);
      expect((await here.preload(cards, { user: { id: 'ann' } })).records).toHaveLength(1);
      await expect(here.count(cards, { user: { id: 'eve' } })).rejects.toMatchObject({
        errorName: 'NotAllowed',
      });
      expect(await here.delete()).toEqual({ isErased: true });
      expect(await here.get(cards, 'sum')).toBeUndefined();
    });
    expect(figureOf(own, 'visits_total')).toBe(0);
  });

  it.each(['dies', 'freezes', 'stops', 'loses its link'])(
    'writes once and in order while an owner %s',
    async (fault) => {
      const { world, other, room, run, inAll, valuesIn } = await start();
      const process = other.process!;
      const writes: Promise<unknown>[] = [];
      let mend: (() => unknown) | undefined;
      for (const value of numbers(16)) {
        for (const name of ROOMS)
          writes.push(
            room(name).publish(events, { value }),
            room(name)
              .mutate(add, undefined)
              .then((it) => expect(it.value).toBe(value + 1)),
          );
        await world.wait(4);
        if (value !== 10) continue;
        if (fault === 'dies') other.kill();
        else if (fault === 'stops') writes.push(other.stop());
        else if (fault === 'loses its link') mend = world.network.cut([['s1', 's2']]);
        else {
          world.scheduler.pause(process);
          mend = () => world.scheduler.resume(process);
        }
      }
      await world.wait(15_000);
      mend?.();
      await run(Promise.all(writes));
      await world.wait(5000);
      await inAll(async (name) => {
        expect(await valuesIn(name)).toEqual(numbers(16));
        expect((await room(name).get(cards, 'sum'))!.value.n).toBe(16);
      });
    },
  );

  it('writes once and in order though its links have no room for all', async () => {
    const { world, own, room, run, inAll, valuesIn } = await start({}, 0, 700_000);
    const values = numbers(2).map((number) => `${number}`.repeat(300_000));
    await inAll(async (name) => {
      for (const value of values) await room(name).publish(events, { value });
    });
    expect(JSON.stringify(world.trace.lastLines(own.machine))).toContain('this one held most');
    expect(figureOf(own, 'peer_failures_total')).toBe(0);
    for (const name of ROOMS) expect(await run(valuesIn(name))).toEqual(values);
  });

  it('does itself what it cannot send, in the same order', async () => {
    const { own, room, inAll } = await start();
    const unlisted = mutation('unlisted', { topic: cards, run: add.run });
    const user = { id: 'ann', may: yes };
    await inAll(async (name) => {
      const calls = [add, unlisted, add, add].map((it, at) =>
        room(name).mutate(it, undefined, at === 2 ? { user } : {}),
      );
      expect((await Promise.all(calls)).map(({ value }) => value)).toEqual([1, 2, 3, 4]);
    });
    expect(figureOf(own, 'visits_total')).toBeGreaterThan(0);
  });

  it('goes on without a server that is cut off, whose own calls are rejected', async () => {
    const { world, room, run, inAll } = await start();
    await inAll((name) => room(name).publish(events, { value: 1, author: 'ann' }));
    world.network.cut([
      ['s1', 's2'],
      ['s1', 's3'],
    ]);
    const callsOf = ({ server }: ServerNode): Promise<unknown>[] => [
      Promise.all(ROOMS.map((it) => server!.room(it).publish(cards, { key: 'a', value: null }))),
      server!.eraseAuthor('ann'),
      server!.listRooms('events'),
    ];
    const rejected = callsOf(world.servers[0]!).map((it) =>
      expect(it).rejects.toThrow(OutcomeUnknown),
    );
    await run(Promise.all([...rejected, ...callsOf(world.servers[1]!)]));
  });
});

describe('a handler', () => {
  it('misses nothing when an owner dies, and any server retries its failures', async () => {
    const seen = new Set<string>();
    let isBroken = true;
    const handle: Handler<string, unknown>['handle'] = (write) => {
      if (write.value === 1 && isBroken) throw new TypeError('broken');
      seen.add(`${write.room} ${write.value}`);
    };
    const { world, own, other, server, room, run, inAll } = await start(
      { handlers: { mail: { topic: 'events', handle, attempts: 1 } } },
      1,
    );
    for (const value of numbers(3)) {
      await inAll((name) => room(name).publish(events, { value }));
      if (value === 1) other.kill();
    }
    await world.until(
      () => seen.size === 2 * ROOMS.length && figureOf(own, 'handler_failures') === ROOMS.length,
    );
    const failures = server.failures('mail');
    const failed = await run(failures.list());
    await inAll((_, at) => expect(failures.retry(failed[at]!.id)).rejects.toThrow(TypeError));
    isBroken = false;
    await inAll((_, at) => failures.retry(failed[at]!.id));
    expect([seen.size, await run(failures.list())]).toEqual([3 * ROOMS.length, []]);
  });

  it('gets all partitions if only one server has it, and hands all over to its heir', async () => {
    const seen: unknown[] = [];
    const mail: Handler<string, unknown> = {
      topic: 'events',
      handle: ({ value }) => seen.push(value),
    };
    const { world, own, room, inAll, deploy } = await start();
    const say = (value: string) => inAll((name) => room(name).publish(events, { value }));
    await say('before');
    await deploy(own, { handlers: { mail } });
    await say('first');
    await world.until(() => seen.length >= ROOMS.length);
    await deploy(own, {});
    await say('backlog');
    await deploy(own, { handlers: { post: { ...mail, formerly: 'mail' } } });
    await world.until(() => seen.length >= 2 * ROOMS.length);
    expect(seen).toEqual(['first', 'backlog'].flatMap((it) => ROOMS.map(() => it)));
  });
});

it.each(['plans', 'writes'])(
  'erases an author everywhere, though an owner dies while it %s',
  async (phase) => {
    const { world, other, server, room, run, inAll, valuesIn } = await start({}, 1);
    await inAll(async (name) => {
      for (const author of ['bob', 'ann']) {
        await room(name).publish(events, { value: author, author });
        await room(name).mutate(add, undefined, { user: { id: author } });
      }
    });
    await expect(run(server.eraseAuthor('ann'))).rejects.toMatchObject({
      name: 'UnclearOwnership',
    });
    const unerased = new Set<unknown>();
    for (const node of world.servers)
      for (const [name, table] of node.store.tables) {
        if (node === other || !name.startsWith('cards-')) continue;
        const erase = table.erase.bind(table);
        unerased.add(table);
        table.erase = () => erase().then(() => void unerased.delete(table));
      }
    let asked = 0;
    const erased = server.eraseAuthor('ann', {
      rows: { cards: ({ value }) => (asked++, { value: { n: (value as { n: number }).n - 1 } }) },
    });
    await world.until(() => asked > 0);
    if (phase === 'writes') while (!(await inAll(valuesIn)).some(({ length }) => length === 1));
    other.kill();
    expect(await run(erased)).toMatchObject({
      records: 2 * ROOMS.length,
      remaining: [{ until: expect.stringContaining(`server ${other.machine} answers`) }],
    });
    expect(unerased.size).toBe(0);
    await inAll(async (name) => {
      expect(await valuesIn(name)).toEqual(['bob']);
      expect(await room(name).get(cards, 'sum')).toMatchObject({ author: null, value: { n: 1 } });
    });
  },
);

describe('a stream', () => {
  it('keeps its waiting readers and its producers when an owner dies', async () => {
    const { world, other, stream, run, inAll } = await start();
    await inAll((name) => stream(name).create([0]));
    await inAll(async (name) =>
      expect(await outcomeOf(stream(name, 'eve').read())).toBe('NotAllowed'),
    );
    const reads = Promise.all(ROOMS.map((name) => stream(name).read('now', 60_000)));
    await world.wait(1000);
    const producer = { id: 'p', epoch: 0, sequence: 0 };
    const appends = ROOMS.map((name) => stream(name).append([1], { producer }));
    await run(Promise.race(appends));
    other.kill();
    await run(Promise.all(appends));
    expect((await run(reads)).map(({ values }) => values)).toEqual(ROOMS.map(() => [1]));
    await inAll(async (name) => expect(await stream(name).readAll()).toEqual([0, 1]));
  });

  it('has forks on other servers, and goes when they have expired', async () => {
    const { world, other, server, stream, run, inAll } = await start();
    await run(stream('team/source').create([1, 2]));
    await inAll((name) => stream(name).fork('team/source', { ttlSeconds: 30 }));
    await inAll((name) => stream(name).append([name]));
    await run(stream('team/source').delete());
    await inAll(async (name) => expect(await stream(name).readAll()).toEqual([1, 2, name]));
    expect(world.servers.map((it) => figureOf(it, 'visits_total'))).toEqual([0, 0, 0]);
    other.kill();
    await world.wait(90_000);
    expect((await run(server.listRooms('events'))).rooms).toEqual([]);
  });
});

it('shows an operator all rooms, and a page once', async () => {
  const { world, other, server, run } = await start();
  const operator = new RoomOperator(startClient(world.environment, 'cli', 'cli').cluster, 'app');
  const page = await WirePage.open(world, 'ann');
  for (const name of ROOMS) await page.answer(page.write(name, 'events', name));
  expect(await run(operator.user('ann'))).toMatchObject({
    connectionCount: 1,
    connections: [{ writtenCount: ROOMS.length }],
  });
  for (const name of ROOMS) {
    expect((await run(operator.describe(name))).topics).toMatchObject([{ count: 1 }]);
    expect((await run(operator.records(name, 'events', { count: 5 }))).records).toHaveLength(1);
  }
  expect((await run(operator.list({ count: 100 }))).rooms).toHaveLength(ROOMS.length);
  const first = await run(server.listRooms('events', { count: 2 }));
  other.kill();
  const rest = await run(server.listRooms('events', { after: first.next }));
  expect([...first.rooms, ...rest.rooms].map((it) => it.room).sort()).toEqual(ROOMS.toSorted());
});

it("counts a user's bytes on all servers", async () => {
  const { other, room, stream, run, inAll } = await start({
    limits: { user: { storedBytes: 4000 } },
  });
  const fill = async (): Promise<number> => {
    let count = 0;
    for (const name of ROOMS)
      if ((await run(outcomeOf(stream(name).create(['x'.repeat(1000)])))) === 'ok') count++;
    return count;
  };
  expect(await fill()).toBe(3);
  await inAll((name) => room(name).delete());
  other.kill();
  expect(await fill()).toBe(3);
});

it('keeps a user within the quota who writes to all servers at once', async () => {
  const { world, other, room, stream, inAll } = await start({
    limits: { user: { storedBytes: 4000 } },
  });
  const fill = async (): Promise<number> => {
    const value = 'x'.repeat(1000);
    const outcomes = await inAll((name) => outcomeOf(stream(name).create([value])));
    return outcomes.filter((it) => it === 'ok').length;
  };
  expect(await fill()).toBe(3);
  await inAll((name) => room(name).delete());
  expect(await fill()).toBe(3);
  await inAll((name) => room(name).delete());
  other.kill();
  await world.until(() => figureOf(world.servers[0]!, 'shares') === 3);
  expect(await fill()).toBe(3);
});

it('takes the changes of a bridge once, and tells it of a new owner', async () => {
  const { other, server, run, inAll, valuesIn } = await start();
  const port = server.bridgePort();
  const log = port.logOf('db');
  const change = (position: number, key: string | null) => ({
    ...{ position, key, transaction: `${position}`, value: utf8Encode(`{"n":${position}}`) },
    ...{ version: 1, author: null, isOfTable: key !== null, hasMore: false },
  });
  await inAll((name) => log.write(name, 'cards', [change(1, 'a'), change(2, 'b')]));
  await run(log.sync('events'));
  const restarts = port.restarts();
  const writes = ROOMS.flatMap((name) =>
    [1, 2, 3].map((n) => log.write(name, 'events', [change(n, null)])),
  );
  await run(Promise.race(writes));
  other.kill();
  await run(Promise.all(writes));
  expect(port.restarts()).toBeGreaterThan(restarts);
  await inAll(async (name) => {
    expect(await valuesIn(name)).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
    expect(await log.positionOf(name, 'events')).toBe(3);
    expect(await log.effectsOf(name, 'cards', [change(1, 'a'), change(3, 'b')])).toEqual([
      'none',
      'changed',
    ]);
  });
  const found: string[] = [];
  const list = async (): Promise<void> => {
    for await (const rows of log.rows('cards', 3))
      found.push(...rows.map((it) => it.room + it.key));
  };
  await run(list());
  expect(found.sort()).toEqual(ROOMS.flatMap((name) => [`${name}a`, `${name}b`]).sort());
});
