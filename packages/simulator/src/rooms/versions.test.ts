/** Tests several versions of an app on the same topics. */
import { Admin, Bus, topic } from '@odradek/client';
import { VERSION_HEADER } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/core';
import { defineApp, type AnyTopic, type App, type Write } from '@odradek/rooms/app';
import { RoomOperator } from '@odradek/rooms/operator';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { startClient } from '../workload/client-host.ts';
import { RoomsWorld } from './rooms-world.ts';

const ROOM = 'team/1';
const DAY_MS = 86_400_000;
const rows = { keep: 'latest', merge: 'fields' } as const;
const first = topic('cards', { ...rows, value: z.object({ column: z.string() }) });
const second = topic('cards', {
  ...rows,
  value: z.object({ status: z.string(), rank: z.number() }),
  version: 2,
  migrate: { 2: { rename: { column: 'status' }, add: { rank: 0 } } },
});
const likes = topic('likes', { keep: 'forever' });

/** Pages reach the server 0. */
async function start(...topics: AnyTopic[]) {
  const judged: Write<unknown, unknown>[] = [];
  const lines: string[] = [];
  const appOf = (all: AnyTopic[]): App =>
    defineApp({
      topics: all,
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        'team/:id': {
          read: () => true,
          write: Object.fromEntries(
            all.map(({ name }) => [
              name,
              (_: unknown, it: Write<unknown, unknown>) => judged.push(it) > 0,
            ]),
          ),
        },
      },
    });
  const world = new RoomsWorld({
    ...{ seed: 1, app: appOf(topics), jobs: hostJobs(), brokers: 1, servers: 2 },
    print: ({ text }) => void lines.push(text),
  });
  await world.start();
  const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
  return {
    ...{ world, judged, lines, bus },
    roomOn: (server: number) => world.servers[server]!.server!.room(ROOM),
    async deploy(server: number, ...next: AnyTopic[]) {
      const node = world.servers[server]!;
      node.app = appOf(next);
      node.kill();
      node.start();
      await world.until(() => node.isReady);
    },
    async open() {
      const page = new ClientPage(world, 'ann');
      const front = page.front();
      await page.lead();
      await world.until(() => front.getSnapshot().connection === 'online');
      return { page, front, room: front.room(ROOM) };
    },
  };
}

describe('an older page', () => {
  it('is judged in the version of the server, and can read what it has written', async () => {
    const { world, judged, roomOn, open } = await start(second);
    const { room, front } = await open();
    const shown = watched(room.rows(first));
    await world.result(room.publish(first, { key: 'a', value: { column: 'todo' } }));
    await world.result(room.update(first, 'a', { column: 'done' }));
    await world.result(front.flush());
    await world.wait(1000);
    expect(judged.at(-1)).toMatchObject({
      value: { status: 'done', rank: 0 },
      previous: { value: { status: 'todo', rank: 0 } },
    });
    expect(shown().rows.get('a')).toMatchObject({ value: { column: 'done' }, isPending: false });
    expect(front.getSnapshot().outdated).toBeUndefined();
    expect(await world.result(roomOn(0).read(second))).toMatchObject([
      { value: { status: 'done' } },
    ]);
  });

  it('updates a newer row without resetting its new fields, and learns that it is outdated', async () => {
    const { world, roomOn, open } = await start(second);
    const { room, front, page } = await open();
    const shown = watched(room.rows(first));
    await world.result(room.publish(first, { key: 'a', value: { column: 'todo' } }));
    await world.until(() => shown().rows.get('a')?.isPending === false);
    page.setOffline(true);
    await world.result(room.update(first, 'a', { column: 'done' }));
    await world.result(
      roomOn(0).publish(second, { key: 'a', value: { status: 'doing', rank: 5 } }),
    );

    // The next version of the page finds the copy and the unsent update.
    const reloaded = watched(page.front().room(ROOM).rows(second));
    await world.until(() => reloaded().isReady);
    expect(reloaded().rows.get('a')).toMatchObject({
      value: { status: 'done', rank: 0 },
      headers: [],
      isPending: true,
    });
    page.setOffline(false);
    await world.until(() => reloaded().rows.get('a')?.isPending === false);
    expect(reloaded().rows.get('a')!.value).toEqual({ status: 'done', rank: 5 });
    expect(front.getSnapshot().outdated).toMatch(/cards has records of a newer version/);
    expect([...shown().rows.keys()]).toEqual(['a']);
    expect(page.errors.map(({ errorName }) => errorName)).toEqual(['PageOutdated']);
  });

  it('ends a loop at a newer record, and does not pass over it', async () => {
    const newer = topic('likes', { keep: 'forever', version: 2, migrate: { 2: String } });
    const { world, roomOn, open } = await start(newer);
    await world.result(roomOn(0).publish(newer, { value: '1' }));
    const { room } = await open();
    const loop = room.follow(likes, { from: 'earliest' })[Symbol.asyncIterator]();
    await expect(world.result(loop.next())).rejects.toMatchObject({
      errorName: 'PageOutdated',
      reason: 'likes has records of a newer version of the app: reload the page',
    });
  });

  it('is refused an update that the migration cannot lift, and one with a hidden field', async () => {
    const whole = { keep: 'latest', version: 2 } as const;
    const value = z.object({ status: z.string() });
    const toStatus = ({ column, ...rest }: { column?: string }) => ({ ...rest, status: column });
    const cards = topic('cards', { ...whole, value, migrate: { 2: toStatus } });
    const { world, roomOn, open, deploy } = await start(cards);
    const { room } = await open();
    room.onRefused(() => {});
    const update = async (fields: object) =>
      world.result((await world.result(room.update('cards', 'a', fields))).settled());
    await world.result(roomOn(0).publish(cards, { key: 'a', value: { status: 'todo' } }));
    expect(await update({ column: 'done' })).toMatchObject({
      reason: expect.stringContaining('has no `update`'),
    });
    const migrate = { 2: { value: toStatus, update: toStatus } };
    await deploy(0, topic('cards', { ...whole, value, migrate }));
    expect(await update({ column: 'done' })).toMatchObject({ state: 'sent' });
    expect(await update({ column: 'a', hidden: 1 })).toMatchObject({ errorName: 'SchemaMismatch' });
    expect(await world.result(roomOn(0).read(cards))).toMatchObject([
      { value: { status: 'done' } },
    ]);
  });
});

