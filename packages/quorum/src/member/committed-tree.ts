/**
 * Holds the cluster's committed metadata, a tree with ZooKeeper's data model, and notifies listeners when it changes.
 * Listeners are called only after a whole batch of the metadata log has been applied, so they see the same states of
 * the tree on every member of the metadata quorum.
 */
import type { Logger } from '@odradek/ports';
import {
  leaderEpoch,
  offset,
  recordsIn,
  type BatchView,
  type LeaderEpoch,
  type Offset,
} from '@odradek/protocol';
import { invariant } from '../errors.ts';
import type { TreeChange } from '../tree/node.ts';
import { decodeRecord } from '../tree/record-codec.ts';
import type { TreeRecord } from '../tree/record.ts';
import type { SnapshotId, TreeSnapshot } from '../tree/snapshot.ts';
import { Tree } from '../tree/tree.ts';
import { assertKnownControlRecord } from './control-records.ts';
import { treeDifference } from '../tree/difference.ts';

export type ChangeListener = (changes: readonly TreeChange[], offset: Offset) => void;

/** One batch of the log, decoded. */
export interface CommittedBatch {
  readonly baseOffset: Offset;
  readonly nextOffset: Offset;
  readonly epoch: LeaderEpoch;
  /** The timestamp of all records in the batch. */
  readonly timeMs: number;
  /** Empty for a control batch. */
  readonly records: readonly TreeRecord[];
  readonly sizeBytes: number;
}

export class CommittedTree {
  readonly tree: Tree;
  readonly #listeners = new Set<ChangeListener>();
  readonly #logger: Logger;
  #nextOffset: Offset;
  #epoch: LeaderEpoch;
  #bytesSinceSnapshot = 0;

  constructor(snapshot: TreeSnapshot | undefined, logger: Logger) {
    this.tree = snapshot?.tree ?? new Tree();
    this.#nextOffset = snapshot?.nextOffset ?? offset(0);
    this.#epoch = snapshot?.epoch ?? leaderEpoch(-1);
    this.#logger = logger;
  }

  /** The first offset whose record is not in the tree. */
  get nextOffset(): Offset {
    return this.#nextOffset;
  }

  get snapshotId(): SnapshotId {
    return { nextOffset: this.#nextOffset, epoch: this.#epoch };
  }

  /** Size of the batches that were applied since the last snapshot. */
  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  snapshotTaken(): void {
    this.#bytesSinceSnapshot = 0;
  }

  onChange(listener: ChangeListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Applies a batch, calls `applied`, and then notifies the listeners. */
  apply(batch: CommittedBatch, applied?: () => void): void {
    invariant(
      batch.baseOffset === this.#nextOffset,
      `the batch at offset ${batch.baseOffset} is applied, but offset ${this.#nextOffset} comes next`,
    );
    const changes: TreeChange[] = [];
    for (let index = 0; index < batch.records.length; index++) {
      const at = offset(batch.baseOffset + index);
      for (const change of this.tree.apply(batch.records[index]!, at, batch.timeMs))
        changes.push(change);
    }
    this.#nextOffset = batch.nextOffset;
    this.#epoch = batch.epoch;
    this.#bytesSinceSnapshot += batch.sizeBytes;
    applied?.();
    if (changes.length > 0) this.#notify(changes, offset(batch.nextOffset - 1));
  }

  /**
   * Replaces the tree with a snapshot from the leader. Listeners get the differences between the two trees, and the
   * last offset of the snapshot. The tree never goes back: a snapshot that is not newer is ignored.
   */
  install({ tree, nextOffset, epoch }: TreeSnapshot): void {
    if (nextOffset <= this.#nextOffset) return;
    const changes = treeDifference(this.tree, tree);
    this.tree.replaceWith(tree);
    this.#nextOffset = nextOffset;
    this.#epoch = epoch;
    this.#bytesSinceSnapshot = 0;
    if (changes.length > 0) this.#notify(changes, offset(nextOffset - 1));
  }

  #notify(changes: readonly TreeChange[], at: Offset): void {
    for (const listener of this.#listeners) {
      try {
        listener(changes, at);
      } catch (error) {
        // An error of one listener must not affect the others or the log.
        this.#logger.error('a listener of the metadata tree has thrown an error', {
          error,
          offset: at,
        });
      }
    }
  }
}

/** Decodes a batch of the log. Throws QuorumError or MalformedBatch. */
export function decodeBatch(view: BatchView): CommittedBatch {
  const records: TreeRecord[] = [];
  for (const record of recordsIn(view)) {
    if (view.isControl) assertKnownControlRecord(record);
    else
      records.push(
        decodeRecord(
          record.value ?? new Uint8Array(0),
          `the record at offset ${record.offset} of the metadata log`,
        ),
      );
  }
  const { baseOffset, nextOffset, leaderEpoch: epoch, sizeBytes } = view;
  return { baseOffset, nextOffset, epoch, timeMs: view.maxTimestampMs, records, sizeBytes };
}
