import { ManualClock } from '@odradek/ports/testing';
import { offset } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { STALLED_AFTER_MS, StallWatch } from './stall-watch.ts';

it('a replica is stalled while its disk flushes nothing, but not while it is only busy', () => {
  const clock = new ManualClock();
  const watch = new StallWatch();
  const log = { flushedOffset: offset(0), logEndOffset: offset(9) };
  const becameStalled = [1, 2, 2, 2].map((flushed) => {
    clock.advance(STALLED_AFTER_MS);
    log.flushedOffset = offset(flushed);
    return watch.checkFlush(log, clock);
  });
  expect(becameStalled).toEqual([false, false, true, false]);
  expect(watch.reason).toContain('from offset 2');
  log.flushedOffset = offset(3);
  expect(watch.reason).toBeUndefined();
});
