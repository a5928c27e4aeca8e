/** Tests what the rooms client does about writes that a restored server has lost, in virtual time. */
import { topic } from '@odradek/rooms';
import { refuse } from '@odradek/rooms/app';
import type { RefusedWrite, RoomWrite, SessionOptions, Unstored } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';

const name = 'team/1';
const DAY_MS = 86_400_000;
/** Long enough for a page to connect, and to ask about all its rooms. */
const RECOVERY_MS = 5_000;

async function start(options?: Parameters<typeof startTestWorld>[0]) {
  const { world, rules, bus } = await startTestWorld(options);
  const onServer = (room = name) => world.servers[0]!.server!.room(room);

  async function open(user: string, session: Partial<SessionOptions> = {}) {
    const page = new ClientPage(world, user);
    const front = page.front();
    const refused: RefusedWrite[] = [];
    front.onRefused((write) => refused.push(write));
    await page.lead(session);
    await world.until(() => front.getSnapshot().connection === 'online');
    return {
      ...{ page, front, refused, room: front.room(name) },
      kept: async () => (await page.storage.transact('read', (it) => it.list('kept'))).length,
      writeCount: () => page.sent.filter(({ type }) => type === 'write').length,
      comeBack: () => (page.setOffline(false), world.wait(RECOVERY_MS)),
    };
  }

  return {
    ...{ world, rules, bus, onServer, open },
    async accepted(write: Promise<RoomWrite>): Promise<void> {
      const outcome = await world.result(write.then((it) => it.settled()));
      expect(outcome).toMatchObject({ state: 'sent' });
      await world.wait(10);
    },
    events: async (room = name) =>
      (await world.result(onServer(room).read(messages, { last: 1000 }))).map((it) => it.value),
    rows: async () =>
      Object.fromEntries(
        (await world.result(onServer().read(tasks))).map(({ key, value }) => [key, value]),
      ),
  };
}

