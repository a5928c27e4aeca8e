/** Tests that an erasure takes what is the user's, all of it, and nothing else. */
import { Admin, listOffsets, readRanges, topic } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol/core';
import { mutation, type EraseOptions } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';

const STATE = 'odradek.rooms.app.state';
const cards = topic('cards', { keep: 'latest', partitions: 1, value: z.string() });
const mails = topic('mails', { keep: 'forever', partitions: 1 });
const lots = topic('lots', {
  keep: 'latest',
  value: z.object({ bidder: z.string(), price: z.number().transform((euros) => 100 * euros) }),
});
const texts = {
  ...topic('texts', { keep: 'latest', partitions: 1, merge: 'fields' }),
  hasSets: true,
};
const count = mutation('count', { topic: cards, args: 'json', run: (tx) => tx.set('count', '1') });
const take = mutation('take', {
  topic: cards,
  args: 'json',
  async run(tx, key) {
    const card = await tx.get(String(key));
    if (card !== undefined) await tx.delete(String(key));
    return card ?? key;
  },
});

async function start() {
  const hooks = { before: (): unknown => undefined };
  const app = defineApp({
    topics: [mails, cards, texts, lots],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      ':name': { read: () => true, write: { cards: () => true }, mutations: [count, take] },
    },
    handlers: {
      mail: {
        ...{ topic: 'mails', attempts: 1 },
        async handle({ value }) {
          await hooks.before();
          throw new Error(`cannot send ${String(value)}`);
        },
      },
    },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!;
  const room = server.room('a');
  const run = <T>(work: Promise<T>): Promise<T> => world.result(work);
  const { cluster } = startClient(world.environment, 'program', 'program');
  const admin = new Admin(cluster);
  async function textOf(name: string): Promise<string> {
    const until = (await listOffsets(cluster, name, [0], -1)).get(0)!;
    const ranges = [{ partition: 0, from: 0, until }];
    const parts: (Uint8Array | null)[] = [];
    for await (const records of readRanges(cluster, { topic: name, ranges }))
      for (const { value, headers } of records) parts.push(value, ...headers.map((it) => it.value));
    return parts.map((part) => part && utf8Decode(part)).join();
  }
  return {
    ...{ world, server, room, run, admin, hooks },
    erase: (options?: EraseOptions) => run(server.eraseAuthor('bob', options)),
    put: (author: string, key: string, value: string | null) =>
      run(room.publish(cards, { key, value, author })),
    rows: async () =>
      (await run(room.read(cards))).map((it) => `${it.key}=${it.value} ${it.author}`).toSorted(),
    /** The values and headers that Kafka programs get, once the brokers have had time to erase. */
    async logged(...names: string[]) {
      await world.wait(5000);
      return (await run(Promise.all(names.map(textOf)))).join();
    },
  };
}

describe('eraseAuthor', () => {
  it('changes nothing in a dry run, for unclear rows, or for a wrong answer', async () => {
    const { room, run, put, erase, logged } = await start();
    await run(room.publish(mails, { value: 'hello', author: 'bob' }));
    await run(room.publish(texts, { key: 'text', value: {}, author: 'bob' }));
    await run(room.mutate(count, 0, { user: { id: 'bob' } }));
    await put('bob', 'own', 'x');
    for (const author of ['ann', 'bob']) await put(author, 'voted', 'x');
    for (const author of ['bob', 'ann']) await put(author, 'begun', 'x');
    const before = await logged('mails', 'cards', 'texts');
    expect((await erase({ dryRun: true })).rows).toMatchObject([
      { key: 'count', doubt: 'mutated', action: 'unclear' },
      { key: 'own', doubt: undefined, action: 'erase' },
      { key: 'voted', doubt: 'shared', authors: ['ann', 'bob'] },
      { key: 'begun', doubt: 'shared', author: 'ann' },
      { key: 'text', doubt: 'sets' },
    ]);
    await expect(erase()).rejects.toMatchObject({
      name: 'UnclearOwnership',
      topics: ['cards', 'texts'],
    });
    for (const [rows, problem] of [
      [{ cards: () => undefined }, 'must return'],
      [{ cards: () => ({ value: 1 }) }, 'string'],
      [{ card: 'keep' }, 'no topic'],
      [{ mails: 'keep' }, 'topic of rows'],
      [{ texts: 'erase' }, "others' text"],
    ] as const)
      await expect(erase({ rows: { texts: 'keep', ...rows } } as EraseOptions)).rejects.toThrow(
        problem,
      );
    await expect(erase({ dryrun: true } as EraseOptions)).rejects.toThrow('unknown');
    await expect(erase(true as never)).rejects.toThrow('must be an object');
    await expect(erase({ except: 'cards' } as never)).rejects.toThrow('must be a list');
    expect(await logged('mails', 'cards', 'texts')).toBe(before);
  });

  it('does not convert the fields again that a function passes back', async () => {
    const { room, run, erase } = await start();
    await run(room.publish(lots, { key: 'a', value: { bidder: 'bob', price: 5 }, author: 'bob' }));
    await erase({
      rows: { lots: ({ value }) => ({ value: { ...(value as object), bidder: '' } }) },
    });
    expect((await run(room.get(lots, 'a')))!.value).toEqual({ bidder: '', price: 500 });
  });

  it('keeps, replaces and erases rows as it is told, in pages and in the log', async () => {
    const { world, put, erase, rows, logged } = await start();
    for (const author of ['ann', 'bob']) await put(author, 'voted', `vote of ${author}`);
    for (const key of ['begun', 'signed'])
      for (const author of ['bob', 'ann']) await put(author, key, 'private');
    const page = new ClientPage(world, 'ann');
    const front = page.front();
    await page.lead();
    const seen = watched(front.room('a').rows(cards));
    await world.until(() => seen().rows.size === 3);
    const answers = { voted: 'keep', begun: 'erase', signed: { value: 'blank' } } as const;
    expect((await erase({ rows: { cards: ({ key }) => answers[key as 'voted'] } })).isErased).toBe(
      true,
    );
    expect((await erase()).isErased).toBe(true);
    const log = await logged('cards');
    expect(['private', 'vote of bob', 'blank'].map((text) => log.includes(text))).toEqual([
      false,
      true,
      true,
    ]);
    expect(await rows()).toEqual(['signed=blank null', 'voted=vote of bob null']);
    expect([...seen().rows.keys()].toSorted()).toEqual(['signed', 'voted']);
  });

  it('asks again for a row that another user changes meanwhile', async () => {
    const { room, put, erase, rows } = await start();
    await put('bob', 'k', 'one');
    await erase({
      rows: {
        async cards({ value }) {
          if (value === 'one') await room.publish(cards, { key: 'k', value: 'two', author: 'ann' });
          return { value: `${String(value)}!` };
        },
      },
    });
    expect(await rows()).toEqual(['k=two! null']);
  });

  it('doubts a row behind a gap only if compaction can have reached it', async () => {
    const { server, run, admin, put, erase, logged } = await start();
    await put('ann', 'k', 'x');
    await run(server.eraseAuthor('ann'));
    await put('bob', 'own', 'x');
    await logged();
    expect((await erase({ dryRun: true })).rows).toMatchObject([{ action: 'erase' }]);
    await run(admin.alterConfig({ topic: 'cards' }, { 'min.compaction.lag.ms': '1000' }));
    await expect(erase()).rejects.toThrow('compaction');
  });

  it('names the topics in which compaction can have unlinked a row from the user', async () => {
    const { server, run, admin, put, logged } = await start();
    await put('bob', 'k', 'what ann has written');
    await logged();
    expect(await run(server.eraseAuthor('ann'))).not.toHaveProperty('compacted');
    await run(admin.alterConfig({ topic: 'cards' }, { 'min.compaction.lag.ms': '1000' }));
    for (const dryRun of [true, false])
      expect((await run(server.eraseAuthor('ann', { dryRun }))).compacted).toEqual(['cards']);
  });
});

describe.each(['author', 'room'])('isErased of the %s', (kind) => {
  it('covers results and errors, also discarded ones and those of a running call', async () => {
    const { world, server, room, run, put, erase, rows, logged, hooks } = await start();
    for (const id of ['ann', 'bob']) {
      await put('bob', id, 'private');
      await run(room.mutate(take, id, { user: { id } }));
    }
    await run(room.mutate(take, 'private of a call without rows', { user: { id: 'bob' } }));
    const send = () => run(room.publish(mails, { value: 'private', author: 'bob' }));
    await send();
    await send();
    await run(server.room('b').publish(mails, { value: 'other', author: 'ann' }));
    expect(await logged(STATE)).toContain('private');
    const failures = server.failures('mail');
    await run(failures.discard((await run(failures.list()))[0]!.id));
    let goOn: ((value: unknown) => void) | undefined;
    hooks.before = () => new Promise((resolve) => (goOn = resolve));
    await send();
    await world.until(() => goOn !== undefined);
    expect((await (kind === 'room' ? run(room.delete()) : erase())).isErased).toBe(true);
    goOn!(undefined);
    expect(await logged('cards', 'mails', STATE)).not.toContain('private');
    expect(await rows()).toEqual([]);
    expect((await run(failures.list())).map(({ error }) => error).toSorted()).toEqual([
      'cannot send other',
      'the text of this error was erased',
      'the text of this error was erased',
    ]);
  });
});
