/** Tests what a room server sends to pages that read. */
import { EMPTY_DIGEST, toggleRow } from '@odradek/rooms/records';
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';

describe('a page that reads a room', () => {
  it('gets the last records, older pages and new records, and nothing of other rooms', async () => {
    const { world, bus } = await startTestWorld();
    await world.result(
      Promise.all(
        numbers(3000).map((n) => bus.send(messages, { key: `team/${n % 100}`, value: n })),
      ),
    );
    const ofRoom = numbers(30).map((n) => 100 * n + 1);
    world.servers[0]!.kill();
    world.servers[0]!.start();
    const page = await WirePage.open(world, 'ann');
    const id = await page.follow(ROOM, 'messages', { last: 20 });
    expect(page.values(id)).toEqual(ofRoom.slice(10));
    expect(page.all('live')).toEqual([{ type: 'live', id, hasOlder: true }]);

    const older = page.request({
      type: 'older',
      room: ROOM,
      topic: 'messages',
      before: page.records(id)[0]!.offset,
      count: 10,
    });
    await world.until(() => page.all('done').length > 0);
    expect(page.values(older)).toEqual(ofRoom.slice(0, 10));
    expect(page.all('done')).toEqual([{ type: 'done', id: older, hasOlder: false }]);

    const bytes = page.receivedBytes;
    await world.result(
      Promise.all(numbers(99, 2).map((n) => bus.send(messages, { key: `team/${n}`, value: n }))),
    );
    await world.wait(1000);
    expect(page.receivedBytes).toBe(bytes);
    await world.result(
      bus.send(messages, { key: ROOM, value: 'new', headers: { 'odradek.author': 'robot' } }),
    );
    await world.until(() => page.records(id).length === 21);
    expect(page.records(id)[20]).toMatchObject({ value: 'new', author: 'robot', key: null });
  });

  it('continues at its position on another server, also if that server is behind', async () => {
    const { world } = await startTestWorld({ servers: 2 });
    const room = world.servers[0]!.server!.room(ROOM);
    const first = await WirePage.open(world, 'ann');
    const second = await WirePage.open(world, 'ann', { server: 1 });
    world.network.link('b1', 's2').latencyMs = 300;
    const id = await first.follow(ROOM, 'messages');
    for (const value of numbers(3)) await world.result(room.publish(messages, { value }));
    await world.until(() => first.records(id).length === 3);
    const resumed = await second.follow(ROOM, 'messages', { after: first.records(id)[2]! });
    await world.result(room.publish(messages, { value: 3 }));
    await world.until(() => second.records(resumed).length > 0);
    expect([second.values(resumed), second.all('reset')]).toEqual([[3], []]);
  });

  it('is reset if it has missed more than its window, or names a record that the server lacks', async () => {
    const { world } = await startTestWorld();
    const room = world.servers[0]!.server!.room(ROOM);
    await world.result(Promise.all(numbers(10).map((value) => room.publish(messages, { value }))));
    const page = await WirePage.open(world, 'ann');
    const after = page.records(await page.follow(ROOM, 'messages'))[4]!;
    expect(page.values(await page.follow(ROOM, 'messages', { after, last: 5 }))).toEqual([
      5, 6, 7, 8, 9,
    ]);
    expect(page.all('reset')).toEqual([]);
    expect(page.values(await page.follow(ROOM, 'messages', { after, last: 2 }))).toEqual([8, 9]);
    for (const other of [
      { ...after, timestampMs: 5 },
      { ...after, offset: 500 },
    ])
      expect(page.values(await page.follow(ROOM, 'messages', { after: other }))).toEqual(
        numbers(10),
      );
    expect(page.all('reset').map(({ cause }) => cause)).toEqual(['behind', 'changed', 'changed']);
  });

  it('falls behind by itself when it is slow, and catches up from the log', async () => {
    const { world, bus } = await startTestWorld();
    const [slow, fast] = [await WirePage.open(world, 'ann'), await WirePage.open(world, 'bob')];
    const [slowId, fastId] = [
      await slow.follow(ROOM, 'messages'),
      await fast.follow(ROOM, 'messages'),
    ];
    slow.connection.pause();
    const pad = 'x'.repeat(4000);
    for (const round of numbers(15))
      await world.result(
        Promise.all(
          numbers(100, 100 * round).map((n) => bus.send(messages, { key: ROOM, value: [n, pad] })),
        ),
      );
    await world.until(() => fast.records(fastId).length === 1500);
    // What the server has handed to the connection arrives although the log cannot be read.
    const mend = world.network.cut([['b1', 's1']]);
    slow.connection.resume();
    await world.wait(1000);
    expect(slow.records(slowId).length).toBeLessThan(1000);
    mend();
    await world.until(() => slow.records(slowId).length >= 1500);
    expect(slow.values(slowId).map((value) => (value as number[])[0])).toEqual(numbers(1500));
  });

  it('gets the rows that exist, and later the changes with a digest of all rows', async () => {
    const { world } = await startTestWorld();
    const room = world.servers[0]!.server!.room(ROOM);
    const put = (key: string, value: unknown) => world.result(room.publish(tasks, { key, value }));
    for (const [key, value] of [
      ['a', 1],
      ['b', 1],
      ['c', 1],
      ['a', 2],
      ['c', null],
    ] as const)
      await put(key, value);
    const page = await WirePage.open(world, 'ann');
    const first = [...page.records(await page.follow(ROOM, 'tasks'))];
    expect(first.map(({ key, value }) => [key, value])).toEqual([
      ['b', 1],
      ['a', 2],
    ]);
    await put('b', null);
    const later = page.records(await page.follow(ROOM, 'tasks', { after: first[1]! }));
    expect(later.map(({ key, value }) => [key, value])).toEqual([
      ['c', null],
      ['b', null],
    ]);
    expect(page.all('live')[1]!.digest).toBe(
      toggleRow(EMPTY_DIGEST, first[1]!.offset, first[1]!.timestampMs),
    );
  });

  it('counts the unread events of others, with one read marker for all devices', async () => {
    const { world } = await startTestWorld({ servers: 2 });
    const room = world.servers[0]!.server!.room(ROOM);
    const say = (author: string) =>
      world.result(room.publish(messages, { value: 'x'.repeat(1000), author }));
    const [first] = [await say('bob'), await say('ann'), await say('bob')];
    const devices = [
      await WirePage.open(world, 'ann'),
      await WirePage.open(world, 'ann', { server: 1 }),
    ];
    const [id] = devices.map((page) => {
      page.send({ type: 'join', room: ROOM });
      return page.request({ type: 'count', room: ROOM, topic: 'messages' });
    });
    const allCount = (count: number) =>
      world.until(() => devices.every((page) => page.all('unread').at(-1)?.count === count));
    await allCount(2);
    await say('bob');
    await allCount(3);
    devices[0]!.send({ type: 'read', id: id!, offset: first!.offset });
    await allCount(2);
    devices[0]!.send({ type: 'read', id: id!, offset: 1e9 });
    await allCount(0);
    await say('bob');
    await allCount(1);
    expect(devices[1]!.receivedBytes).toBeLessThan(1000);
  });

  it('loses the records of a deleted room, at once or when it returns', async () => {
    const { world } = await startTestWorld();
    const server = world.servers[0]!.server!;
    for (const name of [ROOM, 'team/2']) {
      await world.result(server.room(name).publish(messages, { value: 1 }));
      await world.result(server.room(name).publish(tasks, { key: 'a', value: 1 }));
    }
    const page = await WirePage.open(world, 'ann');
    const ids = [await page.follow(ROOM, 'messages'), await page.follow(ROOM, 'tasks')];
    const after = page.records(ids[0]!)[0]!;
    expect(await world.result(server.room(ROOM).delete())).toEqual({ isErased: true });
    await world.until(() => page.all('live').length === 4);
    expect(ids.map((id) => page.records(id))).toEqual([[], []]);
    page.request({ type: 'check', room: ROOM, topic: 'messages', after });
    expect(page.records(await page.follow(ROOM, 'messages', { after }))).toEqual([]);
    expect(page.all('reset').map(({ cause }) => cause)).toEqual(['deleted', 'deleted', 'deleted']);
    expect(page.all('checked')).toMatchObject([{ verdict: 'deleted' }]);
    for (const topic of ['messages', 'tasks'])
      expect((await world.result(server.listRooms(topic))).rooms).toMatchObject([
        { room: 'team/2', count: 1 },
      ]);
  });

  it('is reset when the cluster has lost its records', async () => {
    const { world, bus } = await startTestWorld();
    const room = world.servers[0]!.server!.room(ROOM);
    await world.result(room.publish(messages, { value: 'old' }));
    const page = await WirePage.open(world, 'ann');
    const after = page.records(await page.follow(ROOM, 'messages'))[0]!;
    await world.result(bus.admin.deleteTopic('messages'));
    await world.result(bus.admin.createTopic({ name: 'messages', partitions: 2 }));
    await world.until(() => page.isClosed);
    await world.result(room.publish(messages, { value: 'new' }));
    const again = await WirePage.open(world, 'ann');
    expect(again.values(await again.follow(ROOM, 'messages', { after }))).toEqual(['new']);
    expect(again.all('reset')).toHaveLength(1);
  });

  it('finds its room after partitions were added, and gets no record from a wrong partition', async () => {
    const { world, bus } = await startTestWorld();
    const rooms = numbers(10).map((n) => `team/${n}`);
    const sent = await world.result(
      Promise.all(rooms.map((key) => bus.send(messages, { key, value: 1 }))),
    );
    await world.result(
      bus.send(messages, { key: ROOM, value: 'astray', partition: 1 - sent[1]!.partition }),
    );
    await world.result(bus.admin.createPartitions('messages', 7));
    world.servers[0]!.kill();
    world.servers[0]!.store.lose();
    world.servers[0]!.start();
    const page = await WirePage.open(world, 'ann');
    for (const room of rooms) {
      await page.answer(page.write(room, 'messages', 2));
      expect(page.values(await page.follow(room, 'messages'))).toEqual([1, 2]);
    }
    const log = world.trace
      .lastLines('s1')
      .map(({ text }) => text)
      .join('\n');
    expect(log).toMatch(/number of partitions has changed/);
    expect(log).toMatch(/not in the partition of its room/);
  });
});

