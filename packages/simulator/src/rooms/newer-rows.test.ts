/** Each reader must be right, or say that it is not, if the page or the server cannot read a row of a newer version. */
import { Producer } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import type { Room } from '@odradek/rooms/client';
import {
  childCount,
  childOf,
  children,
  count,
  hasChild,
  hasParent,
  mutation,
  parent,
  preloadedQuery,
  preloadedRows,
  preloadedTimeline,
  query,
  table,
  topic,
  totals,
  words,
} from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startClient } from '../workload/client-host.ts';

type Item = { n: number; text: string; of?: string };

const yes = (): boolean => true;

function releaseOf(version: number, hasView: boolean, changes: object = {}) {
  const versions = version > 1 && { version, migrate: { 2: changes } };
  const options = { partitions: 1, ...versions };
  const tasks = topic<Item>('tasks', {
    keep: 'latest',
    indexes: { byN: ['n'], byText: [words('text')] },
    ...options,
  });
  const notes = table<Item>(tasks, 'notes', { indexes: { byTask: ['of'] }, ...versions });
  const audit = table<Item>(tasks, 'audit', { events: true, ...versions });
  const plain = topic<Item>('plain', { keep: 'latest', ...options });
  const feed = topic<Item>('feed', { keep: 'forever', ...options });
  const countLarge = mutation('countLarge', {
    topic: plain,
    run: (tx) => tx.count({ filter: { n: { gt: 1 } } }),
  });
  const view = hasView ? { tasks: yes, notes: childOf(tasks, 'of'), audit: yes, plain: yes } : {};
  const app = defineApp({
    topics: { tasks, notes, audit, plain, feed },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: yes,
        view: view as never,
        write: { tasks: yes },
        mutations: [countLarge],
      },
    },
  });
  return { tasks, notes, audit, plain, feed, countLarge, app };
}

type Release = ReturnType<typeof releaseOf>;
type Store = Parameters<typeof watched<unknown>>[0];

interface Row {
  readonly value: Item;
  readonly related?: { readonly it?: number | Row | readonly Row[] | null };
}

interface Snapshot {
  readonly isComplete?: boolean;
  readonly completeAtMs?: number;
  readonly count?: number;
  readonly groups?: Map<unknown, { readonly count: number }>;
  readonly rows?: readonly Row[] | Map<string, Row>;
  readonly messages?: readonly Row[];
}

/** A row is shown as its `n`, and its relation follows in brackets. */
function textOf({ value, related }: Row): string {
  if (related === undefined) return `${value.n}`;
  const parts = [related.it ?? []].flat().map((it) => (typeof it === 'number' ? it : textOf(it)));
  return `${value.n}(${parts.join()})`;
}

function shownBy({ count: number, groups, rows, messages }: Snapshot): string {
  if (groups) return [...groups].map(([value, group]) => `${value}:${group.count}`).join();
  return `${number ?? [...(rows ?? messages!).values()].map(textOf).sort()}`;
}

const large = { filter: { n: { gt: 1 } } };
const byTask = { index: 'byTask' } as const;
const ask = (room: Room, of: Release['tasks'], options: object): Store =>
  query(room, of, { limit: 9, ...options } as never);