describe('an older server', () => {
  it('holds back a newer version, a newer row and a newer topic, and refuses an unknown topic', async () => {
    const { world, roomOn, open, deploy } = await start(first);
    await deploy(1, second, likes);
    await world.result(roomOn(1).publish(second, { key: 'b', value: { status: 'new', rank: 1 } }));
    const { room, front, page } = await open();
    room.onRefused(() => {});
    const liked = watched(room.timeline(likes));
    await world.result(room.publish(second, { key: 'a', value: { status: 'new', rank: 1 } }));
    await world.result(room.publish(likes, { value: 1 }));
    const misspelt = await world.result(room.publish('lkies', { value: 1 }));
    const other = await open();
    await world.result(other.room.publish(first, { key: 'b', value: null }));
    await world.wait(60_000);
    expect(await world.result(misspelt.settled())).toMatchObject({ errorName: 'NotAllowed' });
    expect(front.getSnapshot()).toMatchObject({ pending: 2, refused: 1 });
    expect(other.front.getSnapshot()).toMatchObject({ pending: 1, refused: 0 });
    expect(liked().error).toMatchObject({ errorName: 'Unavailable' });
    expect(page.errors.map(({ errorName }) => errorName)).toEqual(['ServerOutdated']);

    await deploy(0, second, likes);
    await world.result(Promise.all([front.flush(), other.front.flush()]));
    await world.until(() => liked().messages[0]?.isPending === false);
    expect(await world.result(roomOn(1).read(second))).toMatchObject([{ key: 'a' }]);
  });

  it('takes the other writes of a page that has written to a newer topic', async () => {
    const { world, open, deploy } = await start(first, likes);
    const { room, front } = await open();
    await world.result(room.publish(likes, { value: 1 }));
    await world.result(front.flush());
    await deploy(0, first);
    const write = await world.result(room.publish(first, { key: 'a', value: { column: '' } }));
    expect(await world.result(write.settled())).toMatchObject({ state: 'sent' });
  });

  it('describes and deletes what other versions have stored, until their topic is deleted', async () => {
    const { world, bus, roomOn, open, deploy } = await start(first);
    const tags = topic('tags', { keep: 'latest' });
    await deploy(1, first, likes, tags);
    await world.result(roomOn(1).publish(likes, { value: 1 }));
    await world.result(roomOn(1).publish(tags, { key: 'a', value: 1 }));
    await deploy(1, first);
    const operator = new RoomOperator(bus.cluster, 'app');
    const described = async () =>
      (await world.result(operator.describe(ROOM))).topics.map((it) => it.topic);
    expect(await described()).toEqual(['likes', 'tags']);
    await world.result(roomOn(0).delete());
    await deploy(1, first, likes, tags);
    for (const it of [likes, tags]) expect(await world.result(roomOn(1).read(it))).toEqual([]);

    await deploy(1, first);
    await world.result(new Admin(bus.cluster).deleteTopics(['likes']));
    await world.result(roomOn(0).delete());
    const { room } = await open();
    room.onRefused(() => {});
    const write = await world.result(room.publish(likes, { value: 1 }));
    expect(await world.result(write.settled())).toMatchObject({ errorName: 'NotAllowed' });
  });
});

