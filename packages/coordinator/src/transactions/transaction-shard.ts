/**
 * A `TransactionShard` is the part of the transaction coordinator that manages one partition of __transaction_state,
 * while this broker leads that partition. It holds the state of each transactional id as of the high watermark, and
 * tracks the changes that are still being written.
 *
 * Once the decision to commit or abort a transaction is in the log, the shard sends a marker to each partition in the
 * transaction, and then records the transaction as complete. If leadership moves to another broker before that, the new
 * leader completes the transaction.
 */
import { ErrorCode } from '@odradek/protocol';
import { backoffMs, type Backoff, type TimerHandle } from '@odradek/ports';
import { AppendQueue } from '../shards/append-queue.ts';
import { completed } from './decisions.ts';
import type { MarkerOutcome, TransactionHost, TransactionMarker } from './host.ts';
import { isEnding } from './metadata.ts';
import type { TransactionMetadata, TransactionPartition } from './metadata.ts';
import { encodeTransaction } from './records.ts';
import type { TransactionRecord } from './records.ts';

const APPENDS_IN_FLIGHT_MAX = 10_000;
/** How long a response waits until its record is committed. Kafka uses the timeout of the transaction. */
const APPEND_TIMEOUT_MS = 5_000;
const RETRY: Backoff = { firstMs: 20, maxMs: 1_000 };

/**
 * With these errors a leader may still accept the marker later. With any other error the partition has no open
 * transaction, or no longer exists.
 */
const RETRIABLE: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.UNKNOWN_SERVER_ERROR,
]);

export class TransactionShard {
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly logger: TransactionHost['logger'];
  readonly #host: TransactionHost;
  readonly #queue: AppendQueue<TransactionRecord>;
  readonly #known = new Map<string, TransactionMetadata>();
  /** The transactional ids with a pending change. Each id has at most one. */
  readonly #busy = new Set<string>();
  /** Callers that wait until a change or a transaction of an id is complete. */
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #pauses = new Set<TimerHandle>();
  #state: 'loading' | 'active' | 'closed' = 'loading';

