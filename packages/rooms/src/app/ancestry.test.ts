import { expect, it } from 'vitest';
import { childOf, defineApp, table, topic, type AnyTopic } from './strict.ts';

const indexes = { byUp: ['up'] } as const;
const root = topic('root', { keep: 'latest', indexes });
const [a, b, c, d, e] = [...'abcde'].map((name) => table(root, name, { indexes })) as AnyTopic[];
const unindexed = table(root, 'unindexed');
const unlisted = table(root, 'unlisted');
const other = topic('other', { keep: 'latest' });
const topics: Record<string, AnyTopic> = {
  root,
  a: a!,
  b: b!,
  c: c!,
  d: d!,
  e: e!,
  unindexed,
  other,
};

/** Takes the parent of each child. */
function define(parents: Record<string, AnyTopic | undefined>): void {
  const view = Object.fromEntries(
    Object.entries(parents).map(([name, parent]) => [
      name,
      childOf(parent as never, 'up' as never),
    ]),
  );
  defineApp({
    topics,
    authenticate: () => ({ id: 'ann' }),
    rooms: { hall: { read: () => true, view: view as never } },
  });
}

it('takes a chain of four parents, and the topic as a child of its table', () => {
  expect(() => define({ a: root, b: a, c: b, d: c })).not.toThrow();
  expect(() => define({ root: a })).not.toThrow();
});

it.each([
  [{ a }, "rooms['hall'].view.a: the parents form a cycle: root/a, root/a"],
  [{ a: b, b: c, c: b }, 'the parents form a cycle: root/a, root/b, root/c, root/b'],
  [{ a: root, b: a, c: b, d: c, e: d }, 'a chain may have 4 parents'],
  [{ a: other }, 'a parent must be in the same topic'],
  [{ a: unlisted }, '`topics` lacks the parent root/unlisted'],
  [{ unindexed: root }, "such as { byParent: ['up'] }"],
  [{ a: topic('events') }, 'childOf needs a topic of rows or a table'],
])('refuses parents that cannot work: %#', (parents, message) => {
  expect(() => define(parents)).toThrow(message);
});

it('fails if another function calls the view, because no server has looked for the parent then', () => {
  const row = { room: 'hall', params: {}, key: 'k', value: {}, author: null };
  expect(() => childOf(root, 'up')({ id: 'ann' }, row)).toThrow('must itself be the view');
});
