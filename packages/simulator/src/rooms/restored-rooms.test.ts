/** Tests how a page that has kept writes in many rooms verifies them, in virtual time. */
import { linkDirectly } from '@odradek/rooms/client';
import type { RoomFront, StorageTransaction, ToFront } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { partitionOfRoom } from '@odradek/rooms';
import { backUp, backUpTopic } from '../testing/backups.ts';
import { ClientPage, holdMessages, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { startClient } from '../workload/client-host.ts';

const roomOf = (number: number): string => `team/${number}`;

const askAboutUnservedTopic =
  (room: string): ClientPage['onConnection'] =>
  (connection) => {
    const send = connection.send.bind(connection);
    connection.send = (chunks) =>
      send(
        chunks.map((chunk) => {
          const text = Buffer.from(chunk).toString('latin1');
          const lane = `"room":"${room}","topic":"messages"`;
          return Buffer.from(text.replace(lane, lane.replace('messages', 'unserved')), 'latin1');
        }),
      );
  };

/** Ann is offline, and has one kept write in each room. The backup has those of the first `intact` rooms. */
async function start(count: number, intact = 0) {
  const { world, rules } = await startTestWorld();
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  const rooms = numbers(count).map(roomOf);
  const online = (): Promise<unknown> =>
    world.until(() => front.getSnapshot().connection === 'online');
  const write = (names: readonly string[]): Promise<void> => {
    for (const room of names) void front.room(room).publish(messages, { value: room });
    return world.result(front.flush());
  };
  await page.lead();
  await write(rooms.slice(0, intact));
  const restore = await backUp(world);
  await write(rooms.slice(intact));
  page.setOffline(true);
  await restore();
  page.sent.length = 0;
  const sent = (type: 'verify' | 'write'): string[] =>
    page.sent.flatMap((message) => (message.type === type ? message.room : []));
  return {
    ...{ world, rules, page, front, rooms, sent, online },
    comeBack: (): Promise<unknown> => (page.setOffline(false), online()),
    async missing(): Promise<string[]> {
      const lengths = await world.result(
        Promise.all(
          rooms.map(
            async (room) => (await world.servers[0]!.server!.room(room).read(messages)).length,
          ),
        ),
      );
      return rooms.filter((_, at) => lengths[at] !== 1);
    },
    /** The next connection gets only so many answers to `verify`. */
    answerOnly(answers: number): void {
      page.onConnection = (connection) => {
        page.onConnection = () => {};
        holdMessages(connection, ({ type }) => type === 'verified' && answers-- <= 0);
      };
    },
  };
}

describe('after a restore', () => {
  it.each([
    [200, 4_000],
    [2_000, 20_000],
  ])(
    'the lost writes of %i rooms are back after %i ms',
    async (count, limitMs) => {
      const { world, page, comeBack, missing } = await start(count);
      await comeBack();
      await world.wait(limitMs);
      expect([(await missing()).length, page.errors]).toEqual([0, []]);
    },
    120_000,
  );

  it('a page that signs out at once waits for its first connection', async () => {
    const { world, page, missing } = await start(3);
    page.crash();
    page.setOffline(false);
    const front = page.front();
    const counting = front.verifiedUnsent();
    void page.lead();
    const { pending } = await world.result(counting);
    expect((await missing()).length).toBeLessThanOrEqual(pending);
  });

  it('a page that signs out between two attempts to connect tries at once', async () => {
    const { world, page, front, missing } = await start(3);
    await world.wait(120_000);
    page.setOffline(false, false);
    expect(front.getSnapshot().connection).toBe('offline');
    const { pending } = await world.result(front.verifiedUnsent());
    expect((await missing()).length).toBeLessThanOrEqual(pending);
  });

  it.each(['an open tab', 'a new tab'])(
    'a first attempt to connect that hangs is begun again for a sign-out in %s',
    async (tab) => {
      const { world, page, front, missing } = await start(3);
      page.crash();
      page.setOffline(false);
      let attempts = 0;
      const session = await page.lead({
        credentials: () => (attempts++ === 0 ? new Promise(() => {}) : Promise.resolve('ann')),
      });
      await world.wait(2_000);
      page.session = undefined;
      const signingOut = tab === 'a new tab' ? page.front() : front;
      const counting = signingOut.verifiedUnsent();
      await world.wait(10);
      if (signingOut !== front) linkDirectly(signingOut, session);
      const { pending } = await world.result(counting);
      expect(attempts).toBe(2);
      expect((await missing()).length).toBeLessThanOrEqual(pending);
    },
  );

  it('a page that signs out without a network waits only for that attempt', async () => {
    const { world, front } = await start(3);
    const startMs = world.scheduler.nowMs;
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ pending: 0, unverified: 0 });
    expect(world.scheduler.nowMs - startMs).toBeLessThan(1000);
  });

  it('the server proves the end of its log once, and not for each room', async () => {
    const { world, page, front, rooms, comeBack, sent } = await start(400);
    await comeBack();
    const startMs = world.scheduler.nowMs;
    await world.result(front.flush());
    expect([sent('write').length, page.errors]).toEqual([rooms.length, []]);
    expect(world.scheduler.nowMs - startMs).toBeLessThan(3_000);
  });

  it('the page does not read all kept writes for each room', async () => {
    const { world, page, front, rooms, comeBack } = await start(200);
    const { transact } = page.storage;
    let listed = 0;
    page.storage.transact = (mode, work) =>
      transact(mode, (transaction) =>
        work({
          ...transaction,
          async list(table, ...rest) {
            const values = await transaction.list(table, ...rest);
            if (table === 'kept') listed += values.length;
            return values;
          },
        }),
      );
    await comeBack();
    await world.result(front.flush());
    expect(listed).toBeLessThanOrEqual(2 * rooms.length);
  });

  it('nor does it if reads run side by side, as in IndexedDB', async () => {
    const { world, page, front, rooms, comeBack } = await start(200);
    const { transact } = page.storage;
    const { clock } = startClient(world.environment, 'disk', 'disk').cluster.host;
    let listed = 0;
    const reads: Pick<StorageTransaction, 'get' | 'list'> = {
      get: (table, key) => transact('read', (it) => it.get(table, key)),
      async list(table, ...rest) {
        const values = await transact('read', (it) => it.list(table, ...rest));
        if (table === 'kept') listed += values.length;
        await new Promise<void>((resolve) => clock.setTimeout(resolve, values.length));
        return values;
      },
    };
    page.storage.transact = (mode, work) =>
      mode === 'read' ? work(reads as StorageTransaction) : transact(mode, work);
    await comeBack();
    await world.result(front.flush());
    expect(listed).toBeLessThanOrEqual(2 * rooms.length);
  });

  it('a room that is open goes first', async () => {
    const { world, front, comeBack, sent } = await start(150);
    watched(front.room(roomOf(100)).timeline(messages));
    await comeBack();
    await world.until(() => sent('verify').length > 0);
    expect(sent('verify')[0]).toBe(roomOf(100));
  });

  it('a room that is opened meanwhile goes next', async () => {
    const { world, front, comeBack, sent } = await start(400);
    await comeBack();
    await world.until(() => sent('verify').length > 10);
    watched(front.room(roomOf(300)).timeline(messages));
    await world.until(() => sent('verify').includes(roomOf(300)));
    expect(sent('verify').indexOf(roomOf(300))).toBeLessThan(150);
  });

  it('the lost write that has told of the loss is not sent before older ones', async () => {
    const { world, front, rooms, comeBack, sent } = await start(3);
    await comeBack();
    await world.result(front.flush());
    expect(sent('write')).toEqual(rooms);
  });

  it.each([0, 300])(
    'a room keeps its writes if its right returns %i ms after an earlier lost write',
    async (delayMs) => {
      const { world, rules, page, front, comeBack, sent, missing } = await start(3);
      rules.banned.add(`ann ${roomOf(2)}`);
      await comeBack();
      await world.until(() => sent('write').includes(roomOf(0)));
      await world.wait(delayMs);
      rules.banned.clear();
      await world.result(front.flush());
      expect([await missing(), page.errors]).toEqual([[], []]);
    },
  );

  it('a denied room is not given up while a lost write is unanswered', async () => {
    const { world, rules, page, front, comeBack, missing } = await start(3);
    let isHeld = true;
    let deliver = (): boolean => false;
    page.onConnection = (connection) => {
      deliver = holdMessages(connection, ({ type }) => isHeld && type === 'written');
    };
    rules.banned.add(`ann ${roomOf(2)}`);
    await comeBack();
    await world.wait(6_000);
    rules.banned.clear();
    isHeld = false;
    while (deliver());
    await world.result(front.flush());
    expect([await missing(), page.errors]).toEqual([[], []]);
  });

  it('each denied room may bring back the right to the next', async () => {
    const { world, rules, page, front, rooms, comeBack, sent, missing } = await start(5);
    rules.read = (_, room) =>
      room === rooms[0] || sent('write').includes(rooms[rooms.indexOf(room) - 1]!);
    await comeBack();
    await world.result(front.flush());
    expect([await missing(), page.errors]).toEqual([[], []]);
  });

  it('rooms that stay denied are given up in a hurry', async () => {
    const { world, rules, page, front, rooms, comeBack } = await start(100);
    rules.read = () => false;
    await comeBack();
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ unverified: 0 });
    expect(page.errors.map((it) => it.errorName)).toEqual(rooms.map(() => 'RecordsLost'));
  });

  it.each([1, 20])('`flush` finds the loss in %i rooms if the first check fails', async (count) => {
    const { world, rules, front, comeBack, missing } = await start(count);
    let calls = 0;
    rules.read = () => {
      if (calls++ === 0) throw new Error('the database is starting');
      return true;
    };
    await comeBack();
    await world.result(front.flush());
    expect(await missing()).toEqual([]);
  });

  it('`flush` finds the loss if the room of the newest write was deleted', async () => {
    const { world, front, comeBack, missing } = await start(20);
    await world.result(world.servers[0]!.server!.room(roomOf(19)).delete());
    await comeBack();
    await world.result(front.flush());
    expect(await missing()).toEqual([roomOf(19)]);
  });

  it('`flush` finds the loss if the server lacks the topic of the newest write', async () => {
    const { world, page, front, comeBack, missing } = await start(20);
    page.onConnection = askAboutUnservedTopic(roomOf(19));
    await comeBack();
    await world.result(front.flush());
    expect(await missing()).toEqual([roomOf(19)]);
  });

  it('a room that keeps failing does not hold `flush`, but counts for a sign-out', async () => {
    const { world, rules, page, front, comeBack, missing } = await start(3, 1);
    rules.read = (_, room) => {
      if (room === roomOf(0)) throw new TypeError('project is undefined');
      return true;
    };
    await comeBack();
    let isFlushed = false;
    void front.flush().then(() => (isFlushed = true));
    await world.wait(20_000);
    expect([isFlushed, await missing()]).toEqual([true, []]);
    expect(page.errors[0]).toMatchObject({ errorName: 'Unavailable', room: roomOf(0) });
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ unverified: 1 });
  });

  it('an open room whose rule throws does not hold `flush` or the other rooms', async () => {
    const { world, rules, page, front, comeBack, missing } = await start(3);
    rules.read = (_, room) => {
      if (room === roomOf(2)) throw new TypeError('project is undefined');
      return true;
    };
    watched(front.room(roomOf(2)).timeline(messages));
    await comeBack();
    let isFlushed = false;
    await world.wait(10_000);
    void front.flush().then(() => (isFlushed = true));
    await world.wait(20_000);
    expect([isFlushed, await missing()]).toEqual([true, [roomOf(2)]]);
    expect(page.errors[0]).toMatchObject({ errorName: 'RuleFailed', room: roomOf(2) });
    expect(await world.result(front.verifiedUnsent())).toMatchObject({ unverified: 1 });
    rules.read = () => true;
    await world.wait(60_000);
    expect(await missing()).toEqual([]);
  });

  it('a check without an answer does not hide the loss in the other rooms', async () => {
    const { world, page, comeBack, missing } = await start(3);
    let answers = 0;
    page.onConnection = (connection) =>
      holdMessages(connection, ({ type }) => type === 'verified' && answers++ === 0);
    await comeBack();
    await world.wait(20_000);
    expect(await missing()).toEqual([roomOf(2)]);
  });

  it('a known loss outlasts a reload, until all rooms are verified', async () => {
    const { world, page, front, comeBack, answerOnly, missing } = await start(30);
    const reload = async (former: RoomFront): Promise<RoomFront> => {
      page.setOffline(true);
      await world.result(former.close());
      page.crash();
      return page.front();
    };
    answerOnly(4);
    await comeBack();
    await world.result(front.verifiedUnsent());
    const second = await reload(front);
    let isFlushed = false;
    void second.flush().then(() => (isFlushed = true));
    expect(await world.result(second.verifiedUnsent())).toMatchObject({ unverified: 30 });
    await page.lead();
    expect(await world.result(second.verifiedUnsent())).toMatchObject({ unverified: 30 });
    expect(isFlushed).toBe(false);
    page.setOffline(false);
    await world.until(() => isFlushed);
    expect(await missing()).toEqual([]);
    const third = await reload(second);
    expect(await world.result(third.verifiedUnsent())).toMatchObject({ unverified: 0 });
  });

  it('`flush` waits for all lost writes, also before the first answer', async () => {
    const { world, front, comeBack, missing } = await start(100, 70);
    await comeBack();
    await world.result(front.flush());
    expect(await missing()).toEqual([]);
  });

  it('`flush` waits for a lost write that has become pending behind a later one', async () => {
    const { world, page, front, comeBack } = await start(1);
    page.onConnection = (connection) => holdMessages(connection, ({ type }) => type === 'written');
    await comeBack();
    let isFlushed = false;
    void front.flush().then(() => (isFlushed = true));
    await world.wait(1);
    await world.result(front.room(roomOf(1)).publish(messages, { value: 'later' }));
    await world.wait(3_000);
    expect([front.getSnapshot().pending, isFlushed]).toEqual([2, false]);
  });

  it('a new write is settled while a slow storage is busy with other rooms', async () => {
    const { world, page, front, comeBack, sent } = await start(400);
    const { transact } = page.storage;
    const { clock } = startClient(world.environment, 'disk', 'disk').cluster.host;
    page.storage.transact = async (mode, work) => {
      if (mode === 'strict') await new Promise<void>((resolve) => clock.setTimeout(resolve, 10));
      return transact(mode, work);
    };
    await comeBack();
    await world.until(() => sent('write').length > 10);
    await world.result(
      front
        .room(roomOf(400))
        .publish(messages, { value: 'new' })
        .then((write) => write.settled()),
    );
    expect(sent('write').length).toBeLessThan(200);
  });

  it('the count for a sign-out has every lost write that is not back', async () => {
    const { world, front, comeBack, missing } = await start(100, 70);
    await comeBack();
    const { pending, unverified } = await world.result(front.verifiedUnsent());
    await world.result(front.close());
    expect(unverified).toBe(0);
    expect((await missing()).length).toBeLessThanOrEqual(pending);
  });

  it('a known loss counts until all rooms are verified, also offline and with the next session', async () => {
    const { world, page, front, comeBack, answerOnly, missing } = await start(30);
    const counted = (): Promise<unknown> => world.result(front.verifiedUnsent());
    const expected = { pending: 0, refused: 0, unverified: 30 };
    answerOnly(4);
    await comeBack();
    let isFlushed = false;
    void front.flush().then(() => (isFlushed = true));
    expect(await counted()).toEqual(expected);
    page.setOffline(true);
    await world.until(() => front.getSnapshot().connection === 'offline');
    expect(await counted()).toEqual(expected);
    page.crash();
    await page.lead();
    expect([await counted(), isFlushed]).toEqual([expected, false]);
    await comeBack();
    await world.until(() => isFlushed);
    expect(await missing()).toEqual([]);
  });
});