  constructor(partition: number, leaderEpoch: number, host: TransactionHost) {
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
    this.logger = host.logger.child({ partition: `__transaction_state-${partition}` });
    this.#host = host;
    this.#queue = new AppendQueue({
      clock: host.clock,
      append: (records) => this.#write(records),
      replay: (record) => this.replay(record),
      concluded: (records) => {
        for (const { transactionalId } of records) this.#release(transactionalId);
      },
      inFlightMax: () => APPENDS_IN_FLIGHT_MAX,
      timeoutMs: () => APPEND_TIMEOUT_MS,
    });
  }

  /** NONE, or the error for all requests to this partition. */
  get errorCode(): ErrorCode {
    if (this.#state === 'active') return ErrorCode.NONE;
    return this.#state === 'loading'
      ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      : ErrorCode.NOT_COORDINATOR;
  }

  get known(): ReadonlyMap<string, TransactionMetadata> {
    return this.#known;
  }

  isBusy(transactionalId: string): boolean {
    return this.#busy.has(transactionalId);
  }

  /** Applies a committed record, which was just written or comes from the log. */
  replay({ transactionalId, value }: TransactionRecord): void {
    if (value === null) this.#known.delete(transactionalId);
    else {
      this.#known.set(transactionalId, value);
      if (this.#state === 'active' && isEnding(value)) void this.#end(transactionalId, value);
    }
  }

  /** The log was read. Transactions that were decided but not completed continue. */
  activate(): void {
    this.#state = 'active';
    for (const [transactionalId, metadata] of this.#known)
      if (isEnding(metadata)) void this.#end(transactionalId, metadata);
  }

  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#queue.close(ErrorCode.NOT_COORDINATOR);
    for (const pause of this.#pauses) this.#host.clock.clearTimeout(pause);
    for (const transactionalId of [...this.#waiting.keys()]) this.#wake(transactionalId);
  }

  /**
   * Resolves when the record is committed or refused, or after a timeout. After a timeout the id stays busy until the
   * outcome is known.
   */
  append(transactionalId: string, value: TransactionMetadata | null): Promise<ErrorCode> {
    this.#busy.add(transactionalId);
    return new Promise((resolve) =>
      this.#queue.append([{ type: 'transaction', transactionalId, value }], (errorCode) =>
        resolve(transactionErrorOf(errorCode)),
      ),
    );
  }

  /** Resolves when a change or a transaction of the id is complete, or after the timeout. */
  whenChanged(transactionalId: string, timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const waiters = this.#waiting.get(transactionalId) ?? new Set();
      this.#waiting.set(transactionalId, waiters);
      const wake = (): void => {
        this.#host.clock.clearTimeout(timer);
        waiters.delete(wake);
        if (waiters.size === 0) this.#waiting.delete(transactionalId);
        resolve();
      };
      const timer = this.#host.clock.setTimeout(wake, timeoutMs);
      waiters.add(wake);
    });
  }

  #release(transactionalId: string): void {
    this.#busy.delete(transactionalId);
    this.#wake(transactionalId);
  }

  #wake(transactionalId: string): void {
    for (const wake of [...(this.#waiting.get(transactionalId) ?? [])]) wake();
  }

  /**
   * Sends markers to all partitions until each one has its marker. Then writes the record of the completed transaction.
   */
  async #end(transactionalId: string, metadata: TransactionMetadata): Promise<void> {
    const marker: TransactionMarker = {
      producerId: metadata.producerId,
      producerEpoch: metadata.producerEpoch,
      isCommit: metadata.status === 'PrepareCommit',
      coordinatorEpoch: this.leaderEpoch,
      version: metadata.version,
    };
    let left = metadata.partitions;
    for (let failures = 0; left.length > 0; failures++) {
      const outcomes = await this.#host.writeMarkers(marker, left);
      if (this.#state !== 'active') return;
      left = this.#withoutMarker(transactionalId, outcomes);
      if (left.length > 0) await this.#pause(backoffMs(RETRY, failures));
    }
    for (let failures = 0; this.#state === 'active'; failures++) {
      const next = completed(metadata, this.#host.clock.wallTimeMs());
      const errorCode = await this.append(transactionalId, next);
      if (errorCode === ErrorCode.NONE) return;
      // The record may still be committed.
      while (this.#busy.has(transactionalId) && this.#state === 'active')
        await this.#pause(backoffMs(RETRY, failures));
      if (this.#known.get(transactionalId) !== metadata) return;
      await this.#pause(backoffMs(RETRY, failures));
    }
  }

  #withoutMarker(
    transactionalId: string,
    outcomes: readonly MarkerOutcome[],
  ): readonly TransactionPartition[] {
    for (const { errorCode, topic, partition } of outcomes)
      if (errorCode !== ErrorCode.NONE)
        this.logger.debug('could not write a transaction marker', {
          transactionalId,
          topic,
          partition,
          errorCode,
        });
    return outcomes.filter((it) => RETRIABLE.has(it.errorCode));
  }

  #pause(timeMs: number): Promise<void> {
    if (this.#state !== 'active') return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#host.clock.setTimeout(() => {
        this.#pauses.delete(timer);
        resolve();
      }, timeMs);
      this.#pauses.add(timer);
    });
  }

  async #write(records: readonly TransactionRecord[]): Promise<ErrorCode> {
    try {
      return await this.#host.append(this.partition, records.map(encodeTransaction));
    } catch (error) {
      this.logger.error('could not append a transaction record', { error });
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
  }
}

/** Maps an append error of the coordinator's own log to the error for the client. */
function transactionErrorOf(errorCode: ErrorCode): ErrorCode {
  switch (errorCode) {
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return ErrorCode.NOT_COORDINATOR;
    case ErrorCode.MESSAGE_TOO_LARGE:
    case ErrorCode.RECORD_LIST_TOO_LARGE:
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    default:
      return errorCode;
  }
}