describe('after a restore', () => {
  it.each(['joined', 'not joined'])(
    'the lost writes of a room that is %s come again, once, in order and before pending ones',
    async (how) => {
      const { world, open, accepted, events, rows, onServer } = await start();
      const { page, room, refused, comeBack } = await open('ann');
      const chat = how === 'joined' ? watched(room.timeline(messages)) : undefined;
      const list = how === 'joined' ? watched(room.rows(tasks)) : undefined;
      await accepted(room.publish(messages, { value: 0 }));
      for (const key of ['changed', 'deleted'])
        await accepted(room.publish(tasks, { key, value: { a: 1, b: 1 } }));
      const restore = await backUp(world);
      for (const value of [1, 2]) await accepted(room.publish(messages, { value }));
      await accepted(room.publish(tasks, { key: 'new', value: { a: 1 } }));
      await accepted(room.update(tasks, 'new', { b: 2 }));
      await accepted(room.update(tasks, 'changed', { a: 2, b: undefined }));
      await accepted(room.publish(tasks, { key: 'deleted', value: null }));
      page.setOffline(true);
      await world.result(room.publish(messages, { value: 3 }));
      await world.result(room.update(tasks, 'new', { b: 3 }));
      await restore();
      expect(await events()).toEqual([0]);
      // These take the offsets of the lost records.
      for (const value of ['x', 'y', 'z'])
        await world.result(onServer().publish(messages, { value }));
      await comeBack();
      page.setOffline(true);
      await comeBack();

      const all = [0, 'x', 'y', 'z', 1, 2, 3];
      expect(await events()).toEqual(all);
      expect(await rows()).toEqual({ changed: { a: 2 }, new: { a: 1, b: 3 } });
      expect([refused, page.errors]).toEqual([[], []]);
      if (chat === undefined) return;
      expect(chat().messages).toMatchObject(all.map((value) => ({ value, isPending: false })));
      expect([...list!().rows.keys()].sort()).toEqual(['changed', 'new']);
    },
  );

  it.each(['joined', 'not joined'])(
    'the loss of writes is reported in a room that is denied by now (%s)',
    async (how) => {
      const { world, rules, open, accepted, events } = await start();
      const { page, front, room, refused, kept, comeBack } = await open('ann');
      if (how === 'joined') watched(room.timeline(messages));
      await accepted(front.room('team/2').publish(messages, { value: 'intact' }));
      const restore = await backUp(world);
      await accepted(room.publish(messages, { value: 'lost' }));
      page.setOffline(true);
      await restore();
      for (const denied of [name, 'team/2']) rules.banned.add(`ann ${denied}`);
      await comeBack();
      expect(page.errors).toMatchObject([
        { errorName: 'RecordsLost', room: name, reason: expect.stringContaining('may not read') },
      ]);
      expect([await events(), refused, await kept()]).toEqual([[], [], 0]);
    },
  );

  it.each(['lasts', 'has ended'])(
    'the loss of writes that an earlier denial has deleted is reported once, if the denial %s',
    async (denial) => {
      const { world, rules, open, accepted, events } = await start();
      const { page, front, room, refused, kept, comeBack } = await open('ann');
      await accepted(front.room('team/2').publish(messages, { value: 'intact' }));
      const restore = await backUp(world);
      for (const value of ['lost', 'lost too']) await accepted(room.publish(messages, { value }));
      for (const denied of [name, 'team/2']) rules.banned.add(`ann ${denied}`);
      async function reconnect(): Promise<void> {
        page.setOffline(true);
        await comeBack();
      }
      await reconnect();
      await reconnect();
      expect([await kept(), page.errors]).toEqual([0, []]);
      page.setOffline(true);
      await restore();
      if (denial === 'has ended') rules.banned.clear();
      await comeBack();
      await reconnect();
      expect(page.errors).toMatchObject([{ errorName: 'RecordsLost', room: name }]);
      expect([await events(), refused]).toEqual([[], []]);
    },
  );

  it('rooms without a pending write recover too, also from a second restore', async () => {
    const { world, open, accepted, events } = await start();
    const { page, front, comeBack } = await open('ann');
    const restore = await backUp(world);
    const rooms = numbers(12).map((n) => `team/${n}`);
    for (const room of rooms) await accepted(front.room(room).publish(messages, { value: room }));
    for (const _ of numbers(2)) {
      await restore();
      await comeBack();
      for (const room of rooms) expect(await events(room)).toEqual([room]);
    }
    expect(page.errors).toEqual([]);
  });

  it('more writes than one question may name come again', async () => {
    const rates = { recordsPerSecond: 100_000 };
    const { world, open, events } = await start({ limits: { user: rates, connection: rates } });
    const { front, room, comeBack } = await open('ann');
    const write = (values: number[]): Promise<void> => {
      for (const value of values) void room.publish(messages, { value });
      return world.result(front.flush());
    };
    await write(numbers(100));
    const restore = await backUp(world);
    await write(numbers(600, 100));
    await restore();
    await comeBack();
    expect(await events()).toEqual(numbers(700));
  });

  it('each write comes once, whenever the session crashes', async () => {
    const { world, open, accepted, events } = await start();
    const { page, front, room } = await open('ann');
    const restore = await backUp(world);
    for (const value of numbers(5)) await accepted(room.publish(messages, { value }));
    for (const round of numbers(6)) {
      page.crash();
      await restore();
      await world.result(room.publish(messages, { value: 5 + round }));
      for (let afterMs = round; afterMs < 40; afterMs += 3) {
        await page.lead();
        await world.wait(afterMs);
        page.crash();
      }
      await page.lead();
      await world.result(front.flush());
      expect(await events()).toEqual(numbers(6 + round));
    }
    expect(await front.outbox.unsent()).toEqual({ pending: 0, refused: 0 });
    expect(page.errors).toEqual([]);
  });

  it('the rules judge a lost write again, and a refused one is kept for the app', async () => {
    const { world, rules, open, accepted, events } = await start();
    const { room, refused, comeBack } = await open('ann');
    const restore = await backUp(world);
    for (const value of ['a', 'b', 'c']) await accepted(room.publish(messages, { value }));
    rules.write = (_, { value }) => value !== 'b' || refuse('not any more');
    await restore();
    await comeBack();
    expect(refused).toMatchObject([{ value: 'b', errorName: 'NotAllowed' }]);
    rules.write = () => true;
    await accepted(refused[0]!.resend());
    expect(await events()).toEqual(['a', 'c', 'b']);
  });

  it.each(['earlier', 'later'])(
    'the later of two lost changes of a row wins, if the %s one comes first',
    async (first) => {
      const { world, open, accepted, rows } = await start();
      const [ann, bob] = [await open('ann'), await open('bob')];
      const restore = await backUp(world);
      await accepted(ann.room.publish(tasks, { key: 't', value: 'earlier' }));
      await accepted(bob.room.publish(tasks, { key: 't', value: 'later' }));
      for (const { page } of [ann, bob]) page.setOffline(true);
      await restore();
      for (const { comeBack } of first === 'earlier' ? [ann, bob] : [bob, ann]) await comeBack();
      expect(await rows()).toEqual({ t: 'later' });
      expect([ann.refused, bob.refused]).toMatchObject([
        first === 'earlier' ? [] : [{ errorName: 'Superseded', value: 'earlier' }],
        [],
      ]);
    },
  );

  it.each([
    ['row', 'newer', { t: 'newer' }],
    ['tombstone', null, {}],
  ])('a lost write does not undo a newer %s, unless it is resent', async (_, value, expected) => {
    const { world, open, accepted, rows, onServer } = await start();
    const { page, room, refused, comeBack } = await open('ann');
    await accepted(room.publish(tasks, { key: 't', value: 'first' }));
    const restore = await backUp(world);
    await accepted(room.publish(tasks, { key: 't', value: 'lost' }));
    page.setOffline(true);
    await restore();
    await world.result(onServer().publish(tasks, { key: 't', value }));
    await comeBack();
    expect(await rows()).toEqual(expected);
    expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);
    await accepted(refused[0]!.resend());
    expect(await rows()).toEqual({ t: 'lost' });
  });

  it('a lost write does not fill a room that was deleted while it waited', async () => {
    const { world, rules, open, accepted, events, onServer } = await start();
    const { page, front, room, refused, comeBack } = await open('ann');
    await accepted(room.publish(messages, { value: 'first' }));
    const restore = await backUp(world);
    await accepted(room.publish(messages, { value: 'lost' }));
    rules.write = () => Promise.reject(new Error('the database is down'));
    await restore();
    await comeBack();
    expect(front.getSnapshot().pending).toBe(1);
    page.setOffline(true);
    await world.result(onServer().delete());
    rules.write = () => true;
    await comeBack();
    expect([await events(), refused]).toMatchObject([[], [{ errorName: 'Superseded' }]]);
  });

  it('a lost write is dropped if its room was deleted since', async () => {
    const { world, open, accepted, events, onServer } = await start();
    const { page, room, kept, comeBack } = await open('ann');
    await accepted(room.publish(messages, { value: 'first' }));
    const restore = await backUp(world);
    await accepted(room.publish(messages, { value: 'lost' }));
    page.setOffline(true);
    await restore();
    await world.result(onServer().delete());
    await comeBack();
    expect([await events(), await kept()]).toEqual([[], 0]);
  });

  it('writes whose content is not kept any more are reported once, and the others come again', async () => {
    const { world, open, accepted, events } = await start();
    const { page, room, kept, comeBack } = await open('ann', { copyBytes: 4000 });
    const restore = await backUp(world);
    for (const value of numbers(10)) await accepted(room.publish(messages, { value }));
    const count = await kept();
    expect(count).toBe(4);
    await restore();
    await comeBack();
    page.setOffline(true);
    await comeBack();
    expect(await events()).toEqual(numbers(count, 10 - count));
    expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
  });

  it.each([
    ['has no space', { copyBytes: 4000 }, 0],
    ['has expired', {}, 8 * DAY_MS],
  ])('further restores do not report a write again that %s', async (_, session, ageMs) => {
    const { world, open, accepted, onServer } = await start();
    const { page, room, comeBack } = await open('ann', session);
    watched(room.timeline(messages));
    const restore = await backUp(world);
    for (const value of numbers(10)) await accepted(room.publish(messages, { value }));
    page.crash();
    page.clockAheadMs = ageMs;
    await page.lead(session);
    await comeBack();
    for (const value of numbers(3)) {
      page.setOffline(true);
      await restore();
      await comeBack();
      expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
      page.crash();
      await page.lead(session);
      await world.result(onServer().publish(messages, { value }));
      await world.wait(RECOVERY_MS);
    }
  });
});