/** The options of queries, with their answers once the newer rows are written. */
const QUERIES: [string, string, 'tasks' | 'notes' | 'audit', (release: Release) => object][] = [
  ['a list', '1,2,4', 'tasks', () => ({})],
  ['a list by an index', '1,2,4', 'tasks', () => ({ index: 'byN' })],
  ['a range', '2,4', 'tasks', () => ({ index: 'byN', where: { n: { gt: 1 } } })],
  ['a range that a row leaves', '', 'tasks', () => ({ index: 'byN', where: { n: 3 } })],
  ['a key', '4', 'tasks', () => ({ key: 'c' })],
  ['a filter', '2,4', 'tasks', () => large],
  ['words', '2,4', 'tasks', () => ({ index: 'byText', where: { words: 'new' } })],
  ['a table of events', '1,2', 'audit', () => ({})],
  [
    'children',
    '1(1,2)',
    'tasks',
    ({ notes }) => ({ key: 'a', with: { it: children(notes, { ...byTask, limit: 9 }) } }),
  ],
  [
    'childCount',
    '1(2)',
    'tasks',
    ({ notes }) => ({ key: 'a', with: { it: childCount(notes, byTask) } }),
  ],
  ['parent', '0(4)', 'notes', ({ tasks }) => ({ key: 'z', with: { it: parent(tasks, 'of') } })],
  [
    'hasChild',
    '1',
    'tasks',
    ({ notes }) => ({ key: 'a', filter: hasChild(notes, { ...byTask, ...large }) }),
  ],
  [
    'NOT hasChild',
    '',
    'tasks',
    ({ notes }) => ({ key: 'a', filter: { NOT: hasChild(notes, { ...byTask, ...large }) } }),
  ],
  ['hasChild of a newer row', '1,4', 'tasks', ({ notes }) => ({ filter: hasChild(notes, byTask) })],
  [
    'hasParent',
    '0',
    'notes',
    ({ tasks }) => ({ key: 'z', filter: hasParent(tasks, 'of', { filter: { n: 4 } }) }),
  ],
];

type Reader = [name: string, right: string, open: (room: Room, release: Release) => Store];

const READERS: Reader[] = [
  ...QUERIES.map(([name, right, of, options]): Reader => [
    name,
    right,
    (r, it) => ask(r, it[of], options(it)),
  ]),
  ['a count', '3', (room, { tasks }) => count(room, tasks)],
  ['a count by an index', '3', (room, { tasks }) => count(room, tasks, { index: 'byN' })],
  ['a count with a filter', '2', (room, { tasks }) => count(room, tasks, large)],
  ['totals', 'new:2,old:1', (room, { tasks }) => totals(room, tasks, { by: 'text' })],
  ['rows of a topic with tables', '1,2,4', (room, { tasks }) => room.rows(tasks)],
  ['rows of a table', '0,1,2', (room, { notes }) => room.rows(notes)],
  ['rows of a table of events', '1,2', (room, { audit }) => room.rows(audit)],
  ['rows of a topic', '1,2', (room, { plain }) => room.rows(plain)],
  ['a timeline', '1,2', (room, { feed }) => room.timeline(feed)],
];

function tabOf(page: ClientPage, readers: readonly Reader[], release: Release) {
  const errors: ClientPage['errors'] = [];
  const front = page.front({
    onError: (error) => [errors, page.errors].forEach((it) => it.push(error as Error)),
  });
  const room = front.room(ROOM);
  const snapshots = readers.map(([, , storeOf]) => watched(storeOf(room, release)));
  const signs = (): string[] => [
    ...(front.getSnapshot().outdated ? ['outdated'] : []),
    ...errors.flatMap(({ errorName }) => (errorName === 'ServerOutdated' ? errorName : [])),
  ];
  return { front, room, snapshots, signs };
}

async function start(isRolledBack: boolean, hasView: boolean) {
  const old = releaseOf(1, hasView);
  const newer = releaseOf(2, hasView);
  const { world, run, server, restart } = await startAttachments(old.app);
  const put = (to: Release['tasks'], key: string | undefined, value: Item) =>
    run(
      server()
        .room(ROOM)
        .publish(to, { key, value } as never),
    );
  async function putEach(release: Release, key: string, value: Item): Promise<void> {
    for (const to of [release.tasks, release.notes, release.plain]) await put(to, key, value);
    for (const to of [release.audit, release.feed]) await put(to as never, undefined, value);
  }
  await putEach(old, 'a', { n: 1, text: 'old', of: 'a' });
  await put(old.tasks, 'c', { n: 3, text: 'old' });
  await put(old.notes, 'z', { n: 0, text: 'old', of: 'c' });

  async function deploy(): Promise<void> {
    await restart(newer.app);
    await putEach(newer, 'b', { n: 2, text: 'new', of: 'a' });
    await put(newer.tasks, 'c', { n: 4, text: 'new' });
    if (isRolledBack) await restart(old.app);
  }

  /** A tab of the old release, with a session of its own. */
  async function open(
    readers: readonly Reader[],
    page = new ClientPage(world, 'bob'),
    release = old,
  ) {
    if (page.session) page.crash();
    const { front, room, snapshots, signs } = tabOf(page, readers, release);
    await page.lead();
    const faults = (): string[] =>
      readers.flatMap((reader, at) => faultsOf(reader, snapshots[at]!() as Snapshot));
    return { page, front, room, snapshots, faults, signs };
  }

  const settle = () => world.wait(3000);
  return { world, run, server, restart, old, newer, deploy, open, settle };
}

