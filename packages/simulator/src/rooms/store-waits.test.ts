/** Tests the work that spans topics while the store of one of them, `archive`, is being built again. */
import { topic } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp, type LimitOptions } from '@odradek/rooms/app';
import type { OutsideChange, Witness } from '@odradek/rooms/bridges';
import { describe, expect, it } from 'vitest';
import { startBoard } from '../testing/test-board.ts';
import { verdictOn } from '../testing/user-world.ts';
import { WirePage } from '../testing/wire-page.ts';

const archive = topic('archive', { keep: 'latest', partitions: 1 });
const chat = topic('chat', { keep: 'forever', partitions: 1 });

const appWith = (topics: (typeof archive | typeof chat)[], limits: LimitOptions) =>
  defineApp({
    topics,
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      ':name': {
        read: () => true,
        write: Object.fromEntries(topics.map(({ name }) => [name, () => true])),
      },
    },
    limits,
  });

async function start(limits: LimitOptions = {}) {
  const world = await startBoard(appWith([archive, chat], limits));
  const node = world.servers[0]!;
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const room = (name = 'a') => node.server!.room(name);
  const said = async (name = 'a'): Promise<unknown[]> =>
    (await run(room(name).read(chat))).map(({ value }) => value);

  /** Starts the server without its stores. That of `archive` cannot be built until the result is called. */
  async function holdRebuild(): Promise<() => void> {
    let release!: () => void;
    const gate = new Promise<void>((resolve) => (release = resolve));
    node.kill();
    node.store.lose();
    node.store.beforeOpen = (name) => (name === 'archive-0' ? gate : undefined);
    node.start();
    await run(node.server!.serving);
    return release;
  }

  /** Whether the work is still running after ten seconds of virtual time. */
  async function waits(work: Promise<unknown>): Promise<boolean> {
    let isRunning = true;
    const end = (): boolean => (isRunning = false);
    work.then(end, end);
    await world.wait(10_000);
    return isRunning;
  }

  return { world, node, run, room, said, holdRebuild, waits };
}

describe('a deletion', () => {
  async function startWithRecords() {
    const parts = await start();
    const { run, room } = parts;
    for (const name of ['a', 'b']) {
      await run(room(name).publish(archive, { key: 'k', value: {} }));
      await run(room(name).publish(chat, { value: 'old' }));
    }
    return parts;
  }

  it('empties the other topics at once, and resolves only when all are empty', async () => {
    const { run, room, said, holdRebuild, waits } = await startWithRecords();
    const release = await holdRebuild();
    const deleting = room().delete();
    expect([await waits(deleting), await said()]).toEqual([true, []]);
    await run(room().publish(chat, { value: 'new' }));
    release();
    expect(await run(deleting)).toEqual({ isErased: true });
    expect([await run(room().count(archive)), await said()]).toEqual([0, ['new']]);
  });

  it('is finished after a kill, and the erasures behind it do not wait for that', async () => {
    const { world, node, run, room, said, holdRebuild, waits } = await startWithRecords();
    await holdRebuild();
    // They are more than a server takes up at once.
    const others = Array.from({ length: 70 }, (_, at) => `a${at}`);
    expect(await waits(Promise.race(['a', ...others].map((it) => room(it).delete())))).toBe(true);
    const [event] = await run(room('b').read(chat));
    const stateLog = (): string =>
      [...world.brokers[0]!.disk.memory.files.values()]
        .map((file) => Buffer.from(file.read(0, file.sizeBytes)).toString('latin1'))
        .join();
    room('b')
      .erase(chat, { offset: event!.offset })
      .catch(() => {});
    await world.until(() => stateLog().includes('event|chat|b'));
    const release = await holdRebuild();
    await world.wait(10_000);
    expect([await said('a'), await said('b')]).toEqual([[], []]);
    release();
    await world.until(() => node.isReady);
    await world.wait(10_000);
    expect([await run(room('a').count(archive)), await run(room('b').count(archive))]).toEqual([
      0, 1,
    ]);
  });

  it('does not wait in its own topics for one that only another version of the app has', async () => {
    const { node, run, room, said, holdRebuild, waits } = await startWithRecords();
    node.app = appWith([chat], {});
    // With peers, an erasure waits for all stores of all servers, also of topics that it leaves out.
    node.sharing = undefined;
    const release = await holdRebuild();
    const deletions = Promise.all([room('a').delete(), room('b').delete()]);
    expect([await waits(deletions), await said('a'), await said('b')]).toEqual([true, [], []]);
    expect(await waits(node.server!.eraseAuthor('bob', { except: ['archive'] }))).toBe(false);
    release();
    await run(deletions);
    node.app = appWith([archive, chat], {});
    (await holdRebuild())();
    expect(await run(room().count(archive))).toBe(0);
  });
});

