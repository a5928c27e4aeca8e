/** Tests what an erasure reports, and what pages get, if another server of the app does not take part in it. */
import { topic } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol/core';
import { query } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';
import type { ServerNode } from './server-node.ts';

const cards = topic('cards', { keep: 'latest', indexes: { byText: ['text'] } });
const events = topic('events', { keep: 'forever' });
const SECRET = 'the secret text';
const HOUR_MS = 3_600_000;
const app = defineApp({
  topics: [cards, events],
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { team: { read: () => true } },
});

const hasSecret = ({ store }: ServerNode): boolean =>
  [...store.tables.values()].some((table) =>
    table
      .scan({ from: '\u0001', to: '\ud7ff', count: 10_000 })
      .some(([, value]) => utf8Decode(value).includes(SECRET)),
  );

const naming = (cure: RegExp): object => ({
  isErased: false,
  remaining: [{ topic: '(copies)', records: 0, until: expect.stringMatching(cure) }],
});
const SILENT = naming(/^the room server s1 answers/);

/** Pages connect to `other`. */
async function start(sharesPartitions: boolean) {
  const world = await startBoard(app, { servers: 2, sharesPartitions });
  const [other, own] = world.servers as [ServerNode, ServerNode];
  const restart = async (node: ServerNode): Promise<void> => {
    await world.result(node.stop());
    node.start();
    await world.until(() => node.isReady);
  };
  const room = () => own.server!.room('team');
  const content = { value: { text: SECRET }, author: 'ann' };
  await world.result(room().publish(cards, { key: 'a', ...content }));
  await world.result(room().publish(events, content));
  const [event] = await world.result(room().read(events));
  // In a group of its own, it has all rooms. A stop writes its stores.
  other.sharing &&= { build: 'second' };
  await restart(other);
  await restart(other);
  expect(hasSecret(other)).toBe(true);
  const erasures = {
    eraseAuthor: () => world.result(own.server!.eraseAuthor('ann')),
    delete: () => world.result(room().delete()),
    erase: () => world.result(room().erase(events, event!)),
  };
  const cutOff = (): (() => void) =>
    world.network.cut(
      world.brokers.flatMap(({ machine }) => [[machine, 's1'] as const, ['s1', machine] as const]),
    );
  return { world, own, other, restart, erasures, cutOff };
}

describe.each([false, true])('with peers: %s', (sharesPartitions) => {
  it.each(['eraseAuthor', 'delete', 'erase'] as const)(
    '%s names a frozen server until that is back',
    async (name) => {
      const { world, other, erasures } = await start(sharesPartitions);
      world.scheduler.pause(other.process!);
      expect(await erasures[name]()).toMatchObject(SILENT);
      expect(await erasures[name]()).toMatchObject(SILENT);
      world.scheduler.resume(other.process!);
      if (name !== 'erase') await world.until(() => !hasSecret(other));
      await world.wait(5000);
      expect(await erasures[name]()).toMatchObject({ isErased: true });
    },
  );

  it('names a server that fell silent before its own start, but not for ever', async () => {
    const { world, own, other, restart, erasures } = await start(sharesPartitions);
    other.kill();
    await restart(own);
    expect(await erasures.eraseAuthor()).toMatchObject(SILENT);
    await world.result(own.stop());
    await world.wait(HOUR_MS);
    await restart(own);
    expect(await erasures.eraseAuthor()).toMatchObject({ isErased: true });
  });

  it('does not name a server that has stopped, or has started again after a crash', async () => {
    const { world, other, erasures } = await start(sharesPartitions);
    other.kill();
    other.start();
    await world.until(() => other.isReady);
    expect(await erasures.delete()).toEqual({ isErased: true });
    await world.result(other.stop());
    expect(await erasures.delete()).toEqual({ isErased: true });
  });

  it('warns once of the copy that a stopped server keeps', async () => {
    const { world, other, restart, erasures } = await start(sharesPartitions);
    const warned = (): string[] =>
      world.trace
        .lastLines('s2')
        .flatMap(({ text }) => (text.includes('a stopped server') ? text : []));
    await restart(other);
    await erasures.erase();
    expect(warned()).toEqual([]);
    await world.result(other.stop());
    await erasures.delete();
    await world.wait(20_000);
    await erasures.delete();
    expect(warned()).toEqual([expect.stringContaining('s1')]);
  });

  it('waits for a server that is starting', async () => {
    const { world, other, erasures } = await start(sharesPartitions);
    await world.result(other.stop());
    const opened = world.scheduler.sleep(8000);
    other.store.beforeOpen = () => opened;
    other.start();
    await world.wait(2000);
    expect(await erasures.delete()).toEqual({ isErased: true });
    expect(other.store.tables.has('cards-0') || sharesPartitions).toBe(true);
    await world.until(() => other.isReady);
    expect(hasSecret(other)).toBe(false);
  });

  it('sends a page nothing erased from a server that is cut off', async () => {
    const { world, erasures, cutOff } = await start(sharesPartitions);
    const page = new ClientPage(world, 'bob');
    await page.lead();
    const room = page.front().room('team');
    const none = watched(query(room, cards, { index: 'byText', where: { text: 'none' } }));
    await world.until(() => none().isReady);
    const mend = cutOff();
    await erasures.delete();
    const lists = [
      watched(query(room, cards, { index: 'byText', limit: 5 })),
      watched(room.rows(cards)),
      watched(room.timeline(events)),
    ];
    const endMs = world.scheduler.nowMs + 10_000;
    const shown = (): string =>
      JSON.stringify(
        lists.map((it) => it()),
        (_, value: unknown) => (value instanceof Map ? [...value] : value),
      );
    const isDone = (holds: boolean): boolean => holds || shown().includes(SECRET);
    await world.until(() => isDone(world.scheduler.nowMs > endMs));
    mend();
    await world.until(() => isDone(lists.every((it) => it().isReady)));
    expect(shown()).not.toContain(SECRET);
  });
});

describe('without peers', () => {
  it('waits for the store of another server', async () => {
    const { world, other, erasures } = await start(false);
    void world.scheduler.sleep(5000).then(other.store.hang());
    expect(await erasures.delete()).toEqual({ isErased: true });
    expect(hasSecret(other)).toBe(false);
  });

  it('names a server whose disk is full', async () => {
    const { other, erasures } = await start(false);
    other.store.isFull = true;
    expect(await erasures.delete()).toEqual(naming(/s1 is mended: .*disk is full/));
  });

  it('names a server whose disk hangs', async () => {
    const { other, erasures } = await start(false);
    const mend = other.store.hang();
    expect(await erasures.delete()).toEqual(naming(/s1 has caught up/));
    mend();
    expect(await erasures.delete()).toEqual({ isErased: true });
    expect(hasSecret(other)).toBe(false);
  });
});
