/** Compares queries whose filters ask for related rows with plain loops over arrays. */
import {
  childCount,
  children,
  count,
  hasChild,
  hasParent,
  parent,
  preloadedQuery,
  query,
  topic,
} from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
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
import type { Case, Row, Rows, Setup, Write } from '../testing/related-board.ts';
import { numbers } from '../testing/test-app.ts';

const NEWEST = { index: 'byAt', order: 'desc', limit: 3 } as const;
const commented = hasChild(comments, { index: 'byIssue' });
const lateOpen = hasChild(comments, {
  index: 'byIssue',
  where: { at: { gte: 4 } },
  filter: { isOpen: true },
});
const openOwner = hasParent(people, 'person', { filter: { isOpen: true } });

const below = (rows: Rows, kind: string, issue: string): Row[] =>
  [...rows].flatMap(([key, row]) => (key[0] === kind && row.issue === issue ? [row] : []));
const hasLateOpen = (rows: Rows, key: string): boolean =>
  below(rows, 'c', key).some(({ at, isOpen }) => at >= 4 && isOpen);

function caseOf(
  options: object,
  passes: (rows: Rows, key: string, row: Row) => boolean,
  relatedOf = (_rows: Rows, _key: string, _row: Row): object => ({}),
): Case {
  const expected = (rows: Rows, limit = 3): unknown =>
    [...rows]
      .filter(([key, row]) => key[0] === 'i' && passes(rows, key, row))
      .sort(([a, one], [b, other]) => other.at - one.at || (a < b ? 1 : -1))
      .slice(0, limit)
      .map(([key, row]) => ({ text: row.text, ...relatedOf(rows, key, row) }));
  return { options: { ...NEWEST, ...options }, expected };
}

const CASES = {
  child: caseOf({ filter: lateOpen }, hasLateOpen),
  'no child': caseOf({ filter: { NOT: lateOpen } }, (rows, key) => !hasLateOpen(rows, key)),
  'parent, with relations': caseOf(
    {
      filter: { at: { gte: 1 }, ...openOwner },
      with: { owner: parent(people, 'person'), all: childCount(comments, { index: 'byIssue' }) },
    },
    (rows, _, row) => row.at >= 1 && !!rows.get(row.person!)?.isOpen,
    (rows, key, row) => ({
      owner: { text: rows.get(row.person!)!.text },
      all: below(rows, 'c', key).length,
    }),
  ),
  mix: caseOf(
    {
      filter: {
        OR: [
          { isOpen: false, NOT: hasParent(issues, 'issue') },
          { ...lateOpen, ...hasChild(issues, { index: 'byIssue' }) },
          { NOT: { OR: [openOwner, { at: { lt: 3 } }] } },
          { at: 8 },
        ],
      },
    },
    (rows, key, row) =>
      (!row.isOpen && !rows.has(row.issue!)) ||
      (hasLateOpen(rows, key) && below(rows, 'i', key).length > 0) ||
      !(rows.get(row.person!)?.isOpen || row.at < 3) ||
      row.at === 8,
  ),
} satisfies Record<string, Case>;

const SETUPS: Setup[] = [{}, { hasViews: true }, { hasViews: true, hasPeers: true }];

