/** Compares queries with relations with plain loops over arrays, in pages, mutations and server code. */
import { childCount, children, parent, preloadedQuery, query, topic } from '@odradek/rooms/strict';
import { describe, expect, expectTypeOf, it, vi } from 'vitest';
import { watched } from '../testing/client-page.ts';
import {
  SEEDS,
  change,
  comments,
  compareWithLoops,
  issues,
  people,
  plain,
  rowAt,
  start,
} from '../testing/related-board.ts';
import type { Row, Rows, Setup, Write } from '../testing/related-board.ts';
import { numbers } from '../testing/test-app.ts';

const OPTIONS = {
  index: 'byAt',
  order: 'desc',
  limit: 3,
  with: {
    owner: parent(people, 'person'),
    last: children(comments, {
      index: 'byIssue',
      order: 'desc',
      limit: 2,
      with: { by: parent(people, 'person') },
    }),
    open: childCount(comments, { index: 'byIssue', filter: { isOpen: true } }),
    parts: children(issues, {
      index: 'byIssue',
      where: { at: { gte: 2 } },
      filter: { isOpen: true },
      limit: 1,
      with: { all: childCount(issues, { index: 'byIssue' }) },
    }),
  },
} as const;

function expected(rows: Rows, limit = 3): unknown {
  const all = [...rows].sort(([a, one], [b, other]) => one.at - other.at || (a < b ? -1 : 1));
  const below = (kind: string, issue: string) =>
    all.filter(([key, row]) => key[0] === kind && row.issue === issue);
  const person = (row: Row) =>
    rows.has(row.person!) ? { text: rows.get(row.person!)!.text } : null;
  const newest = all.filter(([key]) => key[0] === 'i').reverse();
  return newest.slice(0, limit).map(([key, row]) => ({
    text: row.text,
    owner: person(row),
    last: below('c', key)
      .reverse()
      .slice(0, 2)
      .map(([, it]) => ({ text: it.text, by: person(it) })),
    open: below('c', key).filter(([, it]) => it.isOpen).length,
    parts: below('i', key)
      .filter(([, it]) => it.at >= 2 && it.isOpen)
      .slice(0, 1)
      .map(([part, it]) => ({ text: it.text, all: below('i', part).length })),
  }));
}

describe.each<Setup>([{}, { hasViews: true }, { hasViews: true, hasPeers: true }])(
  'with %j',
  (setup) => {
    it.each(numbers(SEEDS, 1))('a query equals plain loops, with the seed %i', (seed) =>
      compareWithLoops({ ...setup, seed }, { options: OPTIONS, expected }),
    );
  },
);

it('asks for everything at once, shows it in one render, and keeps the rows that have not changed', async () => {
  const { world, page, room, write, shown } = await start();
  await world.wait(1000);
  const seen = watched(query(room, issues, OPTIONS));
  const follows = (): number => page.sent.filter(({ type }) => type === 'follow').length;
  await world.until(() => page.receivedRecords > 0);
  const asked = follows();
  await world.wait(1000);
  expect(follows()).toBe(asked);
  for (const { rows, isReady } of seen.all)
    expect(plain(rows)).toEqual(isReady ? expected(shown()) : []);
  const before = seen().rows;
  await write([['c99', rowAt(99, { issue: before[0]!.key! })]]);
  await world.wait(300);
  expect(seen().rows.map((row, at) => row === before[at])).toEqual([false, true, true]);
  expect(query(room, issues, { ...OPTIONS, with: { ...OPTIONS.with } }).getSnapshot()).toBe(seen());

  const { related } = before[0]!;
  expectTypeOf(related.open).toEqualTypeOf<number>();
  expectTypeOf(related.owner?.value).toEqualTypeOf<Row | undefined>();
  expectTypeOf<(typeof related.last)[0]['related']['by']>().toEqualTypeOf<typeof related.owner>();
  // @ts-expect-error -- an issue has no such field
  const wrong = query(room, issues, { with: { owner: parent(people, 'nobody') } });
  expect(wrong.getSnapshot().error?.message).toContain('nobody is not in the schema');
});

it('answers a new query offline from stored rows, with pending writes and predictions', async () => {
  const { ask, world, page, room, note, shown } = await start({ options: OPTIONS });
  const stored = [issues, comments, people].map((it) => watched(query(room, it as typeof issues)));
  await world.wait(2000);
  for (const { stop } of stored) stop();
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  const seen = watched(query(room, issues, OPTIONS));
  await world.wait(1000);
  expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown()), true]);
  const writes: Write[] = [
    ['i9', rowAt(99, { person: 'p1' })],
    ['c99', rowAt(1, { issue: 'i9', person: 'p2' })],
  ];
  note(writes);
  const answer = watched(query(room, people, { key: 'answer' }));
  void room.mutate(ask, writes);
  await world.wait(1000);
  expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown()), true]);
  expect(seen().rows[0]!.related.last[0]!.isPending).toBe(true);
  expect(JSON.parse(answer().rows[0]!.value.text)).toEqual(expected(shown()));
});

