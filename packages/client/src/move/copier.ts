/**
 * Copies records from a source cluster to a target cluster when topics are moved (docs/operating/move.md). The copier writes to
 * the target in transactions. Along with the records, each transaction stores:
 *
 * - how far the source has been copied, so that the copier can resume from there after a crash
 * - the source and target offsets of the records, so that offsets can be translated later (offset-index.ts)
 *
 * The topics of apps keep their offsets instead (exact-copy.ts).
 */
import type { AbortSignalLike } from '@odradek/ports';
import { Consumer } from '../consumer/consumer.ts';
import type { PolledBatch } from '../consumer/consumer.ts';
import type { OffsetToCommit } from '../consumer/group-coordinator.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { Transactions } from '../transactions/transactions.ts';
import { countOf, endOf } from './copied-range.ts';
import type { CopiedRange } from './copied-range.ts';
import { ExactCopy } from './exact-copy.ts';
import type { ExactCopyOptions } from './exact-copy.ts';
import type { OffsetIndex } from './offset-index.ts';
import { OffsetsMissing, encodeProgress, readProgress } from './progress.ts';
import { sendAll } from './send-records.ts';

/** How long to wait for new records of the source. */
const IDLE_MS = 200;
const RECORDS_MAX = 20_000;
const BYTES_MAX = 16 * 1024 * 1024;

export interface CopierOptions extends ExactCopyOptions {
  /** The names of topics. */
  readonly withSameOffsets: ReadonlySet<string>;
  /** The name of the group and the transactional id at the target. */
  readonly name: string;
  readonly partitions: readonly TopicPartition[];
  readonly index: OffsetIndex;
}

export class Copier {
  readonly #options: CopierOptions;
  #transactions: Transactions;
  /** When the last transaction began (wall time, which goes on while a laptop sleeps). */
  #begunMs = 0;
  #consumer: Consumer | undefined;
  /** By partition: all records of the source before this offset are at the target. */
  readonly #copied = new Map<string, number>();
  /** By partition: the offset of the next record at the target, if nobody else writes there. */
  #expected = new Map<string, number>();
  /** By partition. */
  readonly #exact = new Map<string, ExactCopy>();
  #recordCount = 0;

  constructor(options: CopierOptions) {
    this.#options = options;
    this.#transactions = new Transactions(options.target, { id: options.name });
    for (const each of options.partitions)
      if (options.withSameOffsets.has(each.topic))
        this.#exact.set(keyOf(each), new ExactCopy(options, each));
  }

  /** The number of records that this process has copied. */
  get recordCount(): number {
    return this.#recordCount;
  }

  /** All records of the source before this offset are at the target. Undefined if that is not known yet. */
  copiedTo(partition: TopicPartition): number | undefined {
    return this.#copied.get(keyOf(partition));
  }

  /** The offset at which a reader of the target continues. The records before `offset` must have been copied. */
  async translate(partition: TopicPartition, offset: number): Promise<number> {
    return this.#exact.has(keyOf(partition))
      ? offset
      : this.#options.index.translate(partition, offset);
  }

  /** How many offsets are left. Undefined until the source has answered. */
  get lag(): number | undefined {
    let sum = 0;
    for (const each of this.#options.partitions) {
      const lag = this.#consumer?.lag(each);
      if (lag === undefined) return undefined;
      sum += lag;
    }
    return sum;
  }

