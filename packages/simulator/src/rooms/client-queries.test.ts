/** Tests what a page makes of the rows that its queries have. test/rooms/model/firm compares the answers themselves. */
import {
  count,
  defineApp,
  keepOffline,
  mutation,
  parent,
  preloadedQuery,
  preloadedRows,
  query,
  table,
  topic,
} from '@odradek/rooms/strict';
import type { Unstored } from '@odradek/rooms/client';
import { FrameReader, frameHead } from '@odradek/rooms/wire';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { storedCopies } from '../testing/stored-rows.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const cards = topic<{ n: number }>('cards', { keep: 'latest', indexes: { byNumber: ['n'] } });
const totals = table<{ n: number }>(cards, 'totals');
const secrets = table<{ n: number }>(cards, 'secrets');
const raise = mutation('raise', {
  topic: cards,
  args: 'json',
  async run(tx, key) {
    const { n = 0 } = (await tx.get(key as string)) ?? {};
    await tx.set(key as string, { n: n + 100 });
    return tx.params['id'];
  },
});
const dropFirst = mutation('dropFirst', {
  topic: cards,
  async run(tx) {
    const [key] = (await tx.query({ index: 'byNumber', limit: 1 })).keys();
    await tx.delete(key!);
    return key;
  },
});
const total = mutation('total', { topic: totals, run: async (tx) => (await tx.get('all'))?.n });
const guess = mutation('guess', { topic: secrets, run: async (tx) => !(await tx.get('a')) });
const ownChanges = mutation('ownChanges', {
  topic: cards,
  async run(tx) {
    await Promise.all([tx.delete('k0'), tx.update('k1', { n: 50 }), tx.set('new', { n: 2.5 })]);
    const low = { index: 'byNumber', where: { n: { lt: 10 } } };
    return [...(await tx.query({ ...low, limit: 3 })).keys(), await tx.count(low)];
  },
});
let mayRead = true;
const app = defineApp({
  topics: { cards, totals, secrets },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': {
      read: () => mayRead,
      write: { cards: () => true, totals: () => true },
      view: { secrets: () => false },
      mutations: [raise, dropFirst, total, guess, ownChanges],
    },
  },
});
const FIRST = { index: 'byNumber', limit: 2 };

const keysOf = ({ rows }: { rows: readonly { id: string }[] }): string =>
  rows.map(({ id }) => id).join();

async function start() {
  mayRead = true;
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room(name);
  await world.result(
    Promise.all(numbers(20).map((_, n) => server.publish(cards, { key: `k${n}`, value: { n } }))),
  );
  await world.result(server.publish(totals, { key: 'all', value: { n: 20 } }));
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(name);
  await page.lead();
  const ready = async <S extends { isReady: boolean }>(store: Parameters<typeof watched<S>>[0]) => {
    const snapshot = watched(store);
    await world.until(() => snapshot().isReady);
    return snapshot;
  };
  const reloadOffline = async () => {
    await world.wait(100);
    room.leave();
    page.crash();
    page.setOffline(true);
    await page.lead();
    return page.front().room(name);
  };
  const predicted = (call: Promise<{ predicted(): unknown }>) =>
    world.result(call.then((it) => it.predicted()));
  return { world, server, page, room, ready, reloadOffline, predicted };
}

