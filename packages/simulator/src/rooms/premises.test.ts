/** Tests writes that follow a pending write which would have hidden their row, but is refused or cancelled. */
import { defineApp } from '@odradek/rooms/app';
import type { Mutation } from '@odradek/rooms';
import type { GuardedOutsideCall } from '@odradek/rooms/bridges';
import type { RefusedWrite, Room, RoomWrite } from '@odradek/rooms/client';
import { childOf, mutation, query, refuse, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, holdMessages, watched } from '../testing/client-page.ts';

interface Row {
  isPrivate?: boolean;
  isBad?: boolean;
  [field: string]: string | number | boolean | undefined;
}

const SECRET = 'secret';
const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
const replies = table<Row>(tasks, 'replies', { indexes: { byNote: ['of'] } });
const options = { topic: tasks, args: z.string() };
const rename = mutation('rename', { ...options, run: (tx, title) => tx.update('a', { title }) });
const annotate = mutation('annotate', {
  ...options,
  run: (tx, title) => tx.table(notes).set('new', { of: 'a', title }),
});
const touchAll = mutation('touchAll', {
  ...options,
  async run(tx, title) {
    for (let n = 0; n < 100; n++) await tx.update(`wide${n}`, { title });
  },
});
const idle = mutation('idle', { ...options, run() {} });
const hide = mutation('hide', {
  ...options,
  run: (tx) =>
    tx.isServer ? refuse('only an admin may do that') : tx.update('a', { isPrivate: true }),
});

const inDatabase = mutation('outside', {
  ...options,
  run: (tx, title) => tx.update('a', { title }),
});
const share = mutation('share', { ...options, run: (tx) => tx.update('a', { isPrivate: false }) });

const unpredicted = mutation('unpredicted', {
  topic: tasks,
  args: z.object({ id: z.string(), title: z.string() }),
  run: (tx, { id, title }) => (tx.isServer ? tx.update(id, { title }) : undefined),
});

const unnamed = mutation('unnamed', {
  ...options,
  run: (tx, title) => (tx.isServer ? tx.update('a', { title }) : undefined),
});
/** A page's prediction of `slow` waits for this. */
let gate = Promise.resolve();
function holdPrediction(): () => void {
  let goOn!: () => void;
  gate = new Promise((resolve) => (goOn = resolve));
  return goOn;
}
const slow = mutation('slow', {
  ...options,
  async run(tx, title) {
    if (!tx.isServer) await gate;
    await tx.update('a', title ? { title } : { isPrivate: true });
    if (tx.isServer && !title) refuse('only an admin may do that');
  },
});

const isVisible = (id: string, value: Row): boolean => !value.isPrivate || id !== 'cat';

/** Bob is offline, and his page shows the rows. The servers refuse a row with `isBad`, and each call of `hide`. */
async function start({ isOpaque = false, show = showTables, isNew = false } = {}) {
  const outsideRuns: unknown[] = [];
  const outside: Mutation = {
    ...inDatabase,
    async runOutside({ guarded, args }: GuardedOutsideCall<unknown>) {
      const verdict = await guarded!(async () => ({ count: outsideRuns.push(args) }));
      return 'reason' in verdict ? verdict : { relayed: { result: '1' } };
    },
  };
  const rules = { allowsAll: false };
  const isGood = (_: unknown, { value }: { value: Row | null }): boolean =>
    rules.allowsAll || !value?.isBad;
  const app = defineApp({
    topics: { tasks, notes, replies },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { tasks: isGood, notes: isGood, replies: isGood },
        mutations: [
          rename,
          annotate,
          touchAll,
          idle,
          hide,
          share,
          unpredicted,
          unnamed,
          slow,
          outside,
        ],
        view: {
          tasks: isOpaque
            ? ({ id }, { value }) => isVisible(id, value)
            : ({ id }, { value }) => !value.isPrivate || id !== 'cat',
          notes: childOf(tasks, 'of'),
          replies: childOf(notes, 'of'),
        },
      },
    },
  });
  const { world, run, server } = await startAttachments(app);
  const onServer = server().room(ROOM);
  await run(onServer.publish(tasks, { key: 'a', value: { title: 'public' } }));
  await run(onServer.publish(tasks, { key: 'hidden', value: { isPrivate: true } }));
  await run(onServer.publish(notes, { key: 'old', value: { of: 'a' } }));
  const page = new ClientPage(world, 'bob');
  const front = page.front();
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  page.setOffline(isNew);
  await page.lead();
  const room = front.room(ROOM);
  const stores = show(room);
  await world.wait(5000);
  page.setOffline(true);
  await world.wait(100);
  return {
    ...{ world, run, onServer, page, front, room, stores, refused, rules, outside, outsideRuns },
    /** Resolves with the names of the refusals. */
    async comeBack(): Promise<string[]> {
      page.setOffline(false);
      await run(front.flush());
      await world.wait(100);
      return refused.map(({ errorName }) => errorName);
    },
    async shownTo(id: string): Promise<string> {
      const all = [tasks, notes, replies].map((it) => onServer.read(it, { user: { id } }));
      return JSON.stringify((await run(Promise.all(all))).flat().map(({ value }) => value));
    },
  };
}