describe('if the page has not noticed that its connection is dead', () => {
  /** All rooms were checked on that connection. A restore has lost the writes in two of them. */
  async function startWithDead() {
    const { world } = await startTestWorld();
    const page = new ClientPage(world, 'ann');
    const front = page.front();
    const restore = await backUp(world);
    let isDead = false;
    page.onConnection = (connection) => {
      const start = connection.start.bind(connection);
      page.onConnection = () => {};
      connection.start = (handler) =>
        start({
          onDrain: () => handler.onDrain(),
          onBytes: (...all) => (isDead ? undefined : handler.onBytes(...all)),
          onClose: (cause) => (isDead ? undefined : handler.onClose(cause)),
        });
    };
    await page.lead();
    for (const n of numbers(2)) void front.room(roomOf(n)).publish(messages, { value: 'x' });
    await world.result(front.flush());
    await world.wait(5_000);
    isDead = true;
    await restore();
    expect(front.getSnapshot().connection).toBe('online');
    return { world, page, front };
  }

  it.each(['the same tab', 'a new tab'])('a sign-out in %s counts all rooms', async (tab) => {
    const { world, page, front } = await startWithDead();
    const counting = (tab === 'a new tab' ? page.front() : front).verifiedUnsent();
    expect(await world.result(counting)).toEqual({ pending: 0, refused: 0, unverified: 2 });
  });

  it('a later sign-out finds the lost writes', async () => {
    const { world, page, front } = await startWithDead();
    await world.result(front.verifiedUnsent());
    await world.result(front.verifiedUnsent());
    const writes = page.sent.filter(({ type }) => type === 'write');
    expect(writes).toHaveLength(4);
  });
});

