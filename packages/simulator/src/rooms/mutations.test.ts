/** Tests mutations, and the order of a page's writes across topics, with the real client and server in virtual time. */
import { topic } from '@odradek/client';
import { mutation, type Mutation, type RefusedWrite } from '@odradek/rooms';
import { defineApp, refuse, type App } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { add, boardApp, cards, notes, startBoard, swap } from '../testing/test-board.ts';

const name = 'team/1';

async function start(app?: App, of: Mutation['topic'] = cards) {
  const world = await startBoard(app);
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  const room = front.room(name);
  const rows = watched(room.rows(of));
  const refusals: RefusedWrite[] = [];
  room.onRefused((write) => refusals.push(write));
  await world.until(() => rows().isReady);
  const server = () => world.servers[0]!.server!.room(name);
  const outcomeOf = async (called: Mutation, args?: unknown, where = name) =>
    world.result((await world.result(front.room(where).mutate(called, args))).settled());
  const shown = (key: string): unknown[] =>
    rows.all.flatMap((it) => it.rows.get(key)?.value.n ?? []);
  return { world, page, front, room, rows, refusals, server, outcomeOf, shown };
}

describe('a mutation', () => {
  it('is predicted offline, in every tab, and again on top of what others have done', async () => {
    const { world, page, front, room, rows, server, shown } = await start();
    page.setOffline(true);
    const calls = await world.result(Promise.all(numbers(2).map(() => room.mutate(add, 'a'))));
    expect(rows().rows.get('a')).toMatchObject({ isPending: true, value: { n: 2, by: 'ann' } });
    const other = watched(page.front().room(name).rows(cards));
    await world.until(() => other().rows.get('a')?.value.n === 2);
    await world.result(server().publish(cards, { key: 'a', value: { n: 10 } }));
    page.setOffline(false);
    await world.result(front.flush());
    expect(await world.result(calls[1]!.settled())).toMatchObject({ state: 'sent', value: 12 });
    expect(rows().rows.get('a')).toMatchObject({ isPending: false, author: 'ann' });
    expect([...new Set(shown('a'))].slice(-2)).toEqual([2, 12]);
  });

  it('is predicted on the rows of one moment, also if others arrive while it runs', async () => {
    const differences: number[] = [];
    let proceed: (() => void) | undefined;
    const slow = mutation('slow', {
      topic: cards,
      async run(tx) {
        const first = await tx.get('a');
        if (tx.isServer) return;
        if (proceed === undefined) await new Promise<void>((resolve) => (proceed = resolve));
        differences.push((await tx.list()).get('a')!.n - first!.n);
      },
    });
    const { world, room, server, shown } = await start(boardApp([slow]));
    await world.result(server().publish(cards, { key: 'a', value: { n: 1 } }));
    await world.until(() => shown('a').includes(1));
    void room.mutate(slow);
    await world.until(() => proceed !== undefined);
    await world.result(server().publish(cards, { key: 'a', value: { n: 2 } }));
    await world.wait(1000);
    proceed!();
    await world.until(() => shown('a').includes(2));
    expect(new Set(differences)).toEqual(new Set([0]));
  });

  it('counts once, also if its answer is lost and its row is replaced before the page is back', async () => {
    const { world, page, front, room, server, shown } = await start();
    for (const round of numbers(12)) {
      await world.result(room.mutate(add, 'a'));
      await world.wait(round / 2);
      page.setOffline(true);
      await world.wait(100);
      await world.result(server().mutate(add, 'a'));
      page.setOffline(false);
      await world.result(front.flush());
      await world.wait(100);
      expect(Math.max(...(shown('a') as number[]))).toBe(2 * round + 2);
    }
    expect(shown('a')).toEqual(shown('a').toSorted((a, b) => Number(a) - Number(b)));
  });

  it('is shown as a whole, also if it needs several messages or the page catches up', async () => {
    const { world, page, rows, server } = await start();
    const text = 'x'.repeat(100_000);
    for (const [n, key] of ['a', 'b', 'c', 'd'].entries())
      await world.result(server().publish(cards, { key, value: { n, text } }));
    for (const isOffline of [false, true]) {
      page.setOffline(isOffline);
      for (const keys of ['ab', 'cd', 'bc']) await world.result(server().mutate(swap, [...keys]));
      page.setOffline(false);
      await world.wait(2000);
    }
    expect(['a', 'b', 'c', 'd'].map((key) => rows().rows.get(key)!.value.n)).toEqual([3, 2, 1, 0]);
    for (const { rows: all } of rows.all)
      expect(new Set(Array.from(all.values(), ({ value }) => value.n)).size).toBe(all.size);
  });

  it('stores all its rows or none, and tells why', async () => {
    const tried = mutation('tried', {
      topic: cards,
      args: 'json',
      async run(tx, kind) {
        await tx.set('a', { n: 1 });
        if (!tx.isServer) return undefined;
        if (kind === 'throw') throw new Error('a secret');
        if (kind === 'missing') await tx.update('b', { n: 1 }).catch(() => {});
        if (kind === 'key') void tx.delete('');
        if (kind === 'large')
          for (const n of numbers(3)) await tx.set(`${n}`, { n, text: 'x'.repeat(99_000) });
        if (kind === 'many') for (const n of numbers(1000)) await tx.set(`${n}`, { n });
        return kind === 'result' ? 'x'.repeat(20_000) : kind === 'refuse' ? refuse('no') : 1;
      },
    });
    const nothing = tried.onServer(() => 7 as never);
    const { world, rows, refusals, server, outcomeOf } = await start(boardApp([tried]));
    const expected = {
      ...{
        throw: 'MutationFailed',
        missing: 'RowMissing',
        key: 'InvalidRecord',
        refuse: 'NotAllowed',
      },
      ...{ large: 'RecordTooLarge', many: 'RecordTooLarge', result: 'RecordTooLarge' },
    };
    for (const [kind, errorName] of Object.entries(expected))
      expect(await outcomeOf(tried, kind)).toMatchObject({
        errorName,
        reason: expect.not.stringContaining('secret'),
      });
    expect(await outcomeOf(tried, 'fine', 'news')).toMatchObject({ errorName: 'NotAllowed' });
    expect(refusals[0]).toMatchObject({ mutation: 'tried', key: null, value: 'throw' });
    expect([rows().rows.size, await world.result(server().read(cards))]).toEqual([0, []]);

    const other = await start(boardApp([nothing]));
    expect(await other.outcomeOf(tried, 'fine')).toMatchObject({ state: 'sent', value: 7 });
    await other.world.wait(100);
    expect([other.shown('a')[0], other.rows().rows.size]).toEqual([1, 0]);
  });

  it('counts against the quotas', async () => {
    const { outcomeOf } = await start(boardApp([add], { limits: { roomStoredBytes: 500 } }));
    expect(await outcomeOf(add, 'a')).toMatchObject({ state: 'sent' });
    expect(await outcomeOf(add, 'b'.repeat(500))).toMatchObject({ errorName: 'QuotaExceeded' });
  });

  it('of an old page is lifted, and of a new page waits for a new server', async () => {
    const release = (version: 1 | 2) => {
      const versions = (rename: Record<string, string>) =>
        version === 2 && { version, migrate: { 2: { rename } } };
      const rows = topic<string, Record<string, number>>('cards', {
        keep: 'latest',
        ...versions({ n: 'count' }),
      });
      const [field, step] = version === 1 ? ['n', 'by'] : ['count', 'step'];
      const run: Mutation['run'] = async (tx, args) =>
        tx.set('a', { [field]: ((await tx.get('a'))?.[field] ?? 0) + args[step] });
      const named = (it: string): Mutation =>
        mutation(it, { topic: rows, args: 'json', run, ...versions({ by: 'step' }) });
      return { raise: named('raise'), added: named('added'), rows };
    };
    const [old, next] = [release(1), release(2)];
    const { world, front, room, server, outcomeOf } = await start(boardApp([old.raise]), old.rows);
    await outcomeOf(old.raise, { by: 1 });
    await world.result(room.mutate(next.raise, { step: 10 }));
    await world.result(front.room('team/2').mutate(old.added, { by: 1 }));
    await world.wait(20_000);
    expect([front.getSnapshot().pending, room.getSnapshot().reason]).toEqual([
      2,
      expect.stringContaining('ServerOutdated'),
    ]);
    const node = world.servers[0]!;
    node.kill();
    node.app = boardApp([next.raise, next.added]);
    node.start();
    expect(await outcomeOf(old.raise, { by: 100 })).toMatchObject({ state: 'sent' });
    await world.result(front.flush());
    expect(await world.result(server().get(next.rows, 'a'))).toMatchObject({
      value: { count: 111 },
    });
    expect(front.getSnapshot().refused).toBe(0);
  });

  it('is checked with its app', () => {
    const appWith =
      (...mutations: Mutation[]) =>
      () =>
        defineApp({
          topics: [notes],
          authenticate: () => undefined,
          rooms: { a: { read: () => true, mutations } },
        });
    expect(appWith(add)).toThrow('add that to `topics`');
    expect(() => boardApp([add, add.onServer(() => 1)])).toThrow('two different mutations');
    expect(() => mutation('a', { topic: notes, run() {} })).toThrow("keep: 'latest'");
  });
});

describe("a page's writes to a room", () => {
  it('are judged in their order across topics, and one that waits holds up no other room or page', async () => {
    const asked: string[] = [];
    let isDown = true;
    const mayWrite = (of: string, room: string): boolean => {
      if (isDown && of === 'cards' && room === name) throw new Error('the database is down');
      asked.push(`${room} ${of}`);
      return true;
    };
    const { world, front, room } = await start(boardApp([add], { mayWrite }));
    const other = new ClientPage(world, 'bob');
    const bob = other.front().room(name);
    await other.lead();
    for (const n of numbers(3)) {
      void room.publish(cards, { key: `${n}`, value: { n } });
      for (const value of numbers(2)) void room.publish(notes, { value });
    }
    for (const each of [front.room('team/2'), bob])
      await world.result((await world.result(each.publish(notes, { value: 0 }))).settled());
    await world.wait(5000);
    expect(asked.splice(0)).toEqual(['team/2 notes', `${name} notes`]);
    isDown = false;
    await world.result(front.flush());
    expect(asked).toEqual(
      numbers(3).flatMap(() => ['cards', 'notes', 'notes'].map((it) => `${name} ${it}`)),
    );
  });
});
