/**
 * Reads records as a member of a consumer group, and calls a handler with each record. The handler writes its results
 * in a transaction. The same transaction commits the offsets of the records (KIP-447).
 */
import type { AbortSignalLike } from '@odradek/ports';
import type { OptionTable } from '@odradek/ports/options';
import { consumerWithBeginning, type BeginningOptions } from '../bus/beginning.ts';
import { decodeMessage } from '../bus/message.ts';
import type { Message } from '../bus/message.ts';
import { asTopic } from '../bus/outgoing.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { CONSUMER_OPTIONS } from '../consumer/consumer-options.ts';
import type { Consumer, PolledBatch } from '../consumer/consumer.ts';
import type { CommittedOffset, OffsetToCommit } from '../consumer/group-coordinator.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { keyOf, toTopicPartition } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { CommitFailed, OutcomeUnknown } from '../errors/errors.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { Transaction } from './transaction.ts';
import { mayRetryTransaction } from './transactional-id.ts';

/** The methods of Transactions that are used here. */
interface TransactionRunner {
  readonly timeoutMs: number;
  run<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T>;
  begin(): Promise<Transaction>;
}

export interface EachOptions extends Omit<BeginningOptions, 'autoCommit' | 'isolation'> {
  readonly group: string;
  /**
   * The most records that one transaction handles.
   *
   * @defaultValue 500
   */
  readonly batchRecordsMax?: number;
  /**
   * When this signal is aborted, `each` ends. First it finishes the current message, and commits it together with the
   * messages before it.
   */
  readonly signal?: AbortSignalLike;
}

export const eachOptions = (): OptionTable<EachOptions> => ({
  ...CONSUMER_OPTIONS,
  from: 'any',
  batchRecordsMax: 'numeric',
  signal: 'object',
});

const BATCH_RECORDS_MAX = 500;
/**
 * The part of the transaction's timeout that handlers may use. Slow messages are spread over several transactions.
 * Otherwise the broker would abort the transaction, and the same messages would be repeated again and again.
 */
const TIME_SHARE = 0.5;

type Handler<K, V> = (message: Message<K, V>, transaction: Transaction) => void | Promise<void>;

export async function readProcessWrite<K, V>(
  transactions: TransactionRunner,
  cluster: Cluster,
  from: Topic<never, never, K, V> | string,
  { batchRecordsMax: maxRecords = BATCH_RECORDS_MAX, signal, ...options }: EachOptions,
  handler: Handler<K, V>,
): Promise<void> {
  const topic = asTopic<K, V>(from as Topic<K, V>) as unknown as Topic<never, never, K, V>;
  const { consumer } = consumerWithBeginning(cluster, { ...options, autoCommit: false });
  const { host, retry } = cluster;
  const unlessStopped = (error: unknown): undefined => {
    if (signal?.aborted !== true) throw error;
  };
  const poll = (): Promise<PolledBatch | undefined> =>
    consumer.poll(signal, { maxRecords }).catch(unlessStopped);
  /** Batches of a transaction that may or may not have been committed. */
  let uncertain: readonly PolledBatch[] | undefined;
  try {
    await consumer.subscribe([topic.name], signal && { signal }).catch(unlessStopped);
    for (let failures = 0; signal?.aborted !== true;) {
      const first = uncertain?.[0] ?? (await poll());
      if (first === undefined) continue;
      const batches = uncertain ?? withMore(consumer, first, maxRecords);
      try {
        if (uncertain === undefined) {
          const records = recordsOf(batches);
          const untilMs = host.clock.monotonicMs() + transactions.timeoutMs * TIME_SHARE;
          const hasTime = (): boolean =>
            signal?.aborted !== true && host.clock.monotonicMs() < untilMs;
          const { nextOffsets, isAll } = await transactions.run(async (transaction) => {
            const handle = async (record: ConsumerRecord): Promise<void> =>
              handler(await decodeMessage(topic, record), transaction);
            const done = await handleInTime(records, handle, hasTime);
            await commitFor(
              consumer,
              batches,
              [...done.nextOffsets.values()],
              options,
              transaction,
            );
            return done;
          });
          if (isAll) for (const record of records) consumer.finished(record);
          else rewind(consumer, batches, nextOffsets);
        } else {
          const offsets = await committedOffsets(transactions, consumer, batches);
          rewind(consumer, batches, offsets);
          uncertain = undefined;
        }
        failures = 0;
      } catch (error) {
        if (error instanceof OutcomeUnknown) uncertain = batches;
        else if (!(error instanceof CommitFailed || mayRetryTransaction(error))) throw error;
        else if (uncertain === undefined) rewind(consumer, batches);
        await pause(host, backoffMs(host, retry, failures));
        failures += 1;
      }
    }
  } finally {
    await consumer.close({ abandon: true });
  }
}

