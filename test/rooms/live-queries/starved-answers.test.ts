/** Tests answers that are interrupted more often than they can be read and sent (persistence.ts). */
import { childOf, count, defineApp, mutation, query, table, topic } from '@odradek/rooms/strict';
import { ClientPage, startBoard } from '@odradek/simulator/testing/rooms';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FamilyBatch } from '../../../packages/rooms/src/server/readers/family-batch.ts';
import { PastRows } from '../../../packages/rooms/src/server/readers/queries/past-rows.ts';
import { QuerySender } from '../../../packages/rooms/src/server/readers/queries/query-sender.ts';
import { numbered, throttle } from './slow-link.ts';

const ROOM = 'project/1';
const TICKS = 60;
/** Each tick writes these comments again, in one mutation. */
const BUSY = numbered('busy', 30);
/** Each tick hides or erases one of these. Each has an author and an issue of the same name. */
const DOOMED = numbered('doomed', TICKS);

interface Comment {
  readonly issue: string;
  readonly tick?: number;
}
type Row = { readonly key: string | null; readonly value: Comment };
type Kind = 'table' | 'window' | 'count' | 'loop';
type Event = 'idle recheck' | 'hiding recheck' | 'parent' | 'large parent' | 'erasure';
type Limit = 'scan' | 'link';

const issues = topic<{ isPublic: boolean }>('issues', { keep: 'latest' });
const comments = table<Comment>(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const write = mutation('write', {
  topic: issues,
  args: 'json',
  async run(tx, tick) {
    for (const key of BUSY)
      await tx.table(comments).set(key, { issue: 'busy', tick: tick as number });
    await tx.table(comments).set(`tick${tick}`, { issue: 'busy' });
  },
});

const tickOf = (rows: Row[]): number => rows.find(({ key }) => key === BUSY[0])?.value.tick ?? -1;
const keysOf = (rows: Row[]): string[] => rows.map(({ key }) => key!).sort();

/** With 'scan', one reading of the table takes several ticks. With 'link', sending the busy rows does. */
async function start(event: Event, limit: Limit) {
  const banned = new Set<string>();
  const world = await startBoard(
    defineApp({
      topics: { issues, comments },
      limits: { user: { scannedRowsPerSecond: 40 } },
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'project/:id': {
          read: () => true,
          mutations: [write],
          view:
            event === 'erasure'
              ? {}
              : {
                  issues: (_, { value }) => value.isPublic,
                  comments: childOf(issues, 'issue', (_, { key }) => !banned.has(key)),
                },
        },
      },
    }),
  );
  const server = world.servers[0]!.server!;
  const room = server.room(ROOM);
  const all = (writes: Promise<unknown>[]) => world.result(Promise.all(writes));
  const setIssue = (key: string, isPublic: boolean) =>
    room.publish(issues, { key, value: { isPublic } });
  await all(['busy', ...DOOMED].map((key) => setIssue(key, true)));
  await all(
    DOOMED.map((key) => room.publish(comments, { key, value: { issue: key }, author: key })),
  );
  await world.result(room.mutate(write, -1));
  const page = new ClientPage(world, 'ann');
  const goOn = limit === 'link' ? throttle(page) : () => {};

  const gone = new Set<string>();
  const leaked: string[] = [];
  const { send } = QuerySender.prototype;
  vi.spyOn(QuerySender.prototype, 'send').mockImplementation(function (
    this: QuerySender,
    records,
    ...rest
  ) {
    for (const { key, value } of records)
      if (value && gone.has(key!.split('\x1f').at(-1)!)) leaked.push(key!);
    send.call(this, records, ...rest);
  });
  if (event === 'large parent')
    vi.spyOn(FamilyBatch.prototype, 'childrenBelow').mockReturnValue(undefined);
  // A snapshot then lists none of its replaced rows.
  if (event === 'erasure') vi.spyOn(PastRows.prototype, 'size', 'get').mockReturnValue(Infinity);
  onTestFinished(() => void vi.restoreAllMocks());

  async function interrupt(doomed: string): Promise<void> {
    if (event === 'hiding recheck') banned.add(doomed);
    if (event === 'erasure')
      await world.result(server.eraseAuthor(doomed, { rows: { 'issues/comments': 'erase' } }));
    else if (event.endsWith('parent')) await all([setIssue(doomed, false)]);
    else await world.result(server.recheck());
    if (event !== 'idle recheck') gone.add(doomed);
  }
  async function pause(): Promise<void> {
    goOn();
    await world.wait(limit === 'link' ? 6000 : 1000);
  }
  return { world, room, page, gone, leaked, interrupt, pause, goOn };
}

function show(page: ClientPage, kind: Kind) {
  const room = page.front().room(ROOM);
  const shown = { rows: [] as Row[], isComplete: false };
  if (kind === 'loop') {
    const rows = new Map<string, Row>();
    void (async () => {
      for await (const { key, value } of room.follow(comments, { from: 'earliest' })) {
        if (value === null) rows.delete(key!);
        else rows.set(key!, { key, value });
        shown.rows = [...rows.values()];
      }
    })();
  } else if (kind === 'table') {
    const store = room.rows(comments);
    store.subscribe(() => (shown.rows = [...store.getSnapshot().rows.values()]));
  } else if (kind === 'window') {
    const store = query(room, comments, { limit: 200 });
    store.subscribe(() => Object.assign(shown, store.getSnapshot()));
  } else {
    const store = count(room, comments, {});
    store.subscribe(() => Object.assign(shown, store.getSnapshot()));
  }
  return shown as typeof shown & { count?: number };
}

