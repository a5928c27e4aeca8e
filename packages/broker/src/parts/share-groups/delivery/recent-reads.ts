/**
 * Caches the most recent disk read of each partition for share groups. The members of a share group fetch consecutive
 * ranges of a partition, often from the same batch, so one disk read can serve several members.
 */
import type { PartitionRead, PartitionReplica } from '@odradek/replication';

/** Bytes that are kept for all partitions together. */
const KEPT_BYTES_MAX = 32 * 1024 * 1024;

type Isolation = 'readUncommitted' | 'readCommitted';

interface RecentRead {
  readonly fetchOffset: number;
  /** The offset after the last batch. */
  readonly nextOffset: number;
  readonly isolation: Isolation;
  readonly read: PartitionRead;
}

export class RecentReads {
  /** Ordered by last use: the one that was unused for the longest time comes first. */
  readonly #reads = new Map<PartitionReplica, RecentRead>();
  readonly #bytesMax: number;
  #sizeBytes = 0;

  constructor(bytesMax: number = KEPT_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Undefined if the record at this offset must be read from the log. */
  find(
    replica: PartitionReplica,
    fetchOffset: number,
    isolation: Isolation,
  ): PartitionRead | undefined {
    const known = this.#reads.get(replica);
    const isUseful =
      known !== undefined &&
      known.isolation === isolation &&
      fetchOffset >= known.fetchOffset &&
      fetchOffset < known.nextOffset &&
      fetchOffset >= (replica.log?.logStartOffset ?? Infinity);
    if (!isUseful) return undefined;
    this.#reads.delete(replica);
    this.#reads.set(replica, known);
    return known.read;
  }

  /** Called only for reads from disk. Batches that the log already has in memory are not cached here. */
  keep(replica: PartitionReplica, recent: RecentRead): void {
    this.drop(replica);
    const { sizeBytes } = recent.read;
    if (sizeBytes === 0 || sizeBytes > this.#bytesMax) return;
    this.#reads.set(replica, recent);
    this.#sizeBytes += sizeBytes;
    for (const oldest of this.#reads.keys()) {
      if (this.#sizeBytes <= this.#bytesMax) return;
      this.drop(oldest);
    }
  }

  drop(replica: PartitionReplica): void {
    const known = this.#reads.get(replica);
    if (known === undefined) return;
    this.#reads.delete(replica);
    this.#sizeBytes -= known.read.sizeBytes;
  }
}
