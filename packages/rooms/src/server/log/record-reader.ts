/** Reads single records of a partition by their offsets. Those that have arrived or were read lately come from memory. */
import { ErrorCode, batchesIn, isCrcValid, recordsIn } from '@odradek/protocol';
import type { RoomBudgets } from './budgets.ts';
import { LogRecord, type KafkaRecord, type TopicFormat } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';
import { GAP_MAX, SharedFetches, type Read } from './shared-fetches.ts';

const RECENT_BYTES_MAX = 2 * 1024 * 1024;
/** On top for each room with listeners, so that its pages find what the first of them has missed. */
const RECENT_BYTES_OF_ROOM = 2048;
const RECENT_GROWTH_MAX = 8;
/** What the objects of a record need in memory, roughly. */
const RECORD_OVERHEAD_BYTES = 400;
/** One call reads about this much. */
const READ_BYTES_MAX = 256 * 1024;
const PARALLEL_FETCHES_MAX = 16;
/** So many records of a batch are skipped to reach a single one. Readers of later ones share a fetch. */
const SKIPPED_RECORDS_MAX = 2048;

const KEPT_RECORDS_MAX = 128;
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

/** A view would keep its whole batch in memory. `slice` of Node's `Buffer` does not copy. */
const copyOf = ({ offset, timestampMs, key, value, headers }: KafkaRecord): KafkaRecord => ({
  offset,
  timestampMs,
  key,
  value: value && new Uint8Array(value),
  headers: headers.map((it) => ({ key: it.key, value: it.value && new Uint8Array(it.value) })),
});

export class RecordReader {
  readonly #client: PartitionClient;
  readonly #format: TopicFormat;
  readonly #recent = new Map<number, LogRecord>();
  /** The fetches whose bytes the recent records refer to, oldest first. */
  #fetches: { readonly records: readonly LogRecord[]; readonly bytes: number }[] = [];

  readonly #budgetBytes: number;
  readonly #roomCount: () => number;
  readonly #shared = new SharedFetches((offsets) => this.#fetchRun(offsets));
  #recentBytes = 0;
  /** Counts the calls of `forget`. */
  #era = 0;
  #usualRecordBytes = 256;

  constructor(
    client: PartitionClient,
    format: TopicFormat,
    budgets: RoomBudgets = {},
    roomCount: () => number = () => 0,
  ) {
    this.#client = client;
    this.#format = format;
    this.#roomCount = budgets.recentBytes === undefined ? roomCount : () => 0;
    this.#budgetBytes = budgets.recentBytes ?? RECENT_BYTES_MAX;
  }

