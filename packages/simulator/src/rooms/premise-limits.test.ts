/** Tests the premises of a write when sequence numbers change, and when they are too many for its `origin`. */
import { defineApp } from '@odradek/rooms/app';
import type { FrontOptions, FrontRoom, RefusedWrite, Room, Unstored } from '@odradek/rooms/client';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ROOM, startAttachments } from '../testing/attachment-world.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';

type Row = Record<string, string | number | boolean | undefined>;

const SECRET = 'secret';
const tasks = topic<Row>('tasks', { keep: 'latest', partitions: 1 });
const notes = table<Row>(tasks, 'notes', { indexes: { byTask: ['of'] } });
/** The page's description of `notes`. */
const checkedNotes = table(tasks, 'notes', {
  value: z.object({ of: z.string(), title: z.string() }).refine(async () => true),
  indexes: { byTask: ['of'] },
});

const rename = mutation('rename', {
  topic: tasks,
  args: z.string(),
  run: (tx, title) => tx.update('a', { title }),
});

/** It has no prediction, so it may depend on any row. */
const anywhere = mutation('anywhere', {
  topic: tasks,
  args: z.string(),
  run: (tx, key) => (tx.isServer ? tx.update(key, { title: SECRET }) : undefined),
});

/** Writes more rows than an `origin` can name. */
const fill = (room: Room, length = 120) =>
  Promise.all(Array.from({ length }, (_, n) => room.publish(tasks, { key: `row${n}`, value: {} })));

function gate() {
  let resolve!: () => void;
  const promise = new Promise<boolean>((done) => (resolve = () => done(true)));
  return { promise, resolve };
}

async function start(options: Partial<FrontOptions> = {}, layout: Partial<RoomsWorldOptions> = {}) {
  const isGood = (_: unknown, { value }: { value: Row | null }): boolean => !value?.isBad;
  const app = defineApp({
    topics: { tasks, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { tasks: isGood, notes: isGood },
        mutations: [rename, anywhere],
        view: {
          tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat',
          notes: childOf(tasks, 'of'),
        },
      },
    },
  });
  const { world, run, server } = await startAttachments(app, layout);
  const onServer = server().room(ROOM);
  await run(onServer.publish(tasks, { key: 'a', value: { title: 'public' } }));
  const page = new ClientPage(world, 'bob');
  const front = page.front(options);
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  await page.lead();
  const room = front.room(ROOM);
  watched(room.rows(tasks));
  await world.wait(5000);
  return {
    ...{ world, run, page, front, room, refused },
    async refusals(): Promise<string[]> {
      await run(front.flush());
      await world.wait(100);
      return refused.map(({ errorName }) => errorName);
    },
    shownToCat: async () =>
      JSON.stringify(
        (await run(onServer.read(tasks, { user: { id: 'cat' } }))).map(({ value }) => value),
      ),
  };
}

it('stores a child with an asynchronous schema whose parent is changed right after it', async () => {
  const { run, room, refusals } = await start();
  await run(
    Promise.all([
      room.publish(checkedNotes, { key: 'n', value: { of: 'a', title: 'closing' } }),
      room.update(tasks, 'a', { isPrivate: true }),
    ]),
  );
  expect(await refusals()).toEqual([]);
});

it('refuses a child whose schema waits while the write that hides its parent is refused', async () => {
  const { run, room, refusals } = await start();
  const hiding = await run(room.update(tasks, 'a', { isPrivate: true, isBad: true }));
  const isSettled = hiding.settled().then(() => true);
  const waitingNotes = table(tasks, 'notes', {
    value: z.object({ of: z.string() }).refine(() => isSettled),
  });
  await run(room.publish(waitingNotes, { key: 'n', value: { of: 'a' } }));
  expect(await refusals()).toEqual(['NotAllowed', 'Superseded']);
});

function endingFront(page: ClientPage) {
  const kept: Unstored[] = [];
  const ending = page.front({
    keepUnstored: (unstored) => void kept.push(unstored),
    storage: {
      transact: (mode, work) =>
        mode === 'read' ? page.storage.transact(mode, work) : new Promise(() => {}),
    },
  });
  return { ending, kept };
}

/** A tab ends before its transaction, and another one stores a write before it adopts what the first has left. */
async function adoptLate(otherRoom: string, first: Row, isCall = false) {
  const it = await start();
  const { world, run, page, front } = it;
  const { ending, kept } = endingFront(page);
  const room = ending.room(ROOM);
  watched(room.rows(tasks));
  await world.wait(5000);
  void room.update(tasks, 'a', first);
  void (isCall ? room.mutate(rename, SECRET) : room.update(tasks, 'a', { title: SECRET }));
  await world.wait(1);
  await run(front.room(otherRoom).publish(tasks, { key: 'b', value: {} }));
  await run(front.flush());
  await run(front.outbox.adopt({ ...kept[0]!, writes: kept.flatMap(({ writes }) => writes) }));
  return it;
}

