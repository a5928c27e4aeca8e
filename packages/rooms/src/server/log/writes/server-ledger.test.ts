import { OutcomeUnknown } from '@odradek/client';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import type { RoomLog } from './appender.ts';
import { ServerLedger } from './server-ledger.ts';

const partition = { firstReadMs: -Infinity, isCurrent: true, client: {} };
const busy = { partition, appender: {} } as RoomLog;
const quiet = { partition, appender: {} } as RoomLog;

function start(bytesMax?: number) {
  const clock = new ManualClock();
  const writes = new ServerLedger(clock, bytesMax);
  const errors: Error[] = [];
  /** Returns a function that ends the write. */
  function add(log: RoomLog, bytes = 0): () => void {
    const end = (): void => void writes.remove(write);
    const giveUp = (error: Error): void => {
      errors.push(error);
      end();
    };
    const write = { log, bytes, startMs: clock.monotonicMs(), cause: 'slow', giveUp };
    writes.push(write);
    return end;
  }
  return { clock, writes, errors, add };
}

it('gives each write its own two minutes, with one timer for all', () => {
  const { clock, errors, add } = start();
  const endFirst = add(busy);
  clock.advance(1000);
  add(busy);
  add(quiet);
  clock.advance(1000);
  add(busy);
  endFirst();
  expect(clock.pendingTimers).toBe(1);
  clock.advance(118_999);
  expect(errors).toEqual([]);
  clock.advance(1);
  expect(errors).toEqual([expect.any(OutcomeUnknown), expect.any(OutcomeUnknown)]);
  expect(errors[0]!.cause).toBe('slow');
  clock.advance(1000);
  expect(errors).toHaveLength(3);
  add(busy)();
  expect(clock.pendingTimers).toBe(0);
});

it('keeps a share of the count for a partition while another has used up the limit', () => {
  const { writes, add } = start();
  const countOfAdded = (log: RoomLog): number => {
    let count = 0;
    for (; writes.hasRoomFor(log); count++) add(log);
    return count;
  };
  expect(countOfAdded(busy)).toBe(100_000);
  expect(countOfAdded(quiet)).toBe(1000);
});

it('keeps a share of the bytes, too', () => {
  const { writes, add } = start(1000);
  const endLarge = add(busy, 1001);
  expect(writes.hasRoomFor(busy)).toBe(false);
  expect(writes.hasRoomFor(quiet)).toBe(true);
  add(quiet, 11);
  expect(writes.hasRoomFor(quiet)).toBe(false);
  endLarge();
  expect(writes.hasRoomFor(quiet)).toBe(true);
});
