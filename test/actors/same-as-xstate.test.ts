/** Compares durable actors with `createActor`, for machines and events that are built at random. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { loadWithKnownBugs } from '../../scripts/known-bugs.mjs';
import { campaign } from '../support/campaign.ts';
import * as comparison from './compare-with-xstate.ts';

const { seeds, rounds, report } = campaign('actor-machines', 40);

beforeEach(() => {
  // XState warns of each event for a stopped child.
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  return () => warn.mockRestore();
});

it.each(seeds)(
  'an actor that is loaded after each step is as in memory, from seed %i',
  async (first) => {
    for (let seed = first; seed < first + rounds; seed++)
      expect(await comparison.compareWithXState(seed)).toBeUndefined();
    report({ machines: rounds });
  },
);

describe('the comparison', () => {
  it.each(['actors.undefinedDropped', 'actors.parentLost'])('fails with %s', async (bug) => {
    const [{ compareWithXState }] = await loadWithKnownBugs<[typeof comparison]>(
      ['test/actors/compare-with-xstate.ts'],
      [bug],
    );
    let difference: string | undefined;
    for (let seed = 1; seed <= 20 && difference === undefined; seed++)
      difference = await compareWithXState(seed);
    expect(difference).toContain('createActor:');
  });
});