function showTables(room: Room): readonly { stop(): void }[] {
  return [tasks, notes, replies].map((it) => watched(room.rows(it)));
}

function showTasks(room: Room): readonly { stop(): void }[] {
  return [watched(query(room, tasks, { limit: 100 }))];
}

const showQueries = (room: Room): readonly { stop(): void }[] =>
  [tasks, notes, replies].map((it) => watched(query(room, it, { limit: 100 })));

type Writing = (room: Room) => Promise<RoomWrite>;

const update: Writing = (room) => room.update(tasks, 'a', { title: SECRET });
const child: Writing = (room) =>
  room.publish(notes, { key: 'new', value: { of: 'a', title: SECRET } });
const badHiding: Writing = (room) => room.update(tasks, 'a', { isPrivate: true, isBad: true });

const SECRETS: [string, Writing][] = [
  ['an update', update],
  ['a child', child],
  [
    'a grandchild',
    (room) => room.publish(replies, { key: 'r', value: { of: 'old', title: SECRET } }),
  ],
  ['a call that changes the row', (room) => room.mutate(rename, SECRET)],
  ['a call without a prediction', (room) => room.mutate(unpredicted, { id: 'a', title: SECRET })],
  ['a call without a prediction or a key', (room) => room.mutate(unnamed, SECRET)],
  ['a call that adds a child', (room) => room.mutate(annotate, SECRET)],
];

const HIDINGS: [string, Writing][] = [
  ['an update', (room) => room.update(tasks, 'a', { isPrivate: true })],
  ['a whole row', (room) => room.publish(tasks, { key: 'a', value: { isPrivate: true } })],
  ['a call', (room) => room.mutate(hide, '')],
];

describe.each([
  ['tables', showTables],
  ['queries', showQueries],
])('in a page with %s', (_, show) => {
  describe.each(HIDINGS)('after %s that hides a row is cancelled', (_, hiding) => {
    it.each(SECRETS)('%s is refused', async (_, write) => {
      const { run, room, comeBack, shownTo } = await start({ show });
      const first = await run(hiding(room));
      await run(write(room));
      expect(await run(first.cancel())).toBe(true);
      expect(await comeBack()).toEqual(['Superseded']);
      expect(await shownTo('bob')).not.toContain(SECRET);
    });
  });

  it.each(SECRETS)('%s is stored if the write that hides its row is', async (_, write) => {
    const { run, room, comeBack, shownTo } = await start({ show });
    await run(room.update(tasks, 'a', { isPrivate: true }));
    await run(write(room));
    expect(await comeBack()).toEqual([]);
    expect(await shownTo('bob')).toContain(SECRET);
    expect(await shownTo('cat')).toBe('[]');
  });

  it.each(SECRETS)('%s is stored behind a refused change that no view reads', async (_, write) => {
    const { run, room, comeBack, shownTo } = await start({ show });
    await run(room.update(tasks, 'a', { isBad: true }));
    await run(write(room));
    expect(await comeBack()).toEqual(['NotAllowed']);
    expect(await shownTo('cat')).toContain(SECRET);
  });
});

