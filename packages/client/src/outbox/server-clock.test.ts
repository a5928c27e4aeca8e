import { expect, it } from 'vitest';
import { ManualClock } from '../testing/manual-clock.ts';
import { ServerClock } from './server-clock.ts';

const NOW = 1_800_000_000_000;

it.each([
  ['an hour ahead, the default', `[-9223370236854775807, ${NOW + 3_600_000}]`, NOW],
  ['five minutes in both directions', `[${NOW - 300_000}, ${NOW + 300_000}]`, NOW],
  ['only a minute behind', `[${NOW - 60_000}, -9223370236854775809]`, NOW],
])(
  "takes the server's time from a refusal by Apache Kafka that allows %s",
  async (_, range, nowMs) => {
    const clock = new ServerClock(new ManualClock(), () => Promise.resolve(undefined));
    clock.refused(
      `Timestamp 1 of message with offset 0 is out of range. The timestamp should be within ${range}`,
    );
    expect(await clock.nowMs()).toBe(nowMs);
  },
);
