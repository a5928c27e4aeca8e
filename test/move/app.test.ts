/** Tests that an app is the same after a move to another cluster, and after a link has brought it back. */
import { Admin } from '@odradek/client';
import { createLink, describeLinks, promoteLink } from '@odradek/client/links';
import { utf8Decode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { until } from '../support/until.ts';
import { atEnd, connectTo, readPartition, startMove, startOdradek, targets } from './clusters.ts';
import { folderForTest } from './move-back.ts';
import { MoveProcess } from './move-process.ts';

const ROOM = 'team/7';
const STATE = 'odradek.rooms.app.state';
const SOON = { timeout: 60_000 };
const messages = topic('messages', { keep: 'forever', partitions: 1 });
const tasks = topic('tasks', { keep: 'latest', partitions: 2 });

const appWith = (handle: (write: { type: string; value: unknown; room: string }) => void) =>
  defineApp({
    topics: { messages, tasks },
    authenticate: (request) => ({ id: request.headers.get('x-user')! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { messages: () => true, tasks: () => true },
        edit: { messages: () => true },
        remove: { messages: () => true },
      },
    },
    handlers: { index: { topic: 'messages', attempts: 1, handle } },
  });

async function openPage(url: string, user: string) {
  const errors: unknown[] = [];
  const client = await connect({
    rooms: url,
    headers: { 'x-user': user },
    onError: (it) => errors.push(it),
  });
  atEnd(() => client.close());
  client.onRefused((it) => errors.push(it));
  const room = client.room(ROOM);
  const [chat, unread, rows] = [room.timeline(messages), room.unread(messages), room.rows(tasks)];
  for (const store of [chat, unread, rows]) store.subscribe(() => {});
  return {
    ...{ client, room, errors, markRead: unread.markRead },
    event: (text: string) => chat.getSnapshot().messages.find(({ value }) => value === text)!,
    view: () => ({
      texts: chat
        .getSnapshot()
        .messages.map((it) => (it.isPending ? '?' : it.value))
        .join(),
      unread: unread.getSnapshot(),
      task: rows.getSnapshot().rows.get('a')?.value,
    }),
  };
}

async function isHandlerIdle(brokers: string): Promise<boolean> {
  const rows = await readPartition(connectTo(brokers), STATE);
  const progress = rows.findLast(({ key }) => utf8Decode(key!).endsWith('|index/messages/0'))!;
  return !utf8Decode(progress.value!).includes('holder');
}

async function copyByLink(from: string, to: string, topics: string[]): Promise<void> {
  const cluster = connectTo(to);
  const name = `back-${topics.length}`;
  await createLink(cluster, {
    name,
    direction: 'from',
    addresses: [from],
    topics,
    groups: [],
    settings: new Map(),
  });
  const link = async () => (await describeLinks(cluster, [name]))[0]!;
  await expect.poll(link, SOON).toMatchObject({ topics: topics.map(() => ({ lag: 0 })) });
  await promoteLink(cluster, name);
  await until(async () => (await link()).state === 'finished');
}

/** Copies all topics of the app into a data folder. */
async function linkedFolder(from: string): Promise<string> {
  const dataDir = await folderForTest();
  await using broker = await startBroker({ dataDir, port: 0 });
  await copyByLink(from, broker.brokers, ['messages', 'tasks', STATE]);
  return dataDir;
}

describe.each(targets)('an app that moves to $name and back', ({ start }) => {
  it('keeps its edits, markers, handler and offline page', { timeout: 300_000 }, async () => {
    const calls: string[] = [];
    let isBroken = true;
    let oldCount = 0;
    const app = appWith(({ type, value, room }) => {
      if (value === 'hard' && isBroken) throw new Error('not now');
      if (room === ROOM) calls.push(`${type} ${value}`);
      else oldCount++;
    });
    const to = await start();
    await using first = await startBroker({ app, port: 0, dataDir: await folderForTest() });
    const site = await siteOf(first, (request) => request.socket.destroy());
    atEnd(() => site.server.close());

    // Retention leaves a gap, so an ordinary copy would have other offsets.
    await Promise.all(
      Array.from({ length: 1500 }, () => first.room('team/old').publish(messages, { value: 0 })),
    );
    // Otherwise the handler would rightly report that it has missed records.
    await until(() => oldCount >= 1500);
    await new Admin(connectTo(first.brokers)).deleteRecords([
      { topic: 'messages', partition: 0, offset: 1400 },
    ]);
    const say = (value: string) => first.room(ROOM).publish(messages, { value, author: 'bob' });
    for (const value of ['secret', 'at 5', 'hard']) await say(value);
    await until(async () => (await first.failures('index').list()).length === 1);
    const ann = await openPage(site.url, 'ann');
    await expect.poll(ann.view, SOON).toEqual({ texts: 'secret,at 5,hard', unread: 3 });
    ann.markRead();
    await ann.room.remove(messages, ann.event('secret'));
    await ann.room.edit(messages, ann.event('at 5'), 'at 6');
    await ann.room.publish(tasks, { key: 'a', value: { here: 1 } });
    await ann.client.flush();
    for (const value of ['one', 'two']) await say(value);
    const expectEverywhere = async (view: ReturnType<typeof ann.view>, newCalls: string[]) => {
      ann.client.resume();
      const phone = await openPage(site.url, 'ann');
      for (const page of [ann, phone]) await expect.poll(page.view, SOON).toEqual(view);
      await phone.client.close();
      await expect.poll(() => calls, SOON).toEqual(newCalls);
      calls.length = 0;
    };
    await expectEverywhere({ texts: 'at 6,hard,one,two', unread: 2, task: { here: 1 } }, [
      'written secret',
      'written at 5',
      'removed null',
      'edited at 6',
      'written one',
      'written two',
    ]);
    const [stored, failures] = [
      await first.room(ROOM).read(messages),
      await first.failures('index').list(),
    ];

    // A call that ends during the switch would come again, with the same id.
    await until(() => isHandlerIdle(first.brokers));
    const moving = new MoveProcess(first.brokers, to, 'messages', 'tasks', '--yes');
    await moving.finished();
    expect(moving.output).toContain('odradek gateway --app');
    site.detach();
    await first.stop();
    await ann.room.edit(messages, ann.event('at 6'), 'at 7');
    await ann.room.update(tasks, 'a', { there: 1 });
    ann.markRead(ann.event('one').offset);
    await using gateway = await startGateway({ app, brokers: to, dataDir: await folderForTest() });
    expect(await gateway.room(ROOM).read(messages)).toEqual(stored);
    const detach = gateway.attach(site.server);
    await expectEverywhere({ texts: 'at 7,hard,one,two', unread: 1, task: { here: 1, there: 1 } }, [
      'edited at 7',
    ]);

    detach();
    await gateway.stop();
    await ann.room.remove(messages, ann.event('one'));
    await ann.room.publish(messages, { value: 'back' });
    await using last = await startBroker({ app, dataDir: await linkedFolder(to) });
    last.attach(site.server);
    await expectEverywhere(
      { texts: 'at 7,hard,two,back', unread: 1, task: { here: 1, there: 1 } },
      ['removed null', 'written back'],
    );
    expect(await last.failures('index').list()).toEqual(failures);
    isBroken = false;
    await last.failures('index').retry(failures[0]!.id);
    expect([calls, ann.errors]).toEqual([['written hard'], []]);
  });
});

it('does not start at the target of a move before the switch', { timeout: 120_000 }, async () => {
  const app = appWith(() => {});
  const to = await startOdradek();
  await using first = await startBroker({ app, port: 0 });
  await first.room(ROOM).publish(messages, { value: 'before' });
  const { move } = await startMove(connectTo(first.brokers), connectTo(to), ['messages', 'tasks']);
  await move.follow(() => move.lag === 0);
  const startEarly = async (): Promise<void> => {
    await using early = await startGateway({ app, brokers: to });
    await early.room(ROOM).publish(messages, { value: 'early' });
  };
  await expect(startEarly()).rejects.toThrow('`odradek move` has not finished');

  await first.room(ROOM).publish(messages, { value: 'meanwhile' });
  await move.switchOver();
  await using gateway = await startGateway({ app, brokers: to });
  expect(await gateway.room(ROOM).read(messages)).toMatchObject([
    { value: 'before' },
    { value: 'meanwhile' },
  ]);
});

it('is not moved to a cluster on which it has run', { timeout: 120_000 }, async () => {
  const app = appWith(() => {});
  const to = await startOdradek();
  await using first = await startBroker({ app, port: 0 });
  await using early = await startGateway({ app, brokers: to });
  await early.room(ROOM).read(messages);
  const moving = startMove(connectTo(first.brokers), connectTo(to), ['messages', 'tasks']).then(
    ({ move }) => move.follow(() => move.lag === 0),
  );
  await expect(moving).rejects.toThrow('has records that this move has not written');
});

it.each([
  [0, 60_000],
  [1, 0],
  [5, 60_000],
])(
  'hands over what a program writes before the app starts, after a link that lacks %i records, dated back by %i ms',
  { timeout: 120_000 },
  async (lostCount, backMs) => {
    const calls: unknown[] = [];
    const app = appWith(({ value }) => void calls.push(value));
    await using first = await startBroker({ app, port: 0 });
    const say = (value: string) => first.room(ROOM).publish(messages, { value });
    await say('copied');
    const dataDir = await folderForTest();
    {
      await using broker = await startBroker({ dataDir, port: 0 });
      await copyByLink(first.brokers, broker.brokers, ['messages', 'tasks']);
      for (let count = 0; count < lostCount; count++) await say('lost');
      await until(async () => calls.length > lostCount && (await isHandlerIdle(first.brokers)));
      await copyByLink(first.brokers, broker.brokers, [STATE]);
      await using bus = await connect({ brokers: broker.brokers });
      const raw = topic('messages', { key: 'string', value: 'json' });
      for (const value of ['one', 'two'])
        await bus.send(raw, { key: ROOM, value, timestampMs: Date.now() - backMs });
    }
    calls.length = 0;
    await using last = await startBroker({ app, dataDir, port: 0 });
    await last.room(ROOM).publish(messages, { value: 'three' });
    await until(() => calls.includes('three'));
    expect(calls).toEqual(['one', 'two', 'three']);
  },
);
