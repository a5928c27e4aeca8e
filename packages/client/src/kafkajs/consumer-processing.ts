/**
 * Passes fetched batches to the application by calling `eachMessage` or `eachBatch`, as KafkaJS does. Once the
 * application has processed a record, the record's offset is "resolved" (`resolveOffset`), which is KafkaJS's term for
 * ready to be committed. With `autoCommit`, this module then commits the resolved offsets.
 */
import { ErrorCode } from '@odradek/protocol';
import { consumerEvents } from './constants.ts';
import type { PassedOver } from '../consumer/consumer-options.ts';
import { describe, describeEmpty, toBatch, toMessage } from './consumer-batch.ts';
import type { FetchedBatch } from './consumer-batch.ts';
import { flat } from './consumer-commits.ts';
import type { ConsumerCommits } from './consumer-commits.ts';
import type { ConsumerControl } from './consumer-control.ts';
import type { ConsumerMembership } from './consumer-membership.ts';
import { isRebalancing, protocolError } from './error-mapping.ts';
import type { RunOptions } from './run-options.ts';
import type { Offsets, TopicOffsets } from './types.ts';

export class BatchProcessor<B extends Uint8Array> {
  readonly #options: RunOptions<B>;
  readonly #commits: ConsumerCommits<B>;
  readonly #control: ConsumerControl;
  readonly #membership: ConsumerMembership<B>;
  readonly #isOver: () => boolean;

  constructor(
    options: RunOptions<B>,
    commits: ConsumerCommits<B>,
    control: ConsumerControl,
    membership: ConsumerMembership<B>,
    isOver: () => boolean,
  ) {
    this.#options = options;
    this.#commits = commits;
    this.#control = control;
    this.#membership = membership;
    this.#isOver = isOver;
  }