describe('with more than 1,000 rooms', () => {
  /** The space holds the writes of the last 1,005 rooms, so the first 5 are forgotten. The backup has the first `intact`. */
  async function startWithForgotten(intact: number, partition?: number, nameOf = roomOf) {
    const { world } = await startTestWorld();
    const page = new ClientPage(world, 'ann');
    const front = page.front();
    const write = (from: number, to: number): Promise<void> => {
      for (const n of numbers(to).slice(from))
        void front.room(nameOf(n)).publish(messages, { value: 'x' });
      return world.result(front.flush());
    };
    await page.lead();
    await write(0, intact);
    const restore = await (partition === undefined
      ? backUp(world)
      : backUpTopic(world, 'messages', partition));
    for (let n = intact; n < 5; n++) await write(n, n + 1);
    await write(Math.max(5, intact), 1005);
    const { bytes } = (await page.storage.transact('read', (it) => it.get('kept head', 0))) as {
      bytes: number;
    };
    page.crash();
    await page.lead({ copyBytes: 4 * bytes });
    await write(1005, 1010);
    page.setOffline(true);
    await restore();
    async function reconnect(): Promise<unknown> {
      page.crash();
      page.setOffline(false);
      await page.lead();
      await world.wait(150_000);
      page.setOffline(true);
      return page.errors.splice(0);
    }
    return { world, page, front, reconnect };
  }

  it('the loss of a forgotten write is reported once', async () => {
    const { reconnect } = await startWithForgotten(3);
    expect(await reconnect()).toMatchObject([{ errorName: 'RecordsLost', room: roomOf(4) }]);
    expect(await reconnect()).toEqual([]);
  });

  it.each([0, 1])('so it is if only the partition %i has lost records', async (partition) => {
    const { reconnect } = await startWithForgotten(0, partition);
    const room = numbers(5)
      .map(roomOf)
      .findLast((it) => partitionOfRoom(it, 2) === partition);
    expect(await reconnect()).toMatchObject([{ errorName: 'RecordsLost', room }]);
  });

  it('nothing is reported if the restore has lost only later writes', async () => {
    const { reconnect } = await startWithForgotten(5);
    expect(await reconnect()).toEqual([]);
  });

  it('a loss is reported if the room of the newest forgotten write was deleted', async () => {
    const { world, reconnect } = await startWithForgotten(3);
    await world.result(world.servers[0]!.server!.room(roomOf(4)).delete());
    expect(await reconnect()).toMatchObject([{ errorName: 'RecordsLost' }]);
  });

  it('so it is if only forgotten writes were lost', async () => {
    const inOtherPartition = numbers(3000)
      .slice(5)
      .map(roomOf)
      .filter((it) => partitionOfRoom(it, 2) === 1);
    const nameOf = (n: number) => (n < 5 ? roomOf(n) : inOtherPartition[n]!);
    const { world, reconnect } = await startWithForgotten(0, 0, nameOf);
    const room = numbers(5)
      .map(roomOf)
      .findLast((it) => partitionOfRoom(it, 2) === 0)!;
    await world.result(world.servers[0]!.server!.room(room).delete());
    expect(await reconnect()).toMatchObject([{ errorName: 'RecordsLost', room }]);
  });

  it('the deletion of that room is no loss, even if later writes are lost', async () => {
    const { world, reconnect } = await startWithForgotten(5);
    await world.result(world.servers[0]!.server!.room(roomOf(4)).delete());
    expect(await reconnect()).toEqual([]);
  });
});

