/**
 * Tests the exact snapshots for a page that is slower than the writes, while rechecks, erasures and changes of parents keep
 * coming. The answers here never persist, as for a page of an earlier release. starved-answers.test.ts has those that do.
 */
import { childOf, defineApp, mutation, query, table, topic } from '@odradek/rooms/strict';
import { ClientPage, startBoard } from '@odradek/simulator/testing/rooms';
import { expect, it, onTestFinished, vi } from 'vitest';
import { RecordReader } from '../../../packages/rooms/src/server/log/record-reader.ts';
import { CopyAudit } from '../../../packages/rooms/src/server/readers/queries/copy-audit.ts';
import { Persistence } from '../../../packages/rooms/src/server/readers/queries/persistence.ts';
import { QuerySender } from '../../../packages/rooms/src/server/readers/queries/query-sender.ts';
import { numbered, throttle } from './slow-link.ts';

const ROOM = 'project/1';
const TICKS = 22;
/** With this rate, one step of an answer has 10 rows. */
const SCANNED_ROWS_PER_SECOND = 40;
/** Each tick writes these comments again, in one mutation. No event concerns them. */
const BUSY = numbered('busy', 36);
/** Each tick hides or erases one of these. Each has an author and an issue of the same name. */
const DOOMED = numbered('doomed', TICKS);
/** The comments of the issue that is hidden and shown in turns. They are never written again. */
const FLIPPED = numbered('flipped', 32).sort();

interface Comment {
  readonly issue: string;
  readonly tick?: number;
}
type Row = { readonly key: string | null; readonly value: Comment };
type Event = 'recheck' | 'erasure' | 'parent';

const issues = topic<{ isPublic: boolean }>('issues', { keep: 'latest' });
const comments = table<Comment>(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const write = mutation('write', {
  topic: issues,
  args: 'json',
  async run(tx, tick) {
    for (const key of BUSY)
      await tx.table(comments).set(key, { issue: 'busy', tick: tick as number });
  },
});

async function start(isViewed: boolean) {
  /** The keys that the view hides. A recheck has to follow. */
  const banned = new Set<string>();
  const world = await startBoard(
    defineApp({
      topics: { issues, comments },
      limits: { user: { scannedRowsPerSecond: SCANNED_ROWS_PER_SECOND } },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'project/:id': {
          read: () => true,
          mutations: [write],
          view: isViewed
            ? {
                issues: (_, { value }) => value.isPublic,
                comments: childOf(issues, 'issue', (_, { key }) => !banned.has(key)),
              }
            : {},
        },
      },
    }),
  );
  const server = world.servers[0]!.server!;
  const room = server.room(ROOM);
  const all = (writes: Promise<unknown>[]) => world.result(Promise.all(writes));
  const setIssue = (key: string, isPublic: boolean) =>
    room.publish(issues, { key, value: { isPublic } });
  const setDoomed = (key: string) =>
    room.publish(comments, { key, value: { issue: key }, author: key });
  await all(['busy', 'flipped', ...DOOMED].map((key) => setIssue(key, true)));
  await all(FLIPPED.map((key) => room.publish(comments, { key, value: { issue: 'flipped' } })));
  return { world, server, room, banned, all, setIssue, setDoomed };
}

