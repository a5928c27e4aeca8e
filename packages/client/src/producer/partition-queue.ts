/**
 * The producer's queue of unacknowledged batches for one partition, oldest first. New records go into the last batch.
 * The queue decides when each batch may be sent, and assigns its sequence numbers (KIP-98, KIP-360).
 */
import type { RecordInput } from '@odradek/protocol';
import type { Wait } from './deadlines.ts';
import type { Identity } from './producer.machine.ts';

/** A call of `send` that waits for a record. */
export interface Sink {
  delivered(partition: number, offset: number, timestampMs: number): void;
  failed(error: Error): void;
}

export interface Batch extends Wait {
  records: RecordInput[];
  sinks: Sink[];
  /** Before compression; slightly more than the real size. */
  sizeBytes: number;
  readonly createdMs: number;
  /** Encoded when the batch is first sent, with the producer id and numbers that it gets then. */
  bytes: Uint8Array | undefined;
  identity: Identity | undefined;
  baseSequence: number;
  /** The number of this batch among those of its producer id; meaningless before the batch has sequence numbers. */
  ordinal: number;
  isInFlight: boolean;
  /**
   * The leader epoch for which the batch was last sent. It shows whether a newer leader became known in the meantime,
   * for example from the response to another batch.
   */
  leaderEpoch: number;
  /** The broker has reported that the batch is not in the log, because an earlier number is missing there. */
  isAbsent: boolean;
  /** The caller has received the result or a timeout. The sequence numbers of the batch may still be in use. */
  isSettled: boolean;
  notBeforeMs: number;
  attempts: number;
  lastError: Error | undefined;
}

const NO_SEQUENCE = -1;
const SEQUENCES = 2 ** 31;
const EPOCH_MAX = 32_767;
export const NEVER = Infinity;

export interface QueueLimits {
  readonly batchBytes: number;
  readonly lingerMs: number;
  readonly deliveryTimeoutMs: number;
  readonly inFlightMax: number;
}