  /**
   * Rejects with the error that the application threw. With `autoCommit`, the offsets that were resolved before the
   * error are committed first.
   */
  async process(fetched: FetchedBatch, isStopped: () => boolean): Promise<void> {
    const { handlers, emitter, host } = this.#options;
    const startedMs = host.clock.monotonicMs();
    const hasListeners =
      emitter.has(consumerEvents.START_BATCH_PROCESS) ||
      emitter.has(consumerEvents.END_BATCH_PROCESS);
    const payload = hasListeners ? describe(fetched) : undefined;
    emitter.emit(consumerEvents.START_BATCH_PROCESS, payload);
    if (handlers.eachMessage != null) await this.#eachMessage(fetched, isStopped);
    else if (handlers.eachBatch != null) await this.#eachBatch(fetched);
    const duration = Math.round(host.clock.monotonicMs() - startedMs);
    emitter.emit(consumerEvents.END_BATCH_PROCESS, { ...payload, duration });
    if (this.#commits.isAutomatic) await this.#commits.commitResolved();
  }

  /**
   * Reports a part of the log without records for the application, and resolves it, so that the next commit goes past
   * it.
   */
  passedOver(piece: PassedOver): void {
    const { emitter } = this.#options;
    const { offsets } = this.#commits;
    emitter.emit(consumerEvents.START_BATCH_PROCESS, describeEmpty(piece));
    offsets.begin(piece, piece.firstOffset);
    // If another offset is resolved, an earlier record is still being processed.
    if (offsets.resolvedOf(piece) === piece.firstOffset) offsets.resolve(piece, piece.nextOffset);
    emitter.emit(consumerEvents.END_BATCH_PROCESS, { ...describeEmpty(piece), duration: 0 });
  }

  async #eachMessage(fetched: FetchedBatch, isStopped: () => boolean): Promise<void> {
    const { topic, partition, records } = fetched;
    const { toBuffer } = this.#options.host;
    const heartbeat = (): Promise<void> => this.#heartbeat(fetched);
    const pause = (): (() => void) => this.#pause(fetched);
    const last = records.at(-1);
    for (const record of records) {
      if (isStopped() || !this.#isCurrent(fetched)) return;
      try {
        await this.#options.handlers.eachMessage!({
          topic,
          partition,
          message: toMessage(record, toBuffer),
          heartbeat,
          pause,
        });
      } catch (error) {
        await this.#failed('eachMessage', fetched, record.offset, error);
        throw error;
      }
      this.#resolve(fetched, record === last ? fetched.nextOffset : record.offset + 1);
      if (this.#commits.isDue) await this.#commits.commitResolved();
      if (this.#control.isPaused(fetched)) return;
    }
  }

  async #eachBatch(fetched: FetchedBatch): Promise<void> {
    const { handlers, host } = this.#options;
    const lastOffset = fetched.records.at(-1)!.offset;
    try {
      await handlers.eachBatch!({
        batch: toBatch(fetched, host.toBuffer),
        resolveOffset: (offset) => {
          const resolved = Number(offset);
          this.#resolve(fetched, resolved === lastOffset ? fetched.nextOffset : resolved + 1);
        },
        heartbeat: () => this.#heartbeat(fetched),
        pause: () => this.#pause(fetched),
        commitOffsetsIfNecessary: async (offsets?: Offsets) => {
          if (offsets !== undefined) await this.#commits.commit(flat(offsets.topics));
          else if (this.#commits.isDue) await this.#commits.commitResolved();
        },
        uncommittedOffsets: () => ({
          topics: withPartitionsAsStrings(this.#commits.offsets.uncommitted()),
        }),
        isRunning: () => !this.#isOver(),
        isStale: () => !this.#isCurrent(fetched),
      });
    } catch (error) {
      await this.#failed('eachBatch', fetched, fetched.records[0]!.offset, error);
      throw error;
    }
    if (handlers.eachBatchAutoResolve !== false) this.#resolve(fetched, fetched.nextOffset);
  }

  /**
   * The consumer sends heartbeats by itself. This function only rejects if a rebalance began since the batch was
   * fetched.
   */
  async #heartbeat(fetched: FetchedBatch): Promise<void> {
    const { isStable, assignmentId } = this.#membership;
    if (!isStable || fetched.assignmentId !== assignmentId)
      throw protocolError(
        ErrorCode.REBALANCE_IN_PROGRESS,
        undefined,
        'The group is rebalancing: stop processing this batch, its partition has a new owner',
      );
  }

  #pause({ topic, partition }: FetchedBatch): () => void {
    const selection = [{ topic, partitions: [partition] }];
    this.#control.pause(selection);
    return () => this.#control.resume(selection);
  }

  async #failed(
    what: string,
    fetched: FetchedBatch,
    offset: number,
    error: unknown,
  ): Promise<void> {
    const { logger } = this.#options;
    const { topic, partition } = fetched;
    if (!isRebalancing(error))
      logger.error(`Error when calling ${what}`, { topic, partition, offset: `${offset}`, error });
    // The offsets that were resolved before the error are committed.
    if (this.#commits.isAutomatic) await this.#commits.commitResolved();
  }

  /** Whether the application may continue with the batch. */
  #isCurrent(fetched: FetchedBatch): boolean {
    const { isStable, assignmentId } = this.#membership;
    return (
      isStable && fetched.assignmentId === assignmentId && !this.#control.hasPendingSeek(fetched)
    );
  }

  /** Resolves nothing if the consumer has got a new assignment, because another member may read the records now. */
  #resolve(fetched: FetchedBatch, next: number): void {
    if (fetched.assignmentId === this.#membership.assignmentId)
      this.#commits.offsets.resolve(fetched, next);
  }
}

/** KafkaJS's types declare these partitions as numbers, but its code returns strings. */
const withPartitionsAsStrings = (topics: readonly TopicOffsets[]): TopicOffsets[] =>
  topics.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition, offset }) => ({
      partition: String(partition) as unknown as number,
      offset,
    })),
  }));