const isComplete = (snapshot: Snapshot): boolean =>
  snapshot.isComplete ?? snapshot.completeAtMs !== undefined;

function faultsOf([name, right]: Reader, snapshot: Snapshot): string[] {
  const shown = shownBy(snapshot);
  const isWrong = shown.includes('undefined') || (shown !== right && isComplete(snapshot));
  return isWrong ? [`${name}: ${shown}`] : [];
}

describe.each([
  ['after a rollback', true, false],
  ['after a rollback, with a view', true, true],
  ['in an old tab', false, false],
  ['in an old tab, with a view', false, true],
])('%s', (_, isRolledBack, hasView) => {
  it('no reader calls a wrong answer complete, alone or beside the others', async () => {
    const { deploy, open, settle, old, world } = await start(isRolledBack, hasView);
    const faults: Record<string, string[]> = {};
    async function check(when: string, tabs: Awaited<ReturnType<typeof open>>[]): Promise<void> {
      await settle();
      const found = tabs.flatMap((it) => it.faults());
      if (found.length > 0) faults[when] = found;
    }
    const sets = [...READERS.map((it) => [it]), READERS];
    async function openAll(pages: readonly ClientPage[] = []) {
      const tabs = [];
      for (const [at, readers] of sets.entries()) tabs.push(await open(readers, pages[at]));
      return tabs;
    }
    const early = await openAll();
    await settle();
    const snapshots = early.flatMap((tab) => tab.snapshots.map((it) => it() as Snapshot));
    expect(snapshots.filter((it) => !isComplete(it))).toEqual([]);
    await deploy();
    await check('open before the deploy', early);
    const late = await openAll();
    await check('opened afterwards', late);
    const pages = late.map(({ page }) => page);
    for (const page of pages) page.setOffline(true);
    await check('offline', late);
    const reloaded = await openAll(pages);
    await check('reloaded offline', reloaded);
    for (const page of pages) page.setOffline(false);
    await check('online again', reloaded);

    const whole = await open(READERS.filter(([name]) => name.startsWith('rows')));
    await settle();
    whole.page.setOffline(true);
    await world.wait(1000);
    const others = READERS.slice(0, -1).map((it) => [it, watched(it[2](whole.room, old))] as const);
    await settle();
    const found = others.flatMap(([reader, snapshot]) => faultsOf(reader, snapshot() as Snapshot));
    expect({ ...faults, 'from whole tables': found }).toEqual({ 'from whole tables': [] });
  });

  it('a tab with an incomplete answer has a sign, which is all that a collection gets', async () => {
    const { deploy, open, settle } = await start(isRolledBack, hasView);
    const silent: string[] = [];
    async function check(when: string, pages: readonly ClientPage[] = [], act = settle) {
      const tabs = [];
      for (const [at, reader] of READERS.entries()) tabs.push(await open([reader], pages[at]));
      await settle();
      await act();
      await settle();
      for (const [at, { snapshots, signs }] of tabs.entries())
        if (!isComplete(snapshots[0]!() as Snapshot) && signs().length === 0)
          silent.push(`${when}: ${READERS[at]![0]}`);
      return tabs.map(({ page }) => page);
    }
    await check('open before the deploy', [], deploy);
    const pages = await check('opened afterwards');
    const second = pages.map((page, at) => tabOf(page, [READERS[at]!], releaseOf(1, hasView)));
    await settle();
    for (const [at, { snapshots, signs }] of second.entries())
      if (!isComplete(snapshots[0]!() as Snapshot) && signs().length === 0)
        silent.push(`in a second tab: ${READERS[at]![0]}`);
    for (const page of pages) page.setOffline(true);
    await check('reloaded offline', pages);
    expect(silent).toEqual([]);
  });

  it('no preloaded answer does so, nor the store that takes over', async () => {
    const { deploy, open, settle, run, server, old } = await start(isRolledBack, hasView);
    await deploy();
    const preload = (of: Release['tasks'], options?: object) =>
      run(
        server()
          .room(ROOM)
          .preload(of, { user: { id: 'bob' }, ...options } as never),
      );
    const readers: Reader[] = [];
    for (const [name, right, of, optionsOf] of QUERIES) {
      const options = { limit: 9, ...optionsOf(old) } as never;
      const preloaded = await preload(old[of], { query: options });
      readers.push([name, right, (room) => preloadedQuery(room, old[of], preloaded, options)]);
    }
    for (const [of, right] of [
      [old.tasks, '1,2,4'],
      [old.plain, '1,2'],
    ] as const) {
      const preloaded = await preload(of);
      readers.push([of.name, right, (room) => preloadedRows(room, of, preloaded)]);
    }
    const events = await preload(old.feed as never);
    readers.push(['a timeline', '1,2', (room) => preloadedTimeline(room, old.feed, events)]);
    const onServer = readers.flatMap((it) =>
      faultsOf(it, it[2](undefined as never, old).getSnapshot() as Snapshot),
    );
    const tabs = [];
    const offline = [];
    for (const reader of readers) tabs.push(await open([reader]));
    await settle();
    const online = tabs.flatMap((it) => it.faults());
    for (const reader of readers) {
      const page = new ClientPage(tabs[0]!.page.world, 'bob');
      page.setOffline(true);
      offline.push(await open([reader], page));
    }
    await settle();
    const preloaded = offline.flatMap((it) => it.faults());
    const stored = [];
    for (const [at, { page }] of offline.entries()) {
      const name = readers[at]![0];
      const reader =
        READERS.find((it) => it[0] === name) ??
        ([name, readers[at]![1], (room) => room.rows(old[name as 'tasks'])] satisfies Reader);
      stored.push(await open([reader], page));
    }
    await settle();
    expect([onServer, online, preloaded, stored.flatMap((it) => it.faults())]).toEqual([
      [],
      [],
      [],
      [],
    ]);
  });

  it('a pending write of a newer row leaves no wrong number complete', async () => {
    const { deploy, open, settle, run, old } = await start(isRolledBack, hasView);
    await deploy();
    const names = ['a list', 'a count by an index', 'a count with a filter', 'totals'];
    const { page, room, faults } = await open(READERS.filter(([name]) => names.includes(name)));
    await settle();
    page.setOffline(true);
    await run(room.publish(old.tasks, { key: 'b', value: { n: 2, text: 'new' } }));
    await settle();
    expect(faults()).toEqual([]);
  });

  it('a mutation has no prediction from the other rows alone', async () => {
    const { deploy, open, settle, run, old } = await start(isRolledBack, hasView);
    await deploy();
    const { page, room } = await open(READERS.filter(([name]) => name === 'rows of a topic'));
    await settle();
    page.setOffline(true);
    const call = await run(room.mutate(old.countLarge, undefined));
    expect(await run(call.predicted())).toMatchObject({ state: 'unknown' });
  });
});