// Further seeds give each filter the other setups.
describe.each(Object.keys(CASES) as (keyof typeof CASES)[])('the filter "%s"', (name) => {
  const position = Object.keys(CASES).indexOf(name);

  it.each(numbers(SEEDS, 1))('equals plain loops, with the seed %i', (seed) =>
    compareWithLoops({ ...SETUPS[(position + seed) % 3], seed }, CASES[name]),
  );

  it.each(numbers(SEEDS, 1))(
    'is complete only with a state that the room has had, with the seed %i',
    async (seed) => {
      const { options, expected } = CASES[name] as Case;
      const {
        world,
        page,
        room,
        below: random,
        someWrites,
        note,
        write,
        shown,
      } = await start({ seed });
      const asks = [
        () => query(room, issues, options as typeof NEWEST),
        () => query(room, issues, { ...(options as typeof NEWEST), limit: 2 }),
        () => query(room, issues, { ...NEWEST, limit: 1 + random(6) }),
        () => query(room, comments, { limit: 4 + random(16) }),
        () => query(room, comments, { index: 'byIssue', where: { issue: `i${random(6)}` } }),
        () => query(room, people),
        () => query(room, issues),
      ];
      const states = [shown()];
      for (const round of numbers(4)) {
        // The device gets answers of different times.
        for (const _ of numbers(4)) {
          const opened = numbers(1 + random(4)).map(() =>
            watched(asks[random(asks.length)]!() as never),
          );
          await world.wait(1500);
          for (const { stop } of opened) stop();
          await world.wait(2500);
          await write(someWrites());
          states.push(shown());
        }
        page.setOffline(true);
        await world.wait(1500);
        const seen = watched(query(room, issues, options as typeof NEWEST));
        let possible = [...states];
        for (const step of numbers(3)) {
          const from = seen.all.length;
          const writes = step === 0 ? [] : someWrites();
          const before = possible;
          possible = possible.map((rows) => {
            const next = new Map(rows);
            for (const [key, row] of writes)
              if (row) next.set(key, row);
              else next.delete(key);
            return next;
          });
          note(writes);
          if (step > 0) void room.mutate(change, writes);
          states.push(shown());
          await world.wait(500);
          const answersOf = (all: Rows[]): unknown[] => all.map((it) => expected(it));
          for (const { rows, isComplete } of seen.all.slice(from))
            if (isComplete)
              expect(answersOf([...before, ...possible]), `${round} ${step}`).toContainEqual(
                plain(rows),
              );
          if (seen().isComplete)
            expect(answersOf(possible), `${round} ${step}`).toContainEqual(plain(seen().rows));
        }
        page.setOffline(false);
        await world.wait(4000);
        expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown()), true]);
        seen.stop();
      }
    },
  );
});

const keysOf = ({ rows }: { rows: readonly { key: string | null }[] }): unknown[] =>
  rows.map(({ key }) => key);

/** The newest issues are `a` with two comments, `b` without any, and `c` with one. */
async function startWithThree(setup?: Setup) {
  const test = await start(setup);
  await test.write([
    ['ia', rowAt(93)],
    ['ib', rowAt(92)],
    ['ic', rowAt(91)],
    ['ca1', rowAt(1, { issue: 'ia' })],
    ['ca2', rowAt(2, { issue: 'ia' })],
    ['cc', rowAt(1, { issue: 'ic' })],
  ]);
  return test;
}
const THREE = { ...NEWEST, where: { at: { gte: 90 } } } as const;

it('asks for everything at once, and gets only the rows that pass, each with one witness', async () => {
  const { world, page, room, state } = await startWithThree();
  await world.wait(1000);
  const seen = watched(query(room, issues, { ...THREE, filter: commented }));
  const follows = (): number => page.sent.filter(({ type }) => type === 'follow').length;
  await world.until(() => page.receivedRecords > 0);
  const asked = follows();
  await world.wait(1000);
  expect(follows()).toBe(asked);
  for (const it of seen.all) expect(keysOf(it)).toEqual(it.isReady ? ['ia', 'ic'] : []);
  expect(seen()).toMatchObject({ isComplete: true, hasMore: false });
  expect(seen().rows[0]).not.toHaveProperty('related');
  expect(state.frames.match(/at \d+/g)!.sort()).toEqual(['at 1', 'at 1', 'at 91', 'at 93']);
});