it('stores adopted writes although another tab has taken their numbers', async () => {
  const { refusals } = await adoptLate('team/other', { isPrivate: true });
  expect(await refusals()).toEqual([]);
});

it('refuses an adopted write behind a refused one although another tab has taken their numbers', async () => {
  const { refusals, shownToCat } = await adoptLate(ROOM, { isPrivate: true, isBad: true });
  await refusals();
  expect(await shownToCat()).not.toContain(SECRET);
});

it.each([
  [true, ['NotAllowed', 'Superseded']],
  [false, []],
])('judges an adopted call, although no tab has noted its rows: %s', async (isBad, expected) => {
  const { refusals } = await adoptLate('team/other', { isPrivate: true, isBad }, true);
  await refusals();
  expect(await refusals()).toEqual(expected);
});

it.each([
  [ROOM, true, ['NotAllowed', 'Superseded']],
  ['team/other', false, []],
])(
  'finds the stored premise of an adopted write whose number has gone to %s',
  async (to, isBad, expected) => {
    const { world, run, page, front, refusals } = await start();
    const kept = new Set<Unstored>();
    const { promise, resolve } = gate();
    const gates = [promise, new Promise(() => {})];
    const ending = page.front({
      keepUnstored: (note) => (kept.add(note), () => kept.delete(note)),
      storage: {
        async transact(mode, work) {
          if (mode !== 'read') await gates.shift();
          return page.storage.transact(mode, work);
        },
      },
    });
    const room = ending.room(ROOM);
    watched(room.rows(tasks));
    await world.wait(5000);
    const first = room.update(tasks, 'a', { isPrivate: true, isBad });
    await world.wait(1);
    void room.update(tasks, 'a', { title: SECRET });
    await run(front.room(to).publish(tasks, { key: 'b', value: {} }));
    resolve();
    await run(first);
    for (const note of kept) await run(front.outbox.adopt(note));
    await refusals();
    expect(await refusals()).toEqual(expected);
  },
);

it('keeps an origin within its limit if the writes that it names have failed', async () => {
  const { world, run, page, room, front } = await start();
  const { transact } = page.storage;
  let fail!: (error: Error) => void;
  const failure = new Promise<never>((_, reject) => (fail = reject));
  let isNext = true;
  page.storage.transact = (mode, work) =>
    mode !== 'read' && isNext ? ((isNext = false), failure) : transact(mode, work);
  const failing = Array.from({ length: 55 }, (_, n) => room.update(tasks, 'a', { [`f${n}`]: n }));
  const failed = Promise.allSettled(failing);
  await world.wait(1);
  const last = room.update(tasks, 'a', { title: 'later' });
  fail(new Error('the disk has failed once'));
  await run(Promise.all([failed, last]));
  await world.wait(60_000);
  const lengths = page.sent.flatMap((it) => (it.type === 'write' ? `${it.origin}`.length : []));
  const { pending } = await run(front.outbox.unsent());
  expect.soft(Math.max(...lengths)).toBeLessThanOrEqual(2048);
  expect(pending).toBe(0);
});

it('stores a write behind many changes of its row although a write to another row is refused', async () => {
  const { world, run, page, room, refusals } = await start();
  page.setOffline(true);
  await world.wait(100);
  await run(room.update(tasks, 'a', { first: 0 }));
  await run(room.publish(tasks, { key: 'unrelated', value: { isBad: true } }));
  for (let n = 0; n < 80; n++) await run(room.update(tasks, 'a', { [`f${n}`]: n }));
  page.setOffline(false);
  expect(await refusals()).toEqual(['NotAllowed']);
});

it.each([
  ['hides the row', { isPrivate: true, isBad: true }, 301],
  ['no view reads', { isBad: true }, 1],
])('judges 300 changes of a row behind a refused one that %s', async (_, first, count) => {
  const { world, run, page, room, refusals } = await start();
  page.setOffline(true);
  await world.wait(100);
  await run(room.update(tasks, 'a', first));
  await run(
    Promise.all(Array.from({ length: 300 }, (_, n) => room.update(tasks, 'a', { [`f${n}`]: n }))),
  );
  page.setOffline(false);
  expect(await refusals()).toHaveLength(count);
});

