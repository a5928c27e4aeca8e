/** Tests which input of a connection waits for the pause after another client's long step. */
import { WorkSlices, type Connection } from '@odradek/ports';
import { expect, it } from 'vitest';
import { Intake } from './intake.ts';

it.each([
  { bytes: 100, frames: 1 },
  { bytes: 2_000, frames: 0 },
])('reads $frames frames of $bytes bytes at once after a long step', ({ bytes, frames }) => {
  let nowMs = 0;
  let readCount = 0;
  const work = new WorkSlices({
    wallTimeMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimeout: () => 0,
    clearTimeout() {},
  });
  const intake = new Intake({
    connection: { pause() {} } as Connection,
    work,
    isFull: () => false,
    readFrame: (input) => input.take(bytes) !== undefined && ++readCount > 0,
    onError: (error) => expect.unreachable(String(error)),
  });
  work.run(() => {
    nowMs += 100;
    return false;
  });
  intake.push(new Uint8Array(bytes), true);
  expect(readCount).toBe(frames);
});
