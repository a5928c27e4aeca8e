/** Tests an app's named handlers. */
import { Admin, topic } from '@odradek/client';
import { seeds } from '@odradek/ports/testing';
import {
  defineApp,
  type AnyTopic,
  type App,
  type HandledWrite,
  type Handler,
} from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../seeded-random.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';

const notes = topic('notes', { keep: 'forever', partitions: 2 });
const newer = topic('notes', {
  keep: 'forever',
  partitions: 2,
  version: 2,
  migrate: { 2: (it: unknown) => it },
});
type Settings = Partial<Handler<string, unknown>>;

const appOf = (settings: Settings | undefined, events: AnyTopic = notes): App =>
  defineApp({
    topics: [events],
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
    handlers: settings ? { mail: { topic: 'notes', handle() {}, ...settings } } : {},
  });

async function start(settings: Settings = {}, options: Partial<RoomsWorldOptions> = {}) {
  const calls: HandledWrite<unknown>[] = [];
  const recording: Settings = {
    ...settings,
    handle: (write, context) => (calls.push(write), settings.handle?.(write, context)),
  };
  const world = await startBoard(appOf(recording), { servers: 2, ...options });
  const server = (at = 0) => world.servers[at]!.server!;
  return {
    ...{ world, server, calls, recording },
    values: (): unknown[] => calls.map(({ value }) => value),
    write: (room: string, value: unknown, at = 0) =>
      world.result(server(at).room(room).publish('notes', { value })),
    async deploy(at: number, app: App) {
      const node = world.servers[at]!;
      await world.result(node.server!.close());
      node.kill();
      node.app = app;
      node.start();
      await world.until(() => node.isReady);
    },
  };
}

const never = new Promise(() => {});