describe('a query', () => {
  it('shows a write within its call, says what it lacks, and fills up again', async () => {
    const { world, room, ready } = await start();
    const first = await ready(query(room, cards, FIRST));
    const far = await ready(query(room, cards, { key: 'k9' }));
    const before = far();
    expect(query(room, cards, { ...FIRST })).toBe(query(room, cards, FIRST));
    void room.publish(cards, { key: 'k0', value: null });
    expect([keysOf(first()), first().isComplete]).toEqual(['k1', false]);
    await world.until(() => first().isComplete);
    query(room, cards, FIRST).loadMore(1);
    await world.until(() => first().isComplete);
    expect([...new Set(first.all.map(keysOf))]).toEqual(['k0,k1', 'k1', 'k1,k2', 'k1,k2,k3']);
    expect(far()).toBe(before);
  });

  it('answers offline from other stored answers', async () => {
    const { room, ready, reloadOffline } = await start();
    await ready(query(room, cards, { ...FIRST, limit: 5 }));
    const again = await reloadOffline();
    const within = { ...FIRST, where: { n: { gt: 1, lte: 3 } } };
    const answers = [];
    for (const options of [
      within,
      { ...FIRST, order: 'desc' as const },
      { key: 'k1' },
      { key: 'k9' },
    ]) {
      const answer = (await ready(query(again, cards, options)))();
      answers.push([keysOf(answer), answer.isComplete]);
    }
    expect(answers).toEqual([
      ['k2,k3', true],
      ['k4,k3', false],
      ['k1', false],
      ['', false],
    ]);
    expect((await ready(count(again, cards, within)))()).toMatchObject({
      count: 2,
      isComplete: true,
    });
  });

  it('does not bring back a row that a later answer lacks', async () => {
    const { world, server, room, ready, reloadOffline } = await start();
    (await ready(query(room, cards, { ...FIRST, limit: 5 }))).stop();
    await world.wait(3000);
    await world.result(server.publish(cards, { key: 'k0', value: null }));
    await ready(query(room, cards, FIRST));
    expect(keysOf((await ready(query(await reloadOffline(), cards)))())).toBe('k1,k2,k3,k4');
  });

  it('shows offline what the device has learnt since its answer was stored', async () => {
    const { world, room, ready, reloadOffline } = await start();
    (await ready(query(room, cards, FIRST))).stop();
    await ready(query(room, cards, { key: 'k1' }));
    await world.wait(3000);
    await world.result(room.update(cards, 'k1', { n: -1 }));
    await world.wait(30_000);
    expect(keysOf((await ready(query(await reloadOffline(), cards, FIRST)))())).toBe('k1,k0');
  });

  it('shows each write of a loop and of a listener at once, and so does a table', async () => {
    const { world, room, ready } = await start();
    const [rows, one] = [room.rows(cards), query(room, cards, { key: 'k0' })];
    const [, told] = [await ready(rows), await ready(one)];
    const add = () => void room.update(cards, 'k0', { n: rows.get('k0')!.value.n + 1 });
    const stop = rows.subscribe(() => [stop(), add(), add()]);
    for (const _ of numbers(30)) add();
    expect(told().rows[0]!.value.n).toBe(32);
    await world.wait(0);
    expect(told.all.at(-1)!.rows[0]!.value.n).toBe(32);
  });

  it('is ready offline beside an answer whose first load was cut', async () => {
    const { world, server, page, room, ready, reloadOffline, predicted } = await start();
    const value = { n: 99, text: 'x'.repeat(1000) };
    await world.result(
      Promise.all(numbers(900).map((n) => server.publish(cards, { key: `l${n}`, value }))),
    );
    await ready(query(room, cards, FIRST));
    const all = keepOffline(room, cards);
    all.subscribe(() => all.getSnapshot().progress && page.setOffline(true));
    await world.wait(3000);
    expect(all.getSnapshot().isReady).toBe(false);
    const again = await reloadOffline();
    expect(keysOf((await ready(query(again, cards, FIRST)))())).toBe('k0,k1');
    expect(await predicted(again.mutate(raise, 'k0'))).toMatchObject({ state: 'accepted' });
  });

  it('keeps nothing after a denial', async () => {
    const { world, room, ready } = await start();
    const [first, all] = [await ready(query(room, cards, FIRST)), await ready(count(room, cards))];
    query(room, cards, FIRST).loadMore();
    await world.until(() => first().isComplete);
    mayRead = false;
    await world.result(world.servers[0]!.server!.recheck());
    await world.until(() => !!first().error);
    expect(first()).toMatchObject({ rows: [], hasMore: false, completeAtMs: undefined });
    expect(all().count).toBe(0);
  });

  it('follows a change of the leading tab, a restore and a deletion', async () => {
    const { world, server, page, room, ready } = await start();
    const [first, all] = [await ready(query(room, cards, FIRST)), await ready(count(room, cards))];
    const rows = await ready(room.rows(cards));
    await world.result(room.mutate(raise, 'k0'));
    page.crash();
    await page.lead();
    await world.result(room.update(totals, 'all', { n: 1 }));
    await world.wait(30_000);
    expect([...new Set(rows.all.map((it) => it.rows.get('k0')?.value.n))]).toEqual([0, 100]);
    const restore = await backUp(world);
    const now = () => world.servers[0]!.server!.room(server.name);
    await world.result(now().publish(cards, { key: 'k1', value: null }));
    await world.until(() => keysOf(first()) === 'k2,k3');
    await restore();
    await world.until(() => keysOf(first()) === 'k1,k2' && all().count === 20);
    await world.result(now().delete());
    await world.wait(3000);
    expect(first()).toMatchObject({ rows: [], hasMore: false, isComplete: true });
    expect([all().count, rows().rows.size, page.errors]).toEqual([0, 0, []]);
  });

  it('can be opened by a listener that hears of leaving', async () => {
    const { world, room, ready } = await start();
    const [store, other] = [query(room, cards, FIRST), query(room, cards, { key: 'k5' })];
    await ready(store);
    store.subscribe(() => void watched(other));
    room.leave();
    await world.until(() => keysOf(other.getSnapshot()) === 'k5');
  });

  it('shows at once what it has behind its window when the connection is lost', async () => {
    const { world, server, page, room, ready } = await start();
    await ready(query(room, cards, { key: 'k9' }));
    await world.result(server.publish(cards, { key: 'k19', value: null }));
    const first = await ready(query(room, cards, FIRST));
    page.setOffline(true);
    await world.until(() => room.getSnapshot().state === 'offline');
    void room.publish(cards, { key: 'k0', value: null });
    expect(keysOf(first())).toBe('k1,k9');
  });

  it('searches behind its window only once if the connection is lost in front of the head', async () => {
    const { world, server, page, room, ready } = await start();
    room.leave();
    page.crash();
    let framesLeft = Infinity;
    page.onConnection = (connection) => {
      const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
      const begin = connection.start.bind(connection);
      connection.start = (handler) =>
        begin({
          onDrain: () => handler.onDrain(),
          onClose: (...reason) => handler.onClose(...reason),
          onBytes(bytes) {
            frames.add(bytes, false);
            for (let frame; framesLeft > 0 && (frame = frames.next());) {
              const message = frame.message as Parameters<typeof frameHead>[0];
              if (!('isPartial' in message)) framesLeft--;
              handler.onBytes(frameHead(message, frame.body.length), false);
              handler.onBytes(frame.body, false);
            }
          },
        });
    };
    const front = page.front();
    const attach = front.attach.bind(front);
    let sendsLeft = 200;
    // An endless exchange would freeze the test.
    front.attach = (send) => attach((messages) => void (--sendsLeft > 0 && send(messages)));
    await page.lead();
    const related = { ...FIRST, with: { all: parent(totals, 'n') } };
    const first = await ready(query(front.room(name), cards, related as never));
    await world.wait(1000);
    framesLeft = 1;
    await world.result(server.publish(cards, { key: 'k1', value: { n: 1.5 } }));
    await world.until(() => framesLeft === 0);
    page.setOffline(true);
    void front.room(name).publish(cards, { key: 'k0', value: null });
    await world.wait(3000);
    expect([keysOf(first()), sendsLeft > 0]).toEqual(['k1', true]);
  });

  it('does not delay the rows of a topic at a server that knows no head', async () => {
    const { world, server, page, room, ready } = await start();
    page.crash();
    page.onConnection = (connection) => {
      const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
      const send = connection.send.bind(connection);
      connection.send = (chunks) => {
        const sent: Uint8Array[] = [];
        for (const chunk of chunks) frames.add(chunk, false);
        for (let frame; (frame = frames.next());) {
          const text = JSON.stringify(frame.message).replace('cards?', 'unknown');
          sent.push(frameHead(JSON.parse(text), frame.body.length), frame.body);
        }
        return send(sent);
      };
    };
    await page.lead();
    const rows = await ready(room.rows(cards));
    await world.result(server.publish(cards, { key: 'k0', value: null }));
    await world.wait(300);
    expect(rows().rows.size).toBe(19);
  });

  it('works with an asynchronous schema', async () => {
    const { world, room, ready } = await start();
    const decode = async (bytes: Uint8Array) => cards.value.decode(bytes);
    const slow = { ...cards, value: { ...cards.value, decode } };
    const [first, rows] = [await ready(query(room, slow, FIRST)), await ready(room.rows(slow))];
    await world.result(Promise.all([room.mutate(raise, 'k0'), room.update(slow, 'k5', { n: 0 })]));
    await world.wait(3000);
    expect([keysOf(first()), rows().rows.get('k0')?.value.n]).toEqual(['k5,k1', 100]);
  });

  it('does not show a sent write after its room was deleted', async () => {
    const { world, server, page, room, ready, reloadOffline } = await start();
    (await ready(query(room, cards, FIRST))).stop();
    await world.wait(5000);
    await world.result(room.publish(cards, { key: 'new', value: { n: -1 } }));
    await world.wait(30_000);
    await reloadOffline();
    await world.result(server.delete());
    page.setOffline(false);
    await world.wait(60_000);
    expect(keysOf((await ready(query(await reloadOffline(), cards, FIRST)))())).toBe('');
  });

  it('keeps a sent write on a stored answer while another table is kept offline', async () => {
    const { world, room, ready, reloadOffline } = await start();
    (await ready(query(room, cards, FIRST))).stop();
    await ready(keepOffline(room, totals));
    await world.wait(5000);
    await world.result(room.update(cards, 'k1', { n: -1 }));
    await world.wait(30_000);
    expect(keysOf((await ready(query(await reloadOffline(), cards, FIRST)))())).toBe('k1,k0');
  });

  it('keeps accepted writes while the server is late with it', async () => {
    const limits = { connection: { scannedRowsPerSecond: 2 } };
    const slow = defineApp({
      topics: { cards },
      authenticate: () => ({ id: 'ann' }),
      rooms: {
        'team/:id': { read: () => true, write: { cards: () => true }, view: { cards: () => true } },
      },
      limits,
    });
    const world = await startBoard(slow);
    const server = world.servers[0]!.server!.room(name);
    await world.result(
      Promise.all(numbers(20).map((_, n) => server.publish(cards, { key: `k${n}`, value: { n } }))),
    );
    const page = new ClientPage(world, 'ann');
    const room = page.front().room(name);
    await page.lead();
    const [all, counted] = [
      watched(query(room, cards, { ...FIRST, limit: 30 })),
      watched(count(room, cards)),
    ];
    const isComplete = (): boolean => all().isComplete && counted().isComplete;
    await world.until(isComplete, 200_000);
    page.setOffline(true);
    void room.publish(cards, { key: 'new', value: { n: -1 } });
    void room.publish(cards, { key: 'k0', value: null });
    const last = await world.result(room.publish(cards, { key: 'k1', value: null }));
    const keys = keysOf(all());
    for (const it of [all, counted]) it.all.length = 0;
    page.setOffline(false);
    await world.result(last.settled());
    await world.wait(3000);
    expect([all().isComplete, counted().isComplete]).toEqual([false, false]);
    await world.until(isComplete, 200_000);
    expect(new Set([...all.all.map(keysOf), ...counted.all.map((it) => it.count)])).toEqual(
      new Set([keys, 19]),
    );
    expect(all().rows[0]).toMatchObject({ key: 'new', isPending: false });
  });

  it('is forgotten when 1,000 later ones are stored and unused', async () => {
    const { world, page, room } = await start();
    for (const group of ['a', 'b', 'c']) {
      const all = numbers(350).map((n) => watched(query(room, cards, { key: group + n })));
      await world.until(() => all.every((it) => it().isComplete));
      for (const { stop } of all) stop();
      await world.wait(3000);
    }
    const heads = await storedCopies(page.storage);
    expect(
      ['a', 'b', 'c'].map((group) => heads.filter((it) => it.topic.includes(`"3${group}`)).length),
    ).toEqual([300, 350, 350]);
  });

  it('begins with a preloaded answer, and so does a table', async () => {
    const { world, server, page, room } = await start();
    const [user, options] = [{ id: 'ann' }, { ...FIRST, limit: 15 }];
    const preloaded = await world.result(server.preload(cards, { user, query: options }));
    const ofTable = await world.result(server.preload(totals, { user }));
    await world.result(server.publish(cards, { key: 'k1', value: null }));
    const first = watched(preloadedQuery(room, cards, preloaded, options));
    expect(first()).toMatchObject({ isReady: true, hasMore: true, rows: { length: 15 } });
    expect(preloadedRows(room, totals, ofTable).getSnapshot().rows.get('all')?.value.n).toBe(20);
    await world.until(() => keysOf(first()).startsWith('k0,k2,'));
    expect(first.all.every(({ rows }) => rows.length === 15)).toBe(true);
    expect(page.receivedRecords).toBeLessThan(15);
  });
});

