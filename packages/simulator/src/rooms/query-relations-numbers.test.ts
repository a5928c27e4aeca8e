/** Tests relations whose rows hold a key as an integer, and the warnings about rows that cannot be joined. */
import {
  childCount,
  children,
  defineApp,
  hasChild,
  hasParent,
  mutation,
  parent,
  preloadedQuery,
  query,
  table,
  topic,
} from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import {
  Row,
  SEEDS,
  boardOf,
  compareWithLoops,
  plain,
  rowAt,
  start,
} from '../testing/related-board.ts';
import type { Board, Case, Rows, Setup, Write } from '../testing/related-board.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

/** `ids` stand for the model's keys that end in 0 to 5, and ascend as texts. */
function numbered(schema: unknown, ids: readonly (number | string)[]): Board {
  const idOf = (key: string | undefined) => key && ids[Number(key.slice(1))];
  return boardOf(schema as never, ([key, row]) => [
    key[0] === 'c' ? key : `${idOf(key)}`,
    row && ({ ...row, issue: idOf(row.issue), person: idOf(row.person) } as Row),
  ]);
}

const id = z.int().optional();
const BOARDS = {
  'a schema': [
    numbered(Row.extend({ issue: id, person: id }), [-3, 0, 10, 2 ** 53 - 1, 91, 92]),
    {},
  ],
  'no schema': [
    numbered(undefined, [-3, 0, '07', 10, 7, '9007199254740993']),
    { keyType: 'number' },
  ],
} as const;

function caseOf(name: keyof typeof BOARDS, isSieved: boolean): Case {
  const [{ issues, comments, people }, type] = BOARDS[name];
  const byIssue = { index: 'byIssue', ...type } as const;
  const by = parent(people, 'person');
  const late = hasChild(comments, { ...byIssue, where: { at: { gte: 5 } } });
  const options = {
    index: 'byAt',
    limit: 3,
    ...(isSieved && {
      filter: { OR: [late, hasParent(people, 'person', { filter: { isOpen: false } })] },
    }),
    with: {
      last: children(comments, { ...byIssue, order: 'desc', limit: 2, with: { by } }),
      parts: childCount(issues, byIssue),
    },
  };
  function expected(rows: Rows, limit = 3): unknown {
    const all = [...rows].sort(([a, one], [b, other]) => one.at - other.at || (a < b ? -1 : 1));
    const below = (kind: string, issue: string): Row[] =>
      all.flatMap(([key, row]) => (key[0] === kind && row.issue === issue ? [row] : []));
    const passes = (key: string, row: Row): boolean =>
      below('c', key).some(({ at }) => at >= 5) || rows.get(row.person!)?.isOpen === false;
    const person = (row: Row) =>
      rows.has(row.person!) ? { text: rows.get(row.person!)!.text } : null;
    return all
      .filter(([key, row]) => key[0] === 'i' && (!isSieved || passes(key, row)))
      .slice(0, limit)
      .map(([key, row]) => ({
        text: row.text,
        last: below('c', key)
          .reverse()
          .slice(0, 2)
          .map((it) => ({ text: it.text, by: person(it) })),
        parts: below('i', key).length,
      }));
  }
  return { options, expected };
}

const SETUPS: Setup[] = [{}, { hasViews: true }, { hasViews: true, hasPeers: true }];

// Further seeds give each board the other setups, with a filter by related rows and without one.
describe.each(['a schema', 'no schema'] as const)('integers with %s', (name) => {
  const position = Object.keys(BOARDS).indexOf(name);

  it.each(numbers(SEEDS, 1))('equal plain loops, with the seed %i', (seed) =>
    compareWithLoops(
      { ...SETUPS[(seed - position) % 3], seed, board: BOARDS[name][0] },
      caseOf(name, (seed + position) % 2 === 1),
    ),
  );
});

