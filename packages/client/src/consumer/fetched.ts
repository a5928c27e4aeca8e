/**
 * The batches that a fetch has returned for one partition. They are decoded one at a time, when their records are
 * needed. Transaction markers are skipped. With `read_committed`, records of aborted transactions are skipped, too.
 */
import { batchesIn, isCrcValid, parseEndTxnMarker, recordsIn } from '@odradek/protocol/core';
import type { BatchView, RecordHeader } from '@odradek/protocol';
import { ProtocolViolation } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';

/** A received record. Key and value are views of the fetched bytes: copy them if you keep them for long. */
export interface ConsumerRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** The leader epoch in which the record was appended. */
  readonly leaderEpoch: number;
  /** The batch of the record. */
  readonly batch: BatchView;
}

export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** A batch that is larger than this after decompression is rejected. */
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export class Fetched {
  readonly sizeBytes: number;
  readonly #batches: readonly BatchView[];
  readonly #aborted: AbortedTransaction[];
  /** The producers whose current transaction was aborted. */
  readonly #abortedProducers = new Set<number>();
  #next = 0;

  /** `aborted` is null if uncommitted records are wanted, too. */
  constructor(bytes: Uint8Array, aborted: readonly AbortedTransaction[] | null) {
    this.#batches = [...batchesIn(bytes)];
    this.sizeBytes = bytes.length;
    this.#aborted = [...(aborted ?? [])].sort((a, b) => a.firstOffset - b.firstOffset);
  }

  /** The offset after the last batch; undefined when there is no whole batch. */
  get nextOffset(): number | undefined {
    return this.#batches.at(-1)?.nextOffset;
  }

  get isRead(): boolean {
    return this.#next >= this.#batches.length;
  }

  /** Returns the records of the next batch from `position` on, and the offset at which reading continues. */
  read(
    host: ClientHost,
    topic: string,
    partition: number,
    position: number,
  ): {
    readonly records: readonly ConsumerRecord[];
    readonly nextOffset: number;
    readonly leaderEpoch: number;
  } {
    const batch = this.#batches[this.#next]!;
    this.#next += 1;
    const nextOffset = Math.max(position, batch.nextOffset);
    const leaderEpoch = batch.leaderEpoch;
    if (!isCrcValid(batch, host.crc32c))
      throw new ProtocolViolation(
        `${topic}-${partition}: the batch at offset ${batch.baseOffset} is damaged`,
      );
    // This must be called for each batch, because it keeps track of open transactions.
    const isSkipped = this.#isSkipped(batch);
    if (isSkipped || batch.nextOffset <= position) return { records: [], nextOffset, leaderEpoch };
    const records: ConsumerRecord[] = [];
    for (const view of recordsIn(
      batch,
      (codec, bytes, limit) => host.compression.decompress(codec, bytes, limit),
      DECOMPRESSED_BYTES_MAX,
    )) {
      // A batch may begin before the offset that was asked for (KIP-74).
      if (view.offset < position) continue;
      const { offset, timestampMs, key, value, headers } = view;
      records.push({
        topic,
        partition,
        offset,
        timestampMs,
        key,
        value,
        headers,
        leaderEpoch,
        batch,
      });
    }
    return { records, nextOffset, leaderEpoch };
  }

  #isSkipped(batch: BatchView): boolean {
    for (
      let first = this.#aborted[0];
      first !== undefined && first.firstOffset <= batch.lastOffset;
      first = this.#aborted[0]
    ) {
      this.#abortedProducers.add(first.producerId);
      this.#aborted.shift();
    }
    if (batch.isControl) {
      const [marker] = recordsIn(batch);
      if (marker !== undefined && parseEndTxnMarker(marker)?.kind === 'abort')
        this.#abortedProducers.delete(batch.producerId);
      return true;
    }
    return batch.isTransactional && this.#abortedProducers.has(batch.producerId);
  }
}
