/** Compares queries with relations with plain loops over arrays, in pages, mutations and server code. */
import {
  childCount,
  childOf,
  children,
  defineApp,
  mutation,
  parent,
  preloadedQuery,
  query,
  table,
  topic,
} from '@odradek/rooms/strict';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { resumable } from '../testing/resumable.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

/** `text` is unique for each write. `rank` is the level that a user needs. */
const Row = z.object({
  text: z.string(),
  at: z.number(),
  rank: z.number(),
  isOpen: z.boolean(),
  person: z.string().optional(),
  issue: z.string().optional(),
});
type Row = z.infer<typeof Row>;
const indexes = { byAt: ['at'], byIssue: ['issue', 'at'] } as const;
const issues = topic('issues', { keep: 'latest', value: Row, indexes });
const comments = table(issues, 'comments', { value: Row, indexes });
const people = table(issues, 'people', { value: Row });
const TABLES = { i: issues, c: comments, p: people } as unknown as Record<string, typeof issues>;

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

type Write = [key: string, value: Row | null];
type Rows = Map<string, Row>;

const change = mutation('change', {
  topic: issues,
  args: z.any(),
  async run(tx, writes: Write[]) {
    for (const [key, value] of writes) {
      const rows = tx.table(TABLES[key[0]!]!);
      await (value ? rows.set(key, value) : rows.delete(key));
    }
  },
});
const ask = mutation('ask', {
  topic: issues,
  args: z.any(),
  async run(tx, writes: Write[]) {
    for (const [key, value] of writes) await tx.table(TABLES[key[0]!]!).set(key, value!);
    const found = JSON.stringify(plain([...(await tx.query(OPTIONS)).values()]));
    await tx.table(people).set('answer', { text: found, at: 0, rank: 0, isOpen: true });
    return found;
  },
});

/** Without `level`, nothing is hidden. */
function shownOf(rows: Rows, level: number | undefined): Rows {
  if (level === undefined) return rows;
  const isShown = (row: Row | undefined): boolean => !!row && row.rank <= level;
  return new Map(
    [...rows]
      .filter(([key, row]) => isShown(row) && (key[0] !== 'c' || isShown(rows.get(row.issue!))))
      .map(([key, row]) => [
        key,
        key[0] === 'i' && row.rank === level ? { ...row, person: undefined } : row,
      ]),
  );
}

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

/** A result in the form of `expected`. */
function plain(found: unknown): unknown {
  if (Array.isArray(found)) return found.map(plain);
  if (typeof found !== 'object') return found ?? null;
  const { value, related = {} } = found as { value: Row; related?: object };
  const entries = Object.entries(related).map(([name, it]) => [name, plain(it)]);
  return { text: value.text, ...Object.fromEntries(entries) };
}

interface Setup {
  readonly seed?: number;
  readonly hasViews?: boolean;
  readonly hasPeers?: boolean;
}

async function start({ seed = 1, hasViews = false, hasPeers = false }: Setup = {}) {
  const state = { level: hasViews ? 2 : undefined, rows: new Map() as Rows, frames: '', views: 0 };
  const userOf = () => ({ id: 'ann', level: state.level! });
  type User = ReturnType<typeof userOf>;
  const sees = ({ level }: User, { value }: { value: Row }) => {
    state.views++;
    return value.rank <= level;
  };
  const app = defineApp({
    topics: { issues, comments, people },
    authenticate: userOf,
    rooms: {
      team: {
        read: () => true,
        mutations: [change, ask],
        ...(hasViews && {
          view: {
            issues: (user: User, row: { value: Row }) =>
              row.value.rank === user.level ? { except: ['person' as const] } : sees(user, row),
            comments: childOf(issues, 'issue', sees as never) as never,
            people: sees,
          },
        }),
      },
    },
  });
  const world = await startBoard(app, {
    seed,
    ...(hasPeers && { servers: 2, sharesPartitions: true }),
  });
  const server = world.servers[seed % world.servers.length]!.server!;
  const { accept } = server;
  Object.assign(server, {
    accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
      accept(resumable(connection), ...rest),
  });
  const random = new SeededRandom(seed, 'relations');
  const below = (end: number): number => random.below(end);
  let texts = 0;
  function rowFor(key: string): Row {
    const issue = key[0] === 'c' || below(3) > 0 ? { issue: `i${below(6)}` } : {};
    const person = below(6) > 0 ? { person: `p${below(4)}` } : {};
    return {
      text: `<${texts++}>`,
      at: below(9),
      rank: [0, 0, 0, 1, 2, 3][below(6)]!,
      isOpen: below(3) > 0,
      ...issue,
      ...person,
    };
  }
  const KEYS = [
    ...numbers(6).map((n) => `i${n}`),
    ...numbers(16).map((n) => `c${n}`),
    ...numbers(4).map((n) => `p${n}`),
  ];
  const someWrites = (): Write[] =>
    numbers(1 + below(3)).map(() => {
      const key = KEYS[below(2) ? below(6) : below(KEYS.length)]!;
      // Under `childOf`, a user cannot create a row again whose key has children.
      const mayDelete = !hasViews || key[0] !== 'i';
      return [key, mayDelete && below(6) === 0 ? null : rowFor(key)];
    });
  function note(writes: readonly Write[]): void {
    for (const [key, value] of writes)
      if (value) state.rows.set(key, value);
      else state.rows.delete(key);
  }
  const owner = server.room('team');
  async function write(writes: Write[]): Promise<void> {
    note(writes);
    await world.result(owner.mutate(change, writes, { user: userOf() }));
  }
  await write(KEYS.map((key) => [key, rowFor(key)]));
  const page = new ClientPage(world, 'ann');
  page.server = seed % world.servers.length;
  page.onConnection = (connection) => {
    const begin = connection.start.bind(connection);
    connection.start = (handler) =>
      begin({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes(bytes, ...rest) {
          state.frames += new TextDecoder().decode(bytes);
          handler.onBytes(bytes, ...rest);
        },
      });
  };
  await page.lead();
  const room = page.front().room('team');
  const shown = (): Rows => new Map(shownOf(state.rows, state.level));
  return {
    world,
    server,
    owner,
    page,
    room,
    state,
    userOf,
    below,
    rowFor,
    someWrites,
    note,
    write,
    shown,
  };
}

