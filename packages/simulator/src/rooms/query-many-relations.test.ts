/** A page whose list has a query with relations in each of its rows. */
import { childCount, children, parent, query } from '@odradek/rooms/strict';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watched } from '../testing/client-page.ts';
import { comments, issues, people, rowAt, start } from '../testing/related-board.ts';
import type { Write } from '../testing/related-board.ts';
import { numbers } from '../testing/test-app.ts';

const RELATIONS = {
  owner: parent(people, 'person'),
  last: children(comments, { index: 'byIssue', order: 'desc', limit: 3 }),
  all: childCount(comments, { index: 'byIssue' }),
};

async function startList(length: number) {
  const board = await start();
  for (const tens of numbers(length / 10))
    await board.write(
      numbers(10, 10 * tens).flatMap((n): Write[] => [
        [`ix${n}`, rowAt(n, { person: 'p1' })],
        [`cx${n}`, rowAt(n, { issue: `ix${n}` })],
      ]),
    );
  const open = () =>
    numbers(length).map((n) =>
      watched(query(board.room, issues, { key: `ix${n}`, with: RELATIONS })),
    );
  return { ...board, open };
}

it('joins the rows of each query far less often than answers arrive, online and offline', async () => {
  const QUERIES = 60;
  const { world, page, write, open } = await startList(QUERIES);
  const { RelatedStore } = RELATIONS.owner.code as {
    RelatedStore: { prototype: { compose(): void } };
  };
  const joins = vi.spyOn(RelatedStore.prototype, 'compose');
  onTestFinished(() => joins.mockRestore());
  const first = open();
  await world.until(() => first.every((it) => it().isComplete));
  await write([['cy', rowAt(99, { issue: 'ix7' })]]);
  await world.until(() => first[7]!().rows[0]!.related.all === 2);
  await world.wait(3000);
  for (const { stop } of first) stop();
  page.setOffline(true);
  await world.wait(3000);
  const second = open();
  await world.until(() => second.every((it) => it().isComplete));
  expect(second.map((it) => it().rows[0]!.related.last.length)).toEqual(
    numbers(QUERIES).map((n) => (n === 7 ? 2 : 1)),
  );
  // With a render for each answer that arrives, there would be several hundred.
  expect(joins.mock.calls.length / QUERIES).toBeLessThan(QUERIES / 2);
});

it('gives an error to the queries whose relations pass the limit of open queries', async () => {
  const { world, open } = await startList(260);
  const seen = open();
  await world.until(() => seen.every((it) => it().isComplete || it().error));
  expect(seen.at(-1)!().error?.message).toContain('a page may have 1000 queries in a room');
  expect(seen.filter((it) => it().isComplete).length).toBeGreaterThan(240);
});
