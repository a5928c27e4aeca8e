/**
 * Reaches a partition by calls to its leader, which runs in this process. It can also hold the server's own batches
 * until their commit, so that they need not be read and decoded again.
 */
import type { Cluster } from '@odradek/client';
import { prepareCodecs } from '@odradek/client/internals';
import type { LocalLeader } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { ErrorCode, SHARED_PRODUCER_ID, type RecordWithTexts } from '@odradek/protocol';
import { Changes, Later } from '../waiting.ts';
import { SMALL_BATCH_RECORDS, WorkBudget } from '../work-budget.ts';
import {
  APPEND_TIMEOUT_MS,
  batchOf,
  errorAt,
  type BatchHeader,
  type FetchedData,
  type LogPort,
  type Place,
} from './log-port.ts';
import type { OwnRecord } from './log-record.ts';

/** Far more than a round trip to the followers needs. */
const HELD_MAX = 32;

/** A batch of this server that is in the leader's log. Its records have their final offsets and timestamps. */
export interface HeldBatch extends BatchHeader {
  readonly records: readonly OwnRecord[];
  readonly sizeBytes: number;
}

export interface DirectHandler {
  /** While `follow` waits, takes a committed batch in its place. If it returns false, `follow` reads the batch. */
  onCommitted(batch: HeldBatch, logStartOffset: number): boolean;
  /** The leader has flushed or committed batches, or has ended. */
  onProgress(): void;
  /** A result of `weightAfter`. 1 by default. */
  recordWeight?: number;
}