it('shows pending writes at once, and takes no row for outdated that has only lost its witness', async () => {
  const { world, page, room } = await startWithThree();
  const all = watched(query(room, issues, THREE));
  const some = watched(query(room, issues, { ...THREE, filter: commented }));
  const none = watched(query(room, issues, { ...THREE, filter: { NOT: commented } }));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  async function after(...writes: Write[]): Promise<unknown[]> {
    void room.mutate(change, writes);
    await world.wait(300);
    return [keysOf(some()), keysOf(none())];
  }
  expect(await after(['ia', rowAt(93, { isOpen: false })])).toEqual([['ia', 'ic'], ['ib']]);
  expect([some().isComplete, none().isComplete]).toEqual([true, true]);
  expect(await after(['cc', rowAt(1, { issue: 'ib' })])).toEqual([['ia', 'ib'], ['ic']]);
  // The device lacks the other comment.
  expect(await after(['ca1', null])).toEqual([['ia', 'ib'], ['ic']]);
  expect([some().isComplete, none().isComplete]).toEqual([false, false]);
  expect(await after(['id', rowAt(94)])).toEqual([
    ['ia', 'ib'],
    ['id', 'ic'],
  ]);
  const renders = [some.all.length, none.all.length];
  page.setOffline(false);
  await world.wait(5000);
  for (const it of some.all.slice(renders[0])) expect(keysOf(it)).toEqual(['ia', 'ib']);
  for (const it of none.all.slice(renders[1])) expect(keysOf(it)).toEqual(['id', 'ic']);
  expect([some().isComplete, none().isComplete, keysOf(all())]).toEqual([
    true,
    true,
    ['id', 'ia', 'ib'],
  ]);
});

it.each(Object.entries(CASES))(
  'answers the new filter "%s" offline from stored rows, with predictions',
  async (_, { options, expected }) => {
    const { ask, world, page, room, note, someWrites, shown } = await start({ options });
    const stored = [issues, comments, people].map((it) =>
      watched(query(room, it as typeof issues)),
    );
    await world.wait(2000);
    for (const { stop } of stored) stop();
    await world.wait(2000);
    page.setOffline(true);
    await world.wait(2000);
    const seen = watched(query(room, issues, options as typeof NEWEST));
    const answer = watched(query(room, people, { key: 'answer' }));
    for (const step of numbers(8)) {
      const writes = someWrites().filter(([, row]) => row);
      note(writes);
      void room.mutate(ask, writes);
      await world.wait(1000);
      expect([plain(seen().rows), seen().isComplete], `${step}`).toEqual([expected(shown()), true]);
      expect(JSON.parse(answer().rows[0]!.value.text)).toEqual(expected(shown()));
    }
  },
);

it('is not complete offline if the device lacks related rows', async () => {
  const { world, page, room } = await startWithThree();
  watched(query(room, issues));
  watched(query(room, comments, { key: 'cc' }));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  const seen = watched(query(room, issues, { ...THREE, filter: { NOT: commented } }));
  await world.wait(1000);
  expect([keysOf(seen()), seen().isReady, seen().isComplete]).toEqual([['ia', 'ib'], true, false]);
});

it('lets no witness count that only an earlier stored answer has', async () => {
  const { world, page, room, write } = await startWithThree();
  const earlier = watched(query(room, comments));
  await world.wait(2000);
  earlier.stop();
  await world.wait(2000);
  await write([['cc', null]]);
  watched(query(room, issues, THREE));
  const seen = watched(query(room, issues, { ...THREE, filter: commented }));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  expect([keysOf(seen()), seen().isComplete]).toEqual([['ia'], true]);
});

it('sends nothing when hidden rows come and go', async () => {
  const { world, room, state, write } = await startWithThree({ hasViews: true });
  await write([['ib', rowAt(92, { person: 'p-secret' })]]);
  const filter = { OR: [commented, hasParent(people, 'person')] };
  const some = watched(query(room, issues, { ...THREE, filter }));
  const none = watched(query(room, issues, { ...THREE, filter: { NOT: filter } }));
  await world.wait(3000);
  state.frames = '';
  for (const row of [
    rowAt(0, { issue: 'ib', rank: 3 }),
    rowAt(0, { issue: 'ia', rank: 3 }),
    null,
  ]) {
    await write([
      ['c-secret', row],
      ['p-secret', row],
    ]);
    await world.wait(300);
  }
  expect([keysOf(some()), keysOf(none()), state.frames]).toEqual([['ia', 'ic'], ['ib'], '']);
});

