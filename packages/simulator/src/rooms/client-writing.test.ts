/** Tests the outbox and the connection of the rooms client, against a real server in virtual time. */
import { refuse } from '@odradek/rooms/app';
import type { RefusedWrite, TimelineSnapshot } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';

const name = 'team/1';

async function start(options?: Parameters<typeof startTestWorld>[0]) {
  const { world, rules } = await startTestWorld(options);
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  await world.until(() => front.getSnapshot().connection === 'online');
  const onServer = async (room = name): Promise<unknown[]> => {
    const records = world.servers[0]!.server!.room(room).read(messages, { last: 1000 });
    return (await world.result(records)).map(({ value }) => value);
  };
  return { world, rules, page, front, room: front.room(name), onServer };
}

const valuesOf = ({ messages: all }: TimelineSnapshot<unknown>): unknown[] =>
  all.map(({ value }) => value);

describe('a write', () => {
  it('is shown from the moment that it is stored, once and under one id', async () => {
    const { world, page, room } = await start();
    const chat = watched(room.timeline(messages));
    const write = await world.result(room.publish(messages, { value: 'a' }));
    expect(chat().messages).toMatchObject([{ id: write.id, author: 'ann', isPending: true }]);
    const first = chat.all.length;
    expect(await world.result(write.settled())).toMatchObject({ state: 'sent' });
    await world.wait(30_000);
    expect(chat().messages).toMatchObject([{ isPending: false }]);
    for (const snapshot of chat.all.slice(first))
      expect(snapshot.messages.map(({ id }) => id)).toEqual([write.id]);
    expect(page.sent.find(({ type }) => type === 'write')).not.toHaveProperty('isRepeated');
  });

  it('arrives once and in order, whenever the session crashes, and is never hidden', async () => {
    const { world, page, front, room, onServer } = await start();
    const chat = watched(room.timeline(messages, { last: Infinity }));
    for (const round of numbers(25)) {
      void room.publish(messages, { value: 2 * round });
      await world.wait(round);
      page.crash();
      await world.result(room.publish(messages, { value: 2 * round + 1 }));
      expect(valuesOf(chat())).toEqual(numbers(2 * round + 2));
      await page.lead();
      await world.wait(3 * round);
    }
    await world.result(front.flush());
    expect(await onServer()).toEqual(numbers(50));
    const lengths = chat.all.map((snapshot) => snapshot.messages.length);
    expect(lengths).toEqual(lengths.toSorted((one, other) => one - other));
    for (const it of chat.all) expect(valuesOf(it)).toEqual(numbers(it.messages.length));
  });

  it('is rolled back when it is refused, and is kept until it is resent or discarded', async () => {
    const { world, rules, page, front, room, onServer } = await start();
    rules.write = () => refuse('not now');
    const chat = watched(room.timeline(messages));
    const shownThen: unknown[] = [];
    room.onRefused(({ value }) => shownThen.push(valuesOf(chat()).includes(value)));
    for (const value of ['a', 'b']) void room.publish(messages, { value });
    await world.until(() => shownThen.length === 2);
    expect(shownThen).toEqual([false, false]);

    page.crash();
    await page.lead();
    const refused: RefusedWrite[] = [];
    page.front().onRefused((write) => refused.push(write));
    await world.until(() => refused.length === 2);
    expect(refused[0]).toMatchObject({ room: name, value: 'a', reason: 'not now' });
    rules.write = () => true;
    await world.result(refused[0]!.discard());
    await world.result((await world.result(refused[1]!.resend())).settled());
    await expect(world.result(refused[1]!.resend())).rejects.toThrow(RangeError);
    expect(await onServer()).toEqual(['b']);
    expect(front.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
    expect(await front.outbox.unsent()).toEqual({ pending: 0, refused: 0 });
    expect([shownThen.length, page.errors]).toEqual([2, []]);
  });

  it('is refused without being sent if it is too large, and reported if nobody listens', async () => {
    const { world, page, room } = await start({ limits: { recordBytes: 100 } });
    const write = await world.result(room.publish(messages, { value: 'x'.repeat(100_000) }));
    expect(await world.result(write.settled())).toMatchObject({ errorName: 'RecordTooLarge' });
    await world.wait(10);
    expect(page.errors).toMatchObject([{ errorName: 'RecordTooLarge' }]);
    expect(page.sent.filter(({ type }) => type === 'write')).toEqual([]);
  });

  it('is rejected when the outbox or the storage is full, and nothing else is lost', async () => {
    const { world, page, onServer } = await start();
    const front = page.front({ maxPending: 2 });
    const publish = (value: string) => world.result(front.room(name).publish(messages, { value }));
    page.setOffline(true);
    await publish('a');
    page.storageError = new Error('no quota');
    await expect(publish('b')).rejects.toMatchObject({ errorName: 'StorageFailed' });
    page.storageError = undefined;
    await publish('c');
    await expect(publish('d')).rejects.toMatchObject({ name: 'OutboxFull' });
    page.storageError = new Error('no quota');
    page.setOffline(false);
    await world.until(() => /no quota/.test(front.getSnapshot().storageProblem ?? ''));
    page.storageError = undefined;
    await world.result(front.flush());
    expect(await onServer()).toEqual(['a', 'c']);
    await world.until(() => front.getSnapshot().storageProblem === undefined);
  });

  it('does not wait for the thousands of another room whose rule fails', async () => {
    const { world, rules, page, front, room } = await start();
    rules.write = (_, write) => (write.room === name ? Promise.reject(new Error('down')) : true);
    const status = watched(room);
    await world.result(
      Promise.all(numbers(2000).map((value) => room.publish(messages, { value }))),
    );
    const other = await world.result(front.room('team/2').publish(messages, { value: 0 }));
    expect(await world.result(other.settled())).toMatchObject({ state: 'sent' });
    await world.until(() => /RuleFailed/.test(status().reason ?? ''));
    expect(front.getSnapshot().pending).toBe(2000);
    expect(page.dialedAtMs).toHaveLength(1);
  });

  it('changes only its fields, over the newest row', async () => {
    const { world, rules, front, room } = await start();
    const rows = room.rows<Record<string, number>>(tasks as never);
    const changes: (readonly string[])[] = [];
    rows.onChange((keys) => changes.push(keys));
    for (const key of ['a', 'b']) void room.publish(tasks, { key, value: { x: 1, y: 1, z: 1 } });
    await world.result(front.flush());
    rules.write = () => Promise.reject(new Error('later'));
    await world.result(room.update(tasks, 'a', { x: 2, z: undefined }));
    changes.length = 0;
    const server = world.servers[0]!.server!.room(name);
    void server.publish(tasks, { key: 'a', value: { x: 1, y: 3, z: 1 } });
    await world.until(() => rows.get('a')!.value.y === 3);
    expect(rows.get('a')).toMatchObject({ isPending: true });
    expect(rows.get('a')!.value).toEqual({ x: 2, y: 3 });
    rules.write = () => true;
    await world.until(() => !rows.get('a')!.isPending);
    expect(rows.getSnapshot().rows.get('a')!.value).toEqual({ x: 2, y: 3 });
    expect(new Set(changes.flat())).toEqual(new Set(['a']));
  });

  it('is never sent as another user', async () => {
    const { world, page, front, room, onServer } = await start();
    page.setOffline(true);
    await world.result(room.publish(messages, { value: 'a' }));
    page.user = 'bob';
    page.setOffline(false);
    await world.until(() => /OtherUser/.test(front.getSnapshot().stalled ?? ''));
    const dials = page.dialedAtMs.length;
    await world.wait(120_000);
    expect([await onServer(), page.dialedAtMs.length]).toEqual([[], dials]);
    page.user = 'ann';
    front.resume();
    await world.result(front.flush());
    expect(await onServer()).toEqual(['a']);
  });
});

describe('the connection', () => {
  it('carries only heartbeats while nothing happens', async () => {
    const { world, page, room } = await start();
    for (const store of [room.timeline(messages), room.rows(tasks), room.unread(messages)])
      store.subscribe(() => {});
    await world.wait(1000);
    page.sent.length = 0;
    await world.wait(600_000);
    expect(page.sent.filter(({ type }) => type !== 'pong')).toEqual([]);
    expect(page.dialedAtMs).toHaveLength(1);
  });

  it('is given up soon when it goes silent while a write waits', async () => {
    const { world, page, front, room } = await start();
    world.network.cut([[page.machine, 's1']]);
    void room.publish(messages, { value: 'a' });
    await world.until(() => front.getSnapshot().connection === 'offline', 10_000);
  });

  it('is opened again at different times by different pages, and ever less often', async () => {
    const { world } = await startTestWorld();
    const pages = numbers(10).map((index) => new ClientPage(world, `u${index}`));
    for (const page of pages) await page.lead();
    await world.wait(20_000);
    world.servers[0]!.kill();
    await world.wait(300_000);
    const firsts = pages.map(({ dialedAtMs }) => dialedAtMs[1]!);
    expect(Math.max(...firsts) - Math.min(...firsts)).toBeGreaterThan(300);
    for (const { dialedAtMs } of pages) expect(dialedAtMs.length).toBeLessThan(45);
  });

  it('tells that the login is rejected, and goes on when it is accepted', async () => {
    const { world, rules, page, front } = await start();
    rules.banned.add('ann');
    await world.result(world.servers[0]!.server!.recheck({ user: 'ann' }));
    await world.until(() => front.getSnapshot().unauthenticated !== undefined);
    rules.banned.clear();
    await world.until(() => front.getSnapshot().connection === 'online', 31_000);
    expect([front.getSnapshot().unauthenticated, page.errors]).toEqual([undefined, []]);
  });

  it('is not taken back by a session that another one has replaced', async () => {
    const { world, page, front } = await start();
    await page.lead();
    await world.wait(120_000);
    expect([front.getSnapshot().connection, page.dialedAtMs.length]).toEqual(['online', 2]);
  });
});