it('is not complete offline if the device lacks related rows', async () => {
  const { world, page, room } = await start();
  watched(query(room, issues));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  const seen = watched(query(room, issues, OPTIONS));
  await world.wait(1000);
  expect(seen()).toMatchObject({ isReady: true, isComplete: false, rows: { length: 3 } });
});

it.each([true, false])(
  'goes on from a preloaded answer without a gap, online: %s',
  async (isOnline) => {
    const { world, owner, page, room, userOf, note, shown } = await start({ hasViews: true });
    const preloaded = await world.result(owner.preload(issues, { user: userOf(), query: OPTIONS }));
    await world.wait(1000);
    page.setOffline(!isOnline);
    const seen = watched(preloadedQuery(room, issues, preloaded, OPTIONS));
    await world.wait(2000);
    for (const { rows } of [seen(), ...seen.all]) expect(plain(rows)).toEqual(expected(shown()));
    const writes: Write[] = [['c99', rowAt(99, { issue: seen().rows[0]!.key!, isOpen: false })]];
    note(writes);
    void room.mutate(change, writes);
    await world.wait(1000);
    expect(plain(seen().rows)).toEqual(expected(shown()));
  },
);

it('shows no related row that only an earlier stored answer has', async () => {
  const { world, page, room, write, shown } = await start();
  const earlier = watched(query(room, comments));
  await world.wait(2000);
  earlier.stop();
  await world.wait(2000);
  await write(numbers(16).map((n) => [`c${n}`, null]));
  const seen = watched(query(room, issues, OPTIONS));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown()), true]);
});

it('takes the key of a hidden row out of the stored relations of a closed query', async () => {
  const { world, page, room, write } = await start({ hasViews: true });
  const written = new Map<string, unknown>();
  const { transact } = page.storage;
  page.storage.transact = (mode, work) =>
    transact(mode, (tx) =>
      work({ ...tx, put: (name, ...rest) => (written.set(name, 0), tx.put(name, ...rest)) }),
    );
  const stored = async (): Promise<string> => {
    const all = await transact('read', (tx) =>
      Promise.all([...written.keys()].map((name) => tx.list(name as never, 10_000))),
    );
    return JSON.stringify(all, (_, it) =>
      it instanceof Uint8Array ? new TextDecoder().decode(it) : it,
    );
  };
  await write([['i-secret', rowAt(99, { person: 'p-secret' })]]);
  const { owner, open } = OPTIONS.with;
  const seen = watched(query(room, issues, { ...OPTIONS, with: { owner, open } }));
  watched(query(room, people, { key: 'p0' }));
  await world.wait(2000);
  seen.stop();
  await world.wait(10_000);
  expect(await stored()).toMatch(/links.*i-secret/);
  await write([['i-secret', rowAt(99, { person: 'p-secret', rank: 3 })]]);
  await world.wait(20_000);
  expect((await stored()).match(/.{0,60}-secret/g)).toBeNull();
});

it('answers a large query under steady writes, and from a start in both directions', async () => {
  const { world, room, write, shown } = await start();
  await write(
    numbers(800).map((n) =>
      n % 4
        ? [`c-${n}`, rowAt(n, { issue: `i-${n - (n % 4)}`, person: 'p1' })]
        : [`i-${n}`, rowAt(100 + n)],
    ),
  );
  const seen = watched(query(room, issues, { ...OPTIONS, limit: 200 }));
  for (const n of numbers(8))
    await write([[`c-${4 * n + 1}`, rowAt(9999, { issue: `i-${796 - 4 * n}` })]]);
  await world.wait(3000);
  const right = expected(shown(), 200) as unknown[];
  expect([plain(seen().rows), seen().isComplete]).toEqual([right, true]);
  const store = query(room, issues, { ...OPTIONS, start: seen().rows[100]! });
  const middle = watched(store);
  seen.stop();
  store.loadPrevious(2);
  await world.wait(3000);
  expect([plain(middle().rows), middle().isComplete]).toEqual([right.slice(98, 103), true]);
});

