/**
 * Serves the records of one partition to the members of one share group. It reads the records from the local replica,
 * and tracks their delivery states in the group's `SharePartition`. It also keeps the fetch requests that are waiting
 * for records.
 */
import type {
  AcquireRequest,
  AcquiredRecords,
  SharePartition,
} from '@odradek/coordinator/share-groups';
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { PartitionRead, PartitionReplica } from '@odradek/replication';
import { batchesOf, bytesWith } from './log-batches.ts';
import { QueueReader } from './queue-reader.ts';
import type { RecentReads } from './recent-reads.ts';

export interface TakeRequest extends AcquireRequest {
  readonly maxBytes: number;
  /** The first batch is returned even if it is larger than `maxBytes`. */
  readonly atLeastOneBatch: boolean;
  readonly isolation: 'readUncommitted' | 'readCommitted';
}

/** The records that a member has got from one partition. */
export interface TakenRecords {
  errorCode: ErrorCode;
  readonly acquired: AcquiredRecords[];
  readonly records: Uint8Array[];
  count: number;
  sizeBytes: number;
}

/** A fetch that waits for records. */
export interface WaitingFetch {
  readonly minBytes: number;
  /** There may be records, or the partition has ended. */
  wake(partition: ServedPartition): 'answered' | 'tooFewBytes' | 'busy';
}

/** Reads of the log in one turn of the event loop. Records that were released one by one need a read for each. */
const READS_PER_TURN_MAX = 64;

/** About a minute. After that the dead letters wait for the group's next member. */
const FAILURES_WITHOUT_MEMBERS_MAX = 10;

export interface ServedPartitionOptions {
  readonly replica: PartitionReplica;
  readonly clock: Clock;
  readonly recentReads: RecentReads;
  readonly createShare: (onChanged: () => void) => SharePartition;
  readonly onEnded: () => void;
}

export class ServedPartition {
  readonly share: SharePartition;
  readonly replica: PartitionReplica;
  readonly #options: ServedPartitionOptions;
  readonly #reader: QueueReader;
  readonly #waiting = new Set<WaitingFetch>();
  /** A read from disk is in progress. Another one would read the same records. */
  #isReading = false;
  #isServing = false;
  /** The group has no members here. The partition ends when its dead letters are written. */
  #isDeserted = false;
  #errorCode: ErrorCode = ErrorCode.NONE;