it.each<['table' | 'window', Event[], isViewed: boolean]>([
  ['table', ['recheck'], true],
  ['table', ['erasure'], false],
  ['table', ['parent'], true],
  ['table', ['recheck', 'parent'], true],
  ['window', ['recheck'], true],
  ['window', ['erasure'], false],
  ['window', ['parent'], true],
])('a %s moves on under %j, and shows nothing that is gone', async (kind, events, isViewed) => {
  const { world, server, room, banned, all, setIssue, setDoomed } = await start(isViewed);
  const page = new ClientPage(world, 'ann');
  const goOn = throttle(page);
  const pageRoom = page.front().room(ROOM);
  const renders: Row[][] = [];
  if (kind === 'table') {
    const store = pageRoom.rows(comments);
    store.subscribe(() => renders.push([...store.getSnapshot().rows.values()]));
  } else {
    const store = query(pageRoom, comments, { limit: 100 });
    store.subscribe(() => renders.push([...store.getSnapshot().rows]));
  }
  const gone = new Set<string>();
  const tickEnds: number[] = [];
  /** By the tick of each snapshot, the keys that were gone when the server let the page show it. */
  const goneAtShow = new Map<number, Set<string>>();
  const { show } = QuerySender.prototype;
  const spy = vi.spyOn(QuerySender.prototype, 'show').mockImplementation(function (
    this: QuerySender,
    past,
  ) {
    const tick = tickEnds.findLastIndex((offset) => offset <= past.position.offset);
    if (!goneAtShow.has(tick)) goneAtShow.set(tick, new Set(gone));
    show.call(this, past);
  });
  // The round trip of an audit can take longer than a snapshot, so that must not rely on it.
  const audit = vi.spyOn(CopyAudit.prototype, 'start').mockImplementation(() => {});
  // As with large rows, one read of the log does not return a whole snapshot.
  const { read } = RecordReader.prototype;
  const reader = vi.spyOn(RecordReader.prototype, 'read').mockImplementation(function (
    this: RecordReader,
    offsets,
  ) {
    return read.call(this, offsets.slice(0, 10));
  });
  const persistence = vi.spyOn(Persistence.prototype, 'survives').mockReturnValue(false);
  onTestFinished(() => [spy, audit, reader, persistence].forEach((it) => it.mockRestore()));
  const pause = async (): Promise<void> => {
    goOn();
    await world.wait(6000);
  };

  await page.lead();
  for (const [tick, doomed] of DOOMED.entries()) {
    // A snapshot sends these before the busy rows, so the page has them when they go. The other one comes last.
    await all(DOOMED.slice(tick, tick + 4).map(setDoomed));
    await world.result(room.mutate(write, tick));
    tickEnds.push((await world.result(room.get(comments, BUSY.at(-1)!)))!.offset);
    await all([setDoomed(DOOMED[tick + 2] ?? doomed)]);
    if (events.includes('parent')) {
      await all([setIssue(doomed, false), setIssue('flipped', tick % 2 === 1)]);
      gone.add(doomed);
      for (const key of FLIPPED)
        if (tick % 2 === 1) gone.delete(key);
        else gone.add(key);
    } else if (events.includes('erasure')) {
      await world.result(server.eraseAuthor(doomed, { rows: { 'issues/comments': 'erase' } }));
      gone.add(doomed);
    } else {
      // Only the snapshot still has this row. A recheck that hides a present row of a table leads to a repair.
      await world.result(room.publish(comments, { key: doomed, value: null }));
      banned.add(doomed);
      gone.add(doomed);
    }
    if (events.includes('recheck')) await world.result(server.recheck());
    await pause();
  }

  const tickOf = (rows: Row[]): number => rows.find(({ key }) => key === BUSY[0])?.value.tick ?? -1;
  const keysOf = (rows: Row[]): string[] => rows.map(({ key }) => key!).sort();
  const snapshots = renders.filter((rows) => goneAtShow.has(tickOf(rows)));
  expect(Math.max(...snapshots.map(tickOf))).toBeGreaterThan(1);
  for (const rows of snapshots) {
    const tick = tickOf(rows);
    const keys = keysOf(rows);
    expect(rows.filter(({ value }) => value.tick === tick)).toHaveLength(BUSY.length);
    expect(keys.filter((key) => goneAtShow.get(tick)!.has(key))).toEqual([]);
    const flipped = keys.filter((key) => FLIPPED.includes(key));
    expect(flipped).toEqual(events.includes('parent') && flipped.length === 0 ? [] : FLIPPED);
  }
  for (let n = 0; n < 50 && tickOf(renders.at(-1)!) < TICKS - 1; n++) await pause();
  for (let n = 0; n < 5; n++) await pause();
  expect(keysOf(renders.at(-1)!)).toEqual([...BUSY, ...FLIPPED].sort());
  // A page cancels its request if a digest is wrong.
  expect([page.errors, page.sent.filter(({ type }) => type === 'cancel')]).toEqual([[], []]);
});
