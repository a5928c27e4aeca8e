/** Tests the questions of the command and the console to room servers. */
import { readTopic, type Bus } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { RoomOperator, controlTopicOf, listApps } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';
import type { RoomsWorld } from './rooms-world.ts';

const CONTROL = controlTopicOf('app');
const room = 'team/1';

async function start(servers: number) {
  const test = await startTestWorld({ servers });
  const { world, bus } = test;
  const roomOf = (name: string) => world.servers.find((it) => it.isReady)!.server!.room(name);
  const say = (name: string, value: unknown) => roomOf(name).publish(messages, { value });
  return { ...test, roomOf, say, operator: new RoomOperator(bus.cluster, 'app') };
}

async function controlRecords(bus: Bus): Promise<(readonly [key: string, value: string])[]> {
  const range = { topic: CONTROL, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  const all: (readonly [string, string])[] = [];
  for await (const records of readTopic(bus.cluster, range))
    for (const { key, value } of records) all.push([utf8Decode(key!), utf8Decode(value!)]);
  return all;
}

/** Writes questions by hand. */
function byHand(world: RoomsWorld, bus: Bus) {
  const send = (text: string) =>
    world.result(
      bus.producer.send(CONTROL, { key: utf8Encode('question'), value: utf8Encode(text) }),
    );
  const answersTo = async (id: string) => {
    await world.wait(2000);
    return (await world.result(controlRecords(bus)))
      .flatMap(([key, value]) => (key === 'answer' ? JSON.parse(value) : []))
      .filter((answer) => answer.id === id);
  };
  const ask = async (id: string, question: object) => {
    await send(JSON.stringify({ ...question, id }));
    return answersTo(id);
  };
  return { send, answersTo, ask };
}

describe('an operator', () => {
  it('lists each room once, in pages, whichever server answers first', async () => {
    const { world, bus, operator, roomOf, say } = await start(2);
    expect(await world.result(listApps(bus.cluster))).toEqual(['app']);
    const names = numbers(260).map((number) => `team/${number}`);
    const task = (name: string) => roomOf(name).publish(tasks, { key: 'a', value: {} });
    const writes = [...names.slice(0, 230).map((it) => say(it, 1)), ...names.slice(220).map(task)];
    await world.result(Promise.all([...writes, say('team/225', 2)]));
    await world.result(bus.send(messages, { key: 'x'.repeat(300), value: 'of no room' }));
    const all = await world.result(operator.list({ count: 1000 }));
    expect(all.next).toBeUndefined();
    expect(all.rooms.map((it) => it.room).toSorted()).toEqual(names.toSorted());
    expect(all.rooms.find((it) => it.room === 'team/225')).toMatchObject({
      online: 0,
      topics: [
        { topic: 'messages', count: 2, lastTimestampMs: expect.any(Number) },
        { topic: 'tasks', count: 1 },
      ],
    });
    const paged: string[] = [];
    let after: string | undefined;
    do {
      const page = await world.result(operator.list({ count: 7, topic: 'tasks', after }));
      paged.push(...page.rooms.map((it) => it.room));
      after = page.next;
    } while (after !== undefined);
    expect(paged.toSorted()).toEqual(names.slice(220).toSorted());

    const { next } = await world.result(operator.list({ count: 7 }));
    for (const server of world.servers) server.kill();
    world.servers[0]!.start();
    await expect(world.result(operator.list({ count: 7, after: next }))).rejects.toThrow(
      'begin the list again',
    );
  });

  it('sees the members of all servers, as many as fit into an answer', async () => {
    const { world, operator } = await start(2);
    const state = JSON.stringify('x'.repeat(1000));
    for (const number of numbers(140)) {
      const page = await WirePage.open(world, `u${number}`, { server: number % 2 });
      const name = number < 3 ? `team/alone${number}` : room;
      page.send({ type: 'join', room: name });
      page.send({ type: 'presence', room: name, state });
    }
    await world.wait(500);
    const { online, members } = await world.result(operator.describe(room));
    expect([online, members[0]!.state]).toEqual([137, state]);
    expect(members.length).toBeLessThan(online);
    const first = await world.result(operator.list({ isOnline: true, count: 2 }));
    const rest = await world.result(operator.list({ isOnline: true, count: 9, after: first.next }));
    expect([...first.rooms, ...rest.rooms].map((it) => [it.room, it.online])).toEqual([
      [room, 137],
      ...numbers(3).map((number) => [`team/alone${number}`, 1]),
    ]);
  });

  it('reads records itself, in pages, so that the control topic never has them', async () => {
    const { world, bus, operator, roomOf, say } = await start(1);
    await world.result(
      Promise.all(numbers(1500).map((n) => say(n % 5 === 0 ? 'team/2' : room, `secret ${n}`))),
    );
    for (const [key, value] of [
      ['a', 1],
      ['b', 2],
      ['c', 3],
      ['a', 4],
      ['b', null],
    ] as const)
      await world.result(roomOf(room).publish(tasks, { key, value, author: 'ann' }));
    const last = await world.result(operator.records(room, 'messages', { count: 1100 }));
    const rest = await world.result(
      operator.records(room, 'messages', { count: 1100, before: last.older }),
    );
    expect([last.records.length, rest.older]).toEqual([1100, undefined]);
    expect([...rest.records, ...last.records].map(({ value }) => utf8Decode(value!))).toEqual(
      numbers(1500).flatMap((n) => (n % 5 === 0 ? [] : `"secret ${n}"`)),
    );
    const rows = await world.result(operator.records(room, 'tasks', { count: 9 }));
    expect(rows.records.map(({ key, author, headers }) => [key, author, headers])).toEqual([
      ['c', 'ann', []],
      ['a', 'ann', []],
    ]);
    expect(String(await world.result(controlRecords(bus)))).not.toContain('secret');
  });

  it('sees events as they are now, and can tell that one was edited', async () => {
    const { world, bus, operator, roomOf, say } = await start(1);
    const [edited, removed] = await world.result(Promise.all([1, 2, 3].map((it) => say(room, it))));
    await world.result(roomOf(room).publish(messages, { value: 4, author: 'ann' }));
    await world.result(roomOf(room).remove(messages, removed!));
    await world.result(world.servers[0]!.server!.eraseAuthor('ann'));
    const before = await world.result(operator.describe(room));
    for (const value of ['draft', 'secret'])
      await world.result(roomOf(room).edit(messages, edited!, value));
    const { records } = await world.result(operator.records(room, 'messages', { count: 9 }));
    expect(records.map((it) => [it.offset, utf8Decode(it.value!), 'edit' in it])).toEqual([
      [edited!.offset, '"secret"', true],
      [edited!.offset + 2, '3', false],
    ]);
    expect(before.topics).toMatchObject([{ count: 2 }]);
    expect((await world.result(operator.describe(room))).revisions).not.toEqual(before.revisions);
    expect(String(await world.result(controlRecords(bus)))).not.toContain('secret');
  });

  it('lets one server delete a room once, and never after its ticket has ended', async () => {
    const { world, bus, operator, roomOf, say } = await start(2);
    const { send, answersTo, ask } = byHand(world, bus);
    const count = async () => (await world.result(roomOf(room).read(messages))).length;
    await world.result(say(room, 'old'));
    expect(await world.result(operator.delete(room))).toEqual({ isErased: true });
    expect(await count()).toBe(0);
    await world.result(say(room, 'new'));
    const [, deletion] = (await world.result(controlRecords(bus))).find(([, value]) =>
      value.includes('"delete"'),
    )!;
    await send(deletion);
    expect(await answersTo(JSON.parse(deletion).id)).toHaveLength(1);
    await world.wait(31_000);
    await world.result(operator.recheck({}));
    await send(deletion);

    const [{ result }] = await ask('call', { type: 'call' });
    for (const { process } of world.servers) world.scheduler.pause(process!);
    await send(JSON.stringify({ ...result, topics: [], id: 'frozen', type: 'delete', room }));
    await world.wait(31_000);
    for (const { process } of world.servers) world.scheduler.resume(process!);
    expect(await answersTo('frozen')).toMatchObject([{ error: expect.stringContaining('late') }]);

    for (const server of world.servers) server.kill();
    await expect(world.result(operator.delete(room))).rejects.toThrow(
      'no room server of the app app has answered within 10 s',
    );
    await send(deletion);
    for (const server of world.servers) server.start();
    await world.wait(5000);
    expect(await count()).toBe(1);
  });

  it('ends a right on all servers', async () => {
    const { world, rules, operator } = await start(2);
    const pages = [
      await WirePage.open(world, 'ann'),
      await WirePage.open(world, 'ann', { server: 1 }),
    ];
    for (const page of pages) await page.follow(room, 'messages');
    rules.banned.add(`ann ${room}`);
    await world.result(operator.recheck({ user: 'ann' }));
    expect(pages.map((page) => page.all('denied').length)).toEqual([1, 1]);
  });

  it('gets an error for a wrong question, and the server goes on', async () => {
    const { world, bus, operator } = await start(1);
    const { send, ask } = byHand(world, bus);
    for (const text of ['', 'null', '{"id":1}', `{"id":"long","type":"call"${' '.repeat(9000)}}`])
      await send(text);
    const [{ result }] = await ask('call', { type: 'call' });
    const to = { server: result.server, ticket: result.ticket };
    const wrong = [
      [{ type: 'rename' }, 'does not know this question'],
      [{ type: 'delete' }, 'the name of a room'],
      [{ type: 'delete', room, ticket: 1e15 }, 'too late'],
      [{ type: 'recheck', user: 7 }, '`user` must be a string'],
      [{ type: 'list', count: 1e6 }, 'from 1 to 200'],
      [{ type: 'list', count: 1, after: '9/' }, 'an earlier list'],
      [{ type: 'offsets', room, topic: CONTROL, count: 1 }, 'the app has no topic'],
    ] as const;
    for (const [number, [question, error]] of wrong.entries())
      expect(await ask(`wrong ${number}`, { ...to, ...question })).toEqual([
        { id: `wrong ${number}`, error: expect.stringContaining(error) },
      ]);
    const rechecks = numbers(20).map((n) =>
      JSON.stringify({ ...to, type: 'recheck', id: `r${n}` }),
    );
    await world.result(
      Promise.all(
        rechecks.map((text) =>
          bus.producer.send(CONTROL, { key: utf8Encode('question'), value: utf8Encode(text) }),
        ),
      ),
    );
    await world.wait(2000);
    const all = String(await world.result(controlRecords(bus)));
    expect(all.match(/is busy/g)).toHaveLength(12);
    expect(await world.result(operator.describe(room))).toMatchObject({ topics: [], online: 0 });
  });
});