  constructor(options: ServedPartitionOptions) {
    this.#options = options;
    this.replica = options.replica;
    this.#reader = new QueueReader(options.replica, options.recentReads);
    this.share = options.createShare(() => this.#noteChange());
    this.replica.watch(this.#noteChange);
  }

  /**
   * Whether the share partition has ended: another broker leads the partition, or the state could not be read or
   * stored.
   */
  get hasEnded(): boolean {
    return this.#errorCode !== ErrorCode.NONE;
  }

  /** Why the share partition has ended. */
  get errorCode(): ErrorCode {
    return this.#errorCode;
  }

  wait(fetch: WaitingFetch): void {
    this.#waiting.add(fetch);
  }

  stopWaiting(fetch: WaitingFetch): void {
    this.#waiting.delete(fetch);
  }

  /** The last member has left. Its crash may have been the last attempt of a record. */
  desert(): void {
    this.#isDeserted = true;
    this.#noteChange();
  }

  /** A member uses the partition. After a long time without members, the group's offsets may have been changed. */
  attend(): void {
    if (this.#isDeserted && (this.share.unsettled?.failures ?? 0) > 0)
      this.end(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    this.#isDeserted = false;
  }

  end(errorCode: ErrorCode): void {
    if (this.hasEnded) return;
    this.#errorCode = errorCode;
    this.replica.unwatch(this.#noteChange);
    if (this.share.errorCode === ErrorCode.NONE) this.share.fence(errorCode);
    this.#reader.close();
    this.#options.onEnded();
    for (const fetch of [...this.#waiting]) fetch.wake(this);
  }

  /** Gives records to a member. Returns no promise if the log has them in memory. */
  take(request: TakeRequest): TakenRecords | Promise<TakenRecords> {
    const taken: TakenRecords = {
      errorCode: ErrorCode.NONE,
      acquired: [],
      records: [],
      count: 0,
      sizeBytes: 0,
    };
    return this.#takeMore(request, taken, READS_PER_TURN_MAX);
  }

  /** How many bytes `take` would return, up to `maxBytes`. */
  available(isolation: TakeRequest['isolation'], maxBytes: number): number | Promise<number> {
    const { fetchOffset } = this.share;
    if (fetchOffset === undefined || this.#isReading) return 0;
    const read = this.#reader.read(fetchOffset, { maxBytes, atLeastOneBatch: false, isolation });
    const sizeOf = (it: PartitionRead): number => (it.isCut ? maxBytes : it.sizeBytes);
    return read instanceof Promise ? read.then(sizeOf) : sizeOf(read);
  }

  #takeMore(
    request: TakeRequest,
    taken: TakenRecords,
    readsLeft: number,
  ): TakenRecords | Promise<TakenRecords> {
    for (let left = readsLeft; left > 0 && taken.count < request.maxRecords; left--) {
      const { count } = taken;
      const { fetchOffset } = this.share;
      const maxBytes = request.maxBytes - taken.sizeBytes;
      const isFirst = request.atLeastOneBatch && taken.sizeBytes === 0;
      if (fetchOffset === undefined || this.#isReading || (maxBytes <= 0 && !isFirst)) return taken;
      const read = this.#reader.read(fetchOffset, {
        maxBytes: this.#reader.bytesFor(request.maxRecords - taken.count),
        atLeastOneBatch: isFirst,
        isolation: request.isolation,
      });
      if (read instanceof Promise) {
        this.#isReading = true;
        const used = read.then((it) => {
          this.#isReading = false;
          // A member that has records already does not wait. The next one uses what was read.
          const mayHaveMore =
            count === 0 && !this.hasEnded && this.#use(request, taken, fetchOffset, it);
          this.#noteChange();
          return mayHaveMore ? this.#takeMore(request, taken, left - 1) : taken;
        });
        return count === 0 ? used : taken;
      }
      if (!this.#use(request, taken, fetchOffset, read)) return taken;
    }
    return taken.count > 0 || request.maxRecords <= 0
      ? taken
      : this.#takeInNextTurn(request, taken);
  }

  /**
   * Continues the search for records in the next turn of the event loop. So far the search has found only records that
   * no member may get, such as those of aborted transactions.
   */
  #takeInNextTurn(request: TakeRequest, taken: TakenRecords): Promise<TakenRecords> {
    this.#isReading = true;
    return new Promise((resolve) => {
      this.#options.clock.setTimeout(() => {
        this.#isReading = false;
        resolve(this.#takeMore(request, taken, READS_PER_TURN_MAX));
      }, 0);
    });
  }

  /** Acquires records that were read. Returns whether another read may find more. */
  #use(
    request: TakeRequest,
    taken: TakenRecords,
    fetchOffset: number,
    read: PartitionRead,
  ): boolean {
    if (read.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      this.share.logStartMoved(read.logStartOffset);
      return this.share.fetchOffset !== fetchOffset;
    }
    // Members ignore the records of an answer with an error. So an error is returned only if there are no records.
    if (taken.count === 0) taken.errorCode = read.errorCode;
    if (read.sizeBytes === 0) return false;
    const maxRecords = request.maxRecords - taken.count;
    const batches = batchesOf(read, fetchOffset, {
      offsetsMax: maxRecords,
      bytesMax: request.maxBytes - taken.sizeBytes,
      atLeastOneBatch: request.atLeastOneBatch && taken.count === 0,
    });
    const { memberId, isExact, batchSize, reportsStarts } = request;
    const { records, count, isComplete } = this.share.acquire(
      { memberId, maxRecords, isExact, batchSize, reportsStarts },
      { fetchOffset, batches },
    );
    if (count > 0) {
      const bytes = bytesWith(records, batches);
      this.#reader.noteSizes(batches);
      taken.acquired.push(...records);
      taken.records.push(...bytes);
      taken.count += count;
      for (const { byteLength } of bytes) taken.sizeBytes += byteLength;
    }
    return !isComplete && this.share.fetchOffset !== fetchOffset;
  }

  /** The high watermark has moved, the replica has another role, or records were released or finished. */
  readonly #noteChange = (): void => {
    if (this.hasEnded) return;
    const { share, replica } = this;
    const error = replica.leaderError(-1);
    const isSameEpoch = replica.assignment?.leaderEpoch === share.leaderEpoch;
    if (error !== ErrorCode.NONE) this.end(error);
    else if (!isSameEpoch) this.end(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    else if (share.errorCode !== ErrorCode.NONE) this.end(share.errorCode);
    else if (
      this.#isDeserted &&
      (share.unsettled?.failures ?? Infinity) >= FAILURES_WITHOUT_MEMBERS_MAX
    )
      this.end(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    else if (this.#waiting.size > 0 && !this.#isServing) {
      this.#isServing = true;
      void Promise.resolve().then(() => this.#serve());
    }
  };

  /**
   * Wakes the waiting fetches one by one, and stops when no records are left. So a single new record does not wake them
   * all, even if a thousand members are waiting.
   */
  #serve(): void {
    this.#isServing = false;
    /** Skips fetches that want at least this many bytes, because an earlier fetch has not found them. */
    let tooMuch = Infinity;
    for (const fetch of this.#waiting) {
      if (this.hasEnded || this.#isReading || !this.#hasRecords()) return;
      if (fetch.minBytes >= tooMuch) continue;
      if (fetch.wake(this) === 'tooFewBytes') tooMuch = fetch.minBytes;
    }
  }

  #hasRecords(): boolean {
    const { fetchOffset } = this.share;
    const { log } = this.replica;
    return fetchOffset !== undefined && log !== undefined && fetchOffset < log.highWatermark;
  }
}
