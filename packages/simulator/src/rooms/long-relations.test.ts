/** Tests that huge indexed texts in the rows of a query with relations do not use up the memory of its reader. */
import { children, defineApp, hasChild, query, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const work = topic<{ title: string }>('work', { keep: 'latest', indexes: { byTitle: ['title'] } });
const notes = table<{ issue: string; text: string }>(work, 'notes', {
  indexes: { byIssue: ['issue', 'text'] },
});
const ISSUES = [...'abcdefghijkl'];
const huge = (end: string): string => 'x'.repeat(90_000) + end;

interface Listed {
  readonly key: string;
  readonly related?: { readonly notes: readonly Listed[] };
}

const textOf = (rows: readonly Listed[]): string =>
  rows.map(({ key, related }) => key + (related ? `(${textOf(related.notes)})` : '')).join();

async function start() {
  const app = defineApp({
    topics: { work, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true } },
    limits: { user: { memoryBytes: 1_500_000 } },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!.room('team');
  const putIssue = (key: string, title: string) =>
    world.result(server.publish(work, { key, value: { title } }));
  const putNote = (key: string, text?: string) =>
    world.result(server.publish(notes, { key, value: text ? { issue: key[0]!, text } : null }));
  const page = new ClientPage(world, 'ann');
  await page.lead();
  function list(options: object): (expected: readonly string[]) => Promise<void> {
    const room = page.front().room('team');
    const snapshot = watched(query(room, work, { index: 'byTitle', ...options } as never));
    const shown = (): string => (snapshot().isComplete ? textOf(snapshot().rows as never) : '');
    return async (expected) => {
      await world.until(() => shown() === expected.join() || snapshot().error !== undefined);
      expect([snapshot().error, page.errors]).toEqual([undefined, []]);
    };
  }
  return { putIssue, putNote, list };
}

describe.each(['asc', 'desc'] as const)('in the order %s', (order) => {
  /** Texts sort as these digits do in the query's order. */
  const textAt = (digit: number): string =>
    huge(`${order === 'asc' ? digit : 99 - digit}`.padStart(2, '0'));

  it('lists children with huge texts, and follows their changes', async () => {
    const { putIssue, putNote, list } = await start();
    for (const issue of ISSUES) {
      await putIssue(issue, issue);
      for (const digit of [4, 2, 1, 3]) await putNote(issue + digit, textAt(digit));
    }
    const relation = children(notes, { index: 'byIssue', order, limit: 2 });
    const shows = list({ with: { notes: relation } });
    const others = ISSUES.slice(1).map((it) => `${it}(${it}1,${it}2)`);
    await shows(['a(a1,a2)', ...others]);
    await putNote('a4', textAt(0));
    await shows(['a(a4,a1)', ...others]);
    await putNote('a1');
    await shows(['a(a4,a2)', ...others]);
    await putNote('a4', textAt(9));
    await shows(['a(a2,a3)', ...others]);
  });

  it('filters rows with huge texts by their children, and follows their changes', async () => {
    const { putIssue, putNote, list } = await start();
    for (const [at, issue] of ISSUES.entries()) await putIssue(issue, textAt(2 * at));
    for (const issue of 'cikl') await putNote(`${issue}1`, 'short');
    const shows = list({ order, limit: 2, filter: hasChild(notes, { index: 'byIssue' }) });
    await shows(['c', 'i']);
    await putNote('c1');
    await shows(['i', 'k']);
    await putIssue('l', textAt(1));
    await shows(['l', 'i']);
    await putNote('b1', 'short');
    await shows(['l', 'b']);
    await putNote('l1');
    await putNote('b1');
    await shows(['i', 'k']);
  });
});
