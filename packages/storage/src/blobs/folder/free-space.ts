/** Keeps uploads from filling a disk that the log needs, too. */
import { statfs } from 'node:fs/promises';
import { storeFull } from '../chunks.ts';

const MIB = 2 ** 20;
/** An erasure writes a small mark before it frees space. Such objects may use half of the reserve, and empty ones all of it. */
const MARK_BYTES_MAX = 256;

const defaultReserveOf = (diskBytes: number): number =>
  Math.max(8 * MIB, Math.min(1024 * MIB, diskBytes / 20));

export class FreeSpace {
  readonly #directory: string;
  readonly #reserveBytes: number | undefined;
  /** Of the writes that are under way. */
  #promisedBytes = 0;

  constructor(directory: string, reserveBytes: number | undefined) {
    this.#directory = directory;
    this.#reserveBytes = reserveBytes;
  }

  /** Runs `write` if its bytes leave the reserve free. */
  async spend(bytes: number, write: () => Promise<void>): Promise<void> {
    const promisedEarlier = this.#promisedBytes;
    const { bsize, bavail, blocks } = await statfs(this.#directory);
    const reserve = this.#reserveBytes ?? defaultReserveOf(bsize * blocks);
    const left = bsize * bavail - Math.max(promisedEarlier, this.#promisedBytes) - bytes;
    // Some network file systems report no size.
    if (blocks > 0 && bytes > 0 && left < (bytes > MARK_BYTES_MAX ? reserve : reserve / 2))
      throw storeFull(
        `the disk of ${this.#directory} is nearly full, and files leave its last ${Math.round(reserve / MIB)} MiB to the log: free some space`,
      );
    this.#promisedBytes += bytes;
    try {
      await write();
    } finally {
      this.#promisedBytes -= bytes;
    }
  }
}
