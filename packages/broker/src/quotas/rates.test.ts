import { describe, expect, it } from 'vitest';
import { WindowedRate } from './windowed-rate.ts';

const WINDOWS = { count: 11, sizeMs: 1000 };

describe('a windowed rate', () => {
  it("results in the same throttle times as Apache Kafka's tests", () => {
    const rate = new WindowedRate(WINDOWS);
    const record = (value: number, nowMs: number) => {
      rate.record(value, nowMs);
      return rate.excessMs(500, nowMs);
    };
    for (let second = 0; second < 10; second++) expect(record(400, second * 1000)).toBe(0);
    // 6300 in 10.5 seconds are 600 per second.
    expect(record(2300, 10_500)).toBe(2100);
    for (let second = 0; second < 10; second++) record(400, 12_600 + second * 1000);
    expect(record(0, 22_600)).toBe(0);
  });

  it.each([
    { bytes: 1_000, pipelined: 1 },
    { bytes: 100_000, pipelined: 1 },
    { bytes: 16_000, pipelined: 5 },
    { bytes: 100_000, pipelined: 5 },
  ])('lets a client reach its quota within 10 %: %o', ({ bytes, pipelined }) => {
    const [limit, endMs] = [100_000, 300_000];
    const rate = new WindowedRate(WINDOWS);
    let [nowMs, sent] = [0, 0];
    while (nowMs < endMs) {
      let waitMs = 0;
      for (let request = 0; request < pipelined; request++) {
        nowMs += 1;
        sent += bytes;
        rate.record(bytes, nowMs);
        waitMs = Math.max(waitMs, rate.excessMs(limit, nowMs));
      }
      nowMs += waitMs;
    }
    expect(Math.abs((sent * 1000) / nowMs / limit - 1)).toBeLessThan(0.1);
  });
});
