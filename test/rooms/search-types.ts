/** What compiles of text search, and what does not. The type check is the test. */
import { query, table, topic, type Room, words } from '@odradek/rooms/strict';
import { z } from 'zod';

const Issue = z.object({
  title: z.string(),
  tags: z.array(z.string()),
  state: z.enum(['open', 'done']),
  due: z.number(),
});
const issues = topic('issues', {
  keep: 'latest',
  value: Issue,
  indexes: {
    byText: [words('title', 'tags[]'), 'state', 'due'],
    byTitle: [words('title')],
    byDue: ['due'],
  },
});
const notes = table<{ text: string }>(issues, 'notes', { indexes: { byText: [words('text')] } });

// @ts-expect-error -- the rows have no such field
table(issues, 'misspelt', { value: Issue, indexes: { byText: [words('title', 'titel')] } });

export function search(room: Room, text: string | undefined): void {
  query(room, issues, { index: 'byText', where: { words: text } });
  query(room, issues, { index: 'byText', where: { words: 'a', state: 'open', due: { lt: 5 } } });
  query(room, issues, { index: 'byTitle', where: { words: 'a' } });
  query(room, notes, { index: 'byText', where: { words: 'a' } });
  // @ts-expect-error -- a search is a text
  query(room, issues, { index: 'byText', where: { words: { in: ['a'] } } });
  // @ts-expect-error -- there is no such state
  query(room, issues, { index: 'byText', where: { words: 'a', state: 'new' } });
  // @ts-expect-error -- this index has no words
  query(room, issues, { index: 'byDue', where: { words: 'a' } });
}