describe('a prediction', () => {
  it('tells a missing row from one that the device lacks, and has the room’s params', async () => {
    const { page, room, ready, reloadOffline, predicted } = await start();
    await ready(query(room, cards, { key: { in: ['k1', 'none'] } }));
    await ready(keepOffline(room, totals));
    await ready(room.rows(secrets));
    const again = await reloadOffline();
    expect(await predicted(again.mutate(raise, 'none'))).toEqual({ state: 'accepted', value: '1' });
    expect(await predicted(again.mutate(total))).toEqual({ state: 'accepted', value: 20 });
    expect(await predicted(again.mutate(raise, 'k9'))).toMatchObject({ state: 'unknown' });
    expect(await predicted(again.mutate(guess))).toMatchObject({ state: 'unknown' });
    expect(page.errors).toEqual([]);
  });

  it('does not take a row that has left a later answer for deleted', async () => {
    const { world, server, room, ready, reloadOffline, predicted } = await start();
    (await ready(query(room, cards, { key: 'k0' }))).stop();
    await ready(query(room, cards, FIRST));
    await world.wait(3000);
    await world.result(server.publish(cards, { key: 'k0', value: { n: 50 } }));
    await world.wait(3000);
    const again = await reloadOffline();
    expect(await predicted(again.mutate(raise, 'k0'))).toMatchObject({ state: 'unknown' });
    expect((await ready(query(again, cards, { key: 'k0' })))().isComplete).toBe(false);
  });

  it('finds stored rows when the connection is lost after the call', async () => {
    const { world, page, room, ready } = await start();
    (await ready(query(room, cards, { key: 'k9' }))).stop();
    const high = await ready(query(room, cards, { ...FIRST, order: 'desc' }));
    await world.wait(3000);
    void room.mutate(raise, 'k9');
    page.setOffline(true);
    await world.until(() => keysOf(high()) === 'k9,k19');
  });

  it('can query any index once a window has the whole table', async () => {
    const { world, server, page, room, ready, predicted } = await start();
    const all = await ready(query(room, cards, { limit: 19 }));
    await world.result(server.publish(cards, { key: 'k9', value: null }));
    await world.until(() => !all().hasMore);
    page.setOffline(true);
    expect(await predicted(room.mutate(dropFirst))).toMatchObject({ value: 'k0' });
  });

  it('can query as far as a window reaches', async () => {
    const { world, page, room, ready, predicted } = await start();
    const first = await ready(query(room, cards, FIRST));
    page.setOffline(true);
    const results = [];
    for (const _ of numbers(3)) results.push(await predicted(room.mutate(dropFirst)));
    expect(results).toMatchObject([{ value: 'k0' }, { value: 'k1' }, { state: 'unknown' }]);
    page.setOffline(false);
    await world.until(() => keysOf(first()) === 'k3,k4');
  });
});

