/**
 * `odradek move` copies topics and groups to a new cluster. These tests check that the command switches to the new
 * cluster only if the user agrees, and that the command finds consumer groups by name patterns.
 */
import { describe, expect, it } from 'vitest';
import { followAndSwitch, matcherOf } from './move.ts';
import { createFakeWorld } from '../../testing/fake-world.ts';

/**
 * A move that has nothing left to copy. `follow` ends when its condition is true. If this does not happen, `follow`
 * fails after 100 steps, as after Ctrl-C.
 */
const caughtUp = () => {
  const calls: string[] = [];
  return {
    calls,
    recordCount: 3,
    groupCount: 1,
    lag: 0,
    isCaughtUp: true,
    async follow(isDone: () => boolean) {
      for (let steps = 0; !isDone(); steps++) {
        if (steps === 100) throw new Error('interrupted');
        await new Promise((resolve) => setImmediate(resolve));
      }
    },
    async switchOver() {
      calls.push('switchOver');
    },
  };
};

describe('odradek move', () => {
  it('switches when the user agrees', async () => {
    const world = createFakeWorld({ stdin: ['switch\n'], terminals: ['stdin', 'stderr'] });
    const moving = caughtUp();
    await followAndSwitch(world, moving, false);
    expect(moving.calls).toEqual(['switchOver']);
    expect(world.err()).toContain('copied 3 records and 1 group; new ones follow');
    expect(world.err()).toContain('type switch to begin: ');
  });

  it('switches without a question with --yes', async () => {
    const world = createFakeWorld();
    const moving = caughtUp();
    await followAndSwitch(world, moving, true);
    expect(moving.calls).toEqual(['switchOver']);
    expect(world.err()).not.toContain('type switch');
  });

  it.each([
    ['after another answer', ['no\n'], ['stdin', 'stderr'] as const],
    ['without a terminal', [], []],
  ])('follows the source until it is stopped %s', async (_, stdin, terminals) => {
    const world = createFakeWorld({ stdin, terminals });
    const moving = caughtUp();
    await expect(followAndSwitch(world, moving, false)).rejects.toThrow('interrupted');
    expect(moving.calls).toEqual([]);
    expect(world.err()).toContain('start it with --yes to switch');
  });

  it('finds groups by patterns', () => {
    const isWanted = matcherOf('billing, ship*,a.b');
    const names = ['billing', 'billing-2', 'ship', 'shipping', 'a.b', 'axb'];
    expect(names.filter(isWanted)).toEqual(['billing', 'ship', 'shipping', 'a.b']);
    expect(matcherOf('*')('anything')).toBe(true);
  });
});
