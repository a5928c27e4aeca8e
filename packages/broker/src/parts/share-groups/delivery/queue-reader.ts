/**
 * Reads the log of a partition for the members of a share group. When one member needs records, this class reads ahead
 * far enough for several members, so that later requests can often be served without another read.
 */
import { ErrorCode, offset } from '@odradek/protocol';
import {
  unavailableRead,
  type PartitionRead,
  type PartitionReplica,
  type ReadRequest,
} from '@odradek/replication';
import { endOf, type LogBatch } from './log-batches.ts';
import type { RecentReads } from './recent-reads.ts';

const MEMBERS_PER_READ = 4;
const READ_BYTES_MIN = 64 * 1024;
const READ_BYTES_MAX = 4 * 1024 * 1024;
/** The assumed size of a record until some were read. */
const RECORD_BYTES_GUESS = 1024;

export class QueueReader {
  readonly #replica: PartitionReplica;
  readonly #recentReads: RecentReads;
  /** The average size of the records that were read last, in whole bytes. */
  #recordBytes = RECORD_BYTES_GUESS;
  #isClosed = false;

  constructor(replica: PartitionReplica, recentReads: RecentReads) {
    this.#replica = replica;
    this.#recentReads = recentReads;
  }

  /** How much to read for a member that wants this many records. */
  bytesFor(records: number): number {
    const wanted = records * this.#recordBytes * MEMBERS_PER_READ;
    return Math.min(Math.max(wanted, READ_BYTES_MIN), READ_BYTES_MAX);
  }

  /** Returns no promise if the records are in memory. Never rejects. */
  read(
    fetchOffset: number,
    limits: Pick<ReadRequest, 'maxBytes' | 'atLeastOneBatch' | 'isolation'>,
  ): PartitionRead | Promise<PartitionRead> {
    const { isolation } = limits;
    const recent = this.#recentReads.find(this.#replica, fetchOffset, isolation);
    if (recent !== undefined) return recent;
    const read = this.#replica.read({
      fetchOffset: offset(fetchOffset),
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      ...limits,
    });
    if (!(read instanceof Promise)) return read;
    return read.then(
      (it) => {
        const nextOffset = endOf(it);
        if (nextOffset === undefined || this.#isClosed) return it;
        const kept = withOwnMemory(it);
        this.#recentReads.keep(this.#replica, { fetchOffset, nextOffset, isolation, read: kept });
        return kept;
      },
      () => unavailableRead(ErrorCode.KAFKA_STORAGE_ERROR),
    );
  }

  noteSizes(batches: readonly LogBatch[]): void {
    const offsets = batches.at(-1)!.lastOffset - batches[0]!.firstOffset + 1;
    const sizeBytes = batches.reduce((sum, { start, end }) => sum + end - start, 0);
    this.#recordBytes = Math.ceil(sizeBytes / offsets);
  }

  /**
   * The class is closed when the leader epoch changes. It then drops the cached read, because the log may have other
   * records at the same offsets in the new epoch.
   */
  close(): void {
    this.#isClosed = true;
    this.#recentReads.drop(this.#replica);
  }
}

/**
 * A read from disk may be in a pooled buffer. The connection returns that buffer to the pool as soon as one response with
 * a part of it was sent. But here several responses contain parts of the same read.
 */
const withOwnMemory = (read: PartitionRead): PartitionRead => ({
  ...read,
  records: read.records.map((bytes) => new Uint8Array(bytes)),
});
