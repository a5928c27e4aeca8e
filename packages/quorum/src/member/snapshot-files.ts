/**
 * Stores snapshots of the cluster's metadata on disk. A quorum member keeps its two latest snapshots, and all of the
 * metadata log that follows the older one. This lets the member recover even if the newer snapshot is damaged.
 */
import type { Crc32c, Logger, Volume } from '@odradek/ports';
import { leaderEpoch, offset, type Offset } from '@odradek/protocol';
import { QuorumError } from '../errors.ts';
import { SNAPSHOTS_KEPT } from '../limits.ts';
import type { ReadonlyTree } from '../tree/node.ts';
import {
  decodeSnapshot,
  encodeSnapshot,
  isIntact,
  type SnapshotId,
  type TreeSnapshot,
} from '../tree/snapshot.ts';

/**
 * The file names are KRaft's: `<end offset>-<epoch>.checkpoint`. The end offset is the first offset that is not in the
 * snapshot. The epoch is that of the last record in the snapshot.
 */
const NAME = /\/(\d{20})-(\d{10})\.checkpoint$/;

interface SnapshotFile extends SnapshotId {
  readonly name: string;
}

export class SnapshotFiles {
  readonly #volume: Volume;
  readonly #folder: string;
  readonly #crc32c: Crc32c;
  readonly #logger: Logger;
  #kept: readonly SnapshotId[] | undefined;
  /** Names of snapshots that were found damaged when a member fetched them. They are no longer offered. */
  readonly #damaged = new Set<string>();
  #served: { readonly name: string; readonly bytes: Uint8Array } | undefined;

  constructor(options: { volume: Volume; folder: string; crc32c: Crc32c; logger: Logger }) {
    this.#volume = options.volume;
    this.#folder = options.folder;
    this.#crc32c = options.crc32c;
    this.#logger = options.logger;
  }

  /**
   * Loads the newest intact snapshot, or returns undefined. The caller checks whether the log contains everything that
   * follows.
   */
  async load(): Promise<TreeSnapshot | undefined> {
    for (const { name } of await this.#newestFirst()) {
      try {
        const bytes = await this.#volume.readSmall(name);
        if (bytes !== undefined) return decodeSnapshot(bytes, this.#crc32c, name);
      } catch (error) {
        if (!(error instanceof QuorumError) || error.kind !== 'corrupt') throw error;
        this.#logger.error('a metadata snapshot is damaged: the member tries the next older one', {
          file: name,
          error,
        });
      }
    }
    return undefined;
  }

  /** Saves a snapshot of the tree. Resolves to the offset before which the log is no longer needed. */
  async save(tree: ReadonlyTree, id: SnapshotId, voters?: Uint8Array): Promise<Offset> {
    return await this.saveBytes(encodeSnapshot(tree, id, this.#crc32c, voters), id);
  }

  /** Saves a snapshot that another member has made. Resolves like `save`. */
  async saveBytes(bytes: Uint8Array, id: SnapshotId): Promise<Offset> {
    await this.#volume.replace(fileName(this.#folder, id), bytes);
    this.#damaged.delete(fileName(this.#folder, id));
    this.#kept = undefined;
    const files = await this.#newestFirst();
    for (const { name } of files.slice(SNAPSHOTS_KEPT)) await this.#volume.remove(name);
    this.#kept = undefined;
    const oldest = files[SNAPSHOTS_KEPT - 1];
    return oldest?.nextOffset ?? offset(0);
  }

  /** Returns the snapshots that other members can fetch, newest first. */
  async kept(): Promise<readonly SnapshotId[]> {
    this.#kept ??= (await this.#newestFirst())
      .slice(0, SNAPSHOTS_KEPT)
      .filter(({ name }) => !this.#damaged.has(name));
    return this.#kept;
  }

  /**
   * Returns the bytes of a snapshot, or undefined if it was deleted or is damaged. The last snapshot stays in memory,
   * because it is sent in parts.
   */
  async bytesOf(id: SnapshotId): Promise<Uint8Array | undefined> {
    const name = fileName(this.#folder, id);
    if (this.#served?.name === name) return this.#served.bytes;
    const bytes = await this.#volume.readSmall(name);
    if (bytes !== undefined && !isIntact(bytes, this.#crc32c)) {
      this.#logger.error('a metadata snapshot is damaged: other members cannot fetch it', {
        file: name,
      });
      this.#damaged.add(name);
      this.#kept = undefined;
      return undefined;
    }
    this.#served = bytes === undefined ? undefined : { name, bytes };
    return bytes;
  }

  /** Frees the memory of the last snapshot that was fetched. */
  forgetServed(): void {
    this.#served = undefined;
  }

  /** Throws QuorumError. */
  decode(bytes: Uint8Array, id: SnapshotId): TreeSnapshot {
    const name = fileName(this.#folder, id);
    const snapshot = decodeSnapshot(bytes, this.#crc32c, name);
    if (snapshot.nextOffset !== id.nextOffset || snapshot.epoch !== id.epoch)
      throw new QuorumError('corrupt', `the content of snapshot ${name} does not match its name`);
    return snapshot;
  }

  async #newestFirst(): Promise<SnapshotFile[]> {
    const entries = await this.#volume.list(`${this.#folder}/`);
    const files: SnapshotFile[] = [];
    for (const { name } of entries) {
      const parts = NAME.exec(name);
      if (parts !== null)
        files.push({
          name,
          nextOffset: offset(Number(parts[1])),
          epoch: leaderEpoch(Number(parts[2])),
        });
    }
    return files.sort((a, b) => b.nextOffset - a.nextOffset || b.epoch - a.epoch);
  }
}

const fileName = (folder: string, { nextOffset, epoch }: SnapshotId): string =>
  `${folder}/${String(nextOffset).padStart(20, '0')}-${String(Math.max(epoch, 0)).padStart(10, '0')}.checkpoint`;