it('leaves a query alone when a write is outside its links', async () => {
  const { world, page, room, state, write } = await start({ hasViews: true });
  await write([['i9', rowAt(-1)]]);
  const seen = watched(query(room, issues, OPTIONS));
  await world.wait(2000);
  expect(seen().rows.map(({ key }) => key)).not.toContain('i9');
  const writeOthers = async (n: number): Promise<number> => {
    state.views = 0;
    await write([
      [`c9${n}`, rowAt(1, { issue: 'i9' })],
      [`p9${n}`, rowAt(1)],
    ]);
    await world.wait(500);
    return state.views;
  };
  const { receivedRecords } = page;
  const views = await writeOthers(1);
  expect(page.receivedRecords).toBe(receivedRecords);
  for (const limit of [1, 2]) watched(query(room, issues, { ...OPTIONS, limit }));
  await world.wait(2000);
  expect(await writeOthers(2)).toBe(views);
});

it('sends and reads only what a write touches, however many links there are', async () => {
  const { world, room, state, write, shown } = await start();
  await write(numbers(200).map((n) => [`i-${n}`, rowAt(100 + n)]));
  const store = query(room, issues, { ...OPTIONS, limit: 200 });
  const seen = watched(store);
  await world.wait(3000);
  const { held } = store as unknown as { held: { sinceOf(rows: unknown): number } };
  // Each scan of a link ends with this call.
  const scans = vi.spyOn(held, 'sinceOf');
  state.frames = '';
  await write([
    ['c-1', rowAt(1, { issue: 'i-100' })],
    ['i-200', rowAt(300)],
  ]);
  await world.wait(500);
  expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown(), 200), true]);
  expect(state.frames.length).toBeLessThan(2000);
  expect(scans.mock.calls.length).toBeLessThan(20);
});

it('has its server check the limits, too', async () => {
  const { world, room } = await start();
  const relation = children(comments, { index: 'byIssue', limit: 1 });
  const { planOf } = relation.code as {
    planOf(...all: unknown[]): { branches: { step: object }[] };
  };
  const unchecked: typeof planOf = (...all) => {
    const { branches } = planOf(...all);
    return {
      branches: branches.map((it) => ({ ...it, step: { ...it.step, limit: 9000 } })),
    };
  };
  const many = { ...relation, code: { ...relation.code, planOf: unchecked } };
  const seen = watched(query(room, issues, { limit: 3, with: { many } }));
  await world.wait(1000);
  expect(seen()).toMatchObject({ isComplete: false, error: { errorName: 'InvalidRequest' } });
  expect(seen().error!.message).toContain('rowsPerRelation');
});

it('stops growing at a limit, and says so', async () => {
  const { world, page, room } = await start();
  const many = children(comments, { index: 'byIssue', limit: 2500 });
  const store = query(room, issues, { limit: 3, with: { many } });
  const seen = watched(store);
  store.loadMore();
  await world.wait(1000);
  expect(seen()).toMatchObject({ rows: { length: 4 }, hasMore: true, isComplete: true });
  expect(page.errors.join()).toContain('rowsPerRelation');
});

const nested = (depth: number): object => ({
  up: parent(issues, 'issue', depth > 1 ? { with: nested(depth - 1) as never } : {}),
});
const childrenBy = (options: object): object => ({ it: children(comments, options as never) });

const REFUSED: [string, object][] = [
  ['relationDepth', { with: nested(4) }],
  [
    'relationsPerQuery',
    { with: Object.fromEntries(numbers(17).map((n) => [n, OPTIONS.with.owner])) },
  ],
  ['linksPerRelation', { limit: 2001, with: nested(1) }],
  ['rowsPerRelation', { limit: 101, with: childrenBy({ index: 'byIssue', limit: 100 }) }],
  ['children need a `limit`', { with: childrenBy({ index: 'byIssue' }) }],
  ['there is no index', { with: childrenBy({ index: 'none', limit: 1 }) }],
  [
    "issue is the parent's key",
    { with: childrenBy({ index: 'byIssue', limit: 1, where: { issue: 'a' } }) },
  ],
  [
    'cannot be compared with a string',
    { with: childrenBy({ index: 'byAt', limit: 1, keyType: 'string' }) },
  ],
  ['same topic', { with: { it: parent(topic('others', { keep: 'latest' }), 'issue') } }],
  ['needs results of parent()', { with: { it: { from: people } } }],
  ['needs a `limit`, unless', { limit: undefined, with: nested(1) }],
];

it('refuses what it cannot answer', async () => {
  const { world, owner } = await start();
  expect(() => childrenBy({ index: 'byIssue', limit: 1, start: {} })).toThrow('`start` is unknown');
  for (const [message, options] of REFUSED)
    await expect(
      world.result(owner.query(issues, { limit: 1, ...options } as never)),
    ).rejects.toThrow(message);
});
