/**
 * Copies a partition so that each record keeps its offset. Kafka's protocol cannot skip offsets, so marks fill the gaps
 * that retention, compaction and transactions have left.
 *
 * A transaction's marker would take an offset, too. So the end of the target is the progress, and a record's sequence
 * number is its offset: the target takes no batch twice, also not from a process that was killed.
 */
import type { AbortSignalLike, CompressionName } from '@odradek/ports';
import { ErrorCode, SHARED_PRODUCER_ID, buildBatch, utf8Encode } from '@odradek/protocol';
import type { RecordWithTexts } from '@odradek/protocol';
import { Admin } from '../admin/admin.ts';
import { produceApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { Consumer } from '../consumer/consumer.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { listPartitionOffsets } from '../admin/offsets.ts';
import { BrokerError } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { MoveRefused } from './move-refused.ts';
import { OffsetsMissing } from './progress.ts';

const SEQUENCES = 2 ** 31;
const BATCH_BYTES_MAX = 512 * 1024;
const RECORD_BYTES = 16;
const APPEND_TIMEOUT_MS = 30_000;
const POLL_MS = 500;
/** A batch with so many marks is compressed, to about 2 bytes for each. */
const COMPRESSED_MARKS_MIN = 1000;
const REPORTED_GAP_MIN = 10_000_000;

const GAP_MARK = {
  key: utf8Encode('|'),
  value: null,
  headers: [{ key: 'odradek.mark', value: utf8Encode('gap') }],
};

interface Batch {
  readonly records: RecordWithTexts[];
  codec: CompressionName | undefined;
  bytes: number;
  markCount: number;
}

export interface ExactCopyOptions {
  readonly source: Cluster;
  readonly target: Cluster;
  readonly notify: (text: string) => void;
  readonly signal: AbortSignalLike;
}

export class ExactCopy {
  /** All offsets below are at the target. */
  end = 0;
  readonly #options: ExactCopyOptions;
  readonly #place: TopicPartition;
  #producerId = -1;
  /** The start of the source, until the marks below it are deleted at the target. */
  #start: number | undefined;

  constructor(options: ExactCopyOptions, place: TopicPartition) {
    this.#options = options;
    this.#place = place;
  }

  /** Call it first, and again after an error. Throws MoveRefused if the target has other records. */
  async resume(): Promise<void> {
    const { source, target } = this.#options;
    const offsetAt = async (cluster: Cluster, at: 'earliest' | 'latest'): Promise<number> =>
      (await listPartitionOffsets(cluster, [this.#place], at))[0]!.offset;
    const { topicId } = await source.topic(this.#place.topic);
    // No cluster hands out these ids, and the copy of another topic with this name has another.
    this.#producerId = SHARED_PRODUCER_ID + 1 + Number.parseInt(topicId.slice(-8), 16);
    this.end = await offsetAt(target, 'latest');
    const [start, sourceStart] = [
      await offsetAt(target, 'earliest'),
      await offsetAt(source, 'earliest'),
    ];
    const isOwn = start < this.end ? await this.#endsWithOwnBatch() : this.end <= sourceStart;
    if (!isOwn || this.end > (await offsetAt(source, 'latest'))) throw this.#refusal();
    this.#start = start < sourceStart ? sourceStart : undefined;
  }

  /** `records` are all that the source has from `end` to below `next`. */
  async write(records: readonly ConsumerRecord[], next: number): Promise<void> {
    for (const batch of this.#batchesOf(records, next)) await this.#append(batch);
    if (this.#start !== undefined && this.end >= this.#start) await this.#trim(this.#start);
  }

  *#batchesOf(records: readonly ConsumerRecord[], next: number): Generator<Batch> {
    const { target, notify } = this.#options;
    const empty = (): Batch => ({ records: [], codec: undefined, bytes: 0, markCount: 0 });
    let [batch, offset] = [empty(), this.end];
    for (const record of [...records, undefined]) {
      const until = record?.offset ?? next;
      if (until - offset >= REPORTED_GAP_MIN)
        notify(`${keyOf(this.#place)}: passing over ${until - offset} offsets without records`);
      const timestampMs = record?.timestampMs ?? Math.floor(target.host.clock.wallTimeMs());
      const mark = { ...GAP_MARK, timestampMs };
      for (; offset < next && offset <= until; offset++) {
        const each = offset < until ? mark : record!;
        const bytes = bytesOf(each);
        // The log is going to start with a whole batch.
        if (batch.bytes > 0 && (batch.bytes + bytes > BATCH_BYTES_MAX || offset === this.#start)) {
          yield batch;
          batch = empty();
        }
        batch.records.push(each);
        batch.bytes += bytes;
        if (each === record) batch.codec ??= record.batch.compression;
        else if (++batch.markCount === COMPRESSED_MARKS_MIN) batch.codec ??= 'gzip';
      }
    }
    if (batch.bytes > 0) yield batch;
  }

  async #append({ records, codec }: Batch): Promise<void> {
    const { target, signal } = this.#options;
    const { compression, crc32c } = target.host;
    if (codec !== undefined) await compression.prepare?.(codec);
    const bytes = buildBatch({
      ...{ records, crc32c, producerId: this.#producerId, producerEpoch: 0 },
      baseSequence: this.end % SEQUENCES,
      ...(codec && { compress: { codec, compress: (...all) => compression.compress(...all) } }),
    });
    const sending = withRetries(target.host, target.retry, () => this.#send(bytes), signal);
    const offset = await sending.catch((cause: unknown) => {
      // The last batch of a killed process has arrived after `resume`.
      if (cause instanceof BrokerError && cause.code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
        throw new OffsetsMissing(`${keyOf(this.#place)} does not end at ${this.end}`, { cause });
      throw cause;
    });
    if (offset !== this.end) throw this.#refusal();
    this.end += records.length;
  }

  async #send(records: Uint8Array): Promise<number> {
    const { target } = this.#options;
    const { topic, partition } = this.#place;
    if (target.leaderOf(topic, partition) === undefined) await target.topic(topic);
    const leader = target.leaderOf(topic, partition);
    if (leader === undefined) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, this.#place);
    try {
      const { responses } = await target.ask(leader, produceApi, {
        ...{ transactionalId: null, acks: -1, timeoutMs: APPEND_TIMEOUT_MS },
        topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
      });
      const { errorCode, errorMessage, baseOffset } = responses[0]!.partitionResponses[0]!;
      if (errorCode === ErrorCode.NONE) return baseOffset;
      throw new BrokerError(errorCode, { topic, partition, detail: errorMessage });
    } catch (error) {
      target.forgetLeaders(topic);
      throw error;
    }
  }

  async #endsWithOwnBatch(): Promise<boolean> {
    const { target, signal } = this.#options;
    const consumer = new Consumer(target, { from: 'earliest', isolation: 'read_uncommitted' });
    try {
      await consumer.assign([this.#place], { signal });
      consumer.seek(this.#place, this.end - 1);
      while ((consumer.position(this.#place) ?? 0) < this.end) {
        const batch = (await consumer.poll(signal, { waitMs: POLL_MS }))?.records[0]!.batch;
        if (batch === undefined) continue;
        const isInPlace = batch.baseSequence === batch.baseOffset % SEQUENCES;
        return isInPlace && batch.producerId === this.#producerId;
      }
      return false;
    } finally {
      await consumer.close({ abandon: true });
    }
  }

  async #trim(offset: number): Promise<void> {
    const { target, notify } = this.#options;
    try {
      await new Admin(target).deleteRecords([{ ...this.#place, offset }]);
    } catch (error) {
      if (!(error instanceof BrokerError) || error.retriable) throw error;
      notify(`${keyOf(this.#place)} begins with ${offset} marks at the target: ${error.message}`);
    }
    this.#start = undefined;
  }

  #refusal(): MoveRefused {
    return new MoveRefused(
      `${keyOf(this.#place)} at the target has records that this move has not written, so the app's records cannot keep their offsets. Stop the app's servers there, and delete the topic at the target`,
    );
  }
}

function bytesOf({ key, value, headers = [] }: RecordWithTexts): number {
  let bytes = RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 2 + header.key.length + (header.value?.length ?? 0);
  return bytes;
}
