/**
 * Checks the logs of all replicas against these rules:
 *
 * - Batches with the same offset and leader epoch are the same in all replicas.
 * - Replicas have the same batches below their high watermarks.
 * - Committed records are never truncated.
 * - The high watermark of a replica never decreases while the replica's log is open.
 */
import type { ReplicaFacts } from '@odradek/ports';
import type { WatchedPartitions } from './watched-partitions.ts';

/** The positions of the leader epoch and the checksum in the header of a batch. */
const LEADER_EPOCH_AT = 12;
const CRC_AT = 17;
/** More leader epochs than a partition has in a simulation run. */
const EPOCHS_MAX = 4096;

export class LogRules {
  readonly #watched: WatchedPartitions;

  constructor(watched: WatchedPartitions) {
    this.#watched = watched;
  }

  appended(facts: ReplicaFacts, baseOffset: number, nextOffset: number, batch: Uint8Array): void {
    const watched = this.#watched;
    const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength);
    const checksum = view.getUint32(CRC_AT);
    const epoch = view.getInt32(LEADER_EPOCH_AT);
    const { written } = watched.of(facts);
    const key = baseOffset * EPOCHS_MAX + epoch;
    const before = written.get(key);
    if (before !== undefined && before !== checksum)
      watched.violate(
        'two-leaders',
        facts,
        `node ${facts.nodeId} writes a second, different batch at ${baseOffset} in epoch ${epoch}`,
      );
    written.set(key, checksum);
    watched.replica(facts).appended(baseOffset, nextOffset, epoch, checksum ^ (epoch << 16));
  }

  truncated(facts: ReplicaFacts, toOffset: number, highWatermark: number): void {
    const watched = this.#watched;
    const truncates = `node ${facts.nodeId} truncates its log to ${toOffset}`;
    if (toOffset < highWatermark)
      watched.violate(
        'truncated-committed',
        facts,
        `${truncates}, below its high watermark ${highWatermark}`,
      );
    const { committed, digests } = watched.of(facts);
    const replica = watched.replica(facts);
    // All later leaders have the committed batches, so a correct follower never removes them.
    for (const { base, digest } of replica.between(toOffset, committed)) {
      if (digests.get(base) !== digest) continue;
      watched.violate(
        'truncated-committed',
        facts,
        `${truncates}, but its batch at ${base} is committed`,
      );
      break;
    }
    replica.truncate(toOffset);
  }

  /**
   * Checks only the newly committed batches. When the high watermark advances for the first time after a log was
   * opened, all batches below it are checked. Returns whether more records of the partition are committed than before.
   */
  highWatermarkMoved(facts: ReplicaFacts, highWatermark: number): boolean {
    const { nodeId } = facts;
    const watched = this.#watched;
    const partition = watched.of(facts);
    const replica = watched.replica(facts);
    const before = replica.highWatermark;
    if (highWatermark < before)
      watched.violate(
        'high-watermark-went-back',
        facts,
        `the high watermark of node ${nodeId} goes back from ${before} to ${highWatermark}`,
      );
    if (highWatermark > replica.endOffset)
      watched.violate(
        'beyond-the-log',
        facts,
        `node ${nodeId} has a high watermark of ${highWatermark}, but its log ends at ${replica.endOffset}`,
      );
    replica.highWatermark = highWatermark;
    for (const { base, digest } of replica.between(before, highWatermark)) {
      const known = partition.digests.get(base);
      if (known === undefined) partition.digests.set(base, digest);
      else if (known !== digest) watched.replicaDiffers(facts, nodeId, base);
    }
    if (highWatermark <= partition.committed) return false;
    partition.committed = highWatermark;
    return true;
  }
}
