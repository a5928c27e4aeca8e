/** Hands fetched records to the application, one batch at a time, and advances the consumer's position past them. */
import type { ConsumerRecord, Fetched } from './fetched.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { PartitionState } from './partition-state.ts';
import { keyOf } from './topic-partition.ts';

/**
 * The position advances as soon as a record is returned, but the record counts as unprocessed until `Consumer.finished`
 * is called for it.
 */
export class FetchCollector {
  readonly #consumerState: ConsumerState;
  /** The partition whose batch is being returned. */
  #current: PartitionState | undefined;

  constructor(consumerState: ConsumerState) {
    this.#consumerState = consumerState;
  }

  /**
   * Chooses the partition whose records are returned next, and decodes its next batch. Returns undefined when there are
   * no records.
   */
  choosePartition(): PartitionState | undefined {
    const current = this.#current;
    if (current?.hasRecords === true && current.isReadable) return current;
    const { partitions } = this.#consumerState;
    for (const state of partitions.values()) {
      if (!this.canReturn(state)) continue;
      partitions.delete(keyOf(state));
      partitions.set(keyOf(state), state);
      this.#consumerState.returnsRecordsOf(state);
      this.#current = state;
      return state;
    }
    return undefined;
  }

  /** Whether the partition has records that can be returned now. */
  canReturn(state: PartitionState): boolean {
    if (!state.isReadable) return false;
    try {
      return state.hasRecords || this.#read(state);
    } catch (error) {
      // A damaged batch is not skipped: the next call fails again.
      this.#consumerState.fail(error);
      throw error;
    }
  }

  /** The next record. Faster than `takeMany`, because it needs no array. */
  takeOne(state: PartitionState): ConsumerRecord {
    const record = state.records[state.recordsAt]!;
    state.tracker.started(record.offset);
    this.#passed(state, state.recordsAt + 1);
    return record;
  }

  takeMany(state: PartitionState, maxRecords: number): readonly ConsumerRecord[] {
    const { records, recordsAt: from } = state;
    const to = Math.min(records.length, from + maxRecords);
    for (let at = from; at < to; at += 1) state.tracker.started(records[at]!.offset);
    this.#passed(state, to);
    return from === 0 && to === records.length ? records : records.slice(from, to);
  }

  /** Moves the position behind the returned records. */
  #passed(state: PartitionState, to: number): void {
    state.recordsAt = to;
    const next = state.records[to];
    if (next !== undefined) {
      state.position = next.offset;
      return;
    }
    state.position = state.readOffset;
    state.tracker.passed(state.readOffset);
    state.records = [];
    state.recordsAt = 0;
    if (state.bufferedBytes < this.#consumerState.settings.partitionMaxBytes)
      this.#consumerState.pump();
  }

  /** Decodes the next batch that has records. Returns false when all fetched batches are used up. */
  #read(state: PartitionState): boolean {
    const firstOffset = state.position!;
    for (let first = state.fetched[0]; first !== undefined; first = state.fetched[0]) {
      while (!first.isRead) {
        const { topic, partition } = state;
        const read = first.read(
          this.#consumerState.cluster.host,
          topic,
          partition,
          state.position!,
        );
        state.readOffset = read.nextOffset;
        state.positionEpoch = read.leaderEpoch;
        if (read.records.length > 0) {
          state.records = read.records;
          state.recordsAt = 0;
          if (first.isRead) used(state, first);
          return true;
        }
        state.position = read.nextOffset;
        state.tracker.passed(read.nextOffset);
      }
      used(state, first);
    }
    this.#reportSkipped(state, firstOffset);
    this.#consumerState.pump();
    return false;
  }

  #reportSkipped(
    { topic, partition, position, highWatermark }: PartitionState,
    from: number,
  ): void {
    const { onPassedOver } = this.#consumerState.settings;
    if (onPassedOver === undefined || position === undefined || position === from) return;
    onPassedOver({
      topic,
      partition,
      firstOffset: from,
      nextOffset: position,
      highWatermark: highWatermark ?? position,
    });
  }
}

function used(state: PartitionState, first: Fetched): void {
  state.fetched.shift();
  state.bufferedBytes -= first.sizeBytes;
}