it('each reader of the newer release has the right answer, and calls it complete', async () => {
  const { world, deploy, settle, newer } = await start(false, true);
  await deploy();
  const page = new ClientPage(world, 'bob');
  const room = page.front().room(ROOM);
  const stores = READERS.map(([, , storeOf]) => watched(storeOf(room, newer)));
  await page.lead();
  await settle();
  const snapshots = stores.map((it) => it() as Snapshot);
  expect(snapshots.map((it) => isComplete(it) && shownBy(it))).toEqual(READERS.map((it) => it[1]));
});

it.each([false, true])('server code gets no wrong result, with a view: %s', async (hasView) => {
  const { deploy, run, server, old } = await start(true, hasView);
  await deploy();
  const room = server().room(ROOM);
  const user = hasView ? { user: { id: 'bob' } } : {};
  const refused = { errorName: 'ServerOutdated' };
  for (const [name, right, of, options] of QUERIES) {
    const rows = room.query(old[of], { limit: 9, ...options(old), ...user } as never);
    const shown = await run<unknown>(rows).then(
      (it) => shownBy({ rows: it as Row[] }),
      (error: { errorName?: string }) => error.errorName,
    );
    expect([`${name}: ${right}`, `${name}: ServerOutdated`]).toContain(`${name}: ${shown}`);
  }
  await expect(run(room.totals(old.tasks, { by: 'text', ...user }))).rejects.toMatchObject(refused);
});