it('refuses a write behind one that has not fitted into the outbox', async () => {
  const { run, room, refusals, shownToCat } = await start({ maxPendingBytes: 1000 });
  await run(
    Promise.allSettled([
      room.update(tasks, 'a', { isPrivate: true, text: 'x'.repeat(2000) }),
      room.publish(tasks, { key: 'unrelated', value: {} }),
      room.update(tasks, 'a', { title: SECRET }),
    ]),
  );
  expect(await refusals()).toEqual(['Superseded']);
  expect(await shownToCat()).not.toContain(SECRET);
});

it('sends 600 writes behind a change of 400 fields about as fast as behind one of 100', async () => {
  async function secondsBehind(width: number): Promise<number> {
    const { world, run, page, front, room } = await start();
    page.setOffline(true);
    await world.wait(100);
    const fields = Array.from({ length: width }, (_, n) => [`f${n}`, n]);
    await run(room.update(tasks, 'a', Object.fromEntries(fields)));
    const keys = Array.from({ length: 600 }, (_, n) => `n${n}`);
    await run(Promise.all(keys.map((key) => room.publish(notes, { key, value: { of: 'a' } }))));
    page.setOffline(false);
    let seconds = 0;
    for (; (await run(front.outbox.unsent())).pending > 0; seconds++) await world.wait(1000);
    return seconds;
  }
  const usual = await secondsBehind(100);
  expect(await secondsBehind(400)).toBeLessThanOrEqual(2 * usual + 5);
}, 60_000);

describe.each([
  [true, ['NotAllowed', 'Superseded']],
  [false, []],
])('a range of premises, with a refused one: %s', (isBad, expected) => {
  const hiding = { isPrivate: true, isBad };
  const stranger = { key: 'stranger', value: {} };

  async function startOffline(options?: Partial<FrontOptions>) {
    const it = await start(options);
    it.page.setOffline(true);
    await it.world.wait(100);
    async function comeBack(): Promise<string[]> {
      it.page.setOffline(false);
      await it.refusals();
      return it.refusals();
    }
    /** The write of the other tab is stored in front of these, which have not seen it. */
    async function overtake(writes: () => Promise<unknown>, other: () => Promise<unknown>) {
      const { promise, resolve } = gate();
      const { storage } = it.page;
      const { transact } = storage;
      storage.transact = (mode, work) => {
        if (mode !== 'strict') return transact(mode, work);
        storage.transact = transact;
        return promise.then(() => transact(mode, work));
      };
      const overtaken = writes();
      await it.world.wait(100);
      await it.run(other());
      resolve();
      await it.run(overtaken);
    }
    return { ...it, comeBack, overtake };
  }

  it.each([ROOM, 'team/other'])('counts what another tab stores just before in %s', async (to) => {
    const { run, page, room, comeBack, overtake } = await startOffline();
    const other = page.front().room(to);
    await run(Promise.all([room.update(tasks, 'a', hiding), fill(room)]));
    await overtake(
      () => room.mutate(anywhere, 'a'),
      () => other.publish(tasks, stranger),
    );
    expect(await comeBack()).toEqual(expected);
  });

  it('counts an earlier write whose schema has waited', async () => {
    const { world, run, room, comeBack } = await startOffline();
    await run(Promise.all([room.update(tasks, 'a', hiding), fill(room)]));
    const { promise, resolve } = gate();
    const waiting = table(tasks, 'notes', {
      value: z.object({ of: z.string() }).refine(() => promise),
    });
    const writes = [
      room.publish(waiting, { key: 'n', value: { of: 'row0' } }),
      room.mutate(anywhere, 'a'),
    ];
    await world.wait(100);
    resolve();
    await run(Promise.all(writes));
    expect(await comeBack()).toEqual(expected);
  });

  it('counts what is stored before it is adopted', async () => {
    const { world, run, page, front, room, comeBack } = await startOffline();
    await run(Promise.all([room.update(tasks, 'a', hiding), fill(room)]));
    const { ending, kept } = endingFront(page);
    await world.wait(1000);
    void ending.room(ROOM).mutate(anywhere, 'a');
    await world.wait(1);
    await run(room.publish(tasks, stranger));
    await run(front.outbox.adopt(kept[0]!));
    expect(await comeBack()).toEqual(expected);
  });

  it('counts what another tab stores just before it is resent', async () => {
    const { world, run, page, room, refused, comeBack, overtake } = await startOffline();
    const first = await run(room.update(tasks, 'a', { isPrivate: true }));
    await run(room.mutate(anywhere, 'a'));
    await run(first.cancel());
    await comeBack();
    page.setOffline(true);
    const other = page.front().room(ROOM);
    await world.wait(1000);
    await run(Promise.all([room.update(tasks, 'a', hiding), fill(room)]));
    await overtake(
      () => refused.pop()!.resend(),
      () => other.publish(tasks, stranger),
    );
    expect(await comeBack()).toEqual(expected);
  });

  it('lets no write of another tab stand in for one that has not fitted', async () => {
    const { run, page, room, comeBack, overtake } = await startOffline({ maxPendingBytes: 50_000 });
    const other = page.front().room(ROOM);
    await run(fill(room));
    const first = { isPrivate: true, text: 'x'.repeat(isBad ? 50_000 : 1) };
    await overtake(
      () => Promise.allSettled([room.update(tasks, 'a', first), room.mutate(anywhere, 'a')]),
      () => other.publish(tasks, stranger),
    );
    expect(await comeBack()).toEqual(expected.slice(1));
  });

  it('includes a write of another tab that an earlier range has come behind', async () => {
    const { world, run, page, room, comeBack, overtake } = await startOffline();
    const other = page.front().room(ROOM);
    await overtake(
      () => Promise.all([fill(room), room.mutate(anywhere, 'row0')]),
      () => other.update(tasks, 'a', hiding),
    );
    await world.wait(100);
    await run(room.mutate(anywhere, 'a'));
    expect(await comeBack()).toEqual(isBad ? [...expected, 'Superseded'] : []);
  });

  it('includes the pending writes of which a new tab has yet to hear', async () => {
    const { world, run, page, room, comeBack } = await startOffline();
    await run(room.update(tasks, 'a', hiding));
    const fresh = page.front().room(ROOM);
    await run(
      Promise.all([fill(fresh), fresh.publish(notes, { key: 'n', value: { of: 'row0' } })]),
    );
    await world.wait(100);
    await run(fresh.mutate(anywhere, 'a'));
    expect(await comeBack()).toEqual(isBad ? [...expected, 'Superseded'] : []);
  });
});

