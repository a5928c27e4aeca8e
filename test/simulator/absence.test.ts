/**
 * Tests a broker that returns to its cluster after an hour. The broker must soon have all records that the other
 * brokers have committed in the meantime. The test uses the simulator, which runs a whole cluster in virtual time.
 */
import { formatFailure, simulate } from '@odradek/simulator';
import { hostJobs } from '@odradek/simulator/testing';
import { describe, expect, it } from 'vitest';

const HOUR_MS = 3_600_000;
const STOPS_AT_MS = 5_000;
const RETURNS_AT_MS = STOPS_AT_MS + HOUR_MS;
const AFTERWARDS_MS = 5_000;

describe('a follower', () => {
  // A power cut is a kill that also loses what was not flushed.
  it('catches up after an hour without its broker', async () => {
    // Without faults, the simulation requires that all replicas are in sync and all readers reach the end.
    const result = await simulate({
      seed: 4,
      jobs: hostJobs(),
      seconds: (RETURNS_AT_MS + AFTERWARDS_MS) / 1000,
      brokers: 3,
      shape: 'one',
      faults: [],
      calm: 30,
      plan: [
        { atMs: STOPS_AT_MS, node: 2, act: 'powerCut' },
        { atMs: RETURNS_AT_MS, node: 2, act: 'start' },
      ],
    });
    if (result.violation !== undefined) expect.unreachable(formatFailure(result));
    expect(result.counts.acknowledged).toBeGreaterThan(1_000);
    const last = (partition: string) => result.trace.lastLines(partition).at(-1)?.text;
    for (const partition of ['c1/orders-0', 'c1/events-0'])
      expect(last(partition)).toMatch(/isr (\d \d \d), elr -/);
  }, 300_000);
});