it.each([false, true])(
  'asks for a reload only while it would help, with a view: %s',
  async (hasView) => {
    const { deploy, open, settle, restart, run, old, newer } = await start(true, hasView);
    await deploy();
    const { page, front, room } = await open(
      READERS.filter(([name]) => name === 'rows of a topic'),
    );
    await settle();
    expect(front.getSnapshot().outdated).toBeUndefined();
    expect(page.errors).toMatchObject([
      { errorName: 'ServerOutdated', reason: expect.not.stringContaining('reload') },
    ]);
    const loop = room.follow(old.feed, { from: 'earliest' })[Symbol.asyncIterator]();
    await run(loop.next());
    await expect(run(loop.next())).rejects.toMatchObject({ errorName: 'ServerOutdated' });
    await restart(newer.app);
    await settle();
    expect(front.getSnapshot().outdated).toContain('reload the page');
    await restart(old.app);
    await settle();
    expect(front.getSnapshot().outdated).toBeUndefined();
  },
);

it.each([false, true])(
  'after a rollback, open answers are complete once the last newer row is rewritten (view: %s)',
  async (hasView) => {
    const { deploy, open, world, run, server, old } = await start(true, hasView);
    const room = () => server().room(ROOM);
    const readers = READERS.filter(([name]) => !/events|timeline/.test(name));
    await deploy();
    const tabs = [];
    for (const set of [...readers.map((it) => [it]), readers]) tabs.push(await open(set));
    await world.wait(3000);

    await run(room().publish(old.tasks, { key: 'c', value: { n: 4, text: 'new' } }));
    await world.wait(10_000);
    expect(tabs.flatMap((it) => it.faults())).toEqual([]);

    for (const to of [old.tasks, old.notes, old.plain])
      await run(room().publish(to, { key: 'b', value: { n: 2, text: 'new', of: 'a' } }));
    await world.wait(10_000);
    const snapshots = tabs.flatMap((tab) => tab.snapshots.map((it) => it() as Snapshot));
    const incomplete = [...readers, ...readers].filter((_, at) => !isComplete(snapshots[at]!));
    expect(incomplete.map(([name]) => name)).toEqual([]);
    expect(tabs.flatMap((it) => it.faults())).toEqual([]);
  },
);

const BY_FIELDS: Reader[] = [
  ['totals', '', (room, { plain }) => totals(room, plain, { by: 'text', sum: ['n'] })],
  ['a filter', '', (room, { plain }) => ask(room, plain, { filter: { text: 'old', n: 1 } })],
];
const CONVERTS = { convert: { n: (n: number) => 100 * n } };

const statesOf = ({ snapshots, signs }: Pick<ReturnType<typeof tabOf>, 'snapshots' | 'signs'>) => [
  ...snapshots.map((it) => isComplete(it() as Snapshot)),
  ...signs(),
];