export class DirectPort implements LogPort {
  readonly leader: LocalLeader;
  /** Whether a batch waits for this broker's disk. A further one would not be flushed any sooner. */
  isFlushing = false;
  #unflushed = 0;
  readonly #place: Place;
  readonly #cluster: Cluster;
  readonly #handler: DirectHandler;
  readonly #budget: WorkBudget;
  readonly #changes: Changes;
  readonly #held: HeldBatch[] = [];
  #isClosed = false;
  #isInterrupted = false;
  /** The broker calls in the middle of its own work, which must not run the app's code or fail with it. */
  readonly #changed = new Later(() => {
    this.#changes.notify();
    this.#handler.onProgress();
  });

  /** All partitions share `budget` for their held batches, because one flush can commit a batch of each. */
  constructor(
    leader: LocalLeader,
    place: Place,
    cluster: Cluster,
    handler: DirectHandler,
    budget: WorkBudget = new WorkBudget(cluster.host.clock),
  ) {
    this.leader = leader;
    this.#place = place;
    this.#cluster = cluster;
    this.#handler = handler;
    this.#budget = budget;
    this.#changes = new Changes(cluster.host.clock);
    leader.watch(this.#changed.request);
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.leader.isLeading;
  }

  /** Appends at once, also behind batches that are not committed. False if the log has not taken the batch. */
  appendAndHold(records: readonly OwnRecord[], sequence: number): boolean {
    if (this.#held.length === HELD_MAX) return false;
    const batch = batchOf(records, sequence, this.#cluster.host.crc32c, SCRATCH);
    const outcome = this.leader.append(batch, this.#flushed);
    if (outcome.status === 'refused') return false;
    this.#unflushed++;
    this.isFlushing = true;
    if (outcome.status === 'duplicate') return false;
    let offset = outcome.baseOffset;
    for (const record of records) {
      record.offset = offset++;
      if (outcome.logAppendTimeMs >= 0) record.timestampMs = outcome.logAppendTimeMs;
    }
    this.#held.push({
      records,
      sizeBytes: batch.length,
      baseOffset: outcome.baseOffset,
      lastOffsetDelta: records.length - 1,
      producerId: SHARED_PRODUCER_ID,
      baseSequence: sequence,
      recordCount: records.length,
      maxTimestampMs: records[0]!.timestampMs,
    });
    return true;
  }

  async append(records: readonly RecordWithTexts[], sequence?: number): Promise<number> {
    this.#checkOpen();
    const outcome = this.leader.append(batchOf(records, sequence, this.#cluster.host.crc32c), noop);
    if (outcome.status === 'refused')
      throw errorAt(this.#place, outcome.errorCode, outcome.message);
    const end = outcome.baseOffset + records.length;
    const isOver = (): boolean => !this.isOpen || this.leader.highWatermark >= end;
    if (!(await this.#changes.until(isOver, APPEND_TIMEOUT_MS)))
      throw errorAt(this.#place, ErrorCode.REQUEST_TIMED_OUT);
    this.#checkOpen();
    return outcome.baseOffset;
  }

  async read(offset: number, maxBytes: number): Promise<FetchedData | undefined> {
    this.#checkOpen();
    const read = await this.leader.read(offset, maxBytes);
    if (read.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
    if (read.errorCode !== ErrorCode.NONE) throw errorAt(this.#place, read.errorCode);
    // A view would keep one of the log's large buffers in memory.
    const records =
      read.records.length === 1 ? new Uint8Array(read.records[0]!) : joined(read.records);
    await prepareCodecs(this.#cluster, { responses: [{ partitions: [{ records }] }] });
    const { logStartOffset, highWatermark, lastStableOffset, abortedTransactions } = read;
    return { records, logStartOffset, highWatermark, lastStableOffset, abortedTransactions };
  }

  /** The result begins behind the batches that the handler has taken meanwhile. */
  async follow(from: number, maxBytes: number, waitMs: number): Promise<FetchedData | undefined> {
    this.#checkOpen();
    this.#isInterrupted = false;
    // Only a read tells whether an offset behind the committed ones is in the log.
    if (waitMs === 0 || from > this.leader.lastStableOffset) {
      const data = await this.read(from, maxBytes);
      if (data === undefined || waitMs === 0) return data;
    }
    let offset = from;
    let failure: { readonly error: unknown } | undefined;
    const mustRead = (): boolean => {
      if (!this.isOpen) return true;
      try {
        const { lastStableOffset, logStartOffset } = this.leader;
        while (offset < lastStableOffset && !this.#isClosed) {
          const batch = this.#heldAt(offset);
          if (batch === undefined) return true;
          if (batch.recordCount > SMALL_BATCH_RECORDS && !this.#takeBudget(batch)) break;
          if (!this.#handler.onCommitted(batch, logStartOffset)) return true;
          offset += this.#held.shift()!.recordCount;
        }
        return this.#isInterrupted;
      } catch (error) {
        failure = { error };
        return true;
      }
    };
    await this.#changes.until(mustRead, waitMs);
    if (failure !== undefined) throw failure.error;
    return this.read(offset, maxBytes);
  }

  /** Ends the wait of `follow`. */
  interruptFollow(): void {
    this.#isInterrupted = true;
    this.#changed.request();
  }

  async offsetAt(end: 'start' | 'end'): Promise<number> {
    this.#checkOpen();
    const offset = end === 'start' ? this.leader.logStartOffset : this.leader.highWatermark;
    if (offset < 0) throw errorAt(this.#place, ErrorCode.OFFSET_NOT_AVAILABLE);
    return offset;
  }

  /** Calls that wait reject. */
  close(): void {
    this.leader.unwatch(this.#changed.request);
    this.#isClosed = true;
    this.#changes.close();
    this.#changed.request();
  }

  /** Forgets the batches that the follower has read from the log. */
  #heldAt(offset: number): HeldBatch | undefined {
    const held = this.#held;
    while (held.length > 0 && held[0]!.baseOffset < offset) held.shift();
    return held[0]?.baseOffset === offset ? held[0] : undefined;
  }

  #takeBudget({ recordCount }: HeldBatch): boolean {
    const weight = this.#handler.recordWeight ?? 1;
    return this.#budget.take(recordCount * weight, this.#changed.request);
  }

  readonly #flushed = (): void => {
    this.#unflushed--;
    this.isFlushing = this.#unflushed > 0;
    this.#changed.request();
  };

  #checkOpen(): void {
    if (!this.isOpen) throw errorAt(this.#place, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }
}

const noop = (): void => {};

/** The leader copies a batch at once, so all partitions can build theirs in the same memory. */
const SCRATCH = new Uint8Array(128 * 1024);