describe('a room server', () => {
  it('writes nothing while its pages are idle', async () => {
    const { world, bus } = await startTestWorld();
    const page = await WirePage.open(world, 'ann');
    await page.follow(ROOM, 'messages');
    const ends = () => world.result(bus.admin.listOffsets('odradek.rooms.app.control', 'latest'));
    const [before, count] = [await ends(), page.messages.length];
    await world.wait(600_000);
    expect(await ends()).toEqual(before);
    expect(new Set(page.messages.slice(count).map(({ type }) => type))).toEqual(new Set(['ping']));
  });

  it('does not start on a topic that would compact the events of a room into one', async () => {
    const { world, bus } = await startTestWorld();
    const [node] = world.servers;
    await world.result(node!.server!.close());
    node!.kill();
    await world.result(
      bus.admin.alterConfig({ topic: 'messages' }, { 'cleanup.policy': 'compact' }),
    );
    node!.start();
    await world.until(() => node!.failure !== undefined);
    expect(String(node!.failure)).toMatch(/messages is compacted/);
  });
});

describe('heartbeats', () => {
  it('are spread in time for pages that have connected together, and left out for a busy page', async () => {
    const { world } = await startTestWorld();
    const pages: WirePage[] = [];
    for (const n of numbers(40)) pages.push(await WirePage.open(world, `user${n}`));
    const busy = pages.pop()!;
    const pinged: number[] = [];
    for (const n of numbers(15)) {
      await busy.answer(busy.write(ROOM, 'messages', n));
      await world.wait(2000);
      pinged.push(pages.filter((page) => page.all('ping').length > 0).length);
    }
    expect(Math.max(...pinged.map((count, at) => count - (pinged[at - 1] ?? 0)))).toBeLessThan(20);
    expect([pinged.at(-1), busy.all('ping')]).toEqual([39, []]);
  });
});
