/** What an issue tracker, a chat with an AI and a to-do list ask for, each as one plain query. */
import {
  children,
  defineApp,
  hasChild,
  mutation,
  parent,
  query,
  table,
  topic,
  words,
} from '@odradek/rooms/strict';
import type { Query } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const Issue = z.object({
  title: z.string(),
  body: z.string(),
  project: z.string(),
  isOpen: z.boolean(),
  labels: z.array(z.string()),
  creator: z.string(),
  assignee: z.string().optional(),
  created: z.number(),
  modified: z.number(),
});
const issues = topic('issues', {
  keep: 'latest',
  value: Issue,
  indexes: {
    byCreated: ['created'],
    byModified: ['modified'],
    byLabel: ['labels[]', 'modified'],
    byCreator: ['creator', 'project'],
    byText: [words('title', 'body'), 'modified'],
  },
});
const users = table(issues, 'users', { value: z.object({ name: z.string() }) });
const comments = table(issues, 'comments', {
  value: z.object({ issue: z.string(), created: z.number(), text: z.string() }),
  indexes: { byIssue: ['issue', 'created'], byText: [words('text'), 'created'] },
});
const visits = table(issues, 'visits', {
  value: z.object({ issue: z.string(), user: z.string(), at: z.number() }),
  indexes: { byIssue: ['issue', 'user'] },
});
const threads = topic('threads', {
  keep: 'latest',
  value: z.object({ title: z.string() }),
  indexes: { byTitle: [words('title')] },
});
const messages = table(threads, 'messages', {
  value: z.object({
    thread: z.string(),
    status: z.string(),
    isTool: z.boolean(),
    order: z.number(),
    step: z.number(),
    message: z.object({ role: z.string(), text: z.string() }),
  }),
  indexes: {
    inOrder: ['thread', 'status', 'isTool', 'order', 'step'],
    byRole: ['message.role', 'order'],
    byText: [words('message.text'), 'order'],
  },
});
const todos = topic('todos', {
  keep: 'latest',
  value: z.object({ text: z.string(), created: z.number() }),
  indexes: { byText: [words('text'), 'created'] },
});

const issueOf = (n: number, more?: Partial<z.infer<typeof Issue>>): z.infer<typeof Issue> => ({
  ...{ title: 'Other', body: '', project: 'web', isOpen: true, labels: [], creator: 'ann' },
  ...{ created: n, modified: 10 - n, ...more },
});

const fill = mutation('fill', {
  topic: issues,
  args: z.number(),
  async run(tx, from) {
    for (const n of numbers(50, from)) {
      await tx.set(`i${n}`, issueOf(n));
      for (const created of numbers(10))
        await tx.table(comments).set(`c${n}-${created}`, { issue: `i${n}`, created, text: '' });
    }
  },
});

const app = defineApp({
  topics: { issues, users, comments, visits, threads, messages, todos },
  authenticate: () => ({ id: 'ann' }),
  rooms: { team: { read: () => true, mutations: [fill] } },
});

async function start() {
  const world = await startBoard(app, { seed: 1 });
  const owner = world.servers[0]!.server!.room('team');
  const put = (of: unknown, rows: Record<string, object>): Promise<unknown> =>
    world.result(
      Promise.all(
        Object.entries(rows).map(([key, value]) =>
          owner.publish(of as typeof users, { key, value: value as never }),
        ),
      ),
    );
  const page = new ClientPage(world, 'ann');
  await page.lead();
  async function rowsOf<V, W>(store: Query<V, W>) {
    const seen = watched(store);
    await world.until(() => seen().isComplete || !!seen().error);
    expect(seen().error).toBeUndefined();
    return seen().rows;
  }
  const keysOf = async <V, W>(store: Query<V, W>): Promise<string> =>
    (await rowsOf(store)).map(({ key }) => key).join(' ');
  return { world, owner, page, room: page.front().room('team'), put, rowsOf, keysOf };
}

