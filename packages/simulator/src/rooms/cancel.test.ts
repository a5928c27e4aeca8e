/** Tests that what `cancel` says about a page's write is true to the log. */
import type { Mutation, RoomWrite } from '@odradek/rooms';
import type { Unstored } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { add, boardApp, cards, startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const hang = (): Promise<boolean> => new Promise(() => {});
const down = (): Promise<boolean> => Promise.reject(new Error('the database is down'));

async function start(options?: Parameters<typeof startTestWorld>[0], hiddenFields: string[] = []) {
  const { world, rules } = await startTestWorld(options);
  const page = Object.assign(new ClientPage(world, 'ann'), { hiddenFields });
  const front = page.front();
  await page.lead();
  const room = front.room(name);
  const chat = watched(room.timeline(messages, { last: Infinity }));
  await world.until(() => chat().isReady);
  const publish = (value: unknown): Promise<RoomWrite> =>
    world.result(room.publish(messages, { value }));
  const stored = async (): Promise<unknown[]> => {
    await world.result(front.flush());
    const records = world.servers[0]!.server!.room(name).read(messages, { last: 1000 });
    return (await world.result(records)).map(({ value }) => value);
  };
  const shown = (): unknown[] => chat().messages.map(({ value }) => value);
  return { world, rules, page, front, room, chat, publish, stored, shown };
}

it('`edit` and `remove` reject what is no message', async () => {
  const { room, publish } = await start();
  const write = await publish('a');
  for (const wrong of [write, write.id, undefined] as never[]) {
    await expect(room.edit(messages, wrong, 'b')).rejects.toThrow('need a message');
    await expect(room.remove(messages, wrong)).rejects.toThrow('need a message');
  }
});

describe('cancel', () => {
  it('holds if the page ends before the mark is stored', async () => {
    const { world, page, front, publish, stored } = await start();
    page.setOffline(true);
    await world.until(() => front.getSnapshot().connection === 'offline');
    let hasEnded = false;
    let left!: Unstored;
    const ending = page.front({
      keepUnstored: (unstored) => void (left = unstored),
      storage: {
        transact: (mode, work) =>
          hasEnded ? new Promise(() => {}) : page.storage.transact(mode, work),
      },
    });
    const write = await world.result(ending.room(name).publish(messages, { value: 'a' }));
    await publish('b');
    hasEnded = true;
    void write.cancel();
    await world.result(front.outbox.adopt(left));
    page.setOffline(false);
    expect(await stored()).toEqual(['b']);
  });

  it('takes back each kind of write offline, and leaves nothing', async () => {
    const { world, page, front, room, chat, publish, stored, shown } = await start();
    const rows = watched(room.rows(tasks));
    const first = await publish('a');
    await publish('b');
    await world.result(room.publish(tasks, { key: 'k', value: { n: 1 } }));
    await stored();
    page.setOffline(true);
    await world.until(() => front.getSnapshot().connection === 'offline');
    const [a, b] = chat().messages;
    const writes = await world.result(
      Promise.all([
        room.publish(messages, { value: 'c' }),
        room.edit(messages, a!, 'A'),
        room.remove(messages, b!),
        room.update(tasks, 'k', { n: 2 }),
      ]),
    );
    expect(shown()).toEqual(['A', 'c']);
    for (const write of [...writes, ...writes])
      expect(await world.result(write.cancel())).toBe(true);
    expect(await world.result(first.cancel())).toBe(false);
    expect([shown(), rows().rows.get('k')!.value]).toEqual([['a', 'b'], { n: 1 }]);
    expect(await world.result(writes[0].settled())).toMatchObject({ errorName: 'Cancelled' });
    expect(await front.outbox.unsent()).toEqual({ pending: 0, refused: 0 });
    page.setOffline(false);
    await publish('d');
    expect([await stored(), page.errors, front.getSnapshot().refused]).toEqual([
      ['a', 'b', 'd'],
      [],
      0,
    ]);
  });

  it.each([hang, down])('frees the room at once, wherever a write waits (%#)', async (fail) => {
    const { world, rules, room, publish, stored } = await start();
    rules.write = (_, { value }) => (value === 'stuck' ? fail() : true);
    const writes = [await publish('stuck'), await publish('in the lane')];
    writes.push(await world.result(room.publish(tasks, { key: 'k', value: {} })));
    for (const value of numbers(70)) await publish(value);
    writes.push(await publish('not sent'));
    await world.wait(16_000);
    const startMs = world.scheduler.nowMs;
    for (const write of writes.reverse()) expect(await world.result(write.cancel())).toBe(true);
    expect(await stored()).toEqual(numbers(70));
    expect(world.scheduler.nowMs - startMs).toBeLessThan(1000);
  });

  it('takes a write out of those that wait for the rate', async () => {
    const { world, publish, stored } = await start({ limits: { user: { recordsPerSecond: 1 } } });
    const writes: RoomWrite[] = [];
    for (const value of numbers(16)) writes.push(await publish(value));
    await world.wait(100);
    expect(await world.result(writes[14]!.cancel())).toBe(true);
    expect(await stored()).toEqual([...numbers(14), 15]);
  });

  it.each([{ servers: 2 }, { servers: 1, inBrokers: true }])(
    'is true to the log at any moment, through cuts and crashes, with %j',
    async (options) => {
      const { world, rules, page, front, publish, stored, shown } = await start(options);
      const accepted: unknown[] = [];
      let cancelledCount = 0;
      for (const value of numbers(40)) {
        let allow!: (verdict: boolean) => void;
        const verdict = new Promise<boolean>((resolve) => (allow = resolve));
        rules.write = () => verdict;
        const write = await publish(value);
        await publish(`after ${value}`);
        await world.wait(value % 3 === 0 ? 0 : 50);
        if (value % 5 === 0) allow(true);
        if (value % 4 > 0) page.server = 1 - page.server;
        if (value % 4 === 1) page.setOffline(true);
        if (value % 4 === 2) page.crash();
        const answer = write.cancel();
        // Without a crash, the earlier session and its server go on with the write.
        if (value % 4 >= 2) await page.lead();
        page.setOffline(false);
        await world.wait(value / 2);
        allow(true);
        if (await world.result(answer)) cancelledCount++;
        else accepted.push(value);
        accepted.push(`after ${value}`);
        await world.result(front.flush());
      }
      await world.wait(20_000);
      expect([await stored(), shown(), page.errors]).toEqual([accepted, accepted, []]);
      expect(Math.min(cancelledCount, 40 - cancelledCount)).toBeGreaterThan(5);
    },
  );

  it('reaches a write from before a reload, in all tabs, and outlasts the next reload', async () => {
    const { world, rules, page, publish, stored, shown } = await start();
    rules.write = down;
    const write = await publish('a');
    await publish('b');
    await world.wait(100);
    page.setOffline(true);
    page.crash();
    await page.lead();
    const other = page.front();
    const pending = await world.result(other.room(name).pendingWrites());
    expect(pending).toMatchObject([
      { id: write.id, topic: 'messages', value: 'a' },
      { value: 'b' },
    ]);
    const answer = pending[0]!.cancel().catch((error: Error) => error.name);
    await world.until(() => !shown().includes('a'));
    await world.result(other.close());
    expect(await answer).toBe('ClientClosed');
    page.crash();
    await world.wait(100);
    rules.write = () => true;
    await page.lead();
    page.setOffline(false);
    expect(await stored()).toEqual(['b']);
    expect(await world.result(write.settled())).toMatchObject({ errorName: 'Cancelled' });
  });

  it('is told to a session that the tab reaches later, and to a tab that has missed the outcome', async () => {
    const { world, rules, page, front, publish } = await start();
    rules.write = hang;
    const write = await publish('a');
    await world.wait(100);
    const link = () => {
      const far = page.session!.attach((all) => near.receive(all));
      const near: ReturnType<typeof front.attach> = front.attach((all) => far.receive(all));
      return near;
    };
    link().detach();
    const answer = write.cancel();
    await world.wait(100);
    const end = link();
    await world.until(() => page.sent.some(({ type }) => type === 'withdraw'));
    end.detach();
    await world.wait(1000);
    page.crash();
    await page.lead();
    expect(await world.result(answer)).toBe(true);
  });

  it('waits for the outcome with a server that cannot withdraw', async () => {
    const { world, rules, page, publish, stored, shown } = await start({}, ['withdraws']);
    rules.write = down;
    const write = await publish('a');
    await world.wait(100);
    const answer = write.cancel();
    await world.until(() => shown().length === 0);
    rules.write = () => true;
    expect([await world.result(answer), shown(), await stored()]).toEqual([false, ['a'], ['a']]);
    expect(page.sent.map(({ type }) => type)).not.toContain('withdraw');
  });

  it.each([true, false])(
    'withdraws a call unless a database may have it (%s)',
    async (isInTime) => {
      let isDown = true;
      const runOutside: Mutation['runOutside'] = async () => {
        if (isDown) await down();
        return { relayed: { result: '1' } };
      };
      const world = await startBoard(
        boardApp([isInTime ? add.onServer(hang as never) : { ...add, runOutside }]),
      );
      const page = new ClientPage(world, 'ann');
      const room = page.front().room(name);
      const rows = watched(room.rows(cards));
      await page.lead();
      const call = await world.result(room.mutate(add, 'a'));
      await world.wait(1000);
      expect(rows().rows.size).toBe(1);
      const answer = call.cancel();
      await world.wait(1000);
      expect(rows().rows.size).toBe(0);
      isDown = false;
      expect(await world.result(answer)).toBe(isInTime);
    },
  );
});
