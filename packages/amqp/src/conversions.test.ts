/** Tests that large conversions take turns with other work, one at a time and within their limit. */
import { WorkSlices } from '@odradek/ports';
import { expect, it } from 'vitest';
import { Conversions } from './conversions.ts';
import { UNCONVERTED_BYTES_MAX } from './limits.ts';
import type { Stepwise } from './values/pace.ts';

/** Each step takes 1 ms, and writes the name of its conversion to the log. */
function setUp() {
  const log: string[] = [];
  const timers: (() => void)[] = [];
  const conversions = new Conversions(
    new WorkSlices({
      wallTimeMs: () => 0,
      monotonicMs: () => log.length,
      setTimeout: (callback) => timers.push(callback),
      clearTimeout() {},
    }),
  );
  function* stepsOf(name: string, count: number): Stepwise<string> {
    log.push(name);
    for (let step = 1; step < count; step++) {
      yield;
      log.push(name);
    }
    if (name === 'invalid') throw new Error(name);
    return name;
  }
  const convert = (client: object, name: string, steps: number, sizeBytes = 0) =>
    conversions.run(client, { sizeBytes, begin: () => stepsOf(name, steps), use: (it) => it });
  /** Returns the number of steps in each turn of the event loop. */
  const runTurns = async (): Promise<number[]> => {
    const counts: number[] = [];
    let before = log.length;
    for (await undefined; timers.length > 0; timers.shift()!()) {
      counts.push(log.length - before);
      before = log.length;
    }
    return [...counts, log.length - before];
  };
  return { log, convert, runTurns };
}

it('converts a small message at once, even while a large one waits', () => {
  const { convert } = setUp();
  expect(convert({}, 'large', 2)).toBeInstanceOf(Promise);
  expect(convert({}, 'small', 1)).toBe('small');
});

it('converts one message at a time in short turns, and lets the clients alternate', async () => {
  const { log, convert, runTurns } = setUp();
  const busy = {};
  const results = [convert(busy, 'a', 50), convert(busy, 'b', 50), convert({}, 'c', 50)];
  log.length = 0;
  expect(Math.max(...(await runTurns()))).toBeLessThan(10);
  expect(log.join('')).toBe('a'.repeat(50) + 'c'.repeat(50) + 'b'.repeat(50));
  expect(await Promise.all(results)).toEqual(['a', 'b', 'c']);
});

it('goes on after a message that turns out to be invalid', async () => {
  const { convert, runTurns } = setUp();
  const results = Promise.allSettled([convert({}, 'invalid', 3), convert({}, 'valid', 3)]);
  await runTurns();
  expect(await results).toMatchObject([{ reason: { message: 'invalid' } }, { value: 'valid' }]);
});

it('lets no further message wait while its memory is used up', async () => {
  const { convert, runTurns } = setUp();
  const half = UNCONVERTED_BYTES_MAX / 2;
  expect(convert({}, 'first', 3, half)).toBeInstanceOf(Promise);
  expect(convert({}, 'second', 3, half)).toBe('second');
  await runTurns();
  expect(convert({}, 'third', 3, half)).toBeInstanceOf(Promise);
});