it.each([
  ['adds a field', { add: { extra: 0 } }, [true, true]],
  ['renames a field', { rename: { text: 'title' } }, [false, false, 'outdated']],
  ['converts a field', CONVERTS, [false, false, 'outdated']],
])('an old tab knows whether a server that %s understands it', async (_, changes, expected) => {
  const { open, settle, restart, old } = await start(false, false);
  const tab = await open(BY_FIELDS);
  await restart(releaseOf(2, false, changes).app);
  await settle();
  expect(statesOf(tab)).toEqual(expected);
  tab.page.setOffline(true);
  const reloaded = await open(BY_FIELDS, tab.page);
  await settle();
  expect(statesOf(reloaded)).toEqual(expected);
  await restart(old.app);
  tab.page.setOffline(false);
  await settle();
  expect(statesOf(reloaded)).toEqual([true, true]);
});

it('a newer tab knows that an old server may misunderstand its fields', async () => {
  const { open, settle, restart } = await start(false, false);
  const newer = releaseOf(2, false, CONVERTS);
  const tab = await open(BY_FIELDS, undefined, newer);
  await settle();
  expect(statesOf(tab)).toEqual([false, false, 'ServerOutdated']);
  tab.page.setOffline(true);
  const reloaded = await open(BY_FIELDS, tab.page, newer);
  await settle();
  expect(statesOf(reloaded)).toEqual([false, false, 'ServerOutdated']);
  // Offline, it cannot know what the server runs by now.
  expect(String(tab.page.errors.at(-1))).toContain('the last server had an older version');
  await restart(newer.app);
  tab.page.setOffline(false);
  const fresh = await open(BY_FIELDS, tab.page, newer);
  await settle();
  expect(statesOf(fresh)).toEqual([true, true]);
});

it.each([
  ['adds a field', { add: { extra: 0 } }, [true, true]],
  ['converts a field', CONVERTS, [false, false, 'ServerOutdated']],
])(
  'a release that %s starts offline on stored answers by an index',
  async (_, changes, expected) => {
    const { open, settle } = await start(false, false);
    const range = { index: 'byN', where: { n: { gte: 1 } } } as const;
    const readers: Reader[] = [
      ['a list', '', (room, { tasks }) => ask(room, tasks, range)],
      ['a count', '', (room, { tasks }) => count(room, tasks, range)],
    ];
    const { page } = await open(readers);
    await settle();
    page.setOffline(true);
    const reloaded = await open(readers, page, releaseOf(2, false, changes));
    await settle();
    expect(statesOf(reloaded)).toEqual(expected);
  },
);

it('a stored answer from before a deploy raises no error if the new one arrives with it', async () => {
  const { world, open, settle, restart, newer } = await start(false, true);
  const readers: Reader[] = [
    ['totals', '', (room, { notes }) => totals(room, notes, { by: 'text' })],
    ['a filter', '', (room, { notes }) => ask(room, notes, { filter: { n: 1 } })],
  ];
  const { page } = await open(readers);
  await settle();
  page.crash();
  await restart(newer.app);

  class BusyFront extends page.client.RoomFront {
    override attach(...args: Parameters<InstanceType<typeof page.client.RoomFront>['attach']>) {
      const end = super.attach(...args);
      const waiting: Parameters<typeof end.receive>[0][] = [];
      function receive(messages: (typeof waiting)[number]): void {
        if (waiting.push(messages) === 1)
          void world.scheduler.sleep(500).then(() => end.receive(waiting.splice(0).flat()));
      }
      return { ...end, receive };
    }
  }
  page.client = { ...page.client, RoomFront: BusyFront };
  const tab = await open(readers, page, newer);
  await settle();
  expect(statesOf(tab)).toEqual([true, true]);
});

