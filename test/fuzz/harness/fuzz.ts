/**
 * Registers the tests of one parser. To add a parser, write a file in test/fuzz/parsers that calls `fuzz`. `npm run test:system`
 * runs a few rounds with the seed of the commit, and the campaign `parsers` runs many rounds with new seeds.
 */
import { seeded } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { check } from './check.ts';
import { mutatedInputs } from './mutation.ts';
import type { Input, Target } from './target.ts';

const SIZE_MAX = 128 * 1024;
const FIRST_COSTLY_SIZE = 64;

/** `roundsInNpmTest` should be 200 or more, so that every seed gives both accepted and refused inputs. */
export function fuzz<T extends Input>(target: Target<T>, roundsInNpmTest = 300): void {
  const { seeds, rounds, report } = campaign('parsers', roundsInNpmTest);
  const sizeMax = target.sizeMax ?? SIZE_MAX;

  describe(target.name, () => {
    it.each(seeds)(`accepts or refuses ${rounds} damaged inputs (seed %d)`, async (seed) => {
      const inputs = mutatedInputs(target, seeded(seed), sizeMax);
      const counts = { accepted: 0, refused: 0 };
      for (let round = 0; round < rounds; round++)
        counts[await check(target, inputs.next().value, `seed ${seed}, round ${round}`)] += 1;
      report(counts);
      // Otherwise the inputs would not get past the parser's first check, or would not test its checks.
      expect(counts.accepted).toBeGreaterThan(0);
      expect(counts.refused).toBeGreaterThan(0);
    });

    for (const [name, create] of Object.entries(target.costly ?? {}))
      it(`keeps to its budget with ${name}`, async () => {
        // The sizes grow, so that a parser whose cost explodes fails before it exhausts the heap.
        for (let size = FIRST_COSTLY_SIZE; size < sizeMax; size *= 4)
          await check(target, create(size), name);
        expect(await check(target, create(sizeMax), name)).toMatch(/accepted|refused/);
      });
  });
}