describe('nothing is sent again', () => {
  it('to a topic that was created again, and the page reports that', async () => {
    const { world, bus, open, accepted, events } = await start();
    const { page, room, kept, comeBack } = await open('ann');
    await accepted(room.publish(messages, { value: 'old' }));
    world.servers[0]!.kill();
    await world.result(bus.admin.deleteTopic('messages'));
    await world.start();
    await comeBack();
    expect([await events(), await kept()]).toEqual([[], 0]);
    expect(page.errors).toMatchObject([
      { errorName: 'RecordsLost', message: expect.stringContaining('created again') },
    ]);
  });

  it.each([
    ['a restart', false],
    ['retention', false],
    ['retention', true],
    ['compaction', false],
    ['compaction', true],
  ])('after %s (with a new index: %s)', async (cause, isRebuilt) => {
    const settings = { 'log.cleaner.backoff.ms': '1000' };
    const { world, bus, open, accepted, onServer } = await start({ settings });
    const { page, room, refused, writeCount, comeBack } = await open('ann');
    await accepted(room.publish(messages, { value: 'a' }));
    await accepted(room.publish(tasks, { key: 't', value: 'a' }));
    page.setOffline(true);
    if (cause === 'retention') {
      const ends = [0, 1].map((partition) => ({ topic: 'messages', partition, offset: -1 }));
      await world.result(bus.admin.deleteRecords(ends));
    } else if (cause === 'compaction') {
      const eager = { 'min.compaction.lag.ms': '0', 'segment.ms': '1000' };
      await world.result(bus.admin.alterConfig({ topic: 'tasks' }, eager));
      for (const value of numbers(4)) {
        await world.result(onServer().publish(tasks, { key: 't', value }));
        await world.wait(10_000);
      }
      const consumer = bus.newConsumer();
      await world.result(consumer.assign([{ topic: 'tasks', partition: 0 }]));
      consumer.seek({ topic: 'tasks', partition: 0 }, 0);
      expect((await world.result(consumer.poll()))!.records[0]!.offset).toBeGreaterThan(0);
    }
    await whileStopped(world, async () => (isRebuilt ? world.servers[0]!.store.lose() : undefined));
    await comeBack();
    expect(page.sent.filter(({ type }) => type === 'verify')).toHaveLength(2);
    expect([writeCount(), refused, page.errors]).toEqual([2, [], []]);
  });

  it('to a server of an earlier version, which is asked nothing and holds up no write', async () => {
    const { world, open, accepted, events } = await start();
    const { page, room, kept, comeBack } = await open('ann');
    await accepted(room.publish(messages, { value: 'a' }));
    page.setOffline(true);
    page.hiddenFields = ['verifies', 'acceptedMs'];
    await comeBack();
    await accepted(room.publish(messages, { value: 'b' }));
    expect([await events(), await kept()]).toEqual([['a', 'b'], 1]);
    page.crash();
    page.clockAheadMs = 8 * DAY_MS;
    await page.lead();
    await world.wait(RECOVERY_MS);
    expect([page.sent.filter(({ type }) => type === 'verify'), await kept()]).toEqual([[], 0]);
  });
});

