/** Tests how the rooms client loads, stores and gives up its copies, against a real server in virtual time. */
import { keepOffline } from '@odradek/rooms';
import type { RoomStorage, StorageTransaction, ToFront } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { cards, notes, startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const ROWS = 1_100;
const FULL = Object.assign(new Error('full'), { name: 'QuotaExceededError' });

interface Head {
  readonly kind: string;
  readonly room: string;
}

async function start() {
  const world = await startBoard();
  const page = new ClientPage(world, 'ann');
  const server = world.servers[0]!.server!;
  const spy = { read: 0, onPut: (_table: string, _value: unknown): void => {} };
  const transact: RoomStorage['transact'] = page.storage.transact;
  page.storage.transact = (mode, work) =>
    transact(mode, (it) =>
      work({
        ...it,
        list: (...range) => it.list(...range).then((all) => ((spy.read += all.length), all)),
        put: (table, key, value) => (spy.onPut(table, value), it.put(table, key, value)),
      }),
    );
  const front = page.front();
  const room = front.room(name);
  await page.lead();
  const all = <T>(calls: Promise<T>[]): Promise<T[]> => world.result(Promise.all(calls));
  const list = <T>(table: string) => transact('read', (it) => it.list(table) as Promise<T[]>);
  return {
    ...{ world, page, front, room, server, spy },
    put: (keys: number[], n: number | null, to = name) =>
      all(
        keys.map((key) =>
          server.room(to).publish(cards, { key: `${key}`, value: n === null ? n : { n } }),
        ),
      ),
    post: (values: unknown[], author = 'bob') =>
      all(values.map((value) => server.room(name).publish(notes, { value, author }))),
    heads: async () => (await list<Head>('copies')).map((it) => `${it.kind} ${it.room}`),
    stored: async (kind: 'rows' | 'events') =>
      (
        await list<{ value: Uint8Array }>(
          `records|${kind}|${name}|${kind === 'rows' ? 'cards' : 'notes'}`,
        )
      ).map(({ value }) => JSON.parse(String.fromCharCode(...value)) as unknown),
    async reloadOffline(meanwhile = (_: StorageTransaction): void => {}): Promise<void> {
      await world.wait(100);
      page.crash();
      page.setOffline(true);
      room.leave();
      [spy.onPut, spy.read] = [() => {}, 0];
      await transact('strict', async (it) => meanwhile(it));
      await page.lead();
    },
  };
}

const statesOf = ({ rows }: { rows: ReadonlyMap<string, { value: { n: number } }> }): string =>
  `${rows.size} of ${[...new Set(Array.from(rows.values(), ({ value }) => value.n))]}`;

describe('a long load of rows', () => {
  it('goes on after a cut and a reload, and shows only whole states', async () => {
    const { world, page, room, spy, put, heads, stored, reloadOffline } = await start();
    const cutAtDraft = (table: string, edits: unknown): void =>
      void (table.includes('draft') && (edits as unknown[]).length > 0 && page.setOffline(true));
    await put(numbers(ROWS), 0);
    spy.onPut = cutAtDraft;
    let rows = watched(room.rows(cards));
    await world.wait(1000);
    await reloadOffline();
    rows = watched(room.rows(cards));
    await world.until(() => rows().progress !== undefined);
    await world.wait(1000);
    expect(rows()).toMatchObject({
      isReady: false,
      completeAtMs: undefined,
      progress: { total: ROWS },
    });
    expect(rows().progress!.loaded).toBeGreaterThan(0);
    await put([0], null);
    page.setOffline(false);
    await world.until(() => rows().isReady);
    expect(page.receivedRecords).toBe(ROWS + 1);
    expect([...new Set(rows.all.map(statesOf))]).toEqual(['0 of ', '1099 of 0']);
    expect(rows()).toMatchObject({ progress: undefined, completeAtMs: expect.any(Number) });

    page.setOffline(true);
    await put(numbers(ROWS), 1);
    spy.onPut = cutAtDraft;
    page.setOffline(false);
    await world.wait(1000);
    await reloadOffline();
    rows = watched(room.rows(cards));
    await world.until(() => rows().isReady);
    expect([statesOf(rows()), await stored('rows')]).toEqual([
      '1099 of 0',
      Array(1099).fill({ n: 0 }),
    ]);
    page.setOffline(false);
    await world.wait(1000);
    expect([statesOf(rows()), page.receivedRecords]).toEqual(['1100 of 1', 2 * ROWS + 1]);
    expect(await heads()).toEqual([`rows ${name}`]);
  });

  it.each([false, true])(
    'is never torn by a crash while it is folded (draft evicted: %s)',
    async (isEvicted) => {
      const { world, room, spy, put, heads, stored, reloadOffline } = await start();
      await put(numbers(600), 0);
      let puts = 0;
      spy.onPut = (table) => {
        if (table.startsWith('records|rows') && ++puts > 500) throw new Error('crashed');
      };
      watched(room.rows(cards));
      await world.until(() => puts > 500);
      expect(await heads()).not.toContain(`rows ${name}`);
      await reloadOffline(
        (it) => void (isEvicted && it.delete('copies', `draft of rows|${name}|cards`)),
      );
      const rows = watched(room.rows(cards));
      await world.wait(1000);
      const count = isEvicted ? 0 : 600;
      expect([rows().rows.size, (await stored('rows')).length]).toEqual([count, count]);
      expect(rows.all.filter((it) => it.isReady && it.rows.size !== count)).toEqual([]);
    },
  );
});

it('tells an empty room from one that was never loaded, and keeps the time while it is live', async () => {
  const { world, page, front, room, put, reloadOffline } = await start();
  const stores = (of = room) => [watched(of.rows(cards)), watched(of.timeline(notes))];
  stores();
  await world.wait(1000);
  await reloadOffline();
  const all = [...stores(), ...stores(front.room('team/2'))];
  await world.until(() => all.every((it) => it().isReady));
  expect(all.map((it) => it().completeAtMs !== undefined)).toEqual([true, true, false, false]);
  page.setOffline(false);
  await world.wait(1000);
  const { completeAtMs } = all[0]!();
  await put([1], 1);
  await world.wait(100);
  expect(all[0]!().completeAtMs).toBe(completeAtMs);
});

it('reads only the events that it shows, and changes and pushes out the others in the storage', async () => {
  const { world, page, room, server, spy, post, stored, reloadOffline } = await start();
  await post(numbers(10));
  await post(['secret'], 'eve');
  await post(numbers(690, 10));
  const whole = watched(room.timeline(notes, { last: 1000 }));
  await world.until(() => whole().isReady);
  const { messages } = whole();
  await reloadOffline();
  const timeline = room.timeline(notes, { last: 10 });
  const chat = watched(timeline);
  await world.until(() => chat().isReady);
  expect([chat().messages.length, chat().hasOlder, spy.read < 20]).toEqual([10, true, true]);
  page.setOffline(false);
  await world.result(server.room(name).edit(notes, messages[2]!, 'edited'));
  await world.result(server.room(name).remove(notes, messages[3]!));
  await world.result(server.eraseAuthor('eve'));
  await post([700]);
  await world.wait(1000);
  const expected = [1, 'edited', ...numbers(697, 4)];
  expect(await stored('events')).toEqual(expected);
  page.setOffline(true);
  await world.result(timeline.loadOlder(1000));
  expect([chat().messages.map(({ value }) => value), chat().hasOlder]).toEqual([expected, true]);
});

it('removes old text from the copies of a room that is not opened again, and keeps the rest', async () => {
  const { world, page, room, server, put, post, stored, reloadOffline } = await start();
  await put([1, 2, 3], 0);
  await post(['a', 'b', 'c']);
  const [chat] = [watched(room.timeline(notes)), watched(room.rows(cards))];
  await world.wait(1000);
  const { messages } = chat();
  await reloadOffline();
  await world.result(server.room(name).edit(notes, messages[0]!, 'edited'));
  await world.result(server.room(name).remove(notes, messages[1]!));
  await put([1], null);
  await put([2], 1);
  for (const follows of [2, 0]) {
    page.sent.length = 0;
    page.setOffline(false);
    await world.wait(5000);
    expect([await stored('events'), await stored('rows')]).toEqual([
      ['edited', 'c'],
      [{ n: 1 }, { n: 0 }],
    ]);
    expect(page.sent.filter(({ type }) => type === 'follow')).toHaveLength(follows);
    expect(page.sent.filter(({ type }) => type === 'leave')).toHaveLength(follows);
    await reloadOffline();
  }
});

it('keeps a room for offline use beyond the budget, without sending records to the front', async () => {
  const { world, page, room, put, post, stored } = await start();
  page.crash();
  const session = await page.lead({ copyBytes: 1 });
  await post(numbers(5));
  const kept = [watched(keepOffline(room, cards)), watched(keepOffline(room, notes, { last: 2 }))];
  const told: ToFront[] = [];
  const want = {
    kind: 'rows',
    room: name,
    topic: 'cards',
    seenOffset: -1,
    isHidden: true,
  } as const;
  session.attach((messages) => told.push(...messages)).receive([{ type: 'want', id: 1, want }]);
  await world.until(() => kept.every((it) => it().completeAtMs !== undefined));
  const renders = kept.map((it) => it.all.length);
  await put([1], 1);
  await post([5]);
  await world.wait(1000);
  expect([await stored('rows'), await stored('events')]).toEqual([[{ n: 1 }], [4, 5]]);
  expect(kept.map((it) => it.all.length)).toEqual(renders);
  expect(told.filter((it) => it.type === 'update' && 'change' in it.update)).toEqual([]);
});

it('calls a room that is kept for offline use complete only when it is stored', async () => {
  const { world, page, room, put, stored } = await start();
  await put([1], 1);
  page.storageError = new Error('broken');
  const kept = watched(keepOffline(room, cards));
  await world.until(() => kept().isReady);
  expect(kept().completeAtMs).toBeUndefined();
  page.storageError = undefined;
  await world.until(() => kept().completeAtMs !== undefined);
  expect(await stored('rows')).toEqual([{ n: 1 }]);
  expect(() => keepOffline(room, notes, 200 as never)).toThrow('{ last }');
});

it.each(['write', 'copy'])(
  'gives up spare copies and then those in use if a %s lacks space',
  async (what) => {
    const { world, page, front, room, spy, put, heads } = await start();
    const [rows, other] = [watched(room.rows(cards)), watched(front.room('team/2').rows(cards))];
    await world.until(() => rows().isReady && other().isReady);
    front.room('team/2').leave();
    await world.wait(100);
    let failures = 0;
    spy.onPut = (table) => {
      if (table === 'copies' && failures > 0 && failures--) throw FULL;
    };
    for (const [n, left] of [[`rows ${name}`], []].entries()) {
      if (what === 'copy') failures = 1;
      else page.session!.attach(() => {}).receive([{ type: 'stored', isFull: true }]);
      await put([1], n);
      await world.wait(5000);
      expect(await heads()).toEqual(left);
    }
    await put([1], 2);
    await world.wait(5000);
    expect([statesOf(rows()), await heads()]).toEqual(['1 of 2', []]);
    expect(front.getSnapshot().storageProblem).toContain('only in memory');
    room.leave();
    await world.until(() => front.getSnapshot().storageProblem === undefined);
  },
);