describe('a mutation', () => {
  it('arrives if its page ends within the task that has called it', async () => {
    const { world, page, room, ready } = await start();
    const kept: Unstored[] = [];
    const ending = page.front({
      keepUnstored: (unstored) => void kept.push(unstored),
      storage: { transact: () => new Promise(() => {}) },
    });
    void ending.room(name).mutate(raise, 'k1');
    expect(kept).toHaveLength(1);
    await world.result(page.front().outbox.adopt(kept[0]!));
    const row = await ready(query(room, cards, { key: 'k1' }));
    await world.until(() => row().rows[0]?.value.n === 101 && !row().rows[0]!.isPending);
  });

  it('queries and counts with its own changes', async () => {
    const { world, server } = await start();
    expect(
      await world.result(server.mutate(ownChanges, undefined, { user: { id: 'ann' } })),
    ).toMatchObject({ value: ['k2', 'new', 'k3', 9] });
  });

  it('takes no key of another table', async () => {
    const { world, room } = await start();
    const call = await world.result(room.mutate(raise, '\u001fsecrets\u001fa'));
    expect(await world.result(call.settled())).toMatchObject({ errorName: 'InvalidRecord' });
  });
});

it('a direct write takes no key of another table', async () => {
  const { world, room } = await start();
  const write = room.publish(cards, { key: '\u001ftotals\u001fall', value: null });
  await expect(world.result(write)).rejects.toThrow(RangeError);
});
