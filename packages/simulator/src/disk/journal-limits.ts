/** Chooses how a run of a simulated broker uses its journal. The limits are small, so that few records reach them. */
import type { JournalLimits } from '@odradek/storage/journal';
import type { SeededRandom } from '../seeded-random.ts';

/** Returns undefined for a run without a journal, as in a browser. */
export function journalLimits(randomness: SeededRandom): JournalLimits | undefined {
  if (randomness.happens(0.25)) return undefined;
  return {
    writesPerSecondMin: randomness.pick([1, 1, 10]),
    entryBytesMax: randomness.pick([120, 200, 4_096]),
    blockBytes: randomness.pick([1_024, 8_192]),
    lapBytes: randomness.pick([512, 4_096, 262_144]),
    quietMs: randomness.pick([200, 5_000]),
    pauseMs: 2_000,
  };
}