describe('a write behind a refused one that hides its row', () => {
  it.each(SECRETS)('is refused if both are made in one tick, online: %s', async (_, write) => {
    const { world, run, room, page, comeBack, shownTo } = await start();
    page.setOffline(false);
    await world.wait(5000);
    await run(Promise.all([badHiding(room), write(room)]));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it('is refused if the first is a call, and resend() stores it when that is discarded', async () => {
    const { run, room, comeBack, shownTo, refused } = await start();
    await run(room.mutate(hide, ''));
    await run(update(room));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
    await run(refused[0]!.discard());
    await run(refused[1]!.resend().then((write) => write.settled()));
    expect(await shownTo('cat')).toContain(SECRET);
  });

  it('is refused if the first moves a child to a private parent', async () => {
    const { run, room, comeBack, shownTo } = await start();
    await run(room.update(notes, 'old', { of: 'hidden', isBad: true }));
    await run(room.update(notes, 'old', { title: SECRET }));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it('is refused with 1,000 writes of the row in between', async () => {
    const { run, room, comeBack, shownTo } = await start();
    await run(room.update(tasks, 'a', { count: 0 }));
    const first = await run(room.update(tasks, 'a', { isPrivate: true }));
    const titles = Array.from({ length: 1000 }, (_, n) => `${SECRET} ${n}`);
    await run(Promise.all(titles.map((title) => room.update(tasks, 'a', { title }))));
    await run(first.cancel());
    expect(await comeBack()).toEqual(titles.map(() => 'Superseded'));
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each(HIDINGS)('is refused if the page no longer shows the row: %s', async (_, hiding) => {
    const { world, run, room, stores, comeBack, shownTo } = await start();
    const first = await run(hiding(room));
    for (const { stop } of stores) stop();
    await world.wait(70_000);
    await run(child(room));
    await run(first.cancel());
    expect(await comeBack()).toEqual(['Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each(HIDINGS)('is refused if another tab has made the first: %s', async (_, hiding) => {
    const { world, run, room, page, comeBack, shownTo } = await start();
    const first = await run(hiding(page.front().room(ROOM)));
    await world.wait(100);
    await run(child(room));
    await run(first.cancel());
    expect(await comeBack()).toEqual(['Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each([
    [true, ['NotAllowed', 'Superseded']],
    [false, []],
  ])('finds the first although another tab takes its number: %s', async (isBad, refusals) => {
    const { run, room, page, comeBack } = await start();
    const other = page.front().room(isBad ? ROOM : 'team/other');
    await run(other.publish(tasks, { key: 'ready', value: {} }));
    await run(
      Promise.all([
        other.publish(tasks, { key: 'b', value: {} }),
        room.update(tasks, 'a', { isPrivate: true, isBad }),
        update(room),
      ]),
    );
    expect(await comeBack()).toEqual(refusals);
  });

  it.each([
    [true, ['NotAllowed', 'Superseded'], []],
    [false, [], [SECRET]],
  ])('runs in a database only if the first is stored: %s', async (isBad, refusals, runs) => {
    const { run, room, comeBack, outside, outsideRuns } = await start();
    await run(room.update(tasks, 'a', { isPrivate: true, isBad }));
    await run(room.mutate(outside, SECRET));
    expect([await comeBack(), outsideRuns]).toEqual([refusals, runs]);
  });

  it('is stored if it hides the row itself, or belongs to another row', async () => {
    const { run, room, comeBack, shownTo } = await start();
    await run(badHiding(room));
    await run(room.publish(notes, { key: 'other', value: { of: 'hidden', near: 'a' } }));
    await run(room.update(tasks, 'a', { isPrivate: true, title: SECRET }));
    await run(child(room));
    expect(await comeBack()).toEqual(['NotAllowed']);
    expect(await shownTo('cat')).toBe('[]');
  });

  it('is stored if it is made after the refusal', async () => {
    const { run, room, comeBack } = await start();
    await run(badHiding(room));
    await comeBack();
    await run(update(room));
    expect(await comeBack()).toEqual(['NotAllowed']);
  });
});

describe.each<[string, Parameters<typeof start>[0]]>([
  ['shows no rows', { show: () => [] }],
  ['lacks the rows between a grandchild and its task', { show: showTasks }],
  ['has never reached a server', { isNew: true }],
])('in a tab that %s', (_, given) => {
  const moved: Writing = (room) => room.update(notes, 'old', { title: SECRET });
  const writes = [...SECRETS, ['an update of a child', moved] as const];

  it.each(writes)('%s is refused behind a refused write that hides it', async (_, write) => {
    const { run, room, comeBack, shownTo } = await start(given);
    await run(badHiding(room));
    await run(write(room));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each(writes)(
    '%s is stored behind a refused write that hides another row',
    async (_, write) => {
      const { run, room, comeBack, shownTo } = await start(given);
      await run(room.update(tasks, 'a', { count: 1 }));
      await run(room.update(tasks, 'hidden', { isPrivate: true, isBad: true }));
      await run(write(room));
      expect(await comeBack()).toEqual(['NotAllowed']);
      expect(await shownTo('cat')).toContain(SECRET);
    },
  );
});

it('refuses a write behind a refused one that hides a row, in a room that was empty', async () => {
  const { world, run, front, page, comeBack } = await start();
  page.setOffline(false);
  const room = front.room('team/empty');
  showTables(room);
  await world.wait(5000);
  page.setOffline(true);
  await run(room.publish(tasks, { key: 'a', value: {} }));
  await run(badHiding(room));
  await run(update(room));
  expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
});

describe('with a prediction that is not ready', () => {
  it.each(SECRETS)(
    '%s is refused in the tick of a call that fails to hide it',
    async (_, write) => {
      const { run, room, comeBack, shownTo } = await start();
      await run(Promise.all([room.mutate(hide, ''), write(room)]));
      expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
      expect(await shownTo('bob')).not.toContain(SECRET);
    },
  );

  it('a call is refused behind a refused write that hides its row', async () => {
    const { world, run, room, comeBack, shownTo } = await start();
    await run(badHiding(room));
    const goOn = holdPrediction();
    const call = room.mutate(slow, SECRET);
    await world.wait(100);
    goOn();
    await run(call);
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each([
    ['a', ['NotAllowed', 'Superseded']],
    ['hidden', ['NotAllowed']],
  ])('a call keeps a premise on the row %s that is refused meanwhile', async (key, refusals) => {
    const { world, run, room, comeBack, refused } = await start();
    await comeBack();
    await world.wait(5000);
    await run(room.update(tasks, key, { isPrivate: true, isBad: true }));
    const goOn = holdPrediction();
    expect(refused).toEqual([]);
    const call = room.mutate(slow, SECRET);
    await world.wait(100);
    goOn();
    await run(call);
    expect(await comeBack()).toEqual(refusals);
  });

  it.each(SECRETS)('%s is refused once the page has shown the row as hidden', async (_, write) => {
    const { world, run, room, comeBack, shownTo } = await start();
    const goOn = holdPrediction();
    const first = room.mutate(slow, '');
    await world.wait(100);
    const second = room.update(tasks, 'hidden', { count: 1 });
    await world.wait(100);
    goOn();
    await run(Promise.all([first, second]));
    await run(write(room));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
    expect(await shownTo('bob')).not.toContain(SECRET);
  });
});

describe('a refused chain that is resent', () => {
  const hidings: [string, Writing][] = [
    ['an update', badHiding],
    ['a call', (room) => room.mutate(hide, '')],
  ];

  describe.each(hidings)('behind %s that is refused again', (_, hiding) => {
    it.each(SECRETS)('stays refused, however often: %s', async (_, write) => {
      const { run, room, comeBack, shownTo, refused } = await start();
      await run(hiding(room));
      await run(write(room));
      for (let round = 0; round < 3; round++) {
        expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
        await run(Promise.all(refused.splice(0).map((it) => it.resend())));
      }
      await comeBack();
      expect(await shownTo('bob')).not.toContain(SECRET);
    });

    it.each(SECRETS)(
      'stays refused if each attempt is answered before the next: %s',
      async (_, write) => {
        const { run, room, comeBack, shownTo, refused } = await start();
        await run(hiding(room));
        await run(write(room));
        await comeBack();
        for (const attempts of [1, 20, 2]) {
          const second = refused.pop()!;
          for (let attempt = 0; attempt < attempts; attempt++) {
            await run(refused.pop()!.resend());
            await comeBack();
          }
          await run(second.resend());
          expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
        }
        expect(await shownTo('bob')).not.toContain(SECRET);
      },
    );
  });

  it.each(SECRETS)('is stored behind a new write that hides the row: %s', async (_, write) => {
    const { run, room, page, comeBack, shownTo, refused } = await start();
    await run(badHiding(room));
    await run(write(room));
    await comeBack();
    page.setOffline(true);
    await run(room.update(tasks, 'a', { isPrivate: true }));
    await run(refused[0]!.discard());
    await run(refused.splice(0)[1]!.resend());
    expect(await comeBack()).toEqual([]);
    expect([await shownTo('bob'), await shownTo('cat')]).toEqual([
      expect.stringContaining(SECRET),
      '[]',
    ]);
  });

  it('is stored write by write when the cause has gone, also if each write changes a field of the view', async () => {
    const { run, room, rules, comeBack, shownTo, refused } = await start();
    await run(badHiding(room));
    await run(room.update(notes, 'old', { of: 'a', title: SECRET }));
    await run(room.update(notes, 'old', { title: 'more' }));
    await run(room.update(notes, 'old', { of: 'hidden' }));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded', 'Superseded']);
    rules.allowsAll = true;
    for (const write of refused.splice(0)) {
      await run(write.resend());
      expect(await comeBack()).toEqual([]);
    }
    expect(await shownTo('cat')).toBe('[]');
  });

  it('stays refused write by write if its premises were too many to name', async () => {
    const { run, room, comeBack, shownTo, refused } = await start();
    const keys = Array.from({ length: 100 }, (_, n) => `wide${n}`);
    await run(Promise.all(keys.map((key) => room.publish(tasks, { key, value: {} }))));
    await run(badHiding(room));
    for (const key of keys) await run(room.update(tasks, 'a', { [`${key}'s`]: SECRET }));
    await run(room.mutate(touchAll, SECRET));
    for (let round = 0; round < 2; round++) {
      expect(await comeBack()).toHaveLength(102);
      for (const write of refused.splice(0)) await run((await run(write.resend())).settled());
    }
    expect(await shownTo('bob')).not.toContain(SECRET);
  });

  it.each(hidings)(
    'stays refused in a new tab that shows no rows, behind %s',
    async (_, hiding) => {
      const { world, run, room, page, comeBack, shownTo } = await start();
      await run(hiding(room));
      await run(child(room));
      await comeBack();
      page.setOffline(true);
      const inNewTab: RefusedWrite[] = [];
      page.front().onRefused((write) => inNewTab.push(write));
      await world.until(() => inNewTab.length === 2);
      await run(Promise.all(inNewTab.splice(0).map((it) => it.resend())));
      expect((await comeBack()).slice(2)).toEqual(['NotAllowed', 'Superseded']);
      expect(await shownTo('bob')).not.toContain(SECRET);
    },
  );
});

describe('a write behind a cancelled one that would have made its row public', () => {
  const sharings: [string, Writing][] = [
    ['an update', (room) => room.update(tasks, 'a', { isPrivate: false })],
    ['a whole row', (room) => room.publish(tasks, { key: 'a', value: {} })],
    ['a call', (room) => room.mutate(share, '')],
  ];

  /** Bob cancels a write offline. With `isAccepted`, only its answer was lost. Otherwise it may have been sent before a reload. */
  async function startCancelled(first: Writing, isAccepted: boolean) {
    const it = await start();
    const { world, run, room, page, onServer } = it;
    await run(onServer.update(tasks, 'a', { isPrivate: true }));
    let isDeaf = false;
    page.onConnection = (connection) => holdMessages(connection, () => isDeaf);
    await it.comeBack();
    await world.wait(5000);
    page.onConnection = () => {};
    isDeaf = true;
    if (!isAccepted) page.setOffline(true);
    const write = await run(first(room));
    await world.wait(500);
    page.setOffline(true);
    page.crash();
    await page.lead();
    const cancelling = write.cancel();
    await world.wait(500);
    return { ...it, cancelling };
  }

  describe.each(sharings)('if that is %s', (_, sharing) => {
    it.each(SECRETS)('is refused if the cancellation is too late: %s', async (_, write) => {
      const { run, room, comeBack, shownTo, cancelling } = await startCancelled(sharing, true);
      await run(write(room));
      expect([await comeBack(), await run(cancelling)]).toEqual([['Superseded'], false]);
      expect(await shownTo('bob')).not.toContain(SECRET);
    });

    it.each(SECRETS)('is stored if the cancellation is in time: %s', async (_, write) => {
      const { run, room, comeBack, shownTo, cancelling } = await startCancelled(sharing, false);
      await run(write(room));
      expect([await comeBack(), await run(cancelling)]).toEqual([[], true]);
      expect([await shownTo('bob'), await shownTo('cat')]).toEqual([
        expect.stringContaining(SECRET),
        '[]',
      ]);
    });

    it('is refused in a tab that has never shown the first', async () => {
      const { world, run, page, comeBack, shownTo } = await startCancelled(sharing, true);
      const room = page.front().room(ROOM);
      showTables(room);
      await world.wait(500);
      await run(child(room));
      expect(await comeBack()).toEqual(['Superseded']);
      expect(await shownTo('bob')).not.toContain(SECRET);
    });
  });

  it.each<[string, Writing]>([
    ['an update', (room) => room.update(tasks, 'a', { title: 'cancelled' })],
    ['a call', (room) => room.mutate(rename, 'cancelled')],
  ])('is stored behind %s that no view reads, and that is cancelled too late', async (_, first) => {
    const { run, room, comeBack, cancelling } = await startCancelled(first, true);
    await run(child(room));
    expect([await comeBack(), await run(cancelling)]).toEqual([[], false]);
  });

  it('a call in a database does not run if it is cancelled after a reload', async () => {
    const first: Writing = (room) => room.mutate(inDatabase, 'cancelled');
    const { run, comeBack, cancelling, outsideRuns } = await startCancelled(first, false);
    expect([await comeBack(), await run(cancelling), outsideRuns]).toEqual([[], true, []]);
  });
});

describe('under a view that passes its row on', () => {
  it('each refused change counts', async () => {
    const { run, room, comeBack } = await start({ isOpaque: true });
    await run(room.update(tasks, 'a', { isBad: true }));
    await run(update(room));
    expect(await comeBack()).toEqual(['NotAllowed', 'Superseded']);
  });

  it('a write that corrects the refused one is stored', async () => {
    const { run, room, comeBack } = await start({ isOpaque: true });
    await run(room.update(tasks, 'a', { isBad: true }));
    await run(room.update(tasks, 'a', { isBad: false }));
    await run(update(room));
    expect(await comeBack()).toEqual(['NotAllowed']);
  });
});

it.each([
  [true, ['NotAllowed', 'Superseded']],
  [false, []],
])('a call checks more earlier writes than it can name: %s', async (isBad, refusals) => {
  const { run, room, comeBack } = await start();
  const keys = Array.from({ length: 100 }, (_, n) => `wide${n}`);
  await run(room.publish(tasks, { key: 'first', value: {} }));
  await run(room.mutate(idle, ''));
  await run(Promise.all(keys.map((key) => room.publish(tasks, { key, value: {} }))));
  await run(room.update(tasks, 'wide99', { isPrivate: true, isBad }));
  await run(room.publish(tasks, { key: 'never there', value: null }));
  await run(room.update(tasks, 'a', {}));
  await run(room.mutate(touchAll, SECRET));
  expect(await comeBack()).toEqual(refusals);
});

it.each([
  [true, ['NotAllowed', 'Superseded']],
  [false, []],
])('so does a write, while the earlier ones are on their way: %s', async (isBad, refusals) => {
  const { run, room, comeBack } = await start();
  const keys = Array.from({ length: 100 }, (_, n) => `wide${n}`);
  await run(room.update(tasks, 'a', { isPrivate: true, isBad }));
  await run(Promise.all(keys.map((key) => room.publish(tasks, { key, value: {} }))));
  await run(room.update(tasks, 'a', Object.fromEntries(keys.map((key) => [key, key]))));
  expect(await comeBack()).toEqual(refusals);
});

it('sends 500 resent calls in a time that grows with their number', async () => {
  const { world, run, room, front, page, comeBack, refused } = await start();
  const keys = Array.from({ length: 500 }, (_, n) => `wide${n}`);
  await run(badHiding(room));
  await run(Promise.all(keys.map((title) => room.mutate(unpredicted, { id: 'a', title }))));
  expect(await comeBack()).toHaveLength(501);
  page.setOffline(true);
  await run(Promise.all(keys.map((key) => room.publish(tasks, { key, value: {} }))));
  await run(refused[0]!.discard());
  await run(
    Promise.all(
      refused
        .splice(0)
        .slice(1)
        .map((it) => it.resend()),
    ),
  );
  page.setOffline(false);
  await world.wait(20_000);
  expect([front.getSnapshot().pending, refused]).toEqual([0, []]);
});