it('stores a range whose first writes the outbox has forgotten before it is stored', async () => {
  const { run, front, room, refusals } = await start();
  const { promise, resolve } = gate();
  const waiting = table(tasks, 'notes', {
    value: z.object({ of: z.string() }).refine(() => promise),
  });
  const earlier = Promise.all([fill(room, 500), fill(front.room('team/other'), 1500)]);
  const later = [
    room.publish(waiting, { key: 'n', value: { of: 'a' } }),
    room.mutate(anywhere, 'a'),
  ];
  await run((await run(earlier))[1].at(-1)!.settled());
  resolve();
  await run(Promise.all(later));
  expect(await refusals()).toEqual([]);
}, 60_000);

it.each([
  { isBad: true, sharesPartitions: false, refusals: 1001, withinMs: 40_000 },
  { isBad: false, sharesPartitions: false, refusals: 0, withinMs: 40_000 },
  { isBad: false, sharesPartitions: true, refusals: 0, withinMs: 40_000 },
  // With peers each refusal leaves a mark, which counts as ten of the 100 records of a second.
  { isBad: true, sharesPartitions: true, refusals: 1001, withinMs: 120_000 },
])(
  'judges 1,000 unpredicted calls of one tick within the rate limit: %j',
  async ({ isBad, sharesPartitions, refusals, withinMs }) => {
    const { world, run, page, front, room } = await start({}, { sharesPartitions });
    page.setOffline(true);
    await world.wait(100);
    await run(Promise.all([room.update(tasks, 'a', { isPrivate: true, isBad }), fill(room)]));
    await run(Promise.all(Array.from({ length: 1000 }, () => room.mutate(anywhere, 'a'))));
    page.setOffline(false);
    await world.wait(withinMs);
    expect(front.getSnapshot()).toMatchObject({ pending: 0, refused: refusals });
  },
  60_000,
);

it('resends a write without looking at the other refused ones', async () => {
  const { world, run, page, room, refused, refusals } = await start();
  page.setOffline(true);
  await world.wait(100);
  await run(room.update(tasks, 'a', { isPrivate: true, isBad: true }));
  const keys = Array.from({ length: 300 }, (_, n) => `n${n}`);
  await run(Promise.all(keys.map((key) => room.publish(notes, { key, value: { of: 'a' } }))));
  page.setOffline(false);
  await refusals();
  page.setOffline(true);
  await world.wait(100);
  let looks = 0;
  const last = (room as FrontRoom).front.mirror.get(301)!;
  const { topic: name } = last;
  Object.defineProperty(last, 'topic', { get: () => (looks++, name) });
  await run(Promise.all(refused.slice(0, -1).map((it) => it.resend())));
  expect(looks).toBeLessThan(10);
});
