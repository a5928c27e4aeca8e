/**
 * Takes snapshots of the cluster's metadata. The metadata is a tree, which is built by applying the records of the
 * metadata log. A new snapshot is due when `intervalBytes` bytes of records have been applied since the last snapshot.
 * Only one snapshot is taken at a time.
 */
import type { Logger } from '@odradek/ports';
import type { Offset } from '@odradek/protocol';
import type { CommittedTree } from './committed-tree.ts';
import type { QuorumLog } from './quorum-log.ts';
import type { SnapshotFiles } from './snapshot-files.ts';

export interface SnapshotterOptions {
  readonly files: SnapshotFiles;
  readonly log: QuorumLog;
  readonly committed: CommittedTree;
  readonly intervalBytes: number;
  /** Returns the bytes of a VotersRecord with the voters that apply before `nextOffset`. */
  readonly votersBefore: (nextOffset: Offset) => Uint8Array;
  readonly logger: Logger;
}

export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #running: Promise<void> | undefined;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
  }

  ifDue(): void {
    const { committed, intervalBytes } = this.#options;
    if (this.#running !== undefined || committed.bytesSinceSnapshot < intervalBytes) return;
    this.#running = this.#take().finally(() => (this.#running = undefined));
  }

  /** Resolves when no snapshot is being taken. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /**
   * If the snapshot fails, the log is kept. So no data is lost, but the next start takes longer. The next attempt
   * follows after another `intervalBytes`.
   */
  async #take(): Promise<void> {
    const { files, log, committed, votersBefore, logger } = this.#options;
    const id = committed.snapshotId;
    committed.snapshotTaken();
    try {
      const neededFrom = await files.save(committed.tree, id, votersBefore(id.nextOffset));
      await log.deleteRecordsBefore?.(neededFrom);
      await log.enforceRetention?.();
      logger.debug('a metadata snapshot was saved', { ...id, neededFrom });
    } catch (error) {
      logger.warn('a metadata snapshot could not be saved: the log is kept', { error });
    }
  }
}