it.each(['a schema', 'no schema'] as const)(
  'predicts offline from stored rows, with %s',
  async (name) => {
    const [board] = BOARDS[name];
    const { options, expected } = caseOf(name, true);
    const { ask, world, page, room, note, shown } = await start({ board, options });
    for (const it of [board.issues, board.comments, board.people])
      watched(query(room, it as Board['issues']));
    await world.wait(2000);
    page.setOffline(true);
    await world.wait(2000);
    const seen = watched(query(room, board.issues, options));
    const answer = watched(query(room, board.people, { key: 'answer' }));
    const writes: Write[] = [
      ['i1', rowAt(-1)],
      ['p1', rowAt(77)],
      ['c99', rowAt(99, { issue: 'i1', person: 'p1' })],
    ];
    note(writes);
    void room.mutate(ask, writes);
    await world.wait(1000);
    const right = expected(shown());
    expect(right).toHaveProperty('0.last.0', { text: 'at 99', by: { text: 'at 77' } });
    expect([plain(seen().rows), seen().isComplete]).toEqual([right, true]);
    expect(JSON.parse(answer().rows[0]!.value.text)).toEqual(right);
  },
);

it('shows no child that only an earlier stored answer has', async () => {
  const [board] = BOARDS['a schema'];
  const { options, expected } = caseOf('a schema', false);
  const { world, page, room, write, shown } = await start({ board });
  const earlier = watched(query(room, board.comments));
  await world.wait(2000);
  earlier.stop();
  await world.wait(2000);
  await write(numbers(16).map((n) => [`c${n}`, null]));
  const seen = watched(query(room, board.issues, options));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  expect([plain(seen().rows), seen().isComplete]).toEqual([expected(shown()), true]);
});

const indexes = { byUp: ['up'] } as const;
const heads = topic<{ up?: unknown }>('heads', { keep: 'latest' });
const loose = table<{ up?: unknown }>(heads, 'loose', { indexes });
const typed = table(heads, 'typed', { value: z.object({ up: z.number() }), indexes });
const coerced = table(heads, 'coerced', { value: z.object({ up: z.coerce.number() }), indexes });
const large = table(heads, 'large', { value: z.object({ up: z.coerce.bigint() }), indexes });
const TABLES = { heads, loose, typed, coerced, large };
const PLACES = ['page', 'mutation', 'server code', 'preload'] as const;

interface Asked {
  readonly of: keyof typeof TABLES;
  readonly options: object;
  /** Besides the heads '7' and 'a', this table has a row 'x' for which `up` is the first value, and a row 'y' for a second. */
  readonly rows: readonly [keyof typeof TABLES, ...unknown[]];
}

/** Returns each key with its relation `it`, and the warnings of relations. */
async function answerIn(place: (typeof PLACES)[number], { of, options: given, rows }: Asked) {
  const [from, options] = [TABLES[of] as typeof heads, { limit: 5, ...given }];
  const brief = (found: Iterable<readonly [string | null, unknown]>): string =>
    Array.from(found, ([key, row]) => {
      const it = (row as { related?: { it?: number | { key: string } } }).related?.it;
      return it === undefined ? key : `${key}:${typeof it === 'number' ? it : it.key}`;
    }).join(' ');
  const ask = mutation('ask', {
    topic: heads,
    run: async (tx) => brief(await tx.table(from).query(options)),
  });
  const app = defineApp({
    topics: TABLES,
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true, mutations: [ask] } },
  });
  const lines: string[] = [];
  const world = await startBoard(app, { print: ({ text }) => void lines.push(text) });
  const owner = world.servers[0]!.server!.room('team');
  const user = { id: 'ann' };
  const [name, ...values] = rows;
  for (const key of '7a') await world.result(owner.publish(heads, { key, value: {} }));
  for (const [at, up] of values.entries())
    await world.result(
      owner.publish(TABLES[name] as typeof heads, { key: 'xy'[at]!, value: { up } }),
    );
  const listed = (all: readonly { key: string | null }[]): string =>
    brief(all.map((it) => [it.key, it]));
  const ways = {
    async page() {
      const page = new ClientPage(world, 'ann');
      await page.lead();
      const seen = watched(query(page.front().room('team'), from, options));
      await world.until(() => seen().isComplete);
      return listed(seen().rows);
    },
    mutation: async () => (await world.result(owner.mutate(ask, undefined, { user }))).value,
    'server code': async () => listed(await world.result(owner.query(from, options))),
    async preload() {
      const preloaded = await world.result(owner.preload(from, { user, query: options }));
      return listed(preloadedQuery(undefined, from, preloaded, options).getSnapshot().rows);
    },
  };
  const found = await ways[place]();
  return { found, warnings: lines.filter((line) => line.includes('a relation')) };
}

