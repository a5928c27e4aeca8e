/**
 * Fails a test file that leaves a timer, a socket or a process behind, and ends them, so that the next file does not
 * fail instead. Vitest loads this file before each test file in Node (vitest.config.ts).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll } from 'vitest';
import { watchForLeftovers } from './left-behind.ts';

/** What a test has closed or killed needs some turns to go. Steps are counted, so a pause of this process is harmless. */
const STEPS_MAX = 500;
const STEP_MS = 20;

const leftovers = watchForLeftovers();

// The hooks that are registered first run last.
afterAll(async () => {
  for (let step = 0; step < STEPS_MAX && leftovers().length > 0; step += 1) await sleep(STEP_MS);
  const left = leftovers();
  for (const each of left) each.end();
  const descriptions = new Set(left.map(({ description }) => description));
  if (left.length > 0)
    throw new Error(`this file has left behind:\n${[...descriptions].join('\n')}`);
});
