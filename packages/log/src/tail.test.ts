import { describe, expect, it } from 'vitest';
import { BatchView, buildBatch, crc32cJs } from '@odradek/protocol';
import { TAIL_AGE_MS_MAX, TAIL_BYTES_MAX } from './limits.ts';
import type { Segment } from './segment.ts';
import { TailBudget } from './tail-budget.ts';
import { Tail } from './tail.ts';
import { HandClock } from './testing/fixture.ts';

const STEP_MS = 20;

/** Appends a batch every few milliseconds, and counts the bytes of the buffers that it has not seen before. */
function steadyLog(): {
  readonly run: (timeMs: number) => { appendedBytes: number; newBytes: number };
  readonly lastBatch: () => Uint8Array;
} {
  const clock = new HandClock();
  const tail = new Tail(new TailBudget(clock, TAIL_BYTES_MAX));
  const segment = { baseOffset: 0, sizeBytes: 0 } as Segment;
  const seen = new Set<Uint8Array>();
  let lastPosition = 0;
  const run = (timeMs: number): { appendedBytes: number; newBytes: number } => {
    const before = segment.sizeBytes;
    let newBytes = 0;
    for (let leftMs = timeMs; leftMs > 0; leftMs -= STEP_MS) {
      const records = [{ timestampMs: segment.sizeBytes, value: new Uint8Array(200) }];
      const batch = new BatchView(buildBatch({ records, crc32c: crc32cJs }));
      const chunk = tail.stage(segment, batch);
      chunk.written = chunk.used;
      lastPosition = segment.sizeBytes;
      segment.sizeBytes += batch.sizeBytes;
      if (!seen.has(chunk.bytes)) newBytes += chunk.bytes.length;
      seen.add(chunk.bytes);
      clock.advance(STEP_MS);
    }
    return { appendedBytes: segment.sizeBytes - before, newBytes };
  };
  return { run, lastBatch: () => tail.views(segment, lastPosition, segment.sizeBytes)[0]! };
}

describe('the tail of a log with steady traffic', () => {
  it('uses its memory again', () => {
    const { run } = steadyLog();
    run(1.5 * TAIL_AGE_MS_MAX);
    const { appendedBytes, newBytes } = run(2 * TAIL_AGE_MS_MAX);
    expect(newBytes).toBeLessThan(appendedBytes / 5);
  });

  it('never changes bytes that a reader has got', () => {
    const { run, lastBatch } = steadyLog();
    run(STEP_MS);
    const view = lastBatch();
    const copy = view.slice();
    run(2 * TAIL_AGE_MS_MAX);
    expect(view).toEqual(copy);
  });
});
