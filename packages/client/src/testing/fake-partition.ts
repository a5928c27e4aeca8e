/** A partition that stores its batches in an array. The client's tests use it through fake-broker.ts. */
import { joinedCopy } from '@odradek/ports/joined';
import {
  BatchView,
  ErrorCode,
  leaderEpoch,
  offset,
  setBaseOffset,
  setLeaderEpoch,
} from '@odradek/protocol';

interface KnownBatch {
  readonly epoch: number;
  readonly baseSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: number;
}

export interface AppendOptions {
  readonly messageBytesMax: number;
  /** Whether an unknown producer may begin with any sequence number, as Kafka allows. */
  readonly takesUnknownSequences: boolean;
  /** Whether batches are stored with the leader epoch. */
  readonly hasEpochs: boolean;
}

interface Appended {
  readonly errorCode: ErrorCode;
  readonly baseOffset: number;
}

const refused = (errorCode: ErrorCode): Appended => ({ errorCode, baseOffset: -1 });

export class FakePartition {
  leader = 1;
  /** The leader epoch. */
  epoch = 0;
  /** The replica to which consumers with a rack are sent (KIP-392). */
  nearest: number | undefined;
  /** Where the nearest replica's log begins and ends. Undefined if that is the same as on the leader. */
  nearestOffsets: readonly [start: number, end: number] | undefined;
  readonly batches: Uint8Array[] = [];
  endOffset = 0;
  /** The last five batches of each producer, as a broker stores them. */
  readonly producers = new Map<number, KnownBatch[]>();

  append(records: Uint8Array | null, options: AppendOptions): Appended {
    const bytes = (records ?? new Uint8Array(0)).slice();
    const batch = new BatchView(bytes);
    if (bytes.length > options.messageBytesMax) return refused(ErrorCode.MESSAGE_TOO_LARGE);
    const { producerId, producerEpoch: epoch, baseSequence, lastSequence } = batch;
    const known = this.producers.get(producerId) ?? [];
    const duplicate = known.find(
      (each) => each.epoch === epoch && each.baseSequence === baseSequence,
    );
    if (producerId >= 0 && duplicate !== undefined)
      return { errorCode: ErrorCode.NONE, baseOffset: duplicate.baseOffset };
    const last = known.at(-1);
    if (producerId >= 0) {
      if (last !== undefined && epoch < last.epoch)
        return refused(ErrorCode.INVALID_PRODUCER_EPOCH);
      const isUnknown = last === undefined && options.takesUnknownSequences;
      const expected = last === undefined || epoch > last.epoch ? 0 : last.lastSequence + 1;
      if (!isUnknown && baseSequence !== expected)
        return refused(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
    const baseOffset = this.endOffset;
    setBaseOffset(batch, offset(baseOffset));
    if (options.hasEpochs) setLeaderEpoch(batch, leaderEpoch(this.epoch));
    this.batches.push(bytes);
    this.endOffset += batch.recordCount;
    this.producers.set(
      producerId,
      [...known, { epoch, baseSequence, lastSequence, baseOffset }].slice(-5),
    );
    return { errorCode: ErrorCode.NONE, baseOffset };
  }

  read(fetchOffset: number, nodeId: number, bytesMax: number) {
    const [start, end] = (nodeId === this.leader ? undefined : this.nearestOffsets) ?? [
      0,
      this.endOffset,
    ];
    if (fetchOffset < start || fetchOffset > end) return failedFetch(ErrorCode.OFFSET_OUT_OF_RANGE);
    const wanted = this.batches.filter((bytes) => new BatchView(bytes).nextOffset > fetchOffset);
    return {
      errorCode: ErrorCode.NONE,
      highWatermark: this.endOffset,
      abortedTransactions: null,
      records: joinedCopy(upTo(bytesMax, wanted)),
    };
  }

  /** Returns the offset for a timestamp of ListOffsets: -2 is the beginning, -1 the end. */
  find(timestamp: number): number {
    if (timestamp === -2) return 0;
    if (timestamp === -1) return this.endOffset;
    const found = this.#views().find((batch) => batch.maxTimestampMs >= timestamp);
    return found === undefined ? -1 : found.baseOffset;
  }

  /** Returns the offset at which a leader epoch ended. */
  endOfEpoch(epoch: number): number {
    const next = this.#views().find((batch) => batch.leaderEpoch > epoch);
    return next?.baseOffset ?? this.endOffset;
  }

  #views(): BatchView[] {
    return this.batches.map((bytes) => new BatchView(bytes));
  }
}

export const failedFetch = (errorCode: ErrorCode) => ({
  errorCode,
  highWatermark: -1,
  abortedTransactions: null,
  records: null,
});

/** Returns at least one batch, even if it is larger than the limit (KIP-74). */
function upTo(bytesMax: number, batches: readonly Uint8Array[]): readonly Uint8Array[] {
  let bytes = 0;
  return batches.filter((batch, at) => (bytes += batch.length) <= bytesMax || at === 0);
}
