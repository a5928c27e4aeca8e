/** Tests a page that names its rooms and positions in its `hello`. */
import type { Connection } from '@odradek/ports';
import { FrameReader, frameHead, type EarlyMessage, type FromPage } from '@odradek/rooms/wire';
import { expect, it, vi } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team/1';
const EARLY: EarlyMessage[] = [
  { type: 'join', room: ROOM },
  { type: 'follow', id: 1, room: ROOM, topic: 'messages' },
];

/** The page is offline, and has missed an event and a row. */
async function start(options?: Parameters<typeof startTestWorld>[0]) {
  const { world, rules } = await startTestWorld(options);
  const write = async (number: number): Promise<void> => {
    const room = world.servers[0]!.server!.room(ROOM);
    await world.result(room.publish(messages, { value: number }));
    await world.result(room.publish(tasks, { key: `${number}`, value: {} }));
  };
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  const timeline = watched(front.room(ROOM).timeline(messages));
  const rows = watched(front.room(ROOM).rows(tasks));
  const onUser = vi.fn<() => Promise<void>>();
  await write(1);
  await page.lead({ onUser });
  await world.wait(2000);
  page.setOffline(true);
  await write(2);
  return {
    ...{ world, rules, page, front, onUser, write, rows },
    shown: () => [timeline().messages.map(({ value }) => value), rows().rows.size],
    async comeBack(): Promise<void> {
      page.setOffline(true);
      await world.wait(2000);
      page.sent.length = page.receivedRecords = 0;
      page.setOffline(false);
      await world.wait(2000);
    },
    afterHello(): string[] {
      const [hello] = page.sent.filter((it) => it.type === 'hello');
      return page.sent.slice(1 + (hello!.early?.length ?? 0)).map(({ type }) => type);
    },
  };
}

function withoutEarly(connection: Connection): void {
  const send = connection.send.bind(connection);
  connection.send = ([first]) => {
    const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: 0 });
    frames.add(first!, false);
    connection.send = send;
    return send([
      frameHead({ ...(frames.next()!.message as object), early: [] } as unknown as FromPage),
    ]);
  };
}

it('catches up with one message, and asks again after a rollback of the server', async () => {
  const { page, shown, write, comeBack, afterHello } = await start();
  await comeBack();
  expect([shown(), afterHello(), page.receivedRecords]).toEqual([[[1, 2], 2], [], 2]);
  page.setOffline(true);
  await write(3);
  [page.hiddenFields, page.onConnection] = [['takesEarly'], withoutEarly];
  await comeBack();
  expect(afterHello()).toEqual(['join', 'follow', 'follow']);
  expect([shown(), page.receivedRecords]).toEqual([[[1, 2, 3], 3], 2]);
});

it.each([true, false])('takes no record before it has admitted the user: %s', async (admits) => {
  const { world, page, onUser, shown, comeBack } = await start();
  let decide!: () => void;
  onUser.mockImplementation(
    () =>
      new Promise((resolve, reject) => (decide = admits ? resolve : () => reject(new Error('no')))),
  );
  await comeBack();
  expect([shown(), page.receivedRecords]).toEqual([[[1], 1], 2]);
  decide();
  await world.wait(2000);
  expect(shown()).toEqual(admits ? [[1, 2], 2] : [[1], 1]);
});

it('takes back what it no longer wants, before it asks for more', async () => {
  const { world, front, onUser, comeBack, afterHello } = await start({
    limits: { connection: { rooms: 2 } },
  });
  const left = front.room('team/2');
  watched(left.timeline(messages));
  let admit!: () => void;
  onUser.mockImplementation(() => new Promise((resolve) => (admit = resolve)));
  await comeBack();
  left.leave();
  const next = watched(front.room('team/3'));
  await world.wait(10_000);
  admit();
  await world.wait(500);
  expect([afterHello(), next().state]).toEqual([['leave', 'cancel', 'join'], 'joined']);
});

it('asks later for what does not fit into a hello, and keeps to its rate', async () => {
  const { world, page, front, comeBack, afterHello } = await start({
    limits: { connection: { requestsPerSecond: 5 } },
  });
  const views = numbers(60).map((at) =>
    watched(front.room(`team/${'ü'.repeat(80)}${at}`).timeline(messages)),
  );
  await comeBack();
  expect(afterHello()).toContain('join');
  await world.wait(40_000);
  expect(views.every((view) => view().isReady && !view().error)).toBe(true);
  expect(page.sent.filter(({ type }) => type === 'follow')).toHaveLength(62);
});