describe.each([
  ['a room', { roomStoredBytes: 4000 }],
  ['a user', { user: { storedBytes: 4000 } }],
])('the quota of %s, in which three values fit,', (_, limits) => {
  const value = { text: 'x'.repeat(1000) };
  const say = (page: WirePage) => verdictOn(page, page.write('a', 'chat', value));
  const put = (page: WirePage, key: string) =>
    verdictOn(page, page.write('a', 'archive', value, { key }));

  it('is not exceeded meanwhile: a write to another topic waits for the count', async () => {
    const { world, holdRebuild } = await start(limits);
    const first = await WirePage.open(world, 'ann');
    for (const key of ['k', 'l', 'm']) expect(await put(first, key)).toBe('ok');
    const release = await holdRebuild();
    const page = await WirePage.open(world, 'ann');
    const waiting = page.write('a', 'chat', value);
    await world.wait(10_000);
    release();
    expect([await verdictOn(page, waiting), await say(page)]).toEqual([
      'QuotaExceeded',
      'QuotaExceeded',
    ]);
  });
});

it('lets a bridge start and write to other topics, and answers about this one when it is built', async () => {
  const { node, run, said, holdRebuild, waits } = await start();
  const change: OutsideChange = {
    ...{ position: 7, transaction: '7', key: 'k', value: utf8Encode('"new"') },
    ...{ version: 1, author: null, isOfTable: true, hasMore: false },
  };
  const logOf = () => node.server!.bridgePort().logOf('db');
  await run(logOf().write('a', 'archive', [change]));
  const release = await holdRebuild();
  const log = logOf();
  expect(await waits(log.id())).toBe(false);
  await run(log.write('a', 'chat', [{ ...change, key: null, isOfTable: false }]));
  await run(log.sync('chat'));
  expect([await said(), await run(log.positionOf('a', 'chat'))]).toEqual([['new'], 7]);
  const answers = Promise.all([
    log.positionOf('a', 'archive'),
    log.effectsOf('a', 'archive', [change]),
    log.rows('archive', 10).next(),
  ]);
  expect(await waits(answers)).toBe(true);
  release();
  expect(await run(answers)).toMatchObject([7, ['none'], { value: [{ room: 'a', key: 'k' }] }]);
});

it('tells from the log alone whether it has the last write of a bridge', async () => {
  const { node, run, room, holdRebuild } = await start();
  const change: OutsideChange = {
    ...{ position: 7, transaction: '7', key: 'k', value: utf8Encode('"new"') },
    ...{ version: 1, author: null, isOfTable: true, hasMore: false },
  };
  const logOf = (source = 'db') => node.server!.bridgePort().logOf(source);
  const early = await run(logOf().write('a', 'archive', [change]));
  const keys = Array.from({ length: 1100 }, (_, key) => String(key));
  await run(Promise.all(keys.map((key) => room('b').publish(archive, { key, value: 1 }))));
  const late = await run(logOf().write('c', 'archive', [{ ...change, position: 8 }]));
  await holdRebuild();

  const ofEarlierVersion = ({ partition, room, position }: Witness) => ({
    partition,
    room,
    position,
  });
  for (const witness of [early, late, ofEarlierVersion(early), ofEarlierVersion(late)])
    expect(await run(logOf().hasWritten('archive', witness))).toBe(true);
  const answers = [
    logOf().hasWritten('archive', { ...late, position: 9, endOffset: late.endOffset! + 1 }),
    logOf().hasWritten('archive', { ...late, position: 9 }),
    logOf().hasWritten('archive', { ...late, room: 'b' }),
    logOf('other').hasWritten('archive', late),
  ];
  expect(await run(Promise.all(answers))).toEqual([false, false, false, false]);
});