export class PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  readonly batches: Batch[] = [];
  /** When the broker last acknowledged a batch. */
  acknowledgedMs = -NEVER;
  readonly #limits: QueueLimits;
  /** Undefined until the first batch is numbered, and after the epochs are used up. */
  #identity: Identity | undefined;
  #nextSequence = 0;
  #nextOrdinal = 0;
  #inFlightCount = 0;
  /**
   * Whether the log has a batch of this producer id. From then on the broker checks the order.
   *
   * Until then, only one batch is sent at a time, because the broker accepts any first number from an unknown producer
   * id. The first batch may fail for a temporary reason, such as a new leader. Then the broker would accept the second
   * batch and miss the first one.
   */
  #isKnown = false;
  /**
   * Whether the numbers must start again with the next producer epoch. This is necessary if the log lacks some numbers,
   * for example because a batch was given up. It is also necessary if the broker has lost the producer's state.
   */
  #mustRestart = false;

  constructor(topic: string, partition: number, limits: QueueLimits) {
    this.topic = topic;
    this.partition = partition;
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.batches.length === 0;
  }

  append(record: RecordInput, sizeBytes: number, sink: Sink, nowMs: number): void {
    const last = this.batches.at(-1);
    if (
      last !== undefined &&
      isFilling(last) &&
      last.sizeBytes + sizeBytes <= this.#limits.batchBytes
    ) {
      last.records.push(record);
      last.sinks.push(sink);
      last.sizeBytes += sizeBytes;
      return;
    }
    this.batches.push(
      newBatch([record], [sink], sizeBytes, nowMs, nowMs + this.#limits.deliveryTimeoutMs),
    );
  }

  /**
   * The time at which the next batch may be sent; NEVER if that depends on a response. No batch overtakes a batch that
   * waits for a retry.
   */
  readyAtMs(nowMs: number, isFlushing: boolean): number {
    const { inFlightMax, lingerMs, batchBytes } = this.#limits;
    if (this.#inFlightCount >= (this.#isKnown ? inFlightMax : 1)) return NEVER;
    const index = this.batches.findIndex((batch) => !batch.isInFlight);
    const batch = this.batches[index];
    if (batch === undefined) return NEVER;
    if (batch.baseSequence === NO_SEQUENCE && this.#mustRestart && this.#inFlightCount > 0)
      return NEVER;
    if (batch.baseSequence === NO_SEQUENCE && this.#isTooFarAhead()) return NEVER;
    if (batch.attempts > 0) return batch.notBeforeMs;
    const isFull = index < this.batches.length - 1 || batch.sizeBytes >= batchBytes;
    return isFull || isFlushing ? nowMs : batch.createdMs + lingerMs;
  }

  /**
   * Returns the next batch, or undefined if a producer id is needed first. If the producer is idempotent, the batch
   * gets its sequence numbers when it is first sent. The batch keeps these numbers as long as its result is unknown,
   * because the broker recognises a repeated batch by its numbers.
   */
  take(identity: Identity | undefined, isIdempotent: boolean): Batch | undefined {
    const batch = this.batches.find((each) => !each.isInFlight);
    if (batch === undefined) return undefined;
    if (isIdempotent && batch.baseSequence === NO_SEQUENCE) {
      if (this.#mustRestart) this.#restart();
      this.#identity ??= identity;
      if (this.#identity === undefined) return undefined;
      batch.identity = this.#identity;
      batch.baseSequence = this.#nextSequence;
      batch.ordinal = this.#nextOrdinal++;
      this.#nextSequence = (this.#nextSequence + batch.records.length) % SEQUENCES;
    }
    batch.isInFlight = true;
    batch.isAbsent = false;
    batch.attempts += 1;
    this.#inFlightCount += 1;
    return batch;
  }

  /** The response has arrived, or the connection was lost. */
  returned(batch: Batch): void {
    batch.isInFlight = false;
    this.#inFlightCount -= 1;
  }

  remove(batch: Batch): void {
    const index = this.batches.indexOf(batch);
    if (index >= 0) this.batches.splice(index, 1);
  }

  /** The log has the batch. */
  acknowledged(batch: Batch): void {
    this.remove(batch);
    if (batch.identity === this.#identity) this.#isKnown = true;
  }

  /** The batch will not be sent again. Its numbers may be missing in the log. */
  giveUp(batch: Batch): void {
    this.remove(batch);
    if (batch.baseSequence !== NO_SEQUENCE) this.#mustRestart = true;
    this.#restartWhenAbsent();
  }

  /**
   * The broker reports that earlier numbers are missing. With `isForgotten` it also no longer accepts the producer id.
   */
  absent(batch: Batch, isForgotten: boolean): void {
    batch.isAbsent = true;
    if (this.batches[0] !== batch) return;
    this.#mustRestart = true;
    if (isForgotten) this.#identity = undefined;
    this.#restartWhenAbsent();
  }

  /** The batch is too large for the broker. Two halves take its place, and get new numbers. */
  split(batch: Batch): void {
    const index = this.batches.indexOf(batch);
    const middle = batch.records.length >> 1;
    const firstBytes = batch.sizeBytes >> 1;
    const half = (from: number, to: number, sizeBytes: number): Batch => ({
      ...newBatch(
        batch.records.slice(from, to),
        batch.sinks.slice(from, to),
        sizeBytes,
        batch.createdMs,
        batch.deadlineMs,
      ),
      isRenewed: batch.isRenewed,
      attempts: batch.attempts,
      isAbsent: true,
    });
    this.batches.splice(
      index,
      1,
      half(0, middle, firstBytes),
      half(middle, batch.records.length, batch.sizeBytes - firstBytes),
    );
    if (batch.baseSequence !== NO_SEQUENCE) this.#mustRestart = true;
    this.#restartWhenAbsent();
  }

  /**
   * A broker recognises repetitions of a producer's last five batches only. If more batches were sent while an older
   * one is unacknowledged, the broker could forget the older batch. It would then reject the repetition of this batch,
   * and accept the batch a second time with new numbers.
   */
  #isTooFarAhead(): boolean {
    const oldest = this.batches.find((batch) => batch.baseSequence !== NO_SEQUENCE);
    return oldest !== undefined && this.#nextOrdinal - oldest.ordinal >= this.#limits.inFlightMax;
  }

  /**
   * Starts the numbers again, if no batch is in flight and the oldest numbered batch is not in the log. Then the later
   * batches are not in the log either, because the log accepts no gaps.
   */
  #restartWhenAbsent(): void {
    if (!this.#mustRestart || this.#inFlightCount > 0) return;
    const first = this.batches.find((batch) => batch.baseSequence !== NO_SEQUENCE);
    if (first === undefined || first.isAbsent || this.batches[0]?.isAbsent === true)
      this.#restart();
  }

  /** Removes the numbers of all batches. They get new ones with the next producer epoch. */
  #restart(): void {
    this.#mustRestart = false;
    this.#isKnown = false;
    this.#nextSequence = 0;
    this.#nextOrdinal = 0;
    const { producerId, producerEpoch } = this.#identity ?? { producerId: -1, producerEpoch: -1 };
    this.#identity =
      producerId < 0 || producerEpoch >= EPOCH_MAX
        ? undefined
        : { producerId, producerEpoch: producerEpoch + 1 };
    for (const batch of this.batches) {
      batch.baseSequence = NO_SEQUENCE;
      batch.identity = undefined;
      batch.bytes = undefined;
      batch.isAbsent = false;
    }
  }
}

const isFilling = (batch: Batch): boolean => batch.attempts === 0;

const newBatch = (
  records: RecordInput[],
  sinks: Sink[],
  sizeBytes: number,
  createdMs: number,
  deadlineMs: number,
): Batch => ({
  records,
  sinks,
  sizeBytes,
  createdMs,
  deadlineMs,
  isRenewed: false,
  bytes: undefined,
  identity: undefined,
  baseSequence: NO_SEQUENCE,
  ordinal: 0,
  isInFlight: false,
  leaderEpoch: -1,
  isAbsent: false,
  isSettled: false,
  notBeforeMs: 0,
  attempts: 0,
  lastError: undefined,
});
