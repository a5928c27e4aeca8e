/**
 * Provides `expectWithin`, which checks that an operation stayed within a time limit. In a normal test run it only
 * prints the duration, because other programs can distort the timing. The limits are enforced only by
 * `npm run campaign -- --only timings`, which runs nothing else at the same time. On slow machines, the limits are
 * scaled up (see `slowness`).
 */
import { createHash } from 'node:crypto';
import { expect } from 'vitest';

export const isMeasured = process.env['TEST_TIMINGS'] === 'measure';
const WORK_BYTES = 64 * 1024 * 1024;
/** The time that the work in `slowness` takes on the machine for which the limits were set. This is an estimate. */
const WORK_MS = 200;
const TRIES = 3;
/** A usual run does not check times. So a few samples are enough to show that the operation works. */
const SAMPLES_UNMEASURED = 3;

/** Returns how often a test should repeat the measured operation. */
export const samples = (count: number): number =>
  isMeasured ? count : Math.min(count, SAMPLES_UNMEASURED);

export const expectWithin = (what: string, tookMs: number, limitMs: number): void => {
  process.stdout.write(`${what}: ${Math.round(tookMs)} ms\n`);
  const allowedMs = isMeasured ? limitMs * slowness() : Infinity;
  if (tookMs > allowedMs)
    expect.unreachable(
      `${what}: ${Math.round(tookMs)} ms, the limit is ${Math.round(allowedMs)} ms`,
    );
};

let measured: number | undefined;

/**
 * Returns how many times slower this machine is than the one for which the limits were set, but at least 1. To find
 * out, it measures a fixed piece of work.
 */
const slowness = (): number => {
  if (measured !== undefined) return measured;
  const work = Buffer.alloc(WORK_BYTES);
  const triesMs = Array.from({ length: TRIES }, () => {
    const startedMs = performance.now();
    createHash('sha256').update(work).digest();
    return performance.now() - startedMs;
  });
  return (measured = Math.max(1, Math.min(...triesMs) / WORK_MS));
};
