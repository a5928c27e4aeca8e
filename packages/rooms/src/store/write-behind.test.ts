import { silentLogger } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { idle } from '../server/log/partition.testing.ts';
import { WriteBehind } from './write-behind.ts';

const MIB = 1024 * 1024;

function setUp() {
  const clock = new ManualClock();
  const writeBehind = new WriteBehind(clock, silentLogger, 32 * MIB);
  const written: number[] = [];
  const store = {
    name: 'rows',
    bufferedBytes: 0,
    unwrittenLogBytes: 0,
    isUrgent: false,
    isRetired: false,
    onFull() {},
    async write() {
      written.push(store.bufferedBytes / MIB);
      store.bufferedBytes = 0;
    },
  };
  /** Adds to the buffer, and lets a second pass. */
  async function grow(mib: number): Promise<void> {
    store.bufferedBytes += mib * MIB;
    await writeBehind.changed(store);
    await idle();
    clock.advance(1000);
    await idle();
  }
  return { writeBehind, written, grow };
}

it('writes the rest of a burst once, when the burst has ended', async () => {
  const { written, grow } = setUp();
  for (const mib of [15, 1, 1, 1, 1, 1, 1]) await grow(mib);
  expect(written).toEqual([15]);
  for (const mib of [0, 0, 0, 0]) await grow(mib);
  expect(written).toEqual([15, 6]);
  for (const mib of [1, 0, 0, 0, 0]) await grow(mib);
  expect(written).toEqual([15, 6]);
});

it('spends no commit on a small rest', async () => {
  const { written, grow } = setUp();
  for (const mib of [15, 0.01, 0, 0, 0, 0]) await grow(mib);
  expect(written).toEqual([15]);
});

it('writes nothing after it was closed within a burst', async () => {
  const { writeBehind, written, grow } = setUp();
  for (const mib of [15, 1]) await grow(mib);
  await writeBehind.close(() => false);
  for (const mib of [0, 0, 0, 0]) await grow(mib);
  expect(written).toEqual([15]);
});
