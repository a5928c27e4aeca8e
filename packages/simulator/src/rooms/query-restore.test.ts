/** Tests what a query that stays open through a restore says about itself once its page is offline. */
import { childCount, defineApp, query, table, topic } from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const issues = topic<{ n: number }>('issues', { keep: 'latest' });
const comments = table<{ issue: string }>(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const app = defineApp({
  topics: { issues, comments },
  authenticate: () => ({ id: 'ann' }),
  rooms: { team: { read: () => true } },
});

it.each([0, 1, 9])(
  'is complete after the restore and %i writes to another table',
  async (writes) => {
    const world = await startBoard(app);
    const server = () => world.servers[0]!.server!.room('team');
    const page = new ClientPage(world, 'ann');
    await world.result(server().publish(issues, { key: 'a', value: { n: 0 } }));
    await page.lead();
    const room = page.front().room('team');
    const total = childCount(comments, { index: 'byIssue' });
    const plain = watched(query(room, issues, { limit: 5 }));
    const related = watched(query(room, issues, { limit: 4, with: { total } }));
    const restore = await backUp(world);
    for (const n of [1, 2, 3])
      await world.result(server().publish(issues, { key: 'a', value: { n } }));
    await world.until(() => related().rows[0]?.value.n === 3);
    await restore();
    await world.until(() => related().rows[0]?.value.n === 0 && plain().rows[0]?.value.n === 0);
    await world.wait(8000);
    for (let number = 0; number < writes; number++)
      await world.result(server().publish(comments, { key: `c${number}`, value: { issue: 'a' } }));
    await world.wait(1000);
    page.setOffline(true);
    await world.wait(1000);
    expect(related().rows[0]!.related.total).toBe(writes);
    expect([plain().isComplete, related().isComplete]).toEqual([true, true]);
  },
);