const up = (of: Asked['of'], ...values: unknown[]): Asked => ({
  of,
  options: { with: { it: parent(heads, 'up') } },
  rows: [of, ...values],
});
const down = (name: Asked['of'], type: object, ...values: unknown[]): Asked => ({
  of: 'heads',
  options: { with: { it: childCount(TABLES[name] as typeof loose, { index: 'byUp', ...type }) } },
  rows: [name, ...values],
});
const AS_NUMBER = { keyType: 'number' };

const CASES: [string, Asked, found: string, warning?: string][] = [
  ['a parent by both types', up('loose', 7, '7'), 'x:7 y:7'],
  ['a parent by a bigint', up('large', 7, '7'), 'x:7 y:7'],
  ['no parent', up('loose', null, ''), 'x y'],
  ['a fraction', up('typed', 7.5, 7), 'x y:7', 'no safe integer'],
  [
    'an object in a filter',
    { ...up('loose', { id: 7 }, 7), options: { filter: hasParent(heads, 'up') } },
    'y',
    'the type object',
  ],
  ['a key that is no integer', down('typed', {}, 7, 8), '7:1 a:0'],
  ['converted children', down('coerced', {}, '7', 7), '7:2 a:0'],
  ['children with a text that is no integer', down('loose', AS_NUMBER, 7, 'a'), '7:1 a:1'],
  [
    'children with texts among numbers',
    down('loose', AS_NUMBER, 7, '7'),
    '7:1 a:0',
    "keyType: 'string'",
  ],
  ['numbers without `keyType`', down('loose', {}, 7, 'a'), '7:0 a:1', "keyType: 'number'"],
  [
    'numbers in a filter without `keyType`',
    { ...down('loose', {}, 7), options: { filter: hasChild(loose, { index: 'byUp' }) } },
    '',
    "keyType: 'number'",
  ],
];

it.each(CASES)(
  'gives the same answer and warning everywhere for %s',
  async (_, asked, found, warning) => {
    const warnings = warning ? [expect.stringContaining(warning)] : [];
    for (const place of PLACES)
      expect({ place, ...(await answerIn(place, asked)) }).toEqual({ place, found, warnings });
  },
);

it('refuses a type that cannot be right', async () => {
  const refused = (asked: Asked, message: string) =>
    expect(answerIn('server code', asked)).rejects.toThrow(message);
  await refused(down('loose', { keyType: 'integer' }), '`keyType` must be');
  await refused(down('typed', { keyType: 'string' }), 'cannot be compared with a string');
  const { world, owner } = await start();
  const [{ issues, people }] = BOARDS['a schema'];
  const options = { limit: 1, with: { it: parent(people, 'isOpen') } };
  await expect(world.result(owner.query(issues, options))).rejects.toThrow('the type boolean');
});

it('keeps the names of the answers with texts, which devices have stored', async () => {
  const { world, page, room } = await start();
  const { issues, comments, people } = boardOf(Row);
  const related = { by: parent(people, 'person'), all: childCount(comments, { index: 'byIssue' }) };
  watched(query(room, issues, { limit: 3, with: related }));
  await world.wait(1000);
  const names = page.sent.flatMap((it) =>
    it.type === 'follow' && it.topic.includes('via') ? [it.topic] : [],
  );
  expect(names.sort()).toMatchInlineSnapshot(`
    [
      "issues?["comments",["",null,{"via":[{"table":"","fields":[],"ranges":[["","~"]],"isDescending":false,"limit":3},{"table":"comments","fields":["issue","at"],"ranges":[["","~"]],"isDescending":false,"limit":0}]}],0,0]",
      "issues?["people",["",null,{"via":[{"table":"","fields":[],"ranges":[["","~"]],"isDescending":false,"limit":3},{"table":"people","fields":[],"ranges":[["","~"]],"isDescending":false,"limit":1,"field":"person"}]}],0,10000]",
    ]
  `);
});
