/** Lets a test shift the clocks of a web page and its workers, or the clock of a broker process. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';

/**
 * How far the wall clock and the monotonic clock move. The two can differ: on some systems the monotonic clock stops
 * while the machine sleeps.
 */
export interface ClockChange {
  readonly wallMs: number;
  readonly monotonicMs?: number;
}

const CHANNEL = 'test clocks';

/**
 * A script for the option `prelude` of `serveSite`. Pages and their workers start with a wall clock that is `aheadMs`
 * ahead.
 */
export const movableClocks = (aheadMs = 0): string => `{
  const ahead = { wallMs: ${aheadMs}, monotonicMs: 0 };
  const wall = Date.now.bind(Date);
  const monotonic = performance.now.bind(performance);
  Date.now = () => wall() + ahead.wallMs;
  performance.now = () => monotonic() + ahead.monotonicMs;
  new BroadcastChannel(${JSON.stringify(CHANNEL)}).onmessage = ({ data }) => {
    ahead.wallMs += data.wallMs;
    ahead.monotonicMs += data.monotonicMs ?? 0;
  };
}`;

/** Changes the clocks of all open pages of the origin and of their workers. */
export const moveClocks = (page: Page, leap: ClockChange): Promise<void> =>
  page.evaluate(
    ([channel, by]) => {
      const clocks = new BroadcastChannel(channel);
      clocks.postMessage(by);
      clocks.close();
    },
    [CHANNEL, leap] as const,
  );

/** Returns a flag for Node that moves the clock of a process. `set` takes effect for processes that start after it. */
export async function adjustableClock(
  folder: string,
): Promise<{ readonly flag: string; set(aheadMs: number): Promise<void> }> {
  const file = join(folder, 'clock.cjs');
  const set = (aheadMs: number): Promise<void> =>
    writeFile(file, `const now = Date.now;\nDate.now = () => now() + ${aheadMs};\n`);
  await set(0);
  return { flag: `--require=${file}`, set };
}