describe('an issue tracker', () => {
  async function startTracker() {
    const test = await start();
    await test.put(users, { ann: { name: 'Ann' }, bob: { name: 'Bob' }, eve: { name: 'Eve' } });
    await test.put(issues, {
      a: issueOf(1, { labels: ['bug', 'ui'], assignee: 'bob', title: 'Login fails' }),
      b: issueOf(2, { labels: ['bug'], creator: 'bob', body: 'After the login.' }),
      c: issueOf(3, { labels: ['ui', 'bug'], assignee: 'bob', isOpen: false }),
      d: issueOf(4, { creator: 'eve', project: 'api' }),
    });
    return test;
  }

  it('lists the issues with one label', async () => {
    const { room, keysOf } = await startTracker();
    expect(await keysOf(query(room, issues, { index: 'byLabel', where: { labels: 'ui' } }))).toBe(
      'c a',
    );
  });

  it('lists the issues with all of several labels', async () => {
    const { room, keysOf } = await startTracker();
    const filter = { labels: { hasEvery: ['bug', 'ui'] } };
    expect(await keysOf(query(room, issues, { index: 'byCreated', filter }))).toBe('a c');
  });

  it('shows the names of creators and assignees', async () => {
    const { room, rowsOf } = await startTracker();
    const names = { creator: parent(users, 'creator'), assignee: parent(users, 'assignee') };
    const rows = await rowsOf(query(room, issues, { limit: 2, with: names }));
    expect(
      rows.map(({ related }) => [related.creator?.value.name, related.assignee?.value.name]),
    ).toEqual([
      ['Ann', 'Bob'],
      ['Bob', undefined],
    ]);
  });

  it('shows whether each issue is unread', async () => {
    const { room, put, rowsOf } = await startTracker();
    await put(visits, {
      1: { issue: 'a', user: 'ann', at: 9 },
      2: { issue: 'b', user: 'ann', at: 7 },
      3: { issue: 'c', user: 'bob', at: 9 },
    });
    const mine = children(visits, { index: 'byIssue', where: { user: 'ann' }, limit: 1 });
    const rows = await rowsOf(query(room, issues, { limit: 3, with: { mine } }));
    const areUnread = rows.map(
      ({ value, related }) => value.modified > (related.mine[0]?.value.at ?? 0),
    );
    expect(areUnread).toEqual([false, true, true]);
  });

  it('starts a list at a given row', async () => {
    const { world, room, keysOf } = await startTracker();
    const list = query(room, issues, {
      index: 'byCreated',
      limit: 1,
      start: { key: 'c', value: issueOf(3) },
    });
    expect(await keysOf(list)).toBe('c');
    list.loadPrevious();
    list.loadMore();
    await world.wait(1000);
    expect(await keysOf(list)).toBe('b c d');
  });

  it('lists the users who have created an issue in a project', async () => {
    const { room, keysOf } = await startTracker();
    const filter = hasChild(issues, { index: 'byCreator', where: { project: 'web' } });
    expect(await keysOf(query(room, users, { filter }))).toBe('ann bob');
  });

  it('takes any mix of three filters and two orders, with one index for each order', async () => {
    const { room, keysOf } = await startTracker();
    const choices = [
      [{ isOpen: true }, 'abd'],
      [{ creator: 'ann' }, 'ac'],
      [{ assignee: 'bob' }, 'ac'],
    ] as const;
    for (const mix of numbers(8)) {
      const chosen = choices.filter((_, at) => mix & (1 << at));
      const filter = { AND: chosen.map(([it]) => it) };
      const keys = ['a', 'b', 'c', 'd'].filter((key) => chosen.every(([, it]) => it.includes(key)));
      expect(await keysOf(query(room, issues, { index: 'byCreated', filter }))).toBe(
        keys.join(' '),
      );
      expect(await keysOf(query(room, issues, { index: 'byModified', filter }))).toBe(
        keys.reverse().join(' '),
      );
    }
  });

  it('searches in titles and texts, and in comments with their issues', async () => {
    const { room, put, keysOf, rowsOf } = await startTracker();
    await put(comments, {
      1: { issue: 'd', created: 1, text: 'Is it the login?' },
      2: { issue: 'c', created: 2, text: 'No.' },
    });
    const search = { index: 'byText', where: { words: 'logi' } } as const;
    expect(await keysOf(query(room, issues, search))).toBe('b a');
    const rows = await rowsOf(
      query(room, comments, { ...search, with: { issue: parent(issues, 'issue') } }),
    );
    expect(rows.map(({ related }) => related.issue?.key)).toEqual(['d']);
  });

  it('keeps 1,000 issues with 10 comments each for offline use', async () => {
    const { world, owner, page, room, rowsOf } = await start();
    for (const n of numbers(20))
      await world.result(owner.mutate(fill, 50 * n, { user: { id: 'ann' } }));
    const last = children(comments, { index: 'byIssue', order: 'desc', limit: 10 });
    const options = { index: 'byModified', limit: 1000, with: { last } } as const;
    await rowsOf(query(room, issues, options));
    await world.wait(3000);
    page.crash();
    page.setOffline(true);
    await page.lead();
    const rows = await rowsOf(query(page.front().room('team'), issues, options));
    expect([rows.length, rows.flatMap(({ related }) => related.last).length]).toEqual([
      1000, 10_000,
    ]);
  }, 120_000);
});

