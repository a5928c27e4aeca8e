/** Reads the server's log for an outbox's sender, which looks for its own batches there. Nothing is retried here. */
import { BatchVerdict, ErrorCode, batchesIn, markOf, recordsIn } from '@odradek/protocol';
import type { BatchView, MarkedBatch, RecordInput } from '@odradek/protocol';
import { fetchApi, listOffsetsApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { prepareCodec } from '../records/codecs.ts';
import { endsOfEpochs, lookUpOffsets, timestampOf } from '../consumer/offset-lookup.ts';
import type { FoundOffset } from '../consumer/offset-lookup.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, check } from '../errors/errors.ts';
import { hasSameContent, hasSameTime } from './own-batch.ts';
import type { BatchNumbers, StoredRecord } from './own-batch.ts';

export interface WantedBatch extends TopicPartition, BatchNumbers {
  readonly records: readonly RecordInput[];
  /** Where the partition ended before the batch was first sent. */
  readonly upstreamEnd: number;
}

/** How far a search has come. After a failure, the next search continues there. */
export interface Search {
  offset: number;
  /** Whether retention or compaction has removed offsets that the search has passed. */
  hasGaps: boolean;
  /** The default is the end of the log. */
  readonly untilOffset?: number;
}

export interface FoundBatch {
  readonly baseOffset: number;
  /** As the batch was sent, although compaction may have removed records. */
  readonly recordCount: number;
}

/** 'gone': the batch may have been deleted. 'unreadable': the user may write to the topic, but not read it. */
export type SearchResult = FoundBatch | 'absent' | 'gone' | 'unreadable';

/** Asks ListOffsets for the record with the highest timestamp (KIP-734). */
const MAX_TIMESTAMP = -3;
const SEARCH_BYTES_MAX = 256 * 1024;
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export class ServerLog {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The end of each partition, by `partitionKey`. */
  ends(partitions: readonly TopicPartition[]): Promise<ReadonlyMap<string, number>> {
    return this.#offsets(partitions, 'latest');
  }

  /** The highest timestamp in the partition, or -1. A server before Apache Kafka 3.0 names a lower one. */
  async latestMs(place: TopicPartition): Promise<number> {
    return (await this.#search(place, MAX_TIMESTAMP))?.timestamp ?? -1;
  }

  /** The present leader epoch, or -1. */
  async epochOf(place: TopicPartition): Promise<number> {
    return (await this.#search(place, timestampOf('latest')))?.leaderEpoch ?? -1;
  }

  /** The offset at which later leader epochs begin, or Infinity. It needs no right to read. */
  async endOfEpoch({ topic, partition }: TopicPartition, leaderEpoch: number): Promise<number> {
    const [found] = (
      await endsOfEpochs(this.#cluster, [{ topic, partition, leaderEpoch }])
    ).values();
    return found === undefined || found.endOffset < 0 ? Infinity : found.endOffset;
  }

  /** The offset of the first record with a later timestamp, or Infinity. It needs no right to read. */
  async firstAfter(place: TopicPartition, timeMs: number): Promise<number> {
    const offset = (await this.#search(place, timeMs + 1))?.offset ?? -1;
    return offset < 0 ? Infinity : offset;
  }

  /** Asks the server to look for a batch, which needs no right to read. Apache Kafka and Odradek 0.3.0 give no verdict. */
  async verdictOn(
    { topic, partition }: TopicPartition,
    sent: MarkedBatch & { readonly mark: number },
  ): Promise<number> {
    const partitions = [{ partitionIndex: partition, timestamp: timestampOf('latest'), sent }];
    const { topics } = await this.#cluster.ask(
      this.#leaderOf({ topic, partition }),
      listOffsetsApi,
      { replicaId: -1, topics: [{ name: topic, partitions }] },
    );
    const answer = topics[0]?.partitions[0];
    const code = answer?.errorCode ?? ErrorCode.OFFSET_NOT_AVAILABLE;
    if (code !== ErrorCode.NONE) this.#cluster.forgetLeaders(topic);
    check(code, { topic, partition });
    return answer?.verdict ?? BatchVerdict.NONE;
  }

  /**
   * Returns the batch that contains `offset`, or the next one if compaction has removed that. With `bytesMax`, later
   * batches follow. `offset` must be below the end of the log. A number is the start of a log that begins after
   * `offset`.
   */
  async read(
    { topic, partition }: TopicPartition,
    offset: number,
    bytesMax = 1,
  ): Promise<readonly BatchView[] | number | 'unreadable'> {
    const leader = this.#leaderOf({ topic, partition });
    const { errorCode, responses } = await this.#cluster.ask(leader, fetchApi, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: bytesMax,
      isolationLevel: 0,
      topics: [
        { topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: bytesMax }] },
      ],
      forgottenTopicsData: [],
    });
    check(errorCode, { api: 'Fetch' });
    const answer = responses[0]?.partitions[0];
    const code = answer?.errorCode ?? ErrorCode.OFFSET_NOT_AVAILABLE;
    if (code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return 'unreadable';
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE) {
      const starts = await this.#offsets([{ topic, partition }], 'earliest');
      const start = starts.get(keyOf({ topic, partition })) ?? 0;
      if (start > offset) return start;
    } else {
      if (code !== ErrorCode.NONE) this.#cluster.forgetLeaders(topic);
      check(code, { topic, partition });
      const batches = [...batchesIn(answer?.records ?? new Uint8Array(0))];
      const wanted = batches.filter(({ nextOffset }) => nextOffset > offset);
      if (wanted.length > 0) return wanted;
    }
    // The log has become shorter just now, or a new leader, a gateway or a quota holds the records back. That must not
    // pass for their absence.
    throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, { topic, partition, retriable: true });
  }

  /** Searches for a batch with these numbers and records. It may have been sent with only the first of the records. */
  async find(wanted: WantedBatch, search: Search): Promise<SearchResult> {
    const end = (await this.ends([wanted])).get(keyOf(wanted)) ?? 0;
    const until = Math.min(end, search.untilOffset ?? end);
    const bytesMax = search.untilOffset === undefined ? SEARCH_BYTES_MAX : 1;
    while (search.offset < until) {
      const batches = await this.read(wanted, search.offset, bytesMax);
      if (batches === 'unreadable') return batches;
      if (typeof batches === 'number') {
        search.hasGaps = true;
        search.offset = batches;
        continue;
      }
      for (const batch of batches) {
        const { baseOffset, lastOffsetDelta, nextOffset } = batch;
        if (await this.#isIt(batch, wanted))
          return { baseOffset, recordCount: lastOffsetDelta + 1 };
        search.hasGaps ||= baseOffset > search.offset;
        search.offset = nextOffset;
      }
    }
    return search.hasGaps ? 'gone' : 'absent';
  }

  async recordsOf(batch: BatchView): Promise<readonly StoredRecord[]> {
    const { compression } = this.#cluster.host;
    if (batch.compression !== undefined) await prepareCodec(this.#cluster, batch.compression);
    const records = recordsIn(
      batch,
      (codec, bytes, limit) => compression.decompress(codec, bytes, limit),
      DECOMPRESSED_BYTES_MAX,
    );
    return Array.from(records, ({ offset, timestampMs, key, value, headers }) => ({
      index: offset - batch.baseOffset,
      timestampMs: batch.isLogAppendTime ? undefined : timestampMs,
      key,
      value,
      headers,
    }));
  }

  #leaderOf(place: TopicPartition): number {
    const leader = this.#cluster.leaderOf(place.topic, place.partition);
    if (leader === undefined) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, place);
    return leader;
  }

  async #isIt(batch: BatchView, wanted: WantedBatch): Promise<boolean> {
    const { producerId, records, upstreamEnd } = wanted;
    if (batch.producerId !== producerId || markOf(batch) !== markOf(wanted)) return false;
    if (batch.lastOffsetDelta >= records.length) return false;
    // Compaction may have left only the header.
    if (batch.recordCount === 0) return batch.baseOffset >= upstreamEnd;
    return (await this.recordsOf(batch)).every(
      (stored) =>
        hasSameContent(stored, records[stored.index]) &&
        hasSameTime(stored, records[stored.index]!),
    );
  }

  async #search(
    { topic, partition }: TopicPartition,
    timestamp: number,
  ): Promise<FoundOffset | undefined> {
    const [found] = (
      await lookUpOffsets(this.#cluster, [{ topic, partition, timestamp }], false)
    ).values();
    return found;
  }

  async #offsets(
    partitions: readonly TopicPartition[],
    at: 'earliest' | 'latest',
  ): Promise<ReadonlyMap<string, number>> {
    const timestamp = timestampOf(at);
    const wanted = partitions.map(({ topic, partition }) => ({ topic, partition, timestamp }));
    const found = await lookUpOffsets(this.#cluster, wanted, false);
    return new Map([...found].map(([key, { offset }]) => [key, offset]));
  }
}