it.each([true, false])(
  'goes on from a preloaded answer without a gap, online: %s',
  async (isOnline) => {
    const { world, owner, page, room, userOf } = await startWithThree({ hasViews: true });
    const options = { ...THREE, filter: { NOT: lateOpen } };
    const preloaded = await world.result(owner.preload(issues, { user: userOf(), query: options }));
    await world.wait(1000);
    page.setOffline(!isOnline);
    const seen = watched(preloadedQuery(room, issues, preloaded, options));
    await world.wait(2000);
    for (const it of [seen(), ...seen.all]) expect(keysOf(it)).toEqual(['ia', 'ib', 'ic']);
    void room.mutate(change, [['cb', rowAt(5, { issue: 'ib' })]]);
    await world.wait(1000);
    expect(keysOf(seen())).toEqual(['ia', 'ic']);
    expect(preloadedQuery(undefined, issues, preloaded, THREE).getSnapshot().isReady).toBe(false);
  },
);

it('answers from a start in both directions, behind many rows that fail', async () => {
  const { world, room, write } = await start();
  await write([
    ...numbers(600).map((n): Write => [`i-${n}`, rowAt(100 + n)]),
    ...numbers(6).map((n): Write => [`c-${n}`, rowAt(n, { issue: `i-${100 * n}` })]),
  ]);
  const store = query(room, issues, {
    ...NEWEST,
    filter: commented,
    start: { value: { at: 450 } },
  });
  const seen = watched(store);
  store.loadPrevious(1);
  await world.wait(3000);
  expect(keysOf(seen())).toEqual(['i-400', 'i-300', 'i-200', 'i-100']);
  expect(seen()).toMatchObject({ isComplete: true, hasMore: true, hasPrevious: true });
});

const SLOW = { scannedRowsPerSecond: 50 };
/** In front of the three. They have no owner, so `hasParent` reads nothing for them. */
const MANY_ISSUES = numbers(400).map((n): Write => [`i-${n}`, rowAt(100 + n)]);
const MANY_COMMENTS = numbers(400).map((n): Write => [
  `c-${n}`,
  rowAt(4, { issue: 'ia', isOpen: false }),
]);

it.each([
  ['candidates', MANY_ISSUES, openOwner],
  ['related rows', MANY_COMMENTS, lateOpen],
])('charges the %s that it scans to the user', async (_, writes, filter) => {
  const { world, room, write } = await startWithThree(SLOW);
  async function simulatedMsFor(limit: number): Promise<number> {
    const startMs = world.scheduler.nowMs;
    const seen = watched(query(room, issues, { ...THREE, limit, filter }));
    await world.until(() => seen().isComplete);
    expect(seen().rows).toEqual([]);
    seen.stop();
    return world.scheduler.nowMs - startMs;
  }
  await world.wait(1000);
  expect(await simulatedMsFor(1)).toBeLessThan(1000);
  await world.wait(3000);
  await write(writes);
  expect(await simulatedMsFor(2)).toBeGreaterThan(5000);
});

it('is not complete with a stored answer that lacks the effect of an accepted write', async () => {
  const { world, page, room, write } = await startWithThree(SLOW);
  await write(MANY_COMMENTS);
  const options = { ...THREE, filter: lateOpen };
  watched(query(room, people));
  const earlier = watched(query(room, issues, options));
  await world.until(() => earlier().isComplete);
  earlier.stop();
  await world.wait(3000);

  const seen = watched(query(room, issues, options));
  await world.wait(500);
  // The tab lacks the issue that this lets pass.
  const call = await world.result(room.mutate(change, [['cb', rowAt(5, { issue: 'ib' })]]));
  expect(await world.result(call.settled())).toMatchObject({ state: 'sent' });
  const from = seen.all.length;
  await world.wait(500);
  page.setOffline(true);
  await world.wait(2000);
  expect([keysOf(seen()), seen().isComplete]).toEqual([[], false]);
  page.setOffline(false);
  await world.until(() => seen().isComplete);
  for (const it of seen.all.slice(from)) if (it.isComplete) expect(keysOf(it)).toEqual(['ib']);
});

