/**
 * Tests that a broker running in a browser treats its storage as unusable if the storage has been closed, or if several
 * consecutive reads fail.
 */
import { VolumeError, type Clock, type Volume, type VolumeErrorKind } from '@odradek/ports';
import { expect, it } from 'vitest';
import { StorageWatch } from './storage-watch.ts';

/**
 * Watches a volume whose reads have these results. Returns the number of reads until the watch gives up, or undefined
 * if it does not give up.
 */
async function readsUntilGivenUp(
  results: readonly (VolumeErrorKind | undefined)[],
): Promise<number | undefined> {
  let reads = 0;
  let givenUpAfter: number | undefined;
  let next: (() => void) | undefined;
  const volume = {
    async readSmall() {
      const kind = results[reads++];
      if (kind !== undefined) throw new VolumeError(kind, 'no');
    },
  } as unknown as Volume;
  const clock = { setTimeout: (run: () => void) => (next = run) } as unknown as Clock;
  new StorageWatch({ volume, clock, giveUp: () => (givenUpAfter = reads) });
  for (let read = 0; read < results.length && givenUpAfter === undefined; read++) {
    next!();
    // The results of the read are handled in microtasks.
    await new Promise((resolve) => setTimeout(resolve));
  }
  return givenUpAfter;
}

it('a broker gives its storage up when it is closed, or when several reads in a row fail', async () => {
  expect(await readsUntilGivenUp([undefined, 'closed', undefined])).toBe(2);
  expect(await readsUntilGivenUp(['failed', 'failed', 'failed', undefined])).toBe(3);
  expect(await readsUntilGivenUp(['failed', 'failed', undefined, 'failed', 'failed'])).toBe(
    undefined,
  );
});
