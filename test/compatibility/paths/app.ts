/** An app with indexes over a list and a nested field. Each caller passes its own version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export const ROWS = {
  a: { n: 1, state: 'open', labels: ['bug', 'ui'], author: { name: 'bob' } },
  b: { n: 2, state: 'new', labels: ['bug'], author: { name: 'ann' } },
  c: { n: 3, state: 'done', labels: ['ui'] },
};

/** Each has its options, and the keys that it finds in `ROWS`. */
export const QUESTIONS = {
  list: [{ index: 'byLabel', where: { labels: 'bug' } }, 'ab'],
  nested: [{ index: 'byAuthor' }, 'ba'],
  merged: [{ index: 'byState', where: { state: { in: ['new', 'open'] } }, orderBy: 'n' }, 'ab'],
  filtered: [{ index: 'byState', filter: { labels: { has: 'ui' } } }, 'ca'],
  filteredKeys: [{ filter: { NOT: { n: 1 } } }, 'bc'],
} as const;

export function appOf({ defineApp, topic }: typeof Product) {
  const issues = topic('issues', {
    keep: 'latest',
    partitions: 1,
    indexes: { byLabel: ['labels[]', 'n'], byAuthor: ['author.name'], byState: ['state', 'n'] },
  });
  const app = defineApp({
    topics: { issues },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true } },
  });
  return { app, issues };
}