describe.each(['plain', 'tasks', 'notes'] as const)('a loop over %s, under a view', (name) => {
  function follow(room: Room, of: Release['tasks'], from: unknown = 'earliest') {
    const rows = new Map<string, number>();
    const state = { rows, last: undefined as unknown, error: undefined as string | undefined };
    async function loop(): Promise<void> {
      for await (const message of room.follow(of, { from } as never)) {
        const { key, value } = message as { key: string; value: Item | null };
        if (value) rows.set(key, value.n);
        else rows.delete(key);
        state.last = message;
      }
    }
    loop().catch(({ errorName }: { errorName: string }) => (state.error = errorName));
    return state;
  }

  it.each(['earliest', 'a position'])(
    'from %s says that it passes over newer rows, and gets them later',
    async (from) => {
      const { deploy, open, settle, restart, run, server, old, newer } = await start(true, true);
      const first = follow((await open([])).room, old[name]);
      await settle();
      const position = from === 'earliest' ? from : first.last;
      await deploy();
      await run(
        server()
          .room(ROOM)
          .publish(old[name], { key: 'd', value: { n: 5, text: '', of: 'a' } }),
      );
      const tabs = [await open([]), await open([], undefined, newer)];
      const loops = [old, newer].map((it, at) => follow(tabs[at]!.room, it[name], position));
      await settle();
      expect(tabs.map((it) => it.signs())).toEqual([['ServerOutdated'], ['ServerOutdated']]);
      expect(loops.map(({ rows }) => [rows.get('b'), rows.get('d')])).toEqual([
        [undefined, 5],
        [undefined, 5],
      ]);
      await restart(newer.app);
      await settle();
      expect([loops[0]!.error, loops[1]!.rows.get('b')]).toEqual(['PageOutdated', 2]);
    },
  );

  it('says so too if a newer server writes the row while it is live', async () => {
    const { world, open, settle, run, old } = await start(true, true);
    const tab = await open([]);
    follow(tab.room, old[name]);
    await settle();
    expect(tab.signs()).toEqual([]);
    const { cluster } = startClient(world.environment, 'newer', 'newer');
    const [topicName, key] = name === 'notes' ? ['tasks', '\x1fnotes\x1fb'] : [name, 'b'];
    const record = {
      key: utf8Encode(`${ROOM}|${key}`),
      value: utf8Encode(JSON.stringify({ n: 2, text: '', of: 'a' })),
      headers: [{ key: 'odradek.version', value: utf8Encode('2') }],
    };
    await run(new Producer(cluster).send(topicName, record));
    await settle();
    expect(tab.signs()).toEqual(['ServerOutdated']);
  });
});

it('asks for no reload before the server of a rollback has answered', async () => {
  const { world, deploy, open, restart, settle, old } = await start(false, false);
  await deploy();
  const { page, signs } = await open(READERS);
  await settle();
  expect(signs()).toEqual(['outdated']);
  await restart(old.app);
  page.setOffline(true);
  page.errors.length = 0;
  world.scheduler.pause(world.servers[0]!.process!);
  page.setOffline(false);
  const reloaded = await open(READERS, page);
  await world.wait(500);
  world.scheduler.resume(world.servers[0]!.process!);
  await settle();
  expect(reloaded.signs()).toEqual(['ServerOutdated']);
  expect(page.errors.map(({ errorName }) => errorName)).not.toContain('PageOutdated');
});

it('does not claim that newer records exist after a restore has removed them', async () => {
  const { world, deploy, open, restart, settle, old } = await start(false, false);
  const restore = await backUp(world);
  const { page, signs, snapshots } = await open(READERS.filter(([name]) => name === 'a timeline'));
  await deploy();
  await settle();
  expect(signs()).toEqual(['outdated']);
  page.setOffline(true);
  await restart(old.app);
  await restore();
  page.setOffline(false);
  await settle();
  expect([isComplete(snapshots[0]!() as Snapshot), signs()]).toEqual([true, ['ServerOutdated']]);
  expect(String(page.errors.at(-1))).toContain('those that still exist are missing');
});
