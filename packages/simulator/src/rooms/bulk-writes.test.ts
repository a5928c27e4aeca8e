/** Tests many calls of server code that are made together. It counts work, because virtual time does not pass during it. */
import { createHook } from 'node:async_hooks';
import { SchemaMismatch } from '@odradek/client';
import { defineApp, topic } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const RECORDS_PER_TURN = 512;
const events = topic('events', { keep: 'forever', partitions: 1, value: z.number() });
const rows = topic('rows', { keep: 'latest', partitions: 1, value: z.object({ n: z.number() }) });
const files = topic('files', { keep: 'forever', value: 'bytes' });
/** The schema needs a promise for a text, and refuses the empty one. */
const mixed = topic('mixed', {
  keep: 'forever',
  value: {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate(value: unknown) {
        if (typeof value !== 'string') return { value };
        return Promise.resolve(value === '' ? { issues: [{ message: 'empty' }] } : { value });
      },
    },
  },
});
const app = defineApp({
  topics: { events, rows, files, mixed },
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});

async function start() {
  // These tests count the work of a server without peers.
  const world = await startBoard(app, { servers: 0, inBrokers: true, sharesPartitions: false });
  const server = world.servers[0]!.server!;
  await world.result(server.room('a').publish(events, { value: 0 }));
  return { world, server, room: server.room('a') };
}

function promisesMadeBy(work: () => void): number {
  let count = 0;
  const hook = createHook({ init: (_, type) => void (count += Number(type === 'PROMISE')) });
  hook.enable();
  work();
  hook.disable();
  return count;
}

describe('many calls of server code', () => {
  it('need a few promises each, and keep their order', async () => {
    const { world, room } = await start();
    let calls: Promise<{ offset: number }>[] = [];
    const promises = promisesMadeBy(() => {
      calls = numbers(200).map((n) => room.publish(rows, { key: `${n}`, value: { n } }));
    });
    expect(promises).toBeLessThan(5 * 200);
    const written = await world.result(Promise.all(calls));
    expect(written.map(({ offset }) => offset)).toEqual(numbers(200));
  });

  it.each([
    ['one room', () => 'a'],
    ['a room each', (n: number) => `room${n}`],
  ])('to %s become a few batches, and let another topic pass', async (_, roomOf) => {
    const { world, server, room } = await start();
    const count = 4 * RECORDS_PER_TURN;
    const { replicas } = world.brokers[0]!.broker!.attach((core) => ({ ...core, stop() {} }));
    const appends = vi.spyOn(replicas.get('rows', 0)!.log!, 'appendAsLeader');
    let answered = 0;
    const calls = numbers(count).map(async (n) => {
      await server.room(roomOf(n)).publish(rows, { key: `${n}`, value: { n } });
      answered++;
    });
    const answeredBeforeOther = room.publish(events, { value: 1 }).then(() => answered);
    await world.result(Promise.all(calls));
    expect(appends).toHaveBeenCalledTimes(4);
    expect(await answeredBeforeOther).toBeLessThanOrEqual(RECORDS_PER_TURN);
  });

  it('keep their order if only some need a promise, and fail one by one', async () => {
    const { world, room } = await start();
    const values = [1, 'two', 3, '', undefined, 'six', 7];
    const calls = values.map((value) => room.publish(mixed, { value }));
    const results = await world.result(Promise.allSettled(calls));
    const failures = results.flatMap((it) => (it.status === 'rejected' ? [it.reason] : []));
    expect(failures).toEqual([expect.any(SchemaMismatch), expect.any(SchemaMismatch)]);
    const stored = await world.result(room.read(mixed));
    expect(stored.map(({ value }) => value)).toEqual([1, 'two', 3, 'six', 7]);
  });

  it('may use one array for all their values', async () => {
    const { world, room } = await start();
    const value = new Uint8Array(1);
    const calls = numbers(3).map((n) => room.publish(files, { value: value.fill(n) }));
    await world.result(Promise.all(calls));
    const stored = await world.result(room.read(files));
    expect(stored.map((it) => it.value[0])).toEqual([0, 1, 2]);
  });
});