describe('a row that fits no version', () => {
  it('is reported, hides no other, and can be repaired or deleted under the rule', async () => {
    const { world, bus, judged, lines, roomOn, open } = await start(second);
    const send = (key: string, text: string, headers = {}) =>
      world.result(
        bus.send(topic('cards', { value: 'string' }), {
          key: `${ROOM}|${key}`,
          value: text,
          headers,
        }),
      );
    await send('good', '{"column":"a"}');
    await send('wrong', '{"column":1,"id":12345678901234567890}');
    await send('broken', '{');
    await send('odd', '{"column":"a"}', { [VERSION_HEADER]: utf8Encode('x') });
    const unfit: unknown[] = [];
    const read = roomOn(0).read(second, { onUnfit: ({ key }) => unfit.push(key) });
    expect(await world.result(read)).toMatchObject([{ key: 'good' }]);
    expect(unfit).toEqual(['wrong', 'broken', 'odd']);
    await world.result(roomOn(0).read(second));
    expect(lines.join('\n')).toContain('leaves out a record');

    const { room, front, page } = await open();
    const shown = watched(room.rows(second));
    await world.until(() => shown().isReady);
    expect([...shown().rows.keys()]).toEqual(['good']);
    expect(page.errors.map((it) => (it as { key?: string }).key).toSorted()).toEqual(
      unfit.toSorted(),
    );
    await world.result(room.update(second, 'wrong', { status: 'a' }));
    for (const key of ['broken', 'odd'])
      await world.result(room.publish(second, { key, value: null }));
    await world.result(front.flush());
    expect(front.getSnapshot().refused).toBe(0);
    expect(judged.map(({ previous }) => previous)).toMatchObject([
      { value: { status: 1 }, problem: expect.stringContaining('status') },
      { value: {}, problem: expect.any(String) },
      { value: { column: 'a' }, problem: expect.any(String) },
    ]);
    const raw = watched(
      page
        .front()
        .room(ROOM)
        .rows(topic('cards', { value: 'string', version: 2 })),
    );
    await world.until(() => raw().rows.has('wrong'));
    expect(raw().rows.get('wrong')!.value).toContain('12345678901234567890');
  });
});

describe('`keep`', () => {
  const days = (count: number) => topic('likes', { keep: { ms: count * DAY_MS } });

  it('is applied if it is longer, and otherwise the log names the command', async () => {
    const { world, bus, lines, deploy } = await start(topic('likes'));
    const retention = async () =>
      (await world.result(bus.admin.describeConfig({ topic: 'likes' }, ['retention.ms'])))[0]!
        .value;
    expect(lines.join('\n')).toContain('likes has no `keep`, so it keeps records for a week');
    await deploy(0, days(90));
    expect(await retention()).toBe(String(90 * DAY_MS));
    await deploy(0, days(2));
    expect(await retention()).toBe(String(90 * DAY_MS));
    expect(lines.join('\n')).toContain(
      `odradek config set --topic likes retention.ms=${2 * DAY_MS}`,
    );
    await deploy(0, likes);
    expect(await retention()).toBe('-1');
  });
});

describe('`partitions`', () => {
  it('stays as it was, and the log says so', async () => {
    const withPartitions = (partitions: number) => topic('likes', { keep: 'forever', partitions });
    const { lines, deploy } = await start(withPartitions(2));
    await deploy(0, withPartitions(2));
    expect(lines.join('\n')).not.toContain('partitions');
    await deploy(0, withPartitions(8));
    expect(lines.join('\n')).toContain('likes keeps its 2 partitions, although topic() says 8');
  });
});
