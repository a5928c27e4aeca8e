/** Tests that a handler can keep a copy of rooms right, through retries, erasures, renames and rollbacks. */
import { Admin, topic } from '@odradek/client';
import { defineApp, type App, type HandledWrite, type Handler } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

type Settings = Partial<Handler<string, unknown>>;
interface Deploy extends Settings {
  readonly name?: string | null;
  readonly isNewer?: boolean;
  readonly retiredHandlers?: string[];
}

async function start(keep: 'forever' | 'latest', first: Deploy = {}, servers = 1) {
  const index = new Map<string, HandledWrite<unknown>>();
  const calls: unknown[] = [];
  /** Gets each value, or the type of an erasure, before the index does. */
  const hooks = { before: (_: unknown): unknown => undefined };
  const indexer: Handler<string, unknown> = {
    topic: 'notes',
    async handle(write) {
      await hooks.before(write.value);
      calls.push(write.value);
      const id = `${write.room}|${keep === 'latest' ? write.key : write.eventId}`;
      if (write.type === 'removed') index.delete(id);
      else index.set(id, write);
    },
    async onErased({ type, room, author }) {
      await hooks.before(type);
      calls.push(type);
      for (const [id, it] of index)
        if (it.room === room && (type === 'room' || it.owner === author)) index.delete(id);
    },
  };
  const appOf = ({ name = 'search', isNewer, retiredHandlers = [], ...settings }: Deploy): App =>
    defineApp({
      topics: [
        topic('notes', {
          keep,
          partitions: 1,
          ...(isNewer && { version: 2, migrate: { 2: (it: unknown) => it } }),
        }),
      ],
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: { ':name': { read: () => true, write: { notes: () => true } } },
      handlers: name === null ? {} : { [name]: { ...indexer, ...settings } },
      retiredHandlers,
    });
  const world = await startBoard(appOf(first), { servers });
  const server = (at = 0) => world.servers[at]!.server!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const metric = (name: string): unknown =>
    Object(
      server()
        .metrics()
        .find((it) => it.name === `odradek_rooms_handler_${name}`)?.samples[0],
    ).value;
  const write = (
    value: unknown,
    {
      room = 'a',
      at = 0,
      ...more
    }: { room?: string; at?: number; key?: string; author?: string } = {},
  ) =>
    run(
      server(at)
        .room(room)
        .publish('notes', { value, ...more }),
    );
  return {
    ...{ world, server, run, calls, hooks, metric, write },
    failOn(...values: unknown[]) {
      hooks.before = (value) => values.includes(value) && Promise.reject(new Error('broken'));
    },
    async indexed() {
      await world.until(() => metric('lag_records') === 0);
      return Array.from(index.values(), ({ value }) => String(value))
        .toSorted()
        .join();
    },
    async retryAll(name = 'search') {
      const failures = server().failures(name);
      for (const { id } of await run(failures.list())) await run(failures.retry(id));
    },
    async deploy(next: Deploy, at = 0) {
      const node = world.servers[at]!;
      await run(node.server!.close());
      node.kill();
      node.app = appOf(next);
      node.start();
      await world.until(() => node.isReady);
    },
  };
}

describe('a search index', () => {
  it('follows edits, removals, erasures and deletions', async () => {
    const { server, run, write, indexed } = await start('forever');
    const room = server().room('a');
    await run(room.edit('notes', await write('draft', { author: 'ann' }), 'edited'));
    await run(room.remove('notes', await write('removed')));
    await write('kept', { author: 'bob' });
    await write('other', { room: 'b' });
    expect(await indexed()).toBe('edited,kept,other');
    await run(server().eraseAuthor('ann'));
    await run(server().room('b').delete());
    await write('later', { author: 'ann' });
    expect(await indexed()).toBe('kept,later');
  });

  it('hears which event was removed, although the log has lost it since', async () => {
    const { world, server, run, write, indexed, calls, deploy } = await start('forever');
    const page = new ClientPage(world, 'ann');
    const front = page.front();
    await page.lead();
    await run(front.room('a').publish('notes', { key: 'k', value: 'of a page' }));
    await write('of the server');
    await world.until(() => calls.length === 2);
    await deploy({ name: null });
    const room = server().room('a');
    const events = await run(room.read('notes'));
    for (const event of events) await run(room.remove('notes', event));
    const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
    await run(
      admin.deleteRecords([{ topic: 'notes', partition: 0, offset: events[1]!.offset + 1 }]),
    );
    await deploy({});
    expect(await indexed()).toBe('');
  });

  it.each([
    [{}, ['row', 'row', 'author']],
    [{ onErased: undefined }, ['row']],
  ])('keeps a row that an erasure keeps, with %o', async (settings, expected) => {
    const { server, run, write, indexed, calls } = await start('latest', settings);
    await write('row', { key: 'k', author: 'ann' });
    await indexed();
    await run(server().eraseAuthor('ann', { rows: { notes: 'keep' } }));
    expect([await indexed(), calls]).toEqual(['row', expected]);
  });

  it('takes no step back after an automatic retry, even on the next server', async () => {
    const { world, write, indexed, calls, hooks, metric, deploy, failOn } = await start('latest', {
      attempts: 1,
    });
    hooks.before = () => Promise.reject(Object.assign(new Error('down'), { retriable: true }));
    for (const value of [1, 2, 3]) await write(value, { key: 'k' });
    await world.wait(10_000);
    expect([metric('lag_records'), metric('failures')]).toEqual([3, 0]);
    expect(metric('lag_seconds')).toBeCloseTo(10, 0);
    await deploy({ name: null });
    failOn();
    await deploy({});
    expect([await indexed(), calls, metric('lag_seconds')]).toEqual(['3', [3, 3, 3], 0]);
  });

  it('gets the present state when failures are retried', async () => {
    const { server, run, write, indexed, failOn, retryAll, metric } = await start('forever', {
      attempts: 1,
    });
    const room = server().room('a');
    failOn('old', 'removed', 'erased', 'room');
    await run(room.edit('notes', await write('old'), 'new'));
    await run(room.remove('notes', await write('removed')));
    await write('erased', { author: 'ann' });
    await write('deleted', { room: 'b' });
    await indexed();
    await run(server().eraseAuthor('ann'));
    await run(server().room('b').delete());
    await write('since', { room: 'b' });
    expect([await indexed(), metric('failures')]).toEqual(['deleted,new,since', 4]);
    failOn();
    await retryAll();
    expect([await indexed(), await run(server().failures('search').list())]).toEqual([
      'new,since',
      [],
    ]);
  });

  it('is corrected if a removal overtakes a retry', async () => {
    const { world, server, write, indexed, failOn, hooks, retryAll } = await start('latest', {
      attempts: 1,
    });
    failOn('old');
    await write('old', { key: 'k' });
    await indexed();
    hooks.before = async (value) => {
      if (value === null) return;
      await server().room('a').publish('notes', { key: 'k', value: null });
      await world.scheduler.sleep(1000);
    };
    await retryAll();
    expect(await indexed()).toBe('');
  });
});

