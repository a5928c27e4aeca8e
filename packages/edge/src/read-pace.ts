/**
 * Makes long reads of a log pause, such as those of a rebuild, a compaction or an erasure. In Node they wait for the disk.
 * In a Durable Object every read is synchronous, so they would keep all other events waiting until they are done.
 */
import type { Clock } from '@odradek/ports';

const BYTES_BETWEEN_PAUSES = 256 * 1024;
/** A smaller read counts as this much, because SQLite reads a whole page for it. */
const READ_BYTES_MIN = 4096;

/** Returns a function that counts a read, and returns a promise if the reader has to pause. */
export function createReadPace(clock: Clock): (sizeBytes: number) => Promise<void> | undefined {
  let countedBytes = 0;
  let pause: Promise<void> | undefined;
  return (sizeBytes) => {
    countedBytes += Math.max(sizeBytes, READ_BYTES_MIN);
    if (countedBytes < BYTES_BETWEEN_PAUSES) return undefined;
    pause ??= new Promise((resolve) => {
      clock.setTimeout(() => {
        countedBytes = 0;
        pause = undefined;
        resolve();
      }, 0);
    });
    return pause;
  };
}
