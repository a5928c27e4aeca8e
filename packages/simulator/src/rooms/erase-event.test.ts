/** Tests that one event can be erased, and that nothing else notices more than its removal. */
import { Admin, BrokerError, topic } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { defineApp } from '@odradek/rooms/app';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { events, outcomeOf, startStreamWorld } from '../testing/stream-world.ts';
import { startBoard } from '../testing/test-board.ts';
import type { RoomsWorld } from './rooms-world.ts';

const ERASED = { isFound: true, isErased: true };
const notes = topic('notes', { keep: 'forever', partitions: 1 });

async function isInFiles(world: RoomsWorld, text: string): Promise<boolean> {
  await world.wait(3000);
  const files = [...world.brokers[0]!.disk.memory.files.values()];
  return files.some((file) => Buffer.from(file.read(0, file.sizeBytes)).includes(text));
}

async function rebuildStore(world: RoomsWorld): Promise<void> {
  const node = world.servers[0]!;
  node.kill();
  node.store.lose();
  node.start();
  await world.until(() => node.isReady);
}

async function start() {
  const removals: unknown[] = [];
  const hooks = { before: (): unknown => undefined };
  const allowed = { notes: () => true };
  const app = defineApp({
    topics: [notes],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { ':name': { read: () => true, write: allowed, edit: allowed, remove: allowed } },
    handlers: {
      mail: {
        ...{ topic: 'notes', attempts: 1 },
        async handle({ type, value, owner }) {
          await hooks.before();
          if (type !== 'removed') throw new Error(`cannot send ${String(value)}`);
          removals.push(owner);
        },
      },
    },
  });
  const world = await startBoard(app, { servers: 2 });
  const room = (name = 'a', server = 0) => world.servers[server]!.server!.room(name);
  return { world, room, removals, hooks, run: <T>(work: Promise<T>) => world.result(work) };
}

it('takes an event that a page has removed, with its edits and errors, and nothing else', async () => {
  const { world, room, run, removals } = await start();
  const page = new ClientPage(world, 'ann');
  const ofPage = page.front().room('a');
  await page.lead();
  const seen = watched(ofPage.timeline(notes));
  for (const value of ['private', 'stays']) await run(ofPage.publish(notes, { value }));
  await world.until(() => seen().messages[1]?.isPending === false);
  const message = seen().messages[0]!;
  const [event] = await run(room().read(notes));
  await run(ofPage.edit(notes, message, 'private, too'));
  expect(await isInFiles(world, 'cannot send private, too')).toBe(true);
  await run((await run(ofPage.remove(notes, message))).settled());
  const earlier = { ...event!, timestampMs: 1 };
  for (const [name, wrong] of [
    ['b', event!],
    ['a', earlier],
    ['a', { offset: 99 }],
    ['a', { offset: -5 }],
  ] as const)
    expect(await run(room(name).erase(notes, wrong))).toEqual({ isFound: false, isErased: false });
  expect(await run(room().erase(notes, event!))).toEqual(ERASED);
  expect(await isInFiles(world, 'private')).toBe(false);
  expect(await isInFiles(world, 'cannot send stays')).toBe(true);
  expect([removals, seen().messages.map(({ value }) => value)]).toEqual([['ann'], ['stays']]);
});

it('covers a running handler and racing edits, and a new store still knows the write', async () => {
  const { world, room, run, hooks, removals } = await start();
  let goOn: ((value: unknown) => void) | undefined;
  hooks.before = () => goOn ?? new Promise((resolve) => (goOn = resolve));
  const message = { value: 'private', author: 'ann', idempotencyKey: 'once' };
  const event = await run(room().publish(notes, message));
  await world.until(() => goOn !== undefined);
  const editing = (async () => {
    while (await room('a', 1).edit(notes, event, 'private'));
  })();
  expect(await run(room().erase(notes, event))).toEqual(ERASED);
  await run(editing);
  goOn!(0);
  expect([await isInFiles(world, 'private'), removals]).toEqual([false, ['ann']]);
  await rebuildStore(world);
  expect(await run(room().publish(notes, message))).toEqual(event);
  expect(await run(room().read(notes))).toEqual([]);
  expect(await run(room().erase(notes, event))).toEqual(ERASED);
});

it("keeps a stream's positions, its state and its producers", async () => {
  const { world, stream, run } = await startStreamWorld();
  const job = stream('job/1');
  const request = (sequence: number) => ({
    producer: { id: 'p', epoch: 0, sequence },
    seq: `${sequence}`,
  });
  await run(job.create(['stays']));
  const { tail } = await run(job.append(['private'], request(0)));
  await run(job.append(['private'], request(1)));
  const room = world.servers[0]!.server!.room('job/1');
  for (const event of (await run(room.read(events))).slice(1).toReversed())
    await run(room.erase(events, event));
  expect(await isInFiles(world, 'private')).toBe(false);
  await rebuildStore(world);
  expect((await run(job.append(['private'], request(1)))).isDuplicate).toBe(true);
  expect(await run(outcomeOf(job.append(['late'], { seq: '1' })))).toBe('Conflict');
  await run(job.append(['next'], request(2)));
  expect([await run(job.readAll(tail)), await run(job.readAll())]).toEqual([
    ['next'],
    ['stays', 'next'],
  ]);
});

it('only removes the event in a cluster that cannot erase, and says so', async () => {
  const { room, run } = await start();
  const event = await run(room().publish(notes, { value: 'private' }));
  const spy = vi
    .spyOn(Admin.prototype, 'alterConfig')
    .mockRejectedValue(new BrokerError(ErrorCode.INVALID_CONFIG, {}));
  onTestFinished(() => spy.mockRestore());
  expect(await run(room().erase(notes, event))).toEqual({ isFound: true, isErased: false });
  expect(await run(room().read(notes))).toEqual([]);
});
