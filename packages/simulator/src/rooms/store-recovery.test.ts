/** Tests that a store recovers by itself, and that its troubles stop neither readers nor other topics. */
import { Bus, topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';

const archive = topic('archive', { keep: 'latest', partitions: 1 });
const chat = topic('chat', { keep: 'forever', partitions: 1 });

async function start(options: Partial<RoomsWorldOptions> = {}) {
  const handled: unknown[] = [];
  const base = {
    topics: [archive, chat],
    authenticate: () => ({ id: 'ann' }),
    rooms: { ':name': { read: () => true } },
  };
  const handlers = {
    index: { topic: 'archive', handle: ({ key }: { key: unknown }) => void handled.push(key) },
  };
  const world = await startBoard(defineApp(base), options);
  const node = world.servers[0]!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const room = () => node.server!.room('a');
  const put = (key: number | string, text = ''): Promise<unknown> =>
    room().publish(archive, { key: `${key}`, value: { text } });
  const restart = (): void => {
    node.kill();
    node.app = defineApp({ ...base, handlers });
    node.start();
  };
  async function chatWorks(): Promise<void> {
    await run(room().publish(chat, { value: 'hello' }));
    expect((await run(room().read(chat))).at(-1)?.value).toBe('hello');
  }
  async function pageOn(name: string) {
    const page = new ClientPage(world, 'ann');
    const front = page.front().room(name);
    await page.lead();
    return front;
  }
  return { world, node, run, room, put, restart, chatWorks, pageOn, handled };
}

it('builds a store again whose files are removed, without waiting for the next record', async () => {
  const { world, node, run, room, put } = await start();
  await run(Promise.all(numbers(100).map((key) => put(key))));
  node.store.removeFiles();
  const { scheduler } = world;
  const isLate = scheduler.sleep(3000).then(() => 'late');
  expect(await run(Promise.race([room().read(archive), isLate]))).toHaveLength(100);
  node.store.removeFiles();
  for (const key of numbers(50, 100)) await run(put(key));
  expect(await run(room().count(archive))).toBe(150);
});

describe('other topics do not wait', () => {
  it('for a store that is slow to open, or fails to, and a new handler misses no write', async () => {
    // With peers, a call rejects after two minutes even while its store is being opened.
    const { world, node, run, room, put, restart, chatWorks, handled } = await start({
      sharesPartitions: false,
    });
    await run(put('old'));
    let isFull = true;
    node.store.beforeOpen = async (name) => {
      if (name !== 'archive-0') return;
      await world.scheduler.sleep(5000);
      if (isFull) throw new Error('the simulated disk is full');
    };
    restart();
    await chatWorks();
    const waiting = put('new');
    // This is longer than a write may otherwise take.
    await world.wait(130_000);
    expect(node.isReady).toBe(false);
    isFull = false;
    await run(waiting);
    await world.until(() => node.isReady && handled.length > 0);
    expect(handled).toEqual(['new']);
    expect(await run(room().count(archive))).toBe(2);
  });

  it('for a rebuild, and a page that comes meanwhile gets all rows', async () => {
    const { world, node, run, put, restart, chatWorks, pageOn } = await start();
    for (const key of numbers(40)) await run(put(key, 'x'.repeat(50_000)));
    node.store.lose();
    // The rebuild cannot end while its store is not written.
    node.store.failingWrites = Infinity;
    restart();
    await chatWorks();
    const rows = (await pageOn('a')).rows(archive);
    const seen = watched(rows);
    await world.wait(2000);
    expect([node.isReady, seen().isReady]).toEqual([false, false]);
    node.store.failingWrites = 0;
    await world.until(() => seen().isReady);
    expect(numbers(40).filter((key) => rows.get(`${key}`) === undefined)).toEqual([]);
  });

  it('for one large batch of a Kafka program, which goes into the store in steps', async () => {
    const { world, node, run, room } = await start();
    const bus = new Bus(startClient(world.environment, 'import', 'import').cluster);
    const written: number[] = [];
    const table = node.store.tables.get('archive-0')!;
    const write = table.write.bind(table);
    table.write = (puts) => {
      const all = [...puts];
      written.push(all.length);
      return write(all);
    };
    const value = { text: '' };
    await run(Promise.all(numbers(2000).map((n) => bus.send(archive, { key: `a|${n}`, value }))));
    expect(await run(room().count(archive))).toBe(2000);
    // Each step uses up the little memory that a simulated store has, so no write has more than one step.
    expect(Math.max(...written)).toBeLessThan(500);
  });
});

describe('a full disk stops writers, but not readers', () => {
  it('of the store', async () => {
    const { world, node, run, room, put, chatWorks } = await start();
    node.store.failingWrites = Infinity;
    let count = 0;
    const writing = (async () => {
      for (; count < 100; count++) await put(count, 'x'.repeat(500));
    })();
    await world.wait(70_000);
    expect(count).toBeLessThan(100);
    expect(await run(room().count(archive))).toBe(count);
    expect(await run(node.server!.writeProblems())).toContain(
      'writes to archive-0 wait: its store cannot be written, and has no memory left',
    );
    node.store.failingWrites = 0;
    await run(writing);
    await chatWorks();
  });

  it('of the log', async () => {
    const { world, run, room, put, pageOn } = await start({ servers: 0, inBrokers: true });
    await run(Promise.all([put('before'), room().publish(chat, { value: 'before' })]));
    const { disk } = world.brokers[0]!;
    disk.limit(0);
    const writing = Promise.all([put('after'), room().publish(chat, { value: 'after' })]);
    await world.wait(70_000);
    expect(await run(room().count(archive))).toBe(1);
    expect(await run(room().read(chat))).toHaveLength(1);
    const seen = watched((await pageOn('a')).timeline(chat));
    await world.until(() => seen().messages.length === 1);
    disk.removeLimit();
    await run(writing);
    await world.until(() => seen().messages.length === 2);
  });
});

describe('a write that is given up says what it has waited for', () => {
  it('if the disk of the store is full', async () => {
    const { node, run, put } = await start();
    node.store.failingWrites = Infinity;
    const writing = (async () => {
      for (const key of numbers(100)) await put(key, 'x'.repeat(500));
    })();
    await expect(run(writing)).rejects.toMatchObject({
      name: 'OutcomeUnknown',
      message: expect.stringContaining('its store cannot be written'),
      cause: { message: 'the simulated disk is full' },
    });
  });

  it('if the disk of the log is full, also behind another write', async () => {
    const { world, run, put } = await start({ servers: 0, inBrokers: true });
    await run(put('before'));
    world.brokers[0]!.disk.limit(0);
    const outcomes = await run(Promise.allSettled([put('k'), put('k')]));
    const messages = outcomes.map((it) => it.status === 'rejected' && it.reason.message);
    const namesDisk = expect.stringMatching(/space|full/);
    expect(messages).toEqual([namesDisk, namesDisk]);
  });
});
