/** The apps of make.mjs, for any version of the product. Each uses only what the first commit of its kind has. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export type Kind = 'words' | 'relations' | 'sieves' | 'integers' | 'totals' | 'previous';

export const ISSUES = {
  a: { n: 1, title: 'Crash at LOGIN', owner: 'ann' },
  b: { n: 2, title: 'Café: crash', owner: 'bob' },
  c: { n: 4, title: '東京都 logic', owner: 'ann' },
};
const PEOPLE = { ann: { name: 'Ann' }, bob: { name: 'Bob' } };
const COMMENTS = {
  x: { issue: 'a', n: 1, by: 'ann' },
  y: { issue: 'a', n: 2, by: 'bob' },
  z: { issue: 'b', n: 3, by: 'ann' },
};

/** For the kind 'integers': a further issue, with a comment that has its key as a number. */
const NUMBERED = { 7: { n: 7, title: 'Seven', owner: 'bob' } };
const OF_NUMBERED = { w: { issue: 7, n: 1, by: 'ann' } };

/** By its text, the keys that each search finds. */
export const SEARCHES = { crash: 'ab', logi: 'ac', 'cafe cr': 'b', 京都: 'c' };

export function appOf(product: typeof Product, kind: Kind) {
  const indexes = kind === 'words' ? { byText: [product.words('title'), 'n'] } : {};
  const issues = product.topic('issues', { keep: 'latest', partitions: 1, indexes } as never);
  const people = product.table(issues as never, 'people');
  const comments = product.table(issues as never, 'comments', {
    indexes: { byIssue: ['issue', 'n'] },
  });
  const calls: Product.HandledChange<unknown>[] = [];
  const handle = (change: Product.HandledChange<unknown>): void => void calls.push(change);
  const app = product.defineApp({
    topics: { issues, people, comments },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true } },
    handlers: kind === 'previous' ? { lists: { topic: 'issues', previous: true, handle } } : {},
  } as never);

  async function fill(room: Product.ServerRoom): Promise<void> {
    const tables = [
      [issues, ISSUES],
      [people, PEOPLE],
      [comments, COMMENTS],
      [issues, kind === 'integers' ? NUMBERED : {}],
      [comments, kind === 'integers' ? OF_NUMBERED : {}],
    ] as const;
    for (const [to, rows] of tables)
      for (const [key, value] of Object.entries(rows))
        await room.publish(to as never, { key, value } as never);
  }

  function withRelations(): never {
    const { childCount, children, parent } = product;
    const index = 'byIssue';
    const writer = parent(people, 'by') as never;
    const related = {
      owner: parent(people, 'owner'),
      total: childCount(comments, { index }),
      last: children(comments, { index, order: 'desc', limit: 1, with: { writer } }),
    };
    return { limit: 2, with: related } as never;
  }

  /** The issues on which Bob has commented, and the late ones that are not his. */
  function withSieve(): never {
    const { hasChild, hasParent, parent } = product;
    const byBob = hasChild(comments, { index: 'byIssue', filter: { by: 'bob' } } as never);
    const isBobs = hasParent(people, 'owner', { filter: { name: 'Bob' } } as never);
    const filter = { OR: [byBob, { n: { gte: 2 }, NOT: isBobs }] };
    return { limit: 2, filter, with: { owner: parent(people, 'owner') } } as never;
  }

  function withIntegers(): never {
    const all = product.children(comments, { index: 'byIssue', keyType: 'number', limit: 5 });
    return { key: '7', with: { all } } as never;
  }

  const search = (words: string): never => ({ index: 'byText', where: { words } }) as never;
  const byOwner = { by: 'owner', sum: ['n'] } as never;
  return {
    app,
    issues: issues as never,
    comments: comments as never,
    calls,
    fill,
    withRelations,
    withSieve,
    withIntegers,
    search,
    byOwner,
  };
}
