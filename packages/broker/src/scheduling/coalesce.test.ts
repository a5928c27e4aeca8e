/** Tests `coalesce`, which lets concurrent calls of a task share one run. */
import { describe, expect, it } from 'vitest';
import { coalesce } from './coalesce.ts';

/** Returns a task that does not end by itself. The test ends each run of the task. */
const heldTask = () => {
  const ends: { done: () => void; failed: (error: Error) => void }[] = [];
  const run = coalesce(() => new Promise<void>((done, failed) => ends.push({ done, failed })));
  return { run, ends };
};

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('a coalesced task', () => {
  it('runs once for all calls that arrive before it begins, and once more for all calls during that run', async () => {
    const { run, ends } = heldTask();
    const told: string[] = [];
    const ask = (name: string) => void run().then(() => told.push(name));
    ask('a');
    ask('b');
    await turn();
    expect(ends).toHaveLength(1);
    ask('c');
    ask('d');
    await turn();
    expect(ends).toHaveLength(1);
    ends[0]!.done();
    await turn();
    expect(told).toEqual(['a', 'b']);
    expect(ends).toHaveLength(2);
    ends[1]!.done();
    await turn();
    expect(told).toEqual(['a', 'b', 'c', 'd']);
  });

  it('fails only for the callers of the failed run, and runs again for later callers', async () => {
    const { run, ends } = heldTask();
    const first = run();
    await turn();
    const second = run();
    ends[0]!.failed(new Error('full'));
    await expect(first).rejects.toThrow('full');
    await turn();
    ends[1]!.done();
    await second;
  });
});