describe('a kept write', () => {
  it('goes after seven days, but not before the server was asked about it', async () => {
    const { world, open, accepted, events } = await start();
    const { page, room, kept } = await open('ann');
    const visit = async (day: number): Promise<number> => {
      page.crash();
      page.clockAheadMs = day * DAY_MS;
      await page.lead();
      await world.wait(RECOVERY_MS);
      return kept();
    };
    const restore = await backUp(world);
    await accepted(room.publish(messages, { value: 'a' }));
    page.setOffline(true);
    await restore();
    page.setOffline(false);
    await visit(30);
    expect(await events()).toEqual(['a']);
    expect([await visit(36.9), await visit(37.1)]).toEqual([1, 0]);
    expect(await page.storage.transact('read', (it) => it.list('kept lanes'))).toEqual([]);
  });

  it.each([
    ['deleted', 'joined'],
    ['deleted', 'not joined'],
    ['denied', 'joined'],
    ['denied', 'not joined'],
  ])('goes when its room is %s (%s)', async (cause, how) => {
    const { world, rules, open, accepted, onServer } = await start();
    const { page, front, room, kept, comeBack } = await open('ann');
    if (how === 'joined') watched(room.timeline(messages));
    await accepted(room.publish(messages, { value: 'secret' }));
    await accepted(room.publish(tasks, { key: 't', value: 'secret' }));
    await accepted(front.room('team/2').publish(messages, { value: 'other' }));
    expect(await kept()).toBe(3);
    if (how === 'not joined') page.setOffline(true);
    if (cause === 'denied') rules.banned.add(`ann ${name}`);
    await world.result<unknown>(
      cause === 'deleted'
        ? onServer().delete()
        : world.servers[0]!.server!.recheck({ user: 'ann' }),
    );
    await comeBack();
    expect(await kept()).toBe(1);
  });
});

