/** Tests that a handler with `previous` can keep lists of issues by assignee, and never leaves an entry behind. */
import { Bus, topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { defineApp, type App, type HandledChange } from '@odradek/rooms/app';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { whileStopped } from '../testing/backups.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';

type HandlerContext = Parameters<NonNullable<App['handlers']>[number]['handle']>[1];

interface Issue {
  readonly to: string;
  readonly text?: string;
}
interface Deploy {
  readonly name?: string | null;
  readonly formerly?: string;
  readonly previous?: boolean;
  readonly attempts?: number;
  readonly timeoutMs?: number;
  readonly isNewer?: boolean;
  readonly retiredHandlers?: string[];
}

const STATE = 'odradek.rooms.app.state';
const SECRET = 'the secret text';

async function start(first: Deploy = {}, options: Partial<RoomsWorldOptions> = {}) {
  /** `ASSIGNEE:KEY`. */
  const lists = new Set<string>();
  /** `PREVIOUS>VALUE`. */
  const calls: string[] = [];
  const values: unknown[] = [];
  const plain: unknown[] = [];
  /** They run before and after the lists are changed. */
  const hooks = {
    before: (_: HandlerContext): unknown => undefined,
    after: (_: HandledChange<Issue>): unknown => undefined,
  };
  async function handle(write: HandledChange<Issue>, context: HandlerContext): Promise<void> {
    const { key, value, previous, isPreviousLost } = write;
    // `compact` writes there.
    if (write.room === 'b') return;
    await hooks.before(context);
    calls.push(`${isPreviousLost ? '?' : (previous?.to ?? '')}>${value?.to ?? ''}`);
    values.push(previous);
    if (isPreviousLost) for (const it of lists) if (it.endsWith(`:${key}`)) lists.delete(it);
    if (previous) lists.delete(`${previous.to}:${key}`);
    if (value) lists.add(`${value.to}:${key}`);
    await hooks.after(write);
  }
  const appOf = ({ name = 'lists', isNewer, retiredHandlers = [], ...more }: Deploy): App =>
    defineApp({
      topics: [
        topic('issues', {
          keep: 'latest',
          partitions: 1,
          ...(isNewer && {
            version: 2,
            migrate: { 2: (it: Issue) => ({ to: it.to.toUpperCase() }) },
          }),
        }),
      ],
      authenticate: () => undefined,
      rooms: { ':name': { read: () => true } },
      handlers: {
        plain: { topic: 'issues', handle: (write) => plain.push(write.value) },
        ...(name && { [name]: { topic: 'issues', previous: true, handle, ...more } as never }),
      },
      retiredHandlers,
    });
  const settings = { 'log.cleaner.backoff.ms': '500' };
  const world = await startBoard(appOf(first), { settings, ...options });
  const bus = new Bus(startClient(world.environment, 'admin', 'admin').cluster);
  const server = () => world.servers.find((it) => it.isReady)!.server!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const write = (key: string, value: Issue | null, author?: string) =>
    run(
      server()
        .room('a')
        .publish('issues', { key, value, ...(author && { author }) }),
    );
  return {
    ...{ world, bus, server, run, write, calls, values, plain, hooks },
    assign: (key: string, to: string) => write(key, { to }),
    async listed(): Promise<string> {
      await world.wait(15_000);
      return [...lists].toSorted().join();
    },
    failOn(...names: (string | undefined)[]): void {
      hooks.after = ({ value }) => names.includes(value?.to) && Promise.reject(new Error('broken'));
    },
    async deploy(next: Deploy, isKilled = false): Promise<void> {
      const node = world.servers[0]!;
      if (!isKilled) await run(node.server!.close());
      node.kill();
      node.app = appOf(next);
      node.start();
      await world.until(() => node.isReady);
    },
    async compact(): Promise<void> {
      const eager = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
      const { admin } = bus;
      await run(
        admin.alterConfig({ topic: 'issues' }, { ...eager, 'delete.retention.ms': '1000' }),
      );
      for (const _ of numbers(4)) {
        await run(server().room('b').publish('issues', { key: 'none', value: null }));
        await world.wait(2000);
      }
    },
    /** Whether the log of the state topic has the text. */
    async isKept(text: string): Promise<boolean> {
      await world.wait(15_000);
      const consumer = bus.newConsumer();
      await run(consumer.assign([{ topic: STATE, partition: 0 }]));
      consumer.seek({ topic: STATE, partition: 0 }, 0);
      const [end] = await run(bus.admin.listOffsets(STATE, 'latest'));
      let isFound = false;
      for (let next = 0; next < end!.offset;)
        for (const { value, offset } of (await run(consumer.poll()))!.records) {
          isFound ||= value !== null && utf8Decode(value).includes(text);
          next = offset + 1;
        }
      await run(consumer.close());
      return isFound;
    },
  };
}

describe('the previous row', () => {
  it('follows writes, deletions and Kafka programs, also through a restart', async () => {
    const { bus, run, assign, write, listed, calls, deploy } = await start();
    await assign('1', 'ann');
    await assign('1', 'bob');
    await listed();
    await deploy({});
    const [key, value] = [utf8Encode('a|1'), utf8Encode('{"to":"cat"}')];
    await run(bus.producer.send('issues', { key, value }));
    await write('1', null);
    await assign('1', 'dan');
    expect(await listed()).toBe('dan:1');
    expect(calls).toEqual(['>ann', 'ann>bob', 'bob>cat', 'cat>', '>dan']);
  });

  it('is the one that the handler was given, whatever compaction has removed since', async () => {
    const { assign, write, listed, calls, plain, deploy, compact } = await start();
    await assign('1', 'ann');
    await assign('2', 'ann');
    await listed();
    await deploy({ name: null });
    await assign('1', 'bob');
    await assign('1', 'cat');
    await write('2', null);
    await compact();
    const before = plain.length;
    await deploy({});
    expect(await listed()).toBe('cat:1');
    expect(calls.slice(2)).toEqual(['ann>cat', 'ann>']);
    expect(plain).toHaveLength(before);
  });

  it('includes the value of a call that a kill has cut off', async () => {
    const { world, assign, listed, calls, hooks, deploy, compact } = await start();
    await assign('1', 'ann');
    await listed();
    hooks.after = () => new Promise(() => {});
    await assign('1', 'bob');
    await world.until(() => calls.length === 2);
    await deploy({ name: null }, true);
    hooks.after = () => undefined;
    await assign('1', 'cat');
    await compact();
    await deploy({});
    expect(await listed()).toBe('cat:1');
    expect(calls).toContain('bob>cat');
  });

  it('stays the same in a retry, and includes the values of failed calls', async () => {
    const { world, assign, listed, calls, failOn } = await start();
    failOn('ann');
    await assign('1', 'ann');
    await world.until(() => calls.length === 2);
    await assign('1', 'bob');
    expect(await listed()).toBe('bob:1');
    expect(calls.slice(0, 3)).toEqual(['>ann', '>ann', 'ann>bob']);
  });

  it('is reported as lost after more failures than it has places for', async () => {
    const { assign, listed, calls, failOn } = await start({ attempts: 1 });
    const names = numbers(12).map(String);
    failOn(...names);
    for (const name of names) await assign('1', name);
    await assign('1', 'ann');
    await assign('1', 'bob');
    expect([await listed(), calls.slice(-2)]).toEqual(['bob:1', ['?>ann', 'ann>bob']]);
  });

  it('reaches the retry of a failed removal whose tombstone is gone', async () => {
    const { server, run, assign, write, listed, calls, failOn, compact } = await start({
      attempts: 1,
    });
    await assign('1', 'ann');
    failOn(undefined);
    await write('1', null);
    await listed();
    failOn();
    await compact();
    await listed();
    calls.length = 0;
    const failures = server().failures('lists');
    await run(failures.retry((await run(failures.list()))[0]!.id));
    await listed();
    expect(calls).toEqual(['ann>']);
  });

  it('does not return once its failure is discarded', async () => {
    const { server, run, assign, listed, calls, failOn } = await start({ attempts: 1 });
    failOn('bad');
    await assign('1', 'bad');
    await listed();
    const failures = server().failures('lists');
    await run(failures.discard((await run(failures.list()))[0]!.id));
    await assign('1', 'ann');
    expect([await listed(), calls]).toEqual(['ann:1', ['>bad', '?>ann']]);
  });

  it('is migrated, and goes to a renamed handler', async () => {
    const { assign, listed, calls, deploy } = await start();
    await assign('1', 'ann');
    await listed();
    await deploy({ isNewer: true, name: 'new', formerly: 'lists' });
    await assign('1', 'BOB');
    await listed();
    expect(calls).toEqual(['>ann', 'ANN>BOB']);
  });

  it('goes to the next owner', async () => {
    const { world, assign, listed, calls } = await start(
      {},
      { servers: 2, sharesPartitions: true },
    );
    for (const [at, node] of world.servers.entries()) {
      await assign('1', `user${at}`);
      await listed();
      node.kill();
      await listed();
      await assign('1', 'ann');
      expect([await listed(), calls.at(-1)]).toEqual(['ann:1', `user${at}>ann`]);
      node.start();
      await world.until(() => node.isReady);
    }
  });

  it('is null for a new handler, and lost for one that has run without it', async () => {
    const { assign, listed, calls, deploy, isKept } = await start({ name: null });
    await assign('1', 'ann');
    await deploy({});
    expect(await isKept('ann')).toBe(true);
    await deploy({ previous: false });
    expect(await isKept('"ann"')).toBe(false);
    await deploy({});
    await assign('1', 'bob');
    await assign('1', 'cat');
    expect([await listed(), calls]).toEqual(['cat:1', ['>ann', '?>bob', 'bob>cat']]);
  });

  it('is not kept for a retired handler', async () => {
    const { write, deploy, isKept } = await start();
    await write('1', { to: 'ann', text: SECRET });
    expect(await isKept(SECRET)).toBe(true);
    await deploy({ name: null, retiredHandlers: ['lists'] });
    expect(await isKept(SECRET)).toBe(false);
  });
});

describe('a call that goes on after its time', () => {
  async function startLate(then: (room: ReturnType<HandlerContext['room']>) => unknown = () => {}) {
    const started = await start({ timeoutMs: 1000 });
    const { hooks } = started;
    let resume = (): void => {};
    await started.assign('1', 'ann');
    await started.listed();
    hooks.before = async (context) => {
      const room = context.room('b');
      hooks.before = () => undefined;
      await new Promise<void>((resolve) => (resume = resolve));
      await then(room);
    };
    await started.assign('1', 'bob');
    expect(await started.listed()).toBe('bob:1');
    return { ...started, resume };
  }

  it.each([
    [{ to: 'ann' }, 'ann:1'],
    [null, ''],
  ])('is followed by another if the row has become %o', async (value, right) => {
    const { server, run, write, listed, resume } = await startLate();
    await write('1', value);
    await listed();
    resume();
    expect([await listed(), await run(server().failures('lists').list())]).toEqual([right, []]);
  });

  it('needs no other if the row is unchanged', async () => {
    const { listed, calls, resume } = await startLate();
    resume();
    expect([await listed(), calls]).toEqual(['bob:1', ['>ann', 'ann>bob', 'ann>bob']]);
  });

  it('cannot use the rooms of its context', async () => {
    const { server, run, listed, resume } = await startLate((room) =>
      room.publish('issues', { key: 'late', value: { to: 'bob' } }),
    );
    resume();
    await listed();
    expect(await run(server().room('b').read('issues'))).toEqual([]);
  });
});

it('gives the handler the rows of a topic that has gone back behind its progress', async () => {
  const { world, assign, write, listed, calls } = await start();
  for (const key of ['same', 'moved', 'removed']) await assign(key, 'ann');
  await listed();
  const { memory } = world.brokers[0]!.disk;
  const isRestored = ({ name }: { name: string }): boolean => !name.includes(`${STATE}-0/`);
  const files = new Map<string, Uint8Array>();
  await whileStopped(world, async () => {
    const volume = memory.mount();
    for (const { name } of (await volume.list('')).filter(isRestored))
      files.set(name, (await volume.readSmall(name))!);
    await volume.close();
  });
  await assign('moved', 'bob');
  await write('removed', null);
  await assign('new', 'bob');
  await listed();
  calls.length = 0;
  await whileStopped(world, async () => {
    const volume = memory.mount();
    for (const { name } of (await volume.list('')).filter(isRestored)) await volume.remove(name);
    for (const { store } of world.servers) store.lose();
    // The log of the state topic has grown since that clean stop.
    for (const [name, bytes] of files)
      if (!name.endsWith('.kafka_cleanshutdown')) await volume.replace(name, bytes);
    await volume.close();
  });
  expect(await listed()).toBe('ann:moved,ann:removed,ann:same');
  expect(calls.toSorted()).toEqual(['>ann', 'bob>', 'bob>ann']);
});

describe('a state topic that has gone back alone', () => {
  it('leaves no entry of a version that compaction has removed', async () => {
    const { world, assign, listed, calls, deploy, compact } = await start();
    await assign('moved', 'ann');
    await listed();
    const { memory } = world.brokers[0]!.disk;
    const isRestored = ({ name }: { name: string }): boolean => !name.includes('issues-0/');
    const files = new Map<string, Uint8Array>();
    await whileStopped(world, async () => {
      const volume = memory.mount();
      for (const { name } of (await volume.list('')).filter(isRestored))
        files.set(name, (await volume.readSmall(name))!);
      await volume.close();
    });
    await assign('moved', 'bob');
    expect(await listed()).toBe('bob:moved');
    await deploy({ name: null });
    await assign('moved', 'cat');
    await compact();
    await deploy({ name: null });
    calls.length = 0;
    await whileStopped(world, async () => {
      const volume = memory.mount();
      for (const { name } of (await volume.list('')).filter(isRestored)) await volume.remove(name);
      for (const [name, bytes] of files)
        if (!name.endsWith('.kafka_cleanshutdown')) await volume.replace(name, bytes);
      await volume.close();
    });
    await deploy({});
    expect(await listed()).toBe('cat:moved');
    await assign('moved', 'dan');
    expect([await listed(), calls]).toEqual(['dan:moved', ['?>cat', 'cat>dan']]);
  });

  it('is noticed without a store if it was copied into a new topic', async () => {
    const { world, bus, run, server, assign, listed, deploy, compact } = await start();
    await assign('moved', 'ann');
    await listed();
    const consumer = bus.newConsumer();
    await run(consumer.assign([{ topic: STATE, partition: 0 }]));
    consumer.seek({ topic: STATE, partition: 0 }, 0);
    const [end] = await run(bus.admin.listOffsets(STATE, 'latest'));
    const records = [...(await run(consumer.poll()))!.records];
    while (records.at(-1)!.offset + 1 < end!.offset)
      records.push(...(await run(consumer.poll()))!.records);
    await run(consumer.close());
    await assign('moved', 'bob');
    expect(await listed()).toBe('bob:moved');
    await deploy({ name: null });
    await assign('moved', 'cat');
    await compact();
    await run(server().close());
    await run(bus.admin.deleteTopic(STATE));
    await run(
      bus.admin.createTopic({
        name: STATE,
        partitions: 1,
        configs: { 'cleanup.policy': 'compact' },
      }),
    );
    for (const { key, value, headers } of records)
      await run(bus.producer.send(STATE, { key, value, headers }));
    world.servers[0]!.kill();
    world.servers[0]!.store.lose();
    await deploy({}, true);
    expect(await listed()).toBe('cat:moved');
  });
});

describe('an erasure', () => {
  type Started = Awaited<ReturnType<typeof start>>;
  const eraseAnn = ({ server }: Started) =>
    server().eraseAuthor('ann', { rows: { issues: 'erase' } });
  const CASES: Record<string, (started: Started) => Promise<() => Promise<unknown>>> = {
    'of the author': async (it) => () => eraseAnn(it),
    'of the room': async (it) => () => it.server().room('a').delete(),
    async 'of an author whose version compaction has removed'(it) {
      await it.write('1', { to: 'cat' }, 'bob');
      await it.compact();
      return () => eraseAnn(it);
    },
  };

  it.each(Object.keys(CASES))('%s takes it from a handler that is away', async (name) => {
    const started = await start();
    const { run, write, assign, listed, deploy, isKept, values, calls } = started;
    await write('1', { to: 'bob', text: SECRET }, 'ann');
    expect(await isKept(SECRET)).toBe(true);
    await deploy({ name: null });
    await run((await CASES[name]!(started))());
    expect(await isKept(SECRET)).toBe(false);
    await deploy({});
    await assign('1', 'dan');
    // The deletion of a room reaches `onErased` instead.
    if (name === 'of the room') await listed();
    else expect([await listed(), calls[1]![0]]).toEqual(['dan:1', '?']);
    expect(JSON.stringify(values)).not.toContain(SECRET);
  });

  it.each(['of the author', 'of the room'])(
    '%s leaves no copy that is stored while it runs',
    async (name) => {
      const started = await start();
      const { world, run, write, isKept, values } = started;
      const erase = await CASES[name]!(started);
      started.hooks.after = () => world.scheduler.sleep(5);
      const rows = numbers(100).map((key) => ({
        key: `${key}`,
        value: { to: 'bob', text: SECRET },
        author: 'ann',
      }));
      await write('first', { to: 'bob' });
      await run(Promise.all(rows.map((row) => started.server().room('a').publish('issues', row))));
      await world.until(() => values.length > 2);
      await run(erase());
      expect(values.length).toBeLessThan(rows.length);
      values.length = 0;
      expect(await isKept(SECRET)).toBe(false);
      expect(JSON.stringify(values)).not.toContain(SECRET);
    },
  );

  it('takes the version of another author that was waiting for the handler', async () => {
    const started = await start();
    const { world, run, write, hooks, isKept, values } = started;
    let resume = (): void => {};
    hooks.after = () => new Promise<void>((resolve) => (resume = resolve));
    await write('first', { to: 'bob' });
    await write('1', { to: 'bob', text: SECRET }, 'ann');
    await write('1', { to: 'cat', text: SECRET }, 'bob');
    await world.wait(1000);
    await run(eraseAnn(started));
    hooks.after = () => undefined;
    resume();
    expect(await started.listed()).toBe('bob:first');
    expect(JSON.stringify(values)).not.toContain(SECRET);
    expect(await isKept(SECRET)).toBe(false);
  });

  it('takes the versions of others that it takes from the topic, and replaced copies', async () => {
    const started = await start();
    const { run, write, listed, deploy, isKept } = started;
    await write('1', { to: 'bob', text: SECRET }, 'ann');
    await write('1', { to: 'cat', text: SECRET }, 'bob');
    await write('2', { to: 'cat', text: 'stays' }, 'bob');
    await listed();
    await deploy({ name: null });
    await run(eraseAnn(started));
    expect([await isKept(SECRET), await isKept('stays')]).toEqual([false, true]);
    await deploy({});
    expect(await listed()).toBe('cat:2');
  });
});

describe('the option', () => {
  const issues = topic<string, Issue>('issues', { keep: 'latest' });
  const base = { authenticate: () => undefined, rooms: { ':name': { read: () => true } } };

  it('types the previous value, only for a handler that asks for it', () => {
    defineApp({
      ...base,
      topics: { issues },
      handlers: {
        asks: {
          topic: 'issues',
          previous: true,
          handle: (write) => expectTypeOf(write.previous).toEqualTypeOf<Issue | null | undefined>(),
        },
        plain: {
          topic: 'issues',
          handle: (write) => expectTypeOf(write).not.toHaveProperty('previous'),
        },
      },
    });
  });

  it.each([
    [{ topic: 'events' }, 'needs a topic of rows'],
    [{ from: 'latest' }, 'must get all rows'],
    [{ previous: 'yes' }, 'true or false'],
  ])('refuses %o', (settings, message) => {
    const handler = { topic: 'issues', previous: true, handle() {}, ...settings } as never;
    const topics = [issues, topic('events', { keep: 'forever' })];
    expect(() => defineApp({ ...base, topics, handlers: { handler } })).toThrow(message);
  });
});