describe('a handler', () => {
  it('gets each write and change once on two servers, no mark, and is silent when idle', async () => {
    const { world, server, calls, write } = await start();
    const room = server().room('a');
    const { offset } = await write('a', 1);
    await world.result(room.edit(notes, { offset }, 2));
    await world.result(room.remove(notes, { offset }));
    await world.until(() => calls.length === 3);
    await world.result(room.delete());
    await world.wait(5000);
    expect(calls).toMatchObject([
      { type: 'written', room: 'a', offset, value: 1 },
      { type: 'edited', offset, value: 2, headers: [] },
      { type: 'removed', offset, value: null },
    ]);
    const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
    const end = () => world.result(admin.listOffsets('odradek.rooms.app.state', 'latest'));
    const before = await end();
    await world.wait(60_000);
    expect(await end()).toEqual(before);
    expect(await world.result(server().suspension.isIdle())).toBe(true);
  });

  it.each(['unread', 'unfinished'])(
    'reports %s writes that retention has removed',
    async (kind) => {
      const { world, server, calls, write, deploy, recording, values } = await start(
        {
          handle: ({ value }) =>
            value === 'lost' ? Promise.reject(new Error('no mail')) : undefined,
        },
        { servers: 1 },
      );
      if (kind === 'unread') await deploy(0, appOf(undefined));
      await write('a', 'lost');
      if (kind !== 'unread') await world.until(() => calls.length > 0);
      if (kind === 'unfinished') await deploy(0, appOf(undefined));
      const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
      await world.result(
        admin.deleteRecords(await world.result(admin.listOffsets('notes', 'latest'))),
      );
      await deploy(0, appOf(recording));
      await write('a', 'next');
      await world.until(() => values().includes('next'));
      const logged = JSON.stringify(world.trace.lastLines(world.servers[0]!.machine, 200));
      expect(logged).toContain('a handler has missed records');
      const failures = server().failures('mail');
      const [failure, ...others] = await world.result(failures.list());
      expect([failure, others]).toMatchObject([
        { room: '', error: expect.stringContaining('retention has removed') },
        [],
      ]);
      await expect(world.result(failures.retry(failure!.id))).rejects.toThrow('discard it');
      expect(await world.result(failures.discard(failure!.id))).toBe(true);
    },
  );

  it('reports no loss to a new handler that begins with what retention has left', async () => {
    const { world, server, write, deploy, recording, values } = await start({}, { servers: 1 });
    await write('a', 'expired');
    const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
    await world.result(
      admin.deleteRecords(await world.result(admin.listOffsets('notes', 'latest'))),
    );
    const handlers = {
      sms: { topic: 'notes', handle() {}, ...recording, from: 'earliest' as const },
    };
    await deploy(
      0,
      defineApp({
        topics: [notes],
        authenticate: () => undefined,
        rooms: { ':name': { read: () => true } },
        handlers,
      }),
    );
    await write('a', 'next');
    await world.until(() => values().includes('next'));
    expect(await world.result(server().failures('sms').list())).toEqual([]);
  });

  it('repeats a failing write while other rooms go on, and then sets it aside', async () => {
    let isBroken = true;
    const { world, server, calls, values, write } = await start({
      ...{ attempts: 3, timeoutMs: 1000 },
      handle({ value }, { attempt }) {
        if (value !== 'bad' || !isBroken) return undefined;
        if (attempt === 2) return never;
        throw new Error('no mail today');
      },
    });
    await write('a', 'bad');
    await write('a', 'behind');
    for (const room of ['b', 'c', 'd']) await write(room, 'other');
    await world.until(() => values().includes('behind'));
    expect(values()).toEqual(['bad', 'other', 'other', 'other', 'bad', 'bad', 'behind']);
    const { id } = calls[0]!;
    const failures = server(1).failures('mail');
    expect(await world.result(failures.list())).toMatchObject([
      { id, room: 'a', error: 'no mail today' },
    ]);
    await expect(world.result(failures.retry(id))).rejects.toThrow('no mail today');
    isBroken = false;
    expect(await world.result(failures.retry(id))).toBe(true);
    expect(new Set(calls.filter(({ value }) => value === 'bad').map((it) => it.id))).toEqual(
      new Set([id]),
    );
    expect([await world.result(failures.list()), await world.result(failures.discard(id))]).toEqual(
      [[], false],
    );
  });

  it('goes on at once when its broker is killed in the middle of a call, and starts again', async () => {
    const { world, calls, write } = await start(
      { handle: () => (calls.length === 1 ? never : undefined) },
      { servers: 0, inBrokers: true },
    );
    await write('a', 1);
    await world.until(() => calls.length === 1);
    world.brokers[0]!.kill();
    world.brokers[0]!.start();
    await world.until(() => world.servers[0]!.isReady);
    await world.until(() => calls.length === 2, 200);
    expect(calls[1]).toEqual(calls[0]);
  });

  it('begins at the end, repeats nothing after a stop, and works off a backlog', async () => {
    const { world, server, calls, recording, values, write, deploy } = await start(
      {},
      { servers: 1, app: appOf(undefined) },
    );
    await write('a', 'before');
    await deploy(0, appOf(recording));
    await write('a', 'after');
    await world.until(() => calls.length === 1);
    await deploy(0, appOf(undefined));
    await world.result(
      Promise.all(numbers(2500).map((value) => server().room('a').publish(notes, { value }))),
    );
    await deploy(0, appOf(recording));
    await world.until(() => calls.length > 2500, 1000);
    expect(values()).toEqual(['after', ...numbers(2500)]);
  });

  it('leaves a write of a newer version to a newer server', async () => {
    const { world, server, values, recording, write, deploy } = await start();
    await deploy(1, appOf(undefined, newer));
    await write('a', 'old');
    await world.result(server(1).room('a').publish(newer, { value: 'new' }));
    await write('a', 'behind');
    await world.wait(30_000);
    expect(values()).toEqual(['old']);
    await deploy(1, appOf(recording, newer));
    await world.until(() => values().length === 3, 1000);
    expect(values()).toEqual(['old', 'new', 'behind']);
  });

  it('does not get what was erased while it waited', async () => {
    const { world, server, values, write } = await start({
      handle: ({ value }, { attempt }) =>
        value === 'first' && attempt < 3 && Promise.reject(new Error('later')),
    });
    await write('a', 'first');
    await world.result(server().room('a').publish(notes, { value: 'secret', author: 'ann' }));
    await write('a', 'last');
    await world.result(server().eraseAuthor('ann'));
    await world.until(() => values().includes('last'));
    expect(values()).not.toContain('secret');
  });

  it.each(seeds(1))(
    'misses nothing, and keeps the order of each room, while servers are killed (seed %i)',
    async (seed) => {
      const random = new SeededRandom(seed, 'handlers');
      const done = new Map<string, number>();
      const { world, calls, write } = await start(
        {
          async handle({ room, value }) {
            if (Number(value) > (done.get(room) ?? 0) + 1)
              world.violate(`${room} has skipped a write`);
            await world.scheduler.sleep(random.waitAround(50));
            if (random.happens(0.05)) throw new Error('try again');
            done.set(room, Math.max(Number(value), done.get(room) ?? 0));
          },
        },
        { seed, servers: 3 },
      );
      const rooms = ['a', 'b', 'c', 'd'];
      for (const value of numbers(30)) {
        await world.until(() => world.servers.every(({ isReady }) => isReady));
        for (const room of rooms) await write(room, value + 1, value % 3);
        if (value % 5 > 0) continue;
        const node = random.pick(world.servers);
        node.kill();
        node.start();
      }
      await world.until(() => rooms.every((room) => done.get(room) === 30));
      expect(new Set(calls.map(({ id }) => id)).size).toBe(120);
    },
  );

  it.each([{ topic: 'nope' }, { attempts: 0 }, { retries: 1 }, { handle: 1 }])(
    'is refused with %o',
    (settings) => {
      expect(() => appOf(settings as Settings)).toThrow('handlers.mail');
    },
  );
});
