/**
 * Tests the promise of an application that works offline: at rest, every browser shows what a new browser shows, and
 * every record that was reported as sent is on the server once, or is named in a notice. In each round, one laptop meets
 * every fault of faults.ts, in a random order, and keeps its storage throughout. TEST_FAULT selects the faults
 * whose names contain it.
 */
import { seeded } from '@odradek/protocol/testing';
import { it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { FAULTS } from './faults.ts';
import { World } from './world.ts';

const { seeds, rounds, report } = campaign('offline', 1);
const chosen = Object.keys(FAULTS).filter((it) => it.includes(process.env['TEST_FAULT'] ?? ''));
if (chosen.length === 0)
  throw new Error(`TEST_FAULT is none of: ${Object.keys(FAULTS).join(', ')}`);

it.each(seeds)(
  'a browser keeps its promise through every fault (seed %d)',
  async (seed) => {
    const randomness = seeded(seed);
    await using world = await World.start(randomness);
    const history: string[] = [];
    for (let round = 0; round < rounds; round++)
      for (const left = [...chosen]; left.length > 0;) {
        const name = left.splice(randomness.below(left.length), 1)[0]!;
        history.push(name);
        try {
          await FAULTS[name]!(world);
          await world.check();
          await world.close();
        } catch (error) {
          (error as Error).message = `after ${history.join(', ')}: ${(error as Error).message}`;
          throw error;
        }
      }
    report({ faults: history.length, orders: world.orderCount });
  },
  300_000 + rounds * 300_000,
);