describe('without a loss', () => {
  const NOTHING = { pending: 0, refused: 0, unverified: 0 };

  it('a page asks about ten rooms a second, and `flush` needs only one answer', async () => {
    const { world, front, comeBack, sent } = await start(100, 100);
    await comeBack();
    await world.result(front.flush());
    expect(sent('verify')).toEqual([roomOf(99)]);
    await world.wait(3_000);
    expect(sent('verify').length).toBeLessThanOrEqual(22);
  });

  it('a sign-out has all rooms verified at once, and does not wait offline', async () => {
    const { world, front, rooms, comeBack, sent } = await start(100, 100);
    for (const expected of [[], rooms]) {
      const startMs = world.scheduler.nowMs;
      const unchecked = expected === rooms ? undefined : 100;
      expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unchecked });
      expect(world.scheduler.nowMs - startMs).toBeLessThan(500);
      expect(sent('verify').sort()).toEqual([...expected].sort());
      await comeBack();
    }
  });

  it('`flush` waits at most 5 seconds for a read rule that hangs', async () => {
    const { world, rules, front, comeBack } = await start(3, 3);
    rules.read = (_, room) => room !== roomOf(2) || new Promise(() => {});
    await comeBack();
    const startMs = world.scheduler.nowMs;
    await world.result(front.flush());
    expect(world.scheduler.nowMs - startMs).toBeLessThan(5_100);
  });

  it('`flush` does not wait for the answer of a session that has ended', async () => {
    const { world, page, front, comeBack, answerOnly } = await start(3, 3);
    answerOnly(0);
    await comeBack();
    let isFlushed = false;
    void front.flush().then(() => (isFlushed = true));
    await world.wait(100);
    expect(isFlushed).toBe(false);
    page.crash();
    await world.wait(100);
    expect(isFlushed).toBe(true);
  });

  it.each([0, 1, 2])(
    'a sign-out counts the other rooms if the server answers about %i of 3',
    async (answers) => {
      const { world, front, comeBack, answerOnly } = await start(3, 3);
      answerOnly(answers);
      await comeBack();
      const unverified = 3 - answers;
      expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unverified });
    },
  );

  it('a sign-out goes on, with the number of unchecked rooms, if no attempt to connect ends', async () => {
    const { world, page, front } = await start(3, 3);
    page.crash();
    await page.lead({ dial: () => new Promise(() => {}) });
    expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unchecked: 3 });
  });

  it('so it does if the connection ends during the check', async () => {
    const { world, page, front, comeBack, answerOnly } = await start(3, 3);
    answerOnly(0);
    await comeBack();
    const counting = front.verifiedUnsent();
    await world.wait(1_000);
    page.setOffline(true);
    expect(await world.result(counting)).toEqual({ ...NOTHING, unchecked: 3 });
  });

  it('so it does if the server is too old to verify', async () => {
    const { world, page, front, comeBack } = await start(3, 3);
    page.hiddenFields = ['verifies'];
    await comeBack();
    expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unchecked: 3 });
  });

  it('so it does if the server lacks the topic of a room', async () => {
    const { world, page, front, comeBack } = await start(3, 3);
    page.onConnection = askAboutUnservedTopic(roomOf(1));
    await comeBack();
    expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unchecked: 1 });
  });
});

it('a tab does not wait for a session that tells nothing of its verification', async () => {
  const { world, page, front, comeBack, answerOnly } = await start(30);
  answerOnly(4);
  await comeBack();
  expect(await world.result(front.verifiedUnsent())).toMatchObject({ unverified: 30 });
  const asOfEarlierRelease = (message: ToFront): ToFront =>
    message.type === 'status'
      ? { ...message, unverified: undefined, roomsAtRisk: undefined, check: undefined }
      : message;
  const sessionEnd = page.session!.attach((all) => frontEnd.receive(all.map(asOfEarlierRelease)));
  const frontEnd: ReturnType<RoomFront['attach']> = front.attach(sessionEnd.receive);
  await world.result(front.flush());
  expect(await world.result(front.verifiedUnsent())).toMatchObject({
    unverified: 0,
    unchecked: 30,
  });
});
