/**
 * Tests how the `odradek` command calculates these numbers: latency percentiles, the number of records that each client
 * of a benchmark sends, the new offsets of a group after a reset, and the rates in `odradek top`. Also tests the parser
 * for options that select partitions.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { shareOf } from './bench/bench.ts';
import { targetOffset } from './group/reset.ts';
import { Latencies } from './bench/latencies.ts';
import { formatBytes } from '../output/messages.ts';
import { isChosen, parseChoices } from './group/partition-choice.ts';
import { ratesBetween } from './top/rates.ts';
import { readMetrics } from './top/sample.ts';

describe('a collection of latencies', () => {
  it('has percentiles that are measured values (nearest rank)', () => {
    const latencies = new Latencies();
    expect(latencies.percentiles()).toBeUndefined();
    for (let ms = 1000; ms >= 1; ms -= 1) latencies.add(ms);
    expect(latencies.percentiles()).toEqual({ p50: 500, p99: 990, p999: 999, max: 1000 });
  });

  it('merges the samples of several clients', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(1000), { minLength: 1 }), fc.array(fc.nat(1000)), (a, b) => {
        const of = (samples: readonly number[]): Latencies => {
          const latencies = new Latencies();
          for (const sample of samples) latencies.add(sample);
          return latencies;
        };
        expect(Latencies.merged([of(a), of(b)]).percentiles()).toEqual(
          of([...a, ...b]).percentiles(),
        );
      }),
    );
  });

  it('keeps the maximum and a nearly exact median when samples are dropped', () => {
    const latencies = new Latencies();
    for (let n = 0; n < 1_500_000; n += 1) latencies.add(n % 1000);
    latencies.add(5000);
    const { p50, max } = latencies.percentiles()!;
    expect(Math.abs(p50 - 500)).toBeLessThan(5);
    expect(max).toBe(5000);
  });
});

describe('shares', () => {
  it('have the right sum, and differ by at most one', async () => {
    await fc.assert(
      fc.property(fc.nat(1000), fc.integer({ min: 1, max: 20 }), (total, clients) => {
        const shares = Array.from({ length: clients }, (_, index) =>
          shareOf(total, clients, index),
        );
        expect(shares.reduce((sum, share) => sum + share, 0)).toBe(total);
        expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual(1);
      }),
    );
  });
});

describe('the new offset of a group', () => {
  const log = { currentOffset: 50, start: 10, end: 100 };
  it.each([
    [{ at: 'earliest' } as const, {}, 10],
    [{ at: 'latest' } as const, {}, 100],
    [{ offset: 70 }, {}, 70],
    [{ offset: -5 }, {}, 95],
    [{ shiftBy: -20 }, {}, 30],
    [{ shiftBy: 20 }, { currentOffset: undefined }, undefined],
    [{ timestampMs: 1 }, { found: 33 }, 33],
    [{ timestampMs: 1 }, { found: -1 }, 100],
  ])('for %j and %j is %s', (target, more, expected) => {
    expect(targetOffset(target, { ...log, ...more })).toBe(expected);
  });
});

describe('a choice of partitions', () => {
  it('contains whole topics or some of their partitions', () => {
    const choices = parseChoices(['a:0,2', 'b', 'a:3', 'c', 'c:1']);
    const chosen = (topic: string): readonly number[] =>
      [0, 1, 2, 3].filter((partition) => isChosen(choices, { topic, partition }));
    expect([chosen('a'), chosen('b'), chosen('c'), chosen('d')]).toEqual([
      [0, 2, 3],
      [0, 1, 2, 3],
      [0, 1, 2, 3],
      [],
    ]);
  });

  it.each(['', ':1', 'a:', 'a:x', 'a:1:2', 'a:-1'])('is rejected: %j', (text) => {
    expect(() => parseChoices([text])).toThrow('expected topic or topic:0,1,2');
  });
});

describe('top', () => {
  const topic = (name: string, endOffsets: number) => ({
    name,
    partitions: 1,
    endOffsets,
    sizeBytes: endOffsets * 10,
  });

  it('sorts topics by rate; the rate of a new topic or a reset counter is 0', () => {
    const before = {
      atMs: 0,
      topics: [topic('a', 10), topic('b', 10), topic('r', 99)],
      groups: [],
      brokers: [],
    };
    const now = {
      ...before,
      atMs: 2000,
      topics: [topic('a', 12), topic('b', 110), topic('n', 50), topic('r', 0)],
    };
    expect(
      ratesBetween(before, now).topics.map((each) => [
        each.name,
        each.recordsPerSecond,
        each.bytesPerSecond,
      ]),
    ).toEqual([
      ['b', 50, 500],
      ['a', 1, 10],
      ['n', 0, 0],
      ['r', 0, 0],
    ]);
  });

  it('reads the metrics of a broker, and rejects other pages', () => {
    const text = [
      '# HELP kafka_requests_total Requests',
      'kafka_requests_total{api="Fetch",version="1"} 5',
      'kafka_requests_total{api="Produce"} 7',
      'kafka_network_bytes_in_total 1024',
      'kafka_network_bytes_out_total 2048',
      'kafka_connections{listener="PLAINTEXT"} 3',
    ].join('\n');
    expect(readMetrics(text)).toEqual({
      requests: 12,
      bytesIn: 1024,
      bytesOut: 2048,
      connections: 3,
    });
    expect(readMetrics('<html>')).toBeUndefined();
  });

  it.each([
    [0, '0 B'],
    [999, '999 B'],
    [1500, '1.5 kB'],
    [2_340_000, '2.3 MB'],
    [5e15, '5000.0 TB'],
  ])('formats %s bytes as %s', (bytes, text) => {
    expect(formatBytes(bytes)).toBe(text);
  });
});
