import { expect, it } from 'vitest';
import { defineApp, topic, words } from '../../entry.ts';
import { selectionOf } from '../../queries/selection.ts';
import { nameOf, selectionIn } from '../../queries/virtual-topic.ts';
import { readsOf } from './query-plan.ts';

const issues = topic('issues', {
  keep: 'latest',
  indexes: {
    byStatus: ['status', 'rank'],
    byLabel: ['labels[]', 'rank'],
    search: [words('title'), 'rank'],
  },
});
const app = defineApp({
  topics: { issues },
  authenticate: () => undefined,
  rooms: { a: { read: () => true } },
});

/** The selection takes the same way as that of a page. */
function readOf(options: object, limit = 50) {
  const selection = selectionIn(nameOf('issues', selectionOf(issues, options, limit)));
  return readsOf(app, 'issues', selection)[0]!;
}

const byStatus = (where: object, more = {}) => ({ index: 'byStatus', where, ...more });

it.each([
  [{}, undefined],
  [{ key: 'a b~' }, 'key = "a b~"'],
  [{ key: { in: [...'abcdefg'] } }, 'key in ["a", "b", "c", "d", "e", … 2 more]'],
  [{ key: { in: [] } }, 'false'],
  [byStatus({ status: null }), 'status = null'],
  [byStatus({ status: true, rank: -1.5 }), 'status = true and rank = -1.5'],
  [byStatus({ status: 'x', rank: { gt: 0, lte: 9 } }), 'status = "x" and rank > 0 and rank <= 9'],
  [byStatus({ status: { lt: 'm' } }), 'status < "m"'],
  [byStatus({ status: { gte: 'm' } }), 'status >= "m"'],
  [byStatus({ status: { in: [1, 2] }, rank: { lt: 3 } }), 'status in [1, 2] and rank < 3'],
  [byStatus({ status: { in: [1, 2] } }, { orderBy: 'rank' }), 'status in [1, 2]'],
  [
    byStatus({ status: 1 }, { start: { key: 'k', value: { rank: 4 } } }),
    'status = 1 and (rank, key) >= (4, "k")',
  ],
  [{ index: 'byLabel', where: { labels: 'bug' } }, 'labels[] = "bug"'],
])('explains the range of %j', (options, where) => {
  expect(readOf(options).where).toBe(where);
});

it.each([
  [{ owner: 'ann', rank: { gte: 2 } }, 'owner = "ann" and rank >= 2'],
  [{ OR: [{ a: 1 }, { b: 2, c: 3 }] }, 'a = 1 or (b = 2 and c = 3)'],
  [{ NOT: { labels: { has: 'bug' } } }, 'not (labels[] = "bug")'],
])('explains the filter %j', (filter, text) => {
  expect(readOf({ filter }).filter).toBe(text);
});

it('names the index, the result and the words of a search', () => {
  expect(
    readOf({ index: 'search', where: { words: 'Crash br' }, filter: { a: 1 }, order: 'desc' }),
  ).toEqual({
    table: 'issues',
    index: 'search',
    result: 'last 50 rows',
    where: 'words(title) has "br"*, "crash"',
    filter: 'a = 1',
  });
  expect(readOf({}, 0).result).toBe('count');
});

it('shortens long conditions', () => {
  const long = [...'abcde'].map((letter) => letter.repeat(200));
  expect(readOf({ filter: { title: { in: long } } }).filter).toHaveLength(401);
});