describe('a chat with an AI', () => {
  async function startChat() {
    const test = await start();
    const said = (thread: string, order: number, step: number, role: string, text: string) => ({
      ...{ thread, status: 'done', isTool: role === 'tool', order, step },
      message: { role, text },
    });
    await test.put(threads, { trip: { title: 'A trip to Rome' }, meal: { title: 'Dinner' } });
    await test.put(messages, {
      m1: said('trip', 1, 0, 'user', 'Where is good pasta?'),
      m2: said('trip', 1, 1, 'tool', 'Searching'),
      m3: said('trip', 1, 2, 'assistant', 'Near the river.'),
      m4: said('meal', 2, 0, 'user', 'How long does pasta boil?'),
    });
    return test;
  }

  it('has an index of five fields, and one of a nested field', async () => {
    const { room, keysOf } = await startChat();
    const where = { thread: 'trip', status: 'done', isTool: false, order: 1, step: { gt: 0 } };
    expect(await keysOf(query(room, messages, { index: 'inOrder', where }))).toBe('m3');
    expect(
      await keysOf(query(room, messages, { index: 'byRole', where: { 'message.role': 'user' } })),
    ).toBe('m1 m4');
  });

  it('searches in titles', async () => {
    const { room, keysOf } = await startChat();
    expect(await keysOf(query(room, threads, { index: 'byTitle', where: { words: 'rome' } }))).toBe(
      'trip',
    );
  });

  it('searches in the messages of all threads', async () => {
    const { room, rowsOf } = await startChat();
    const rows = await rowsOf(
      query(room, messages, {
        index: 'byText',
        where: { words: 'pasta' },
        with: { thread: parent(threads, 'thread') },
      }),
    );
    expect(rows.map(({ related }) => related.thread?.value.title)).toEqual([
      'A trip to Rome',
      'Dinner',
    ]);
  });
});

it('searches a to-do list offline, the newest match first', async () => {
  const { world, page, room, put, keysOf } = await start();
  await put(todos, {
    1: { text: 'Buy milk', created: 1 },
    2: { text: 'Call Bob', created: 2 },
    3: { text: 'Milk the cow', created: 3 },
  });
  await keysOf(query(room, todos));
  await world.wait(2000);
  page.setOffline(true);
  await world.wait(2000);
  expect(
    await keysOf(query(room, todos, { index: 'byText', where: { words: 'mil' }, order: 'desc' })),
  ).toBe('3 1');
});