  /**
   * Continues after the last committed transaction. Call it first, and again after an error. It ends an open transaction
   * of an earlier process, which can then write nothing more.
   */
  async resume(signal: AbortSignalLike): Promise<void> {
    const { source, partitions, index } = this.#options;
    await this.close();
    await (await this.#transactions.begin()).abort();
    await index.load(signal);
    const others = partitions.filter((each) => !this.#exact.has(keyOf(each)));
    const progress = await readProgress({ ...this.#options, partitions: others }, signal);
    for (const copy of this.#exact.values()) await copy.resume();
    this.#expected = new Map(progress.targetEnds);
    const consumer = new Consumer(source, { from: 'earliest', autoCommit: false });
    this.#consumer = consumer;
    await consumer.assign(partitions, { signal });
    for (const each of partitions) {
      const next = this.#exact.get(keyOf(each))?.end || progress.sourceOffsets.get(keyOf(each));
      if (next === undefined) continue;
      consumer.seek(each, next);
      this.#copied.set(keyOf(each), next);
    }
  }

  /**
   * Call this after the target has refused this copier (ProducerFenced). Returns true if the copier can go on, because
   * only its own transaction has expired, for example while a laptop slept. Returns false if another process copies.
   */
  renew(): boolean {
    const { target, name } = this.#options;
    const elapsedMs = target.host.clock.wallTimeMs() - this.#begunMs;
    if (elapsedMs < this.#transactions.timeoutMs) return false;
    this.#transactions = new Transactions(target, { id: name });
    return true;
  }

  /** Copies the records that the source has now, or as many as fit into a transaction. */
  async copy(signal: AbortSignalLike): Promise<void> {
    const consumer = this.#consumer!;
    const batches = await this.#poll(consumer, signal);
    const positions = new Map<string, number>();
    for (const each of this.#options.partitions) {
      const position = consumer.position(each);
      if (position !== undefined) positions.set(keyOf(each), position);
    }
    const others = batches.filter((batch) => !this.#exact.has(keyOf(batch)));
    if (others.length > 0) await this.#write(others, positions);
    for (const [key, copy] of this.#exact) {
      const records = batches.flatMap((batch) => (keyOf(batch) === key ? batch.records : []));
      await copy.write(records, positions.get(key) ?? 0);
      this.#recordCount += records.length;
    }
    for (const [key, position] of positions) this.#copied.set(key, position);
  }

  async close(): Promise<void> {
    await this.#consumer?.close({ abandon: true });
    this.#consumer = undefined;
  }

  async #poll(consumer: Consumer, signal: AbortSignalLike): Promise<readonly PolledBatch[]> {
    const batches: PolledBatch[] = [];
    let [records, bytes] = [0, 0];
    const take = (batch: PolledBatch): void => {
      batches.push(batch);
      records += batch.records.length;
      for (const record of batch.records) {
        bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
        consumer.finished(record);
      }
    };
    const first = await consumer.poll(signal, { waitMs: IDLE_MS, maxRecords: RECORDS_MAX });
    if (first === undefined) return [];
    take(first);
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      for (const each of this.#options.partitions) {
        if (records >= RECORDS_MAX || bytes >= BYTES_MAX) return batches;
        const more = consumer.more(each, RECORDS_MAX - records);
        if (more === undefined) continue;
        take(more);
        hasMore = true;
      }
    }
    return batches;
  }

  async #write(
    batches: readonly PolledBatch[],
    positions: ReadonlyMap<string, number>,
  ): Promise<void> {
    const { name, index, target } = this.#options;
    this.#begunMs = target.host.clock.wallTimeMs();
    const { ranges, indexed } = await this.#transactions.run(async (transaction) => {
      const written = await sendAll(transaction, batches);
      for (const range of written) this.#refuseOthers(range);
      const entries = written.map((range) =>
        transaction.sendRecord(index.topic, { partition: 0, value: index.encode(range) }),
      );
      await transaction.commitOffsets(
        name,
        written.map((range): OffsetToCommit => {
          const { topic, partition } = range;
          const offset = positions.get(keyOf(range))!;
          return { topic, partition, offset, metadata: encodeProgress(endOf(range).target) };
        }),
      );
      return { ranges: written, indexed: await Promise.all(entries) };
    });
    for (const [at, range] of ranges.entries()) {
      index.add(range, indexed[at]!.offset);
      // The marker of the transaction has an offset, too.
      this.#expected.set(keyOf(range), endOf(range).target + 1);
      this.#recordCount += countOf(range);
    }
  }

  /**
   * Throws if the records do not begin at the expected offset. Either another program writes to the target, or a
   * transaction of this copier was aborted. `resume` finds out which.
   */
  #refuseOthers(range: CopiedRange): void {
    const expected = this.#expected.get(keyOf(range));
    if (range.target !== expected)
      throw new OffsetsMissing(`${keyOf(range)} continues at ${range.target}, not at ${expected}`);
  }
}
