/**
 * Each member of the metadata quorum keeps the cluster's metadata in a tree. This file applies the committed records of
 * the metadata log to that tree. A follower applies records as soon as they are committed. A new leader applies all
 * committed records before it proposes any change of the metadata.
 */
import type { Crc32c } from '@odradek/ports';
import type { Offset } from '@odradek/protocol';
import type { CommittedTree } from './committed-tree.ts';
import type { QuorumLog } from './quorum-log.ts';
import { replayLog } from './recovery.ts';

export interface ApplierOptions {
  readonly log: QuorumLog;
  readonly committed: CommittedTree;
  readonly crc32c: Crc32c;
  /** Returns the end of the committed part of this member's log. */
  readonly end: () => Offset;
  readonly isWanted: () => boolean;
  /** Called after records were applied to the tree. */
  readonly applied: () => void;
}

/**
 * Only one pass over the log runs at a time. Records that are committed during a pass are applied in the same pass. To
 * truncate the log or replace it with a snapshot, the member waits until the pass has ended (follower-log.ts).
 */
export class Applier {
  readonly #options: ApplierOptions;
  #pass: Promise<void> | undefined;

  constructor(options: ApplierOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the tree contains everything that was committed at the time of the call. Rejects with QuorumError or
   * VolumeError.
   */
  catchUp(): Promise<void> {
    const { committed, end, isWanted } = this.#options;
    if (this.#pass === undefined && committed.nextOffset < end() && isWanted())
      this.#pass = this.#run();
    return this.#pass ?? Promise.resolve();
  }

  /** Resolves when no pass is running. */
  async idle(): Promise<void> {
    await this.#pass?.catch(() => {});
  }

  async #run(): Promise<void> {
    const { log, committed, crc32c, end, isWanted, applied } = this.#options;
    try {
      while (committed.nextOffset < end() && isWanted()) {
        await replayLog(log, committed, { end: end(), isWanted, crc32c });
        applied();
      }
    } finally {
      // Reset in the same turn as the last check of the loop. Otherwise a call in between would wait for a pass that
      // has ended.
      this.#pass = undefined;
    }
  }
}
