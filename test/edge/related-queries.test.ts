/** Tests relations, filters by related rows, a search and totals in the real workerd, also after a sleep, an eviction and a crash. */
import {
  childCount,
  children,
  hasChild,
  hasParent,
  parent,
  query,
  totals,
} from '@odradek/rooms/strict';
import { expect, it, onTestFinished } from 'vitest';
import { Tenant } from './tenant.ts';
import { startWorkerd } from './workerd.ts';
import { comments, issues, people } from './workers/tracker-app.ts';

it('keeps each kind of query right, whatever happens to the object', async () => {
  await using workerd = await startWorkerd({
    entry: new URL('workers/tracker.js', import.meta.url),
    objects: { TENANTS: 'Tenant' },
  });
  await using tenant = new Tenant(workerd, 'tracker');
  const issue = (key: string, title: string, owner: number, hours: number) =>
    tenant.call('put', issues.name, key, { title, owner, hours });
  const person = (key: string, name: string, isSecret = false) =>
    tenant.call('put', people.name, key, { name, isSecret });
  const comment = (key: string, of: number, isSecret = false) =>
    tenant.call('put', comments.name, key, { issue: of, isSecret });
  await person('7', 'Ann');
  await person('8', 'Spy', true);
  await issue('1', 'Crash at login', 7, 2);
  await issue('2', 'Slow login', 8, 3);
  await comment('a', 1);
  await comment('b', 2, true);

  const room = (await tenant.connect('ann')).room('team');
  const byIssue = { index: 'byIssue' } as const;
  const stores = {
    related: query(room, issues, {
      with: {
        owner: parent(people, 'owner'),
        last: children(comments, { ...byIssue, order: 'desc', limit: 1 }),
        total: childCount(comments, byIssue),
      },
    }),
    commented: query(room, issues, { filter: hasChild(comments, byIssue) }),
    owned: query(room, issues, { filter: hasParent(people, 'owner') }),
    found: query(room, issues, { index: 'byText', where: { words: 'cras' } }),
    hours: totals(room, issues, { by: 'owner', sum: ['hours'] }),
  };
  for (const store of Object.values(stores)) onTestFinished(store.subscribe(() => {}));
  const keysOf = (rows: readonly { key: string | null }[]): string =>
    rows.map(({ key }) => key).join();
  const shown = () => ({
    related: stores.related
      .getSnapshot()
      .rows.map(({ key, related: { owner, last, total } }) =>
        [key, owner?.value.name ?? '-', keysOf(last) || '-', total].join(' '),
      ),
    commented: keysOf(stores.commented.getSnapshot().rows),
    owned: keysOf(stores.owned.getSnapshot().rows),
    found: keysOf(stores.found.getSnapshot().rows),
    hours: Array.from(
      stores.hours.getSnapshot().groups,
      ([owner, { sums }]) => `${owner}: ${sums.hours}`,
    ),
    isComplete: Object.values(stores).every((it) => it.getSnapshot().isComplete),
  });
  let expected: Partial<ReturnType<typeof shown>> = { isComplete: true };
  /** All else has to stay as it was. */
  async function expectChanged(changed: typeof expected): Promise<void> {
    expected = { ...expected, ...changed };
    await expect.poll(shown).toEqual(expected);
  }
  await expectChanged({
    related: ['1 Ann a 1', '2 - - 0'],
    commented: '1',
    owned: '1',
    found: '1',
    hours: ['7: 2', '8: 3'],
  });

  await comment('c', 2);
  await expectChanged({ related: ['1 Ann a 1', '2 - c 1'], commented: '1,2' });
  await issue('2', 'Slow crash', 7, 4);
  await expectChanged({
    related: ['1 Ann a 1', '2 Ann c 1'],
    owned: '1,2',
    found: '1,2',
    hours: ['7: 6'],
  });
  await person('7', 'Ann', true);
  await expectChanged({ related: ['1 - a 1', '2 - c 1'], owned: '' });

  await tenant.asleep();
  await issue('1', 'Fixed', 8, 1);
  await expectChanged({ found: '2', hours: ['7: 4', '8: 1'] });

  await tenant.evicted();
  await comment('a', 1, true);
  await expectChanged({ related: ['1 - - 0', '2 - c 1'], commented: '2' });
  await person('8', 'Bob');
  await expectChanged({ related: ['1 Bob - 0', '2 - c 1'], owned: '1' });
  await comment('b', 2);
  await issue('3', 'Crash again', 8, 5);
  await expectChanged({
    related: ['1 Bob - 0', '2 - c 2', '3 Bob - 0'],
    owned: '1,3',
    found: '2,3',
    hours: ['7: 4', '8: 6'],
  });
  expect((await tenant.counts()).sockets).toBe(1);

  await workerd.restart();
  await tenant.call('put', issues.name, '2', null);
  await comment('c', 3);
  await expectChanged({
    related: ['1 Bob - 0', '3 Bob c 1'],
    commented: '3',
    found: '3',
    hours: ['8: 6'],
  });
  const logged = workerd.output.split('\n').filter((it) => it && !it.includes('Inspector'));
  expect([tenant.errors, logged]).toEqual([[], []]);
});