  remember(records: readonly LogRecord[], fetchedBytes: number): void {
    const bytes = records.reduce(
      (sum, { value }) => sum + RECORD_OVERHEAD_BYTES + (value?.length ?? 0),
      fetchedBytes,
    );
    if (records.length === 0 || bytes > this.#budgetBytes) return;
    const bytesMax = Math.min(
      this.#budgetBytes + RECENT_BYTES_OF_ROOM * this.#roomCount(),
      RECENT_GROWTH_MAX * this.#budgetBytes,
    );
    for (const record of records) this.#recent.set(record.offset, record);
    this.#fetches.push({ records, bytes });
    for (this.#recentBytes += bytes; this.#recentBytes > bytesMax;) {
      const oldest = this.#fetches.shift()!;
      for (const { offset } of oldest.records) this.#recent.delete(offset);
      this.#recentBytes -= oldest.bytes;
    }
  }

  forget(): void {
    this.#era++;
    this.#recent.clear();
    this.#fetches = [];
    this.#recentBytes = 0;
  }

  /** Undefined unless all are in memory, here or in the local leader's log, and together are no more than one read. */
  recent(offsets: readonly number[]): LogRecord[] | undefined {
    const records: LogRecord[] = [];
    let bytes = 0;
    for (const offset of offsets) {
      const record = this.#recent.get(offset) ?? this.#readCached(offset);
      if (record === undefined || (bytes += record.sizeBytes) > READ_BYTES_MAX) return undefined;
      records.push(record);
    }
    return records;
  }

  /** Reads the first of the offsets, which are ascending. */
  async read(offsets: readonly number[]): Promise<Read> {
    const runs: number[][] = [];
    const reads: (Read | number[])[] = [];
    for (const offset of offsets) {
      const recent = this.#recent.get(offset);
      const run = reads.at(-1);
      if (recent !== undefined) reads.push({ records: [recent], count: 1 });
      else if (Array.isArray(run) && offset - run.at(-1)! <= GAP_MAX) run.push(offset);
      else if (runs.length === PARALLEL_FETCHES_MAX) break;
      else reads.push((runs[runs.length] = [offset]));
    }
    const fetched = await Promise.all(runs.map((run) => this.#shared.read(run)));
    const records: LogRecord[] = [];
    let [count, bytes] = [0, 0];
    for (const wanted of reads) {
      const read = Array.isArray(wanted) ? fetched.shift()! : wanted;
      count += read.count;
      for (const record of read.records) bytes += records[records.push(record) - 1]!.sizeBytes;
      if (bytes >= READ_BYTES_MAX || (Array.isArray(wanted) && read.count < wanted.length)) break;
    }
    return { records, count };
  }

  async readAll(offsets: readonly number[]): Promise<LogRecord[]> {
    const records: LogRecord[] = [];
    for (let at = 0; at < offsets.length;) {
      const read = await this.read(offsets.slice(at, at + 1000));
      records.push(...read.records);
      at += read.count;
    }
    return records;
  }

  /** The log has checked the batch when it arrived. The record is remembered for the other pages of its room. */
  #readCached(offset: number): LogRecord | undefined {
    const bytes = this.#client.direct?.leader.readCached(offset);
    const [batch] = bytes === undefined ? [] : batchesIn(bytes);
    if (batch === undefined || batch.compression !== undefined) return undefined;
    const index = offset - batch.baseOffset;
    if (index > SKIPPED_RECORDS_MAX) return undefined;
    const [view] = recordsIn(batch, undefined, undefined, index);
    // Compaction can leave gaps in a batch.
    if (view?.offset !== offset) return undefined;
    const record = new LogRecord(copyOf(view), this.#format);
    this.remember([record], record.sizeBytes);
    return record;
  }

  #bytesFor(records: number): number {
    return Math.min(READ_BYTES_MAX, 1 + Math.ceil(records * this.#usualRecordBytes));
  }

  async #fetchRun(offsets: readonly number[]): Promise<Read> {
    const client = this.#client;
    const { compression, crc32c } = client.cluster.host;
    const span = offsets.at(-1)! - offsets[0]!;
    const era = this.#era;
    const data = await client.read(offsets[0]!, this.#bytesFor(2 * span));
    const wanted = new Set(offsets);
    // A long run of neighbours is cheap to fetch again, and would push out everything else.
    const isKept = offsets.length <= KEPT_RECORDS_MAX;
    const records: LogRecord[] = [];
    let end = data === undefined ? await client.offsetAt('start') : 0;
    let [bytes, batchSpan] = [0, 0];
    for (const batch of batchesIn(data?.records ?? new Uint8Array(0))) {
      if (batch.baseOffset > offsets.at(-1)! || bytes >= READ_BYTES_MAX) {
        end = batch.baseOffset;
        break;
      }
      if (!isCrcValid(batch, crc32c)) throw client.error(ErrorCode.CORRUPT_MESSAGE);
      end = batch.nextOffset;
      this.#usualRecordBytes = batch.sizeBytes / (batch.lastOffsetDelta + 1);
      batchSpan = Math.max(batchSpan, batch.lastOffsetDelta + 1);
      const views = recordsIn(
        batch,
        (...all) => compression.decompress(...all),
        DECOMPRESSED_BYTES_MAX,
      );
      for (const view of views) {
        if (wanted.has(view.offset)) {
          const record = new LogRecord(
            batch.compression || isKept ? copyOf(view) : view,
            this.#format,
          );
          records.push(record);
          bytes += record.sizeBytes;
        }
        if (view.offset >= offsets.at(-1)!) break;
      }
    }
    this.#shared.batchSpan = batchSpan;
    const count = offsets.filter((offset) => offset < end).length;
    // A new leader may not serve these records yet. That must not pass for their absence.
    if (count === 0) throw client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
    if (isKept && era === this.#era) this.remember(records, bytes);
    return { records, count };
  }
}