const SEEDS = Number(
  (globalThis as { process?: { env: Record<string, string> } }).process?.env['RELATION_SEEDS'] ?? 1,
);

describe.each<Setup>([{}, { hasViews: true }, { hasViews: true, hasPeers: true }])(
  'with %j',
  (setup) => {
    it.each(numbers(SEEDS, 1))('a query equals plain loops, with the seed %i', async (seed) => {
      const test = await start({ ...setup, seed });
      const { world, server, owner, page, state, userOf, below, someWrites, write, shown } = test;
      let { room } = test;
      let limit = 3;
      let store = query(room, issues, OPTIONS);
      let seen = watched(store);
      const right = (): unknown => expected(shown(), limit);
      async function reconnect(): Promise<void> {
        page.setOffline(false);
        await world.wait(3000);
      }
      async function goOffline(): Promise<void> {
        page.setOffline(true);
        await world.wait(1500);
      }
      const actions: Record<string, () => Promise<void>> = {
        async write() {
          const before = right();
          const from = seen.all.length;
          await write(someWrites());
          await world.wait(300);
          for (const { rows } of seen.all.slice(from))
            expect([before, right()]).toContainEqual(plain(rows));
        },
        async storm() {
          const writes = numbers(6).map(someWrites);
          writes.forEach(test.note);
          const calls = writes.map((it) => owner.mutate(change, it, { user: userOf() }));
          store.loadMore(1);
          limit++;
          await world.result(Promise.all([...calls, server.recheck({ user: 'ann' })]));
          // Versions in between may have been sent.
          await world.wait(1000);
          state.frames = '';
        },
        async pending() {
          const writes = someWrites();
          test.note(writes);
          void room.mutate(change, writes);
        },
        async offlineWrite() {
          await goOffline();
          expect([plain(seen().rows), seen().isComplete]).toEqual([right(), true]);
          await actions['pending']!();
          await world.wait(300);
          if (seen().isComplete && !setup.hasViews) expect(plain(seen().rows)).toEqual(right());
          await reconnect();
        },
        async away() {
          await goOffline();
          await write(someWrites());
          await reconnect();
        },
        async reload() {
          seen.stop();
          await world.wait(2500);
          const stored = limit === 3 && right();
          page.crash();
          page.setOffline(true);
          await write(someWrites());
          await page.lead();
          room = page.front().room('team');
          limit = 3;
          store = query(room, issues, OPTIONS);
          seen = watched(store);
          await world.wait(3000);
          if (stored) expect([plain(seen().rows), seen().isComplete]).toEqual([stored, true]);
          await reconnect();
        },
        async more() {
          store.loadMore(1);
          limit++;
        },
        async recheck() {
          if (setup.hasViews) state.level = 1 + below(3);
          await world.result(server.recheck({ user: 'ann' }));
        },
        async sleep() {
          if (setup.hasPeers) return;
          await world.wait(6000);
          const pages = [...(await world.result(server.suspension.suspend()))];
          expect(pages).toHaveLength(1);
          const identify = async () => ({ user: userOf(), expiresAtMs: undefined });
          server.suspension.resume(
            pages.map(([connection, saved]) => ({ connection, identify, saved })),
          );
          await actions['write']!();
        },
        async serverCode() {
          const user = userOf();
          const first = expected(shown());
          expect(plain(await world.result(owner.query(issues, { ...OPTIONS, user })))).toEqual(
            first,
          );
          const preloaded = await world.result(owner.preload(issues, { user, query: OPTIONS }));
          const { rows, isComplete } = preloadedQuery(
            undefined,
            issues,
            preloaded,
            OPTIONS,
          ).getSnapshot();
          expect([plain(rows), isComplete]).toEqual([first, true]);
          state.frames += JSON.stringify(preloaded).replaceAll('%3c', '<').replaceAll('%3e', '>');
          const { value } = await world.result(owner.mutate(ask, [], { user }));
          expect(JSON.parse(value)).toEqual(expected(state.rows));
        },
      };
      const names = [...Object.keys(actions), 'write', 'write', 'write', 'write'];
      for (const step of numbers(30)) {
        const name = step === 0 ? 'recheck' : names[below(names.length)]!;
        const before = shown();
        await actions[name]!();
        await world.wait(1000);
        const { rows, isComplete, error } = seen();
        expect([plain(rows), isComplete, error], `${step} ${name}`).toEqual([
          right(),
          true,
          undefined,
        ]);
        const allowed = [...before.values(), ...shown().values()].map(({ text }) => text);
        expect(allowed, `${step} ${name}`).toEqual(
          expect.arrayContaining(state.frames.match(/<\d+>/g) ?? []),
        );
        state.frames = '';
      }
      expect(page.errors).toEqual([]);
    });
  },
);

const rowAt = (at: number, more?: Partial<Row>): Row => ({
  text: `at ${at}`,
  at,
  rank: 0,
  isOpen: true,
  ...more,
});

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
  const { world, page, room, note, shown } = await start();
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
  ['cannot be compared with a string', { with: childrenBy({ index: 'byAt', limit: 1 }) }],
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
