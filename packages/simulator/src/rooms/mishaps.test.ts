/** Tests the room server when topics are deleted under it, and when things meet that rarely do. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';

import { defineApp } from '@odradek/rooms/app';
import { partitionOfRoom } from '@odradek/rooms/records';
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';
const STATE = 'odradek.rooms.app.state';
const CONTROL = 'odradek.rooms.app.control';

describe('the control topic', () => {
  it('is created again after it was deleted', async () => {
    // With peers a gap in this topic ends the connection, and this page does not connect again.
    const { world, bus } = await startTestWorld({ sharesPartitions: false });
    const page = await WirePage.open(world, 'ann');
    await world.result(bus.admin.deleteTopic(CONTROL));
    await world.wait(1000);
    expect(await page.answer(page.write(ROOM, 'messages', 1))).toMatchObject({ type: 'written' });
  });

  it('hides no recheck from a server that was cut off while the topic began again', async () => {
    // With peers a gap in this topic ends the connections, and these pages do not connect again.
    const { world, rules, bus } = await startTestWorld({ servers: 2, sharesPartitions: false });
    const server = world.servers[0]!.server!;
    const [ann, bob] = [
      await WirePage.open(world, 'ann', { server: 1 }),
      await WirePage.open(world, 'bob', { server: 1 }),
    ];
    const [annId, bobId] = [await ann.follow(ROOM, 'messages'), await bob.follow(ROOM, 'messages')];
    const mend = world.network.cut([
      ['b1', 's2'],
      ['s2', 'b1'],
    ]);
    await world.result(bus.admin.deleteTopic(CONTROL));
    await world.result(bus.admin.createTopic({ name: CONTROL, partitions: 1 }));
    rules.banned.add(`ann ${ROOM}`);
    await world.result(server.recheck({ user: 'ann' }));
    for (const n of numbers(40)) await world.result(server.recheck({ user: `other${n}` }));
    await world.result(server.room(ROOM).publish(messages, { value: 'after' }));
    mend();
    await world.until(() => bob.records(bobId).length === 1);
    await world.wait(1000);
    expect(ann.values(annId)).toEqual([]);
  });

  it('takes any number of rechecks with long names', async () => {
    const { world } = await startTestWorld();
    const name = '語'.repeat(250);
    const all = numbers(1000).map((n) =>
      world.servers[0]!.server!.recheck({ user: name + n, room: name }),
    );
    await expect(world.result(Promise.all(all))).resolves.toHaveLength(1000);
  });
});

describe('a server that is cut off together with a former leader', () => {
  it('does not tell a page from another server that its records are lost', async () => {
    const { world, bus } = await startTestWorld({ brokers: 3, servers: 2 });
    const room = world.servers[0]!.server!.room(ROOM);
    await world.result(room.publish(messages, { value: 'before' }));
    const { partitions } = await world.result(bus.admin.describeTopic('messages'));
    const { leaderId } = partitions[partitionOfRoom(ROOM, partitions.length)]!;
    const leader = `b${leaderId}`;
    const frozen = world.brokers.find(({ machine }) => machine === leader)!;
    frozen.pause();
    const others = ['b1', 'b2', 'b3', 's1'].filter((machine) => machine !== leader);
    const mend = world.network.cut(
      [leader, 's2'].flatMap((inside) =>
        others.flatMap((outside) => [[inside, outside] as const, [outside, inside] as const]),
      ),
    );
    await world.result(room.publish(messages, { value: 'during' }));
    const first = await WirePage.open(world, 'ann');
    const after = first.records(await first.follow(ROOM, 'messages')).at(-1)!;
    const second = await WirePage.open(world, 'ann', { server: 1 });
    frozen.resume();
    second.send({ type: 'join', room: ROOM });
    const id = second.request({ type: 'follow', room: ROOM, topic: 'messages', after });
    await world.wait(2000);
    mend();
    await world.result(room.publish(messages, { value: 'after' }));
    await world.until(() => second.records(id).length > 0);
    expect([second.all('reset'), second.values(id)]).toEqual([[], ['after']]);
  });
});

describe('a topic that is created again', () => {
  it('has unread events in front of the old read markers, and takes new markers', async () => {
    const { world, bus } = await startTestWorld();
    const room = world.servers[0]!.server!.room(ROOM);
    const countsAround = async (events: number, offset: number): Promise<unknown[]> => {
      for (const value of numbers(events)) await world.result(room.publish(messages, { value }));
      const page = await WirePage.open(world, 'ann');
      page.send({ type: 'join', room: ROOM });
      page.send({ type: 'count', id: 1, room: ROOM, topic: 'messages' });
      await world.wait(2000);
      page.send({ type: 'read', id: 1, offset });
      await world.wait(2000);
      return page.all('unread').map(({ count }) => count);
    };
    expect(await countsAround(5, 4)).toEqual([5, 0]);
    const { length: partitions } = await world.result(bus.admin.listOffsets('messages', 'latest'));
    await world.result(bus.admin.deleteTopic('messages'));
    await world.result(bus.admin.createTopic({ name: 'messages', partitions }));
    await world.wait(15_000);
    expect(await countsAround(3, 0)).toEqual([3, 2]);

    // The stored forms: that of 0.3.0, and one that names another topic.
    const key = utf8Encode(`${ROOM}|messages|ann`);
    const store = (headers: { key: string; value: Uint8Array }[]): Promise<unknown> =>
      world.result(bus.producer.send(STATE, { key, value: utf8Encode('1'), headers }));
    await store([]);
    await world.wait(2000);
    expect(await countsAround(0, 2)).toEqual([1, 0]);
    await store([{ key: 'topic', value: utf8Encode('another id') }]);
    await world.wait(2000);
    expect(await countsAround(0, 2)).toEqual([3, 0]);
  });

  it('with more partitions gets no write in a partition that other servers do not use for the room', async () => {
    // With peers the old server would pass some of the writes to the fresh one, which may store them.
    const { world, bus } = await startTestWorld({ servers: 2, sharesPartitions: false });
    const [old, fresh] = world.servers;
    fresh!.kill();
    await world.result(bus.admin.deleteTopic('messages'));
    await world.result(bus.admin.createTopic({ name: 'messages', partitions: 5 }));
    fresh!.start();
    await world.wait(15_000);
    const page = await WirePage.open(world, 'ann');
    const rooms = numbers(8).map((n) => `team/${n}`);
    const sequences = rooms.map((room) => page.write(room, 'messages', 1));
    await world.wait(10_000);
    expect(sequences.flatMap((sequence) => page.answerTo(sequence) ?? [])).toEqual([]);
    expect(page.all('delayed')).toHaveLength(8);
    expect(JSON.stringify(world.trace.lastLines(old!.machine, 50))).toContain('restart');
  });
});

describe('a repeated write', () => {
  it('is recognised if the id of its user begins like that of a server', async () => {
    const { world } = await startTestWorld();
    const first = await WirePage.open(world, '.ann', { writer: 'outbox' });
    const answer = await first.answer(first.write(ROOM, 'messages', 1, { sequence: 1 }));
    const second = await WirePage.open(world, '.ann', { writer: 'outbox' });
    second.write(ROOM, 'messages', 1, { sequence: 1, isRepeated: true });
    expect(await second.answer(1)).toEqual(answer);
  });

  it('costs a stranger as much if the page does not wait for the answer, and connects again later', async () => {
    const { world, bus } = await startTestWorld({ limits: { user: { recordsPerSecond: 2 } } });
    for (const round of numbers(8)) {
      const page = await WirePage.open(world, 'eve');
      for (const n of numbers(20))
        page.write(`no/${round}/${n}`, 'tasks', 1, { key: 't', isRepeated: true });
      await world.wait(100);
      page.connection.close();
      await world.wait(11_000);
    }
    const { offset } = await world.result(
      bus.producer.send('tasks', { key: new Uint8Array(1), value: null }),
    );
    expect(offset).toBeGreaterThan(0);
    expect(offset).toBeLessThanOrEqual(20);
  });
});

describe("the server's code", () => {
  it('with peers writes to one topic while another has filled the buffer', async () => {
    const { world } = await startTestWorld({ sharesPartitions: true });
    const server = world.servers[0]!.server!;
    const room = server.room(ROOM);
    const value = 'x'.repeat(1_000_000);
    const busy = numbers(70).map(() => room.publish(messages, { value }));
    const other = room.publish(tasks, { key: 'a', value: 1 });
    void Promise.allSettled([...busy, other]);
    await expect(world.result(busy.at(-1)!)).rejects.toMatchObject({ name: 'BufferFull' });
    expect(await world.result(other)).toEqual({ offset: 0 });
  });

  it('writes in the order of the calls, although a schema takes its time', async () => {
    let wait = (_: number): Promise<void> => Promise.resolve();
    const validate = (value: unknown) => wait(value === 0 ? 100 : 1).then(() => ({ value }));
    const slow = topic('slow', {
      value: { '~standard': { version: 1, vendor: 'test', validate } },
    });
    const app = defineApp({
      topics: [slow],
      authenticate: () => undefined,
      rooms: { news: { read: () => true } },
    });
    const { world } = await startTestWorld({ app });
    wait = (delayMs) => world.scheduler.sleep(delayMs);
    const written = numbers(3).map((value) =>
      world.servers[0]!.server!.room(ROOM).publish(slow, { value }),
    );
    expect(await world.result(Promise.all(written))).toEqual(
      numbers(3).map((offset) => ({ offset })),
    );
  });

  it('leaves a tombstone for each row that is written while its room is deleted', async () => {
    const { world, bus } = await startTestWorld();
    const room = world.servers[0]!.server!.room(ROOM);
    await world.result(room.publish(tasks, { key: 'first', value: 0 }));
    let isDeleting = true;
    const writing = (async () => {
      for (let n = 0; isDeleting; n++) await room.publish(tasks, { key: `t${n}`, value: n });
    })();
    await world.result(room.delete());
    isDeleting = false;
    await world.result(writing);
    const { offset: end } = await world.result(room.publish(tasks, { key: 'last', value: 0 }));
    const consumer = bus.newConsumer();
    await world.result(consumer.assign([{ topic: 'tasks', partition: 0 }]));
    consumer.seek({ topic: 'tasks', partition: 0 }, 0);
    const compacted = new Set<string>();
    for (let seen = -1; seen < end;)
      for (const { key, value, offset } of (await world.result(consumer.poll()))!.records) {
        if (value === null) compacted.delete(utf8Decode(key!));
        else compacted.add(utf8Decode(key!));
        seen = offset;
      }
    const rows = await world.result(room.read(tasks));
    expect([...compacted]).toEqual(rows.map(({ key }) => `${ROOM}|${key}`));
  });
});