/**
 * Adds all records that are already fetched, because a transaction costs the same for one record as for many. The order
 * within each partition is kept.
 */
function withMore(consumer: Consumer, first: PolledBatch, maxRecords: number): PolledBatch[] {
  const batches = [first];
  let left = maxRecords - first.records.length;
  try {
    for (const each of [first, ...consumer.assignment])
      for (let more; left > 0 && (more = consumer.more(each, left)); left -= more.records.length)
        batches.push(more);
  } catch {
    // Records before a damaged batch are still handled. The next poll reports the damage again.
  }
  return batches;
}

const recordsOf = (batches: readonly PolledBatch[]): readonly ConsumerRecord[] =>
  batches.flatMap(({ records }) => records);

/** Continues at the group's committed offsets, or else at the beginning of the batches. */
function rewind(
  consumer: Consumer,
  batches: readonly PolledBatch[],
  committed?: ReadonlyMap<string, { readonly offset: number }>,
): void {
  const begun = new Set<string>();
  for (const batch of batches) {
    const key = keyOf(batch);
    if (begun.has(key) || !batch.isStillOurs()) continue;
    begun.add(key);
    consumer.seek(batch, committed?.get(key)?.offset ?? batch.records[0]!.offset);
  }
}

/** Handles as many records as the time allows, but at least one. Returns the next offset of each partition. */
async function handleInTime(
  records: readonly ConsumerRecord[],
  handle: (record: ConsumerRecord) => Promise<void>,
  hasTime: () => boolean,
): Promise<{ readonly nextOffsets: ReadonlyMap<string, OffsetToCommit>; readonly isAll: boolean }> {
  const nextOffsets = new Map<string, OffsetToCommit>();
  let handled = 0;
  for (const record of records) {
    if (handled > 0 && !hasTime()) break;
    await handle(record);
    nextOffsets.set(keyOf(record), {
      ...toTopicPartition(record),
      offset: record.offset + 1,
      leaderEpoch: record.leaderEpoch,
    });
    handled += 1;
  }
  return { nextOffsets, isAll: handled === records.length };
}

/**
 * Adds the offsets of the processed records to the transaction. Throws CommitFailed if the consumer has lost one of the
 * partitions, because another member may have processed the same records. If the consumer gets the partition again, it
 * continues at the committed offset.
 */
async function commitFor(
  consumer: Consumer,
  batches: readonly PolledBatch[],
  offsets: readonly OffsetToCommit[],
  { group, groupInstanceId }: Pick<EachOptions, 'group' | 'groupInstanceId'>,
  transaction: Transaction,
): Promise<void> {
  const lost = batches.find((it) => !it.isStillOurs());
  if (lost !== undefined)
    throw new CommitFailed(
      `${keyOf(lost)} was given to another member while its records were handled`,
    );
  await transaction.commitOffsets(group, offsets, {
    generation: consumer.joined!.generation,
    memberId: consumer.memberId,
    instanceId: groupInstanceId ?? null,
  });
}

/**
 * Returns the committed offsets. To wait until the outcome of the previous transaction is known, the function first
 * begins and aborts an empty transaction.
 */
async function committedOffsets(
  transactions: TransactionRunner,
  consumer: Consumer,
  places: readonly TopicPartition[],
): Promise<ReadonlyMap<string, CommittedOffset>> {
  await (await transactions.begin()).abort();
  const distinct = new Map(places.map((it) => [keyOf(it), toTopicPartition(it)]));
  return consumer.committed([...distinct.values()]);
}
