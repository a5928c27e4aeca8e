/** Tests what a page that stays open for long shows and keeps. */
import { inspect } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';

const ROOM = 'team/1';

async function start() {
  const { world } = await startTestWorld();
  const onServer = world.servers[0]!.server!.room(ROOM);
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  await page.lead();
  const post = (values: number[]): Promise<unknown> =>
    world.result(Promise.all(values.map((value) => onServer.publish(messages, { value }))));
  return { world, onServer, page, front, post };
}

async function collectGarbage(): Promise<void> {
  // A WeakRef keeps its target until the end of the task.
  await new Promise((resolve) => setImmediate(resolve));
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

it('a timeline keeps its length while it is sent anew, also if that is cut, but not after a deletion', async () => {
  const { world, onServer, page, front, post } = await start();
  await post(numbers(1200));
  const timeline = front.room(ROOM).timeline(messages);
  const chat = watched(timeline);
  await world.result(timeline.loadOlder(1050));
  await post(numbers(20, 1200));
  await world.until(() => chat().messages.length === 1120);
  page.setOffline(true);
  await post(numbers(1100, 1220));
  chat.all.length = page.sent.length = 0;
  page.setOffline(false);
  await world.until(() => page.sent.some(({ type }) => type === 'older'));
  page.setOffline(true);
  await world.wait(1000);
  page.setOffline(false);
  await world.wait(5000);
  expect(chat().messages.map(({ value }) => value)).toEqual(numbers(1120, 1200));
  expect(new Set(chat.all.map((it) => it.messages.length))).toEqual(new Set([1120]));

  page.setOffline(true);
  await world.result(onServer.delete());
  page.setOffline(false);
  await world.wait(5000);
  expect(chat().messages).toEqual([]);
});

it('the rows of a large room are a real map, which later changes leave alone', async () => {
  const { world, onServer, front } = await start();
  const put = (key: number, value: unknown) => onServer.publish(tasks, { key: `${key}`, value });
  await world.result(Promise.all(numbers(501).map((key) => put(key, { title: 'first' }))));
  const list = watched(front.room(ROOM).rows(tasks));
  await world.until(() => list().isReady);
  const before = list();
  await world.result(put(0, { title: 'second' }));
  await world.until(() => list() !== before);
  expect(before.rows).toBe(before.rows);
  expect(structuredClone(before).rows.get('0')!.value).toEqual({ title: 'first' });
  expect(structuredClone(list().rows).get('0')!.value).toEqual({ title: 'second' });
  expect(inspect(before)).toContain('Map(501)');
});

it('frees the rooms that nothing uses, and only those', async () => {
  const { world, front, post } = await start();
  function visit(name: string, leaves: boolean): WeakRef<object> {
    const room = front.room(name);
    const { stop } = watched(room.timeline(messages));
    if (leaves) room.leave();
    else stop();
    return new WeakRef(room);
  }
  const visited = [visit('team/2', true), visit('team/3', false)];
  const store = front.room('team/4').rows(tasks);
  const lengths: number[] = [];
  front
    .room(ROOM)
    .timeline(messages)
    .subscribe(() =>
      lengths.push(front.room(ROOM).timeline(messages).getSnapshot().messages.length),
    );
  await world.wait(5000);
  await collectGarbage();
  expect(visited.map((room) => room.deref()?.constructor.name)).toEqual([undefined, undefined]);
  expect(front.room('team/4').rows(tasks)).toBe(store);
  await post([0]);
  await world.wait(1000);
  await world.result(front.close());
  expect(lengths.slice(-2)).toEqual([1, 0]);
});

it('gives the same room for the same name where WeakRef is missing', async () => {
  const { front } = await start();
  vi.stubGlobal('WeakRef', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const rooms = numbers(200).map((id) => front.room(`team/${id}`));
  expect(rooms.every((room) => room === front.room(room.name))).toBe(true);
});