it('serves nothing until `authenticate` and the rule have allowed it', async () => {
  const { world, rules, page, comeBack } = await start();
  let answer!: (verdict: boolean) => void;
  rules.read = vi.fn<typeof rules.read>(() => new Promise((resolve) => (answer = resolve)));
  rules.banned.add('eve');
  for (page.user of ['eve', 'bob']) {
    await comeBack();
    expect(page.receivedRecords).toBe(0);
  }
  expect(rules.read).not.toHaveBeenCalled();
  const ann = await WirePage.open(world, 'ann', { early: EARLY });
  await world.wait(1000);
  answer(false);
  await world.wait(1000);
  expect([ann.messages.map(({ type }) => type), ann.values(1)]).toEqual([
    ['welcome', 'denied'],
    [],
  ]);
});

it('serves a page that has missed little once, unless it may not read', async () => {
  const { world, rules } = await startTestWorld();
  const room = world.servers[0]!.server!.room(ROOM);
  const first = await WirePage.open(world, 'ann', { early: EARLY });
  for (const value of numbers(3)) await world.result(room.publish(messages, { value }));
  await world.wait(1000);
  const positions = first.records(1).map(({ offset, timestampMs }) => ({ offset, timestampMs }));
  const returning = async (user: string, at: number): Promise<WirePage> => {
    const follow = { ...EARLY[1]!, after: positions[at]! } as EarlyMessage;
    const page = await WirePage.open(world, user, { early: [EARLY[0]!, follow] });
    await world.wait(1000);
    return page;
  };
  const pages = [await returning('bob', 0), await returning('cy', 0), await returning('di', 2)];
  rules.read = () => false;
  pages.push(await returning('eve', 0));
  await world.result(room.publish(messages, { value: 3 }));
  await world.wait(1000);
  expect(pages.map((page) => page.values(1))).toEqual([[1, 2, 3], [1, 2, 3], [3], []]);
  expect(
    pages.slice(0, 3).map((page) => page.messages.filter(({ type }) => type === 'live').length),
  ).toEqual([1, 1, 1]);
});

it('does not call a long timeline complete while its older events are loaded again', async () => {
  const { world } = await startTestWorld();
  const room = world.servers[0]!.server!.room(ROOM);
  const write = (count: number): Promise<unknown> =>
    world.result(Promise.all(numbers(count).map((value) => room.publish(messages, { value }))));
  await write(1200);
  const page = new ClientPage(world, 'ann');
  const timeline = page.front().room(ROOM).timeline(messages, { last: 1200 });
  const seen: string[] = [];
  timeline.subscribe(() => {
    const { messages: shown, completeAtMs } = timeline.getSnapshot();
    if (completeAtMs !== undefined) seen.push(`${shown.length} events`);
  });
  await page.lead();
  await world.wait(2000);
  page.setOffline(true);
  await write(1100);
  page.setOffline(false);
  await world.wait(5000);
  const { messages: shown, completeAtMs } = timeline.getSnapshot();
  expect([shown.at(-1)!.value, completeAtMs]).toEqual([1099, expect.any(Number)]);
  expect(new Set(seen)).toEqual(new Set(['1200 events']));
});

it.each([
  ['a write', [{ type: 'write', sequence: 1, room: ROOM, topic: 'messages' }]],
  ['a wrong field', [{ type: 'join', room: 1 }]],
  ['no message', [null]],
  ['no list', EARLY[0]],
  ['too much', numbers(1000).map(() => EARLY[0])],
])('refuses a hello with %s', async (_, early) => {
  const { world } = await startTestWorld();
  const page = await WirePage.open(world, 'ann', { early: early as EarlyMessage[] });
  expect(page.messages).toMatchObject([{ type: 'bye', errorName: 'InvalidMessage' }]);
});

it('reads nothing for a room in which nothing has happened', async () => {
  const { world, page, shown, write, comeBack } = await start();
  const node = world.servers[0]!;
  // The stores are written meanwhile, so the room has left their buffers.
  async function writeToOthers(): Promise<void> {
    for (const at of numbers(16, 2))
      for (const topic of ['messages', 'tasks'])
        await world.result(node.server!.room(`team/${at}`).publish(topic, { key: 'k', value: {} }));
  }
  await writeToOthers();
  await comeBack();
  await writeToOthers();
  const reads = [...node.store.tables.values()].flatMap((it) => [
    vi.spyOn(it, 'get'),
    vi.spyOn(it, 'scan'),
  ]);
  await comeBack();
  expect([reads.flatMap(({ mock }): unknown[] => mock.calls), page.receivedRecords]).toEqual([
    [],
    0,
  ]);
  await write(3);
  await world.wait(1000);
  expect(shown()).toEqual([[1, 2, 3], 3]);
});