describe('a renamed handler', () => {
  async function withBacklog() {
    const started = await start('latest', { name: 'old', attempts: 1 });
    const { write, failOn, indexed, deploy } = started;
    failOn('failed');
    await write('failed', { key: 'f' });
    await indexed();
    failOn();
    await deploy({ name: null });
    for (const key of ['x', 'y']) await write(key, { key });
    return started;
  }

  it('goes on where its former name has stopped', async () => {
    const { deploy, indexed, retryAll, calls } = await withBacklog();
    await deploy({ formerly: 'old', from: 'earliest' });
    await indexed();
    await retryAll();
    expect(calls).toEqual(['x', 'y', 'failed']);
  });

  it('reports the backlog, and takes it over later without a repeat or a step back', async () => {
    const { deploy, indexed, write, calls, metric } = await withBacklog();
    await deploy({});
    expect(metric('abandoned_records')).toBe(3);
    await write('y2', { key: 'y' });
    await write('z', { key: 'z' });
    await indexed();
    for (const next of [{ formerly: 'old' }, { formerly: 'old' }, {}]) {
      await deploy(next);
      expect([await indexed(), metric('abandoned_records'), metric('failures')]).toEqual([
        'x,y2,z',
        0,
        1,
      ]);
    }
    expect(calls).toEqual(['y2', 'z', 'x', 'y2']);
  });

  it('can dismiss the backlog', async () => {
    const { deploy, indexed, metric } = await withBacklog();
    await deploy({ retiredHandlers: ['old'] });
    await deploy({});
    expect([await indexed(), metric('abandoned_records')]).toEqual(['', 0]);
  });
});

describe('a write of a newer version', () => {
  async function rolledBack() {
    const started = await start('forever', {}, 2);
    await started.deploy({ name: null, isNewer: true }, 1);
    await started.write('new', { at: 1 });
    await started.write('behind');
    return started;
  }

  it('holds up only its room, costs nothing meanwhile, and ends with the room', async () => {
    const { world, server, run, write, calls, metric, indexed } = await rolledBack();
    await write('other', { room: 'b' });
    await world.wait(5000);
    expect([calls, metric('outdated_rooms'), metric('lag_records')]).toEqual([['other'], 1, 2]);
    expect(await run(server().suspension.isIdle())).toBe(true);
    await run(server().room('a').delete());
    expect([await indexed(), metric('outdated_rooms')]).toEqual(['other', 0]);
  });

  it('goes to a newer server although the older one is busy', async () => {
    const { world, write, calls, deploy, failOn } = await rolledBack();
    failOn('busy');
    await write('busy', { room: 'b' });
    await deploy({ isNewer: true }, 1);
    await world.until(() => calls.length === 2, 5000);
    expect(calls).toEqual(['new', 'behind']);
  });

  it('becomes a failure when its room fills the queue', async () => {
    const { world, server, run, write, calls, deploy, retryAll } = await rolledBack();
    await run(
      Promise.all(numbers(1000).map((value) => server().room('a').publish('notes', { value }))),
    );
    await write('other', { room: 'b' });
    await world.until(() => calls.length === 1002, 70_000);
    await expect(retryAll()).rejects.toThrow('version 2');
    await deploy({ isNewer: true });
    await retryAll();
    expect(calls.at(-1)).toBe('new');
  });
});