describe('the last writes of a page', () => {
  it.each(['never', 'before', 'after'])(
    "are stored once, by two other tabs, if the page's own transaction ends %s that",
    async (when) => {
      const { world, open, events } = await start();
      const { page, front, room } = await open('ann');
      let release!: () => void;
      const released = new Promise<void>((resolve) => (release = resolve));
      const kept = new Set<Unstored>();
      const ending = page.front({
        keepUnstored: (unstored) => (kept.add(unstored), () => kept.delete(unstored)),
        storage: {
          transact: (mode, work) => released.then(() => page.storage.transact(mode, work)),
        },
      });
      const writes = ['a', 'b'].map((value) => ending.room(name).publish(messages, { value }));
      await world.wait(1);
      const left = { ...[...kept][0]!, writes: [...kept].flatMap((each) => each.writes) };
      expect(left.writes).toHaveLength(2);
      const finish = (): Promise<unknown> => (release(), world.result(Promise.all(writes)));
      if (when === 'before') await finish();
      const adopted = [front.outbox.adopt(left), page.front().outbox.adopt(left)];
      await world.result(Promise.all([...adopted, room.publish(messages, { value: 'c' })]));
      if (when === 'after') await finish();
      await world.result(front.flush());
      expect(await events()).toEqual(['a', 'b', 'c']);
      expect(kept.size).toBe(when === 'never' ? 2 : 0);
    },
  );

  it('are all stored if a schema answers after another tab has adopted a later write', async () => {
    const { world, open, events } = await start();
    const { page, front } = await open('ann');
    let answer!: () => void;
    const answered = new Promise<void>((resolve) => (answer = resolve));
    const validate = (value: unknown) => answered.then(() => ({ value: value as string }));
    const slow = topic(messages.name, {
      value: { '~standard': { version: 1, vendor: 'test', validate } },
    });
    const kept: Unstored[] = [];
    const room = page.front({ keepUnstored: (unstored) => void kept.push(unstored) }).room(name);
    const writes = [
      room.publish(slow, { value: 'slow' }),
      room.publish(messages, { value: 'quick' }),
    ];
    await world.result(front.outbox.adopt(kept[0]!));
    answer();
    await world.result(Promise.all(writes));
    await world.result(front.outbox.adopt(kept[1]!));
    await world.result(front.flush());
    expect(await events()).toEqual(['quick', 'slow']);
  });
});
