/** Builds the records of a dead-letter topic, with the headers of KIP-1191. */
import type { GivenUpRecords } from '@odradek/coordinator/share-groups';
import type { Compression } from '@odradek/ports';
import {
  ErrorCode,
  GiveUpReason,
  batchesIn,
  offset,
  recordsIn,
  utf8Encode,
  type BatchView,
  type RecordHeader,
} from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';

export interface Content {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** The content of a record, or why it cannot be copied. */
export type Original = Content | string;

export interface LetterOrigin {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

const PREFIX = '__dlq.errors.';
/** The first two are the texts of Apache Kafka. */
const MESSAGES: Readonly<Record<GiveUpReason, string>> = {
  [GiveUpReason.DELIVERY_LIMIT]: 'Offset delivery count exceeded the threshold.',
  [GiveUpReason.REJECTED]: 'Offset rejected by client.',
  [GiveUpReason.DELETED]: 'Offsets deleted from the log before they were processed.',
};
/** More than the lengths, offsets and times in a record or a header need. */
const OVERHEAD_BYTES = 32;
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

/** `original` is undefined if the group does not want a copy. */
export function letterOf(
  { groupId, topic, partition }: LetterOrigin,
  { firstOffset, lastOffset, deliveryCount, reason }: GivenUpRecords,
  original: Original | undefined,
): Content {
  const context = Object.entries({
    topic,
    partition,
    offset: firstOffset,
    group: groupId,
    'delivery.count': deliveryCount,
    message: MESSAGES[reason],
    ...(reason === GiveUpReason.DELETED && { 'last.offset': lastOffset }),
    ...(typeof original === 'string' && { 'not.copied': original }),
  }).map(([name, value]) => ({ key: PREFIX + name, value: utf8Encode(String(value)) }));
  if (typeof original !== 'object') return { key: null, value: null, headers: context };
  // The original may be a dead letter itself, or pretend to be one.
  const own = original.headers.filter(({ key }) => !key.startsWith(PREFIX));
  return { key: original.key, value: original.value, headers: [...own, ...context] };
}

/** At least the size of the record in a batch. */
export const sizeBytesOf = ({ key, value, headers }: Content): number =>
  headers.reduce(
    (sum, it) => sum + OVERHEAD_BYTES + 3 * it.key.length + (it.value?.length ?? 0),
    OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0),
  );

/** Reads single records of a partition. It keeps the last batch, so ask in the order of offsets. */
export class Originals {
  readonly #replica: PartitionReplica;
  readonly #compression: Compression;
  #last: { readonly nextOffset: number; readonly records: ReadonlyMap<number, Content> | string } =
    {
      nextOffset: 0,
      records: new Map(),
    };

  constructor(replica: PartitionReplica, compression: Compression) {
    this.#replica = replica;
    this.#compression = compression;
  }

  /** Rejects if a later attempt may succeed. */
  async at(wanted: number): Promise<Original> {
    const deleted = 'the record is no longer in the log';
    if (wanted >= this.#last.nextOffset) {
      const { errorCode, records } = await this.#replica.read({
        fetchOffset: offset(wanted),
        currentLeaderEpoch: -1,
        lastFetchedEpoch: -1,
        maxBytes: 1,
        atLeastOneBatch: true,
        isolation: 'readUncommitted',
      });
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return deleted;
      if (errorCode !== ErrorCode.NONE) throw new Error(`offset ${wanted} cannot be read`);
      const [batch] = batchesIn(new Uint8Array(records[0] ?? []));
      if (batch === undefined) return deleted;
      if (batch.compression !== undefined) await this.#compression.prepare?.(batch.compression);
      this.#last = { nextOffset: batch.nextOffset, records: this.#decode(batch) };
    }
    const { records } = this.#last;
    return typeof records === 'string' ? records : (records.get(wanted) ?? deleted);
  }

  #decode(batch: BatchView): ReadonlyMap<number, Content> | string {
    try {
      const views = recordsIn(
        batch,
        (codec, bytes, limit) => this.#compression.decompress(codec, bytes, limit),
        DECOMPRESSED_BYTES_MAX,
      );
      const records = new Map<number, Content>();
      for (const { offset: at, key, value, headers } of views)
        records.set(at, { key, value, headers });
      return records;
    } catch (error) {
      // A damaged batch may be the very reason why no member could process the record.
      return `the batch cannot be decoded: ${String(error)}`;
    }
  }
}
