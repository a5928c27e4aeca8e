/** Tests that a handler without `previous` is told when compaction has taken a deletion from it, and only then. */
import { Bus, topic } from '@odradek/client';
import { defineApp, type App } from '@odradek/rooms/app';
import { expect, it } from 'vitest';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

const EAGER = {
  'min.compaction.lag.ms': '0',
  'max.compaction.lag.ms': '500',
  'delete.retention.ms': '1000',
};

async function start() {
  const calls: string[] = [];
  const state = { isFailing: false };
  const handle = ({ key, value }: { key: string | null; value: unknown }): void => {
    if (state.isFailing) throw new Error('no index');
    calls.push(`${key}=${String(value)}`);
  };
  const appOf = (name?: string): App =>
    defineApp({
      topics: [topic('issues', { keep: 'latest', partitions: 1 })],
      authenticate: () => undefined,
      rooms: { ':name': { read: () => true } },
      handlers: name ? { [name]: { topic: 'issues', from: 'earliest', handle } } : {},
    });
  const settings = { 'log.cleaner.backoff.ms': '500' };
  const world = await startBoard(appOf('index'), { settings });
  const node = world.servers[0]!;
  const { admin } = new Bus(startClient(world.environment, 'admin', 'admin').cluster);
  const write = (key: string, value: number | null) =>
    world.result(node.server!.room('a').publish('issues', { key, value }));
  async function deploy(name?: string, isStoreLost = false): Promise<void> {
    await world.result(node.server!.close());
    node.kill();
    if (isStoreLost) node.store.lose();
    node.app = appOf(name);
    node.start();
    await world.until(() => node.isReady);
  }
  async function compact(): Promise<void> {
    await world.result(admin.alterConfig({ topic: 'issues' }, EAGER));
    for (const n of numbers(4)) {
      await write('hot', n);
      await world.wait(2000);
    }
  }
  async function failuresOf(name: string) {
    await world.until(() => calls.at(-1) === 'hot=3');
    return world.result(node.server!.failures(name).list());
  }
  await write('1', 1);
  await world.until(() => calls.length === 1);
  return { world, calls, state, write, deploy, compact, failuresOf };
}

it.each(['unread', 'unfinished'])('an %s deletion that is gone is listed', async (kind) => {
  const { world, calls, state, write, deploy, compact, failuresOf } = await start();
  state.isFailing = true;
  if (kind === 'unread') await deploy();
  await write('1', null);
  await world.wait(2000);
  await deploy();
  state.isFailing = false;
  await compact();
  await deploy('index');
  expect(await failuresOf('index')).toMatchObject([
    { room: '', error: expect.stringContaining('has missed deletions') },
  ]);
  expect(calls).not.toContain('1=null');
});

it('replaced versions, and deletions that the handler has got, are no loss', async () => {
  const { world, calls, write, deploy, compact, failuresOf } = await start();
  await write('1', null);
  await world.until(() => calls.length === 2);
  await deploy();
  await compact();
  await deploy('index');
  expect(await failuresOf('index')).toEqual([]);
  expect(calls).not.toContain('hot=0');
});

it('a new handler has lost nothing in a compacted log', async () => {
  const { write, deploy, compact, failuresOf } = await start();
  await deploy();
  await write('1', null);
  await compact();
  await deploy('new', true);
  expect(await failuresOf('new')).toEqual([]);
});

it('a store that was built from the compacted log lists its doubt', async () => {
  const { write, deploy, compact, failuresOf } = await start();
  await deploy();
  await write('1', null);
  await compact();
  await deploy('index', true);
  expect(await failuresOf('index')).toMatchObject([
    { room: '', error: expect.stringContaining('may have missed deletions') },
  ]);
});