it.each([
  ['hasParent', openOwner, ['pa', rowAt(0, { isOpen: false })]],
  ['hasChild', commented, ['cc', null]],
])(
  'heeds a pending write after a reload, also beside later stored answers: %s',
  async (_, filter, pending) => {
    const { world, page, room, write } = await startWithThree();
    await write([
      ['pa', rowAt(0, { isOpen: true })],
      ['pb', rowAt(0, { isOpen: true })],
      ['ia', rowAt(93, { person: 'pb' })],
      ['ic', rowAt(91, { person: 'pa' })],
    ]);
    const options = { ...THREE, filter };
    const first = watched(query(room, issues, options));
    watched(query(room, people, { key: 'pz' }));
    watched(query(room, comments, { key: 'cz' }));
    await world.until(() => first().isComplete);
    await write([
      ['pz', rowAt(0)],
      ['cz', rowAt(0)],
    ]);
    await world.wait(3000);
    page.setOffline(true);
    await world.wait(1000);
    expect(keysOf(first())).toEqual(['ia', 'ic']);
    await world.result(room.mutate(change, [pending]));
    await world.wait(1000);
    expect(keysOf(first())).toEqual(['ia']);

    page.crash();
    await page.lead();
    const again = watched(query(page.front().room('team'), issues, options));
    await world.wait(3000);
    expect(keysOf(again())).toEqual(['ia']);
    expect(again.all.flatMap(keysOf)).not.toContain('ic');
  },
);

it('fails with the name of the limit when it has to test too many rows', async () => {
  const options = { ...NEWEST, filter: commented };
  const { ask, world, owner, room, userOf, write } = await start({ options });
  for (const part of numbers(5))
    await write(numbers(1000, 1000 * part).map((n) => [`i-${n}`, rowAt(100 + n)]));
  const seen = watched(query(room, issues, options));
  await world.until(() => seen().isReady);
  expect(seen()).toMatchObject({ isComplete: false, error: { errorName: 'InvalidRequest' } });
  expect(seen().error!.message).toContain('candidatesPerQuery');
  await expect(world.result(owner.mutate(ask, [], { user: userOf() }))).rejects.toThrow(
    'candidatesPerQuery',
  );
});

it('refuses what it cannot answer', async () => {
  const { world, room } = await start();
  const refused = (options: object) => () => query(room, issues, options as never);
  const many = numbers(9).map((at) => hasChild(comments, { index: 'byIssue', where: { at } }));
  expect(refused({ filter: { OR: many } })).toThrow('relationsPerFilter');
  expect(refused({ filter: commented, limit: 2001 })).toThrow('linksPerRelation');
  expect(refused({ filter: hasParent(topic('others', { keep: 'latest' }), 'issue') })).toThrow(
    'same topic',
  );
  expect(refused({ filter: JSON.parse(JSON.stringify(commented)) })).toThrow('own filter');
  // @ts-expect-error -- only a query takes it
  expect(() => count(room, issues, { filter: commented })).toThrow('own filter');
  // @ts-expect-error -- the same
  const parts = children(issues, { index: 'byIssue', limit: 1, filter: commented });
  expect(refused({ with: { parts } })).toThrow('own filter');
  // @ts-expect-error -- the same
  expect(refused({ filter: hasParent(issues, 'issue', { filter: commented }) })).toThrow(
    'own filter',
  );
  // @ts-expect-error -- an issue has no such field
  const wrong = query(room, issues, { filter: { NOT: hasParent(people, 'nobody') } });
  expect(wrong.getSnapshot().error?.message).toContain('nobody is not in the schema');
  await world.wait(10);
});
