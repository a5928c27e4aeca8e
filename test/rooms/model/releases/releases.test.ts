/** Compares an app that changes from release to release with its model (docs/internals/testing.md). */
import { beforeAll, describe, expect, it } from 'vitest';
import { storedData, type StoredFiles } from '../../../compatibility/stored-data.ts';
import { campaign } from '../../../support/campaign.ts';
import type { EarlierClient } from './device.ts';
import { ENTRIES, runSeed } from './run.ts';

const { seeds, rounds, report } = campaign('release-model', 4);
const [first, ...failed] = seeds;
const STRIDE = 100_003;
const SEEDS_MAX = 20;

const counts: Record<string, number> = {};

/** `RoomFront`, `RoomSession` and `topic` of c8019ccf, in one module. */
let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('rooms-client-c8019ccf');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
});

describe('views and indexes agree with their model while the app changes', () => {
  const next = Array.from({ length: rounds }, (_, round) => first! + round * STRIDE);
  it.each([...next, ...failed])('with seed %i', (seed) => runSeed({ seed, earlier, counts }));

  it('until each operation and each comparison has run', async () => {
    const missing = (): string[] => ENTRIES.filter((name) => !counts[name]);
    for (let seed = 1; seed <= SEEDS_MAX && missing().length > 0; seed++)
      await runSeed({ seed, earlier, counts });
    expect(missing()).toEqual([]);
    report(counts);
  });
});
