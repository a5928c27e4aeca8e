/**
 * Runs a consumer of the KafkaJS API, from joining the group until the consumer is stopped or crashes. The option
 * `partitionsConsumedConcurrently` sets the number of workers, which are asynchronous loops and not threads. Each
 * worker repeatedly takes the fetched records of one partition as a batch, and passes the batch to the application.
 */
import { asError } from '@odradek/ports/errors';
import { Consumer } from '../consumer/consumer.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import type { StartingAt } from '../consumer/partition-state.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { AbortSource } from '../support/abort-source.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { FetchedBatch } from './consumer-batch.ts';
import { ConsumerCommits } from './consumer-commits.ts';
import { ConsumerControl } from './consumer-control.ts';
import { ConsumerMembership } from './consumer-membership.ts';
import { BatchProcessor } from './consumer-processing.ts';
import { afterRetries, isRebalancing } from './error-mapping.ts';
import { KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from './errors.ts';
import type { RunOptions } from './run-options.ts';

/** The shared state of the workers, which run until one of them fails. */
interface Cycle {
  error?: unknown;
  /** Undefined when the error did not come from processing a batch. */
  failedAt?: { readonly partition: string; readonly offset: number | undefined };
}

/** Errors in the application's code. They are not retried, because the same code would fail again. */
const UNRECOVERABLE: ReadonlySet<string> = new Set([
  'RangeError',
  'ReferenceError',
  'SyntaxError',
  'TypeError',
]);

export class ConsumerRun<B extends Uint8Array> {
  readonly commits: ConsumerCommits<B>;
  readonly control: ConsumerControl;
  readonly #options: RunOptions<B>;
  readonly #membership: ConsumerMembership<B>;
  readonly #processor: BatchProcessor<B>;
  readonly #stopping = new AbortSource();
  #consumer: Consumer | undefined;
  #isOver = false;
  #supervising: Promise<void> = Promise.resolve();

  constructor(options: RunOptions<B>) {
    this.#options = options;
    this.commits = new ConsumerCommits(options);
    this.control = new ConsumerControl((partition, to) => this.#afterSeek(partition, to));
    this.#membership = new ConsumerMembership(options, (topicsNotSubscribed) => {
      this.control.pause(topicsNotSubscribed.map((topic) => ({ topic })));
      this.control.applyAll();
    });
    this.#processor = new BatchProcessor(
      options,
      this.commits,
      this.control,
      this.#membership,
      () => this.#isOver,
    );
  }

  get consumer(): Consumer | undefined {
    return this.#consumer;
  }

  /** Resolves when the consumer has joined its group, or when `stop` is called. */
  async start(): Promise<void> {
    const { session, logger } = this.#options;
    const { offsets } = this.commits;
    const cluster = await session.connected();
    const consumer = new Consumer(cluster, {
      ...this.#options.consumer,
      protocol: 'classic',
      assignors: this.#options.assignorsFor(cluster),
      autoCommit: false,
      // A rebalance waits for the message that is being processed. Then, with `autoCommit`, the resolved offsets are
      // committed. After that, no offset of the old assignment is resolved.
      onRevoked: async (partitions) => {
        try {
          if (this.commits.isAutomatic) await this.commits.commitResolved(partitions);
        } catch (error) {
          // The partition's next owner processes the records again.
          logger.error(`Offsets were not committed: ${String(error)}`);
        }
        offsets.drop(partitions);
      },
      onLost: (partitions) => offsets.drop(partitions),
      onPassedOver: (range) => this.#processor.passedOver(range),
    });
    this.#consumer = consumer;
    this.commits.consumer = consumer;
    this.control.consumer = consumer;
    try {
      await consumer.subscribe(this.#options.topics());
      await this.#membership.waitForJoin(consumer, this.#stopping);
    } catch (error) {
      this.#isOver = true;
      await consumer.close({ abandon: true });
      throw afterRetries(error, session.plan);
    }
    if (!this.#isOver) this.#supervising = this.#supervise(consumer);
  }

  /** Waits for the current message or `eachBatch` call, commits with `autoCommit`, and leaves the group. */
  async stop(): Promise<void> {
    this.#isOver = true;
    this.#stopping.abort('stopped');
    await this.#supervising;
    await this.#consumer?.close();
  }

  /**
   * Forgets the offsets that were resolved before the seek. With `autoCommit`, commits the new offset if it is a
   * number.
   */
  #afterSeek(partition: TopicPartition, to: number | StartingAt): void {
    this.commits.offsets.drop([partition]);
    if (typeof to !== 'number' || !this.commits.isAutomatic) return;
    this.commits
      .commit([{ ...partition, offset: String(to) }])
      .catch((error: unknown) =>
        this.#options.logger.error(`The offset of a seek was not committed: ${String(error)}`),
      );
  }

  async #supervise(consumer: Consumer): Promise<void> {
    const { handlers, host, session, logger, groupId } = this.#options;
    const workers = Math.max(1, handlers.partitionsConsumedConcurrently ?? 1);
    const { plan } = session;
    const failures = new Map<string, { readonly offset: number | undefined; count: number }>();
    while (!this.#isOver) {
      const cycle: Cycle = {};
      await Promise.all(Array.from({ length: workers }, () => this.#work(consumer, cycle)));
      // After a stop, errors are not retried.
      if (this.#isOver || !('error' in cycle)) return;
      const { error } = cycle;
      if (isRebalancing(error)) continue;
      const tries = countFailure(failures, cycle.failedAt);
      const failure = asError(error);
      const isFinal = cycle.failedAt === undefined || !isRetriable(failure);
      if (isFinal || tries > plan.retries) {
        this.#isOver = true;
        this.#options.onCrash(
          cycle.failedAt === undefined
            ? afterRetries(error, plan)
            : isFinal
              ? new KafkaJSNonRetriableError(failure, { cause: failure })
              : new KafkaJSNumberOfRetriesExceeded(failure, plan.spent),
        );
        return;
      }
      logger.debug('Error while processing, trying again...', { groupId, error: failure.message });
      await pause(host, backoffMs(host, plan.policy, tries - 1), this.#stopping).catch(() => {});
    }
  }

  async #work(consumer: Consumer, cycle: Cycle): Promise<void> {
    const isConcurrent = (this.#options.handlers.partitionsConsumedConcurrently ?? 1) > 1;
    while (!this.#isOver && !('error' in cycle)) {
      let fetched: FetchedBatch | undefined;
      try {
        fetched = this.#take(consumer);
      } catch (error) {
        cycle.error ??= error;
        wakeAll(consumer);
        return;
      }
      if (fetched === undefined) {
        await consumer.wait(this.#stopping);
        continue;
      }
      this.control.occupy(fetched);
      // Other workers must not take records of this partition at the same time.
      if (isConcurrent) consumer.pause([fetched]);
      try {
        // A seek or a pause may have come since the records were fetched.
        if (!this.control.hasPendingSeek(fetched) && !this.control.isPaused(fetched))
          await this.#processor.process(fetched, () => this.#isOver || 'error' in cycle);
      } catch (error) {
        if (!('error' in cycle)) {
          cycle.error = error;
          const offset = this.commits.offsets.resolvedOf(fetched);
          cycle.failedAt = { partition: keyOf(fetched), offset };
        }
      } finally {
        this.control.release(fetched);
        this.#release(consumer, fetched);
        if ('error' in cycle) wakeAll(consumer);
      }
    }
  }

  /** Takes all fetched records of one partition as a batch. */
  #take(consumer: Consumer): FetchedBatch | undefined {
    const first = consumer.take();
    if (first === undefined) return undefined;
    const { topic, partition } = first;
    const topicPartition = { topic, partition };
    const records: ConsumerRecord[] = [first];
    for (let more; (more = consumer.more(topicPartition, Infinity)) !== undefined;)
      for (const record of more.records) records.push(record);
    const nextOffset = consumer.position(topicPartition) ?? records.at(-1)!.offset + 1;
    const highWatermark = nextOffset + (consumer.lag(topicPartition) ?? 0);
    this.commits.offsets.begin(topicPartition, first.offset);
    const { assignmentId } = this.#membership;
    return { ...topicPartition, records, nextOffset, highWatermark, assignmentId };
  }

  /** Ends the work on a batch. Records that are not resolved are read again. */
  #release(consumer: Consumer, fetched: FetchedBatch): void {
    if (fetched.assignmentId !== this.#membership.assignmentId || !consumer.isAssigned(fetched))
      return;
    if (!this.control.isPaused(fetched)) consumer.resume([fetched]);
    else consumer.pause([fetched]);
    if (this.control.hasPendingSeek(fetched)) {
      this.control.applySeek(fetched);
      return;
    }
    const next = this.commits.offsets.resolvedOf(fetched) ?? fetched.records[0]!.offset;
    if (next === fetched.nextOffset)
      for (const record of fetched.records) consumer.finished(record);
    else consumer.seek(fetched, next);
  }
}

/** Returns how many times in a row the same message of a partition has failed. */
function countFailure(
  failures: Map<string, { readonly offset: number | undefined; count: number }>,
  failedAt: Cycle['failedAt'],
): number {
  if (failedAt === undefined) return 1;
  const { partition, offset } = failedAt;
  const known = failures.get(partition);
  if (known !== undefined && known.offset === offset) return (known.count += 1);
  failures.set(partition, { offset, count: 1 });
  return 1;
}

/** Lets waiting workers check their state again. */
const wakeAll = (consumer: Consumer): void => consumer.resume([]);

const isRetriable = (error: Error): boolean =>
  (error as { readonly retriable?: unknown }).retriable !== false && !UNRECOVERABLE.has(error.name);
