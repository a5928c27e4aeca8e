/** Tests searches, relations and totals together, also in a server that sleeps between the writes. */
import { childCount, defineApp, parent, query, table } from '@odradek/rooms/strict';
import { topic, totals, words } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { resumable } from '../testing/resumable.ts';
import { startBoard } from '../testing/test-board.ts';

const issues = topic('issues', {
  keep: 'latest',
  value: z.object({ title: z.string(), labels: z.array(z.string()), owner: z.string() }),
  indexes: { byText: [words('title'), 'labels[]'] },
});
const people = table(issues, 'people', { value: z.object({ name: z.string() }) });
const comments = table(issues, 'comments', {
  value: z.object({ issue: z.string() }),
  indexes: { byIssue: ['issue'] },
});
const app = defineApp({
  topics: { issues, people, comments },
  authenticate: () => ({ id: 'ann' }),
  rooms: { team: { read: () => true } },
});
const SEARCH = { index: 'byText', where: { words: 'cra', labels: { in: ['bug', 'ui'] } } } as const;

it.each([false, true])(
  'keeps a search with relations and its totals live (sleeps: %s)',
  async (sleeps) => {
    // A server with peers never sleeps.
    const world = await startBoard(app, sleeps ? { sharesPartitions: false } : {});
    const server = () => world.servers[0]!.server!.room('team');
    const page = new ClientPage(world, 'ann');
    const node = world.servers[0]!.server!;
    const { accept, suspension } = node;
    Object.assign(node, {
      accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
        accept(resumable(connection), ...rest),
    });
    async function sleep(): Promise<void> {
      await world.wait(6000);
      const pages = [...(await world.result(suspension.suspend()))];
      expect(pages).toHaveLength(1);
      const identify = async () => ({ user: { id: 'ann' }, expiresAtMs: undefined });
      suspension.resume(pages.map(([connection, saved]) => ({ connection, identify, saved })));
    }
    await page.lead();
    const room = page.front().room('team');
    const related = {
      by: parent(people, 'owner'),
      replies: childCount(comments, { index: 'byIssue' }),
    };
    const found = watched(query(room, issues, { ...SEARCH, with: related }));
    const byOwner = watched(totals(room, issues, { ...SEARCH, by: 'owner' }));
    async function after(of: { name: string }, key: string, value: object | null): Promise<string> {
      await world.wait(1000);
      if (sleeps) await sleep();
      await world.result(server().publish(of as typeof issues, { key, value: value as never }));
      await world.wait(1000);
      expect([found().isComplete, byOwner().isComplete]).toEqual([true, true]);
      const rows = found().rows.map(
        (it) => `${it.key} ${it.related.by?.value.name} ${it.related.replies}`,
      );
      return `${rows.join()} | ${[...byOwner().groups].map(([id, { count }]) => `${id} ${count}`).join()}`;
    }
    const crash = { title: 'Crash', labels: ['bug', 'ui'], owner: 'p1' };
    expect(await after(people, 'p1', { name: 'Ann' })).toBe(' | ');
    expect(await after(issues, 'a', crash)).toBe('a Ann 0 | p1 1');
    expect(await after(issues, 'b', { ...crash, title: 'Slow' })).toBe('a Ann 0 | p1 1');
    expect(await after(comments, 'c', { issue: 'b' })).toBe('a Ann 0 | p1 1');
    expect(await after(issues, 'b', crash)).toBe('a Ann 0,b Ann 1 | p1 2');
    expect(await after(people, 'p1', { name: 'Eve' })).toBe('a Eve 0,b Eve 1 | p1 2');
    expect(await after(issues, 'a', { ...crash, labels: [] })).toBe('b Eve 1 | p1 1');
    expect(await after(issues, 'b', null)).toBe(' | ');
  },
);
