/**
 * Passes damaged frames of Kafka's protocol to the decoder, for every API and version. For each frame, the decoder must
 * either return a result or throw an error. The decoder must not use much memory.
 */
import { fuzzDecode } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';

const FRAMES_AT_ONCE = 100_000;
const { seeds, rounds: FRAMES, report } = campaign('frames', 200_000);

describe.each(seeds)('the decoder (seed %d)', (seed) => {
  it(`reads or rejects ${FRAMES.toLocaleString('en')} damaged frames`, () => {
    let refused = 0;
    for (let done = 0; done < FRAMES; done += FRAMES_AT_ONCE) {
      const result = fuzzDecode(seed + done, FRAMES_AT_ONCE);
      expect(result.frames).toBe(FRAMES_AT_ONCE);
      refused += result.refused;
    }
    report({ frames: FRAMES, refused });
    expect(refused).toBeGreaterThan(FRAMES / 10);
  });
});
