/** Tests when and how a command prints its progress. */
import { describe, expect, it } from 'vitest';
import { Progress } from './progress.ts';
import { createFakeWorld } from '../testing/fake-world.ts';
import type { FakeWorldOptions } from '../testing/fake-world.ts';

/** Reports progress at each of these times, and returns what was printed. */
async function printed(options: FakeWorldOptions, times: readonly number[]): Promise<string> {
  let nowMs = 0;
  const world = { ...createFakeWorld(options), monotonicMs: () => nowMs };
  const progress = new Progress(world);
  for (nowMs of times) progress.update(() => `at ${nowMs}`);
  await progress.end();
  return world.err();
}

describe('progress', () => {
  it('is not printed during the first second', async () => {
    expect(await printed({ terminals: ['stderr'] }, [0, 500, 999])).toBe('');
    expect(await printed({}, [0, 500, 999])).toBe('');
  });

  it('is one line on a terminal, which is updated and removed at the end', async () => {
    const clear = '\r\u001b[2K';
    expect(await printed({ terminals: ['stderr'] }, [1000, 1050, 1100])).toBe(
      `${clear}at 1000${clear}at 1100${clear}`,
    );
  });

  it('is a new line every five seconds on other outputs', async () => {
    expect(await printed({}, [1000, 3000, 6000, 6001])).toBe('at 1000\nat 6000\n');
  });
});