it.each<[Kind, Event, Limit]>([
  ['table', 'idle recheck', 'scan'],
  ['window', 'idle recheck', 'scan'],
  ['count', 'idle recheck', 'scan'],
  ['loop', 'idle recheck', 'scan'],
  ['table', 'hiding recheck', 'scan'],
  ['window', 'hiding recheck', 'scan'],
  ['loop', 'hiding recheck', 'scan'],
  ['table', 'hiding recheck', 'link'],
  ['window', 'hiding recheck', 'link'],
  ['table', 'large parent', 'scan'],
  ['table', 'large parent', 'link'],
  ['window', 'parent', 'link'],
  ['table', 'erasure', 'link'],
])('a %s moves on under a steady %s, limited by the %s', async (kind, event, limit) => {
  const { world, room, page, gone, leaked, interrupt, pause } = await start(event, limit);
  const shown = show(page, kind);
  await page.lead();
  const states: (typeof shown)[] = [];
  for (const [tick, doomed] of DOOMED.entries()) {
    await world.result(room.mutate(write, tick));
    await interrupt(doomed);
    await pause();
    states.push({ ...shown });
  }

  const secondHalf = states.slice(TICKS / 2);
  const progress = secondHalf.map(({ rows, count }) => count ?? tickOf(rows));
  expect(new Set(progress).size).toBeGreaterThan(1);
  expect(progress).toEqual(progress.toSorted((one, other) => one - other));
  expect(leaked).toEqual([]);
  for (const [at, { rows, isComplete }] of secondHalf.entries()) {
    if (kind === 'count' || kind === 'loop') break;
    // Each mutation is whole, and no list is emptied.
    expect(rows.filter(({ value }) => value.tick === tickOf(rows))).toHaveLength(BUSY.length);
    expect(isComplete).toBe(false);
    // The audit does not wait for the end of a pass.
    const longGone = DOOMED.slice(0, TICKS / 2 + at - 3).filter((key) => gone.has(key));
    const outlasting = keysOf(rows).filter((key) => longGone.includes(key));
    expect(event === 'erasure' ? [] : outlasting).toEqual([]);
  }

  for (let n = 0; n < 40; n++) await pause();
  const ticks = [-1, ...DOOMED.keys()].map((tick) => `tick${tick}`);
  const expected = [...BUSY, ...DOOMED.filter((key) => !gone.has(key)), ...ticks].sort();
  expect(shown.count ?? keysOf(shown.rows)).toEqual(kind === 'count' ? expected.length : expected);
  expect(shown.isComplete).toBe(kind === 'window' || kind === 'count');
  // A page cancels its request if a digest is wrong.
  expect([page.errors, page.sent.filter(({ type }) => type === 'cancel')]).toEqual([[], []]);
});

it('lets a loop move on that does not know its keys, under a steady idle recheck', async () => {
  const { world, room, page, interrupt, pause } = await start('idle recheck', 'scan');
  const front = page.front().room(ROOM);
  await page.lead();
  const findLast = async () => {
    for await (const message of front.follow(comments, { from: 'earliest' }))
      if (message.key === 'tick-1') return message;
    throw new Error('the loop has ended');
  };
  const last = await world.result(findLast());
  const keys: string[] = [];
  void (async () => {
    for await (const { key } of front.follow(comments, { from: last })) keys.push(key!);
  })();
  for (const [tick, doomed] of DOOMED.slice(0, 30).entries()) {
    await world.result(room.mutate(write, tick));
    await interrupt(doomed);
    await pause();
  }
  const ticks = keys.filter((key) => key.startsWith('tick'));
  expect(ticks.slice(0, 15)).toEqual(Array.from({ length: 15 }, (_, tick) => `tick${tick}`));
  expect(page.errors).toEqual([]);
});

it('does not take the state of a pass for complete offline, also after a reload', async () => {
  const { world, room, page, interrupt, pause } = await start('hiding recheck', 'scan');
  const shown = show(page, 'window');
  await page.lead();
  for (const [tick, doomed] of DOOMED.slice(0, 20).entries()) {
    await world.result(room.mutate(write, tick));
    await interrupt(doomed);
    await pause();
  }
  expect(tickOf(shown.rows)).toBeGreaterThan(10);
  page.setOffline(true);
  await world.wait(5000);
  expect([shown.rows.length > 0, shown.isComplete]).toEqual([true, false]);
  page.crash();
  await page.lead();
  const reloaded = show(page, 'window');
  await world.wait(5000);
  expect([keysOf(reloaded.rows), reloaded.isComplete]).toEqual([keysOf(shown.rows), false]);
});

it('stops emptying a list that just gets complete between two changes of rights', async () => {
  const { world, room, page, gone, leaked, interrupt, pause, goOn } = await start(
    'hiding recheck',
    'link',
  );
  const store = query(page.front().room(ROOM), comments, { limit: 200 });
  const lengths = [0];
  store.subscribe(() => lengths.push(store.getSnapshot().rows.length));
  await page.lead();
  for (const [tick, doomed] of DOOMED.slice(0, 12).entries()) {
    await world.result(room.mutate(write, tick));
    await interrupt(doomed);
    for (let sent = 0; sent < 9; sent++) {
      await world.wait(1333);
      goOn();
    }
  }
  const emptyings = lengths.filter((length, at) => length === 0 && lengths[at - 1]! > 0);
  for (let n = 0; n < 20; n++) await pause();
  const { rows, isComplete } = store.getSnapshot();
  expect([rows.filter(({ key }) => gone.has(key!)), isComplete]).toEqual([[], true]);
  expect(emptyings.length).toBeLessThanOrEqual(2);
  expect([leaked, page.errors]).toEqual([[], []]);
});
