/**
 * Handles one fetch request from a member of a share group: goes through the requested partitions in order and acquires
 * records up to the request's limits. If too few records are available, the request waits for more. While it waits, it
 * acquires nothing, so the available records can still go to other members.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { haveBytes } from './minimum-bytes.ts';
import type {
  ServedPartition,
  TakeRequest,
  TakenRecords,
  WaitingFetch,
} from './served-partition.ts';
import type { PartitionId } from './share-partitions.ts';

export interface PollRequest extends Omit<TakeRequest, 'atLeastOneBatch'> {
  /** In the order in which they are read. */
  readonly partitions: Iterable<PartitionId>;
  readonly minBytes: number;
  readonly maxWaitMs: number;
}

export interface PollHost {
  readonly clock: Clock;
  /** The share partition, or an error code if the member cannot read it here. */
  open(id: PartitionId): ServedPartition | ErrorCode;
  /** Asked before records are acquired, because the rights of the member can end while the poll waits. */
  rightTo?(id: PartitionId): 'held' | 'topicRefused' | 'ended';
  /**
   * Reserves up to `bytes` for the response and returns the number of reserved bytes. Release them with
   * `releaseResponse`.
   */
  reserveResponse(bytes: number): number;
  releaseResponse(bytes: number): void;
}

export interface PolledPartition {
  readonly id: PartitionId;
  /** Undefined if the member cannot read the partition here. */
  readonly source: ServedPartition | undefined;
  errorCode: ErrorCode;
  /** Undefined if the member has got no records. */
  taken: TakenRecords | undefined;
}

type Answer = readonly PolledPartition[];

/** Errors after which the member must look for the partition elsewhere. It gets them without delay. */
const URGENT: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.CORRUPT_MESSAGE,
]);
/** If all partitions have one of these errors, there is nothing to wait for. */
const LASTING: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

export class SharePoll implements WaitingFetch {
  readonly minBytes: number;
  readonly #request: PollRequest;
  readonly #host: PollHost;
  /** Partitions that were not looked at yet. Often the first ones have enough records. */
  readonly #unopened: Iterator<PartitionId>;
  readonly #polled: PolledPartition[] = [];
  readonly #bySource = new Map<ServedPartition, PolledPartition>();
  /** Partitions that have changed and may have records now. */
  readonly #promising = new Set<PolledPartition>();
  #recordsLeft: number;
  #bytesLeft: number;
  #hasRecords = false;
  /** Records are being read from disk. */
  #isReading = false;
  /** No further wait: the poll returns what the present attempt finds. */
  #isLast: boolean;
  #isDone = false;
  #isWatching = false;
  #timer: ReturnType<Clock['setTimeout']> | undefined;
  #resolve: ((answer: Answer) => void) | undefined;
  #reject: (error: unknown) => void = () => {};

  constructor(request: PollRequest, host: PollHost) {
    this.#request = request;
    this.#host = host;
    this.minBytes = request.minBytes;
    this.#recordsLeft = request.maxRecords;
    this.#bytesLeft = request.maxBytes;
    this.#isLast = request.maxWaitMs <= 0;
    this.#unopened = request.partitions[Symbol.iterator]();
  }

  /**
   * Resolves with the partitions that have records or errors. Returns no promise if they are known at once. A wait ends
   * when records arrive, when a partition has an error that the member must know, or when the time is over.
   */
  run(): Answer | Promise<Answer> {
    if (this.#recordsLeft <= 0) return [];
    this.#proceed();
    if (this.#isDone) return this.#answer();
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      this.#timer = this.#host.clock.setTimeout(() => this.#timeOut(), this.#request.maxWaitMs);
    });
  }

  /** Returns what there is. For a connection that has ended, and when a later request has arrived. */
  stop(): void {
    this.#isLast = true;
    this.#recordsLeft = 0;
    if (!this.#isReading) this.#settle();
  }

  wake(source: ServedPartition): 'answered' | 'tooFewBytes' | 'busy' {
    const polled = this.#bySource.get(source);
    if (this.#isDone || polled === undefined) return 'busy';
    if (source.hasEnded) polled.errorCode = source.errorCode;
    else this.#promising.add(polled);
    if (!this.#isReading) this.#proceed();
    if (this.#isDone) return 'answered';
    return this.#isReading ? 'busy' : 'tooFewBytes';
  }

  #timeOut(): void {
    this.#timer = undefined;
    this.#isLast = true;
    if (this.#isReading || this.#isDone) return;
    // With a minimum size there may be records that were too few until now.
    if (this.minBytes > 1)
      for (const source of this.#bySource.values()) this.#promising.add(source);
    this.#proceed();
  }

  #proceed(): void {
    const isEnough = this.#isLast || this.#hasRecords || this.minBytes <= 1 || this.#hasEnough();
    if (isEnough instanceof Promise) this.#later(isEnough, (it) => this.#take(it));
    else this.#take(isEnough);
  }

  #take(isEnough: boolean): void {
    const { memberId, isExact, batchSize, reportsStarts, isolation } = this.#request;
    while (isEnough && this.#recordsLeft > 0 && (this.#bytesLeft > 0 || !this.#hasRecords)) {
      const polled = this.#next();
      if (polled === undefined) break;
      const right = this.#host.rightTo?.(polled.id) ?? 'held';
      if (right !== 'held') {
        if (right === 'topicRefused') polled.errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
        this.#isLast = true;
        continue;
      }
      const reserved = this.#host.reserveResponse(this.#bytesLeft);
      const taken = polled.source!.take({
        memberId,
        isExact,
        batchSize,
        reportsStarts,
        isolation,
        maxRecords: this.#recordsLeft,
        maxBytes: Math.min(this.#bytesLeft, reserved),
        atLeastOneBatch: !this.#hasRecords,
      });
      if (taken instanceof Promise) {
        this.#later(taken, (it) => {
          this.#host.releaseResponse(reserved);
          this.#note(polled, it);
          this.#take(true);
        });
        return;
      }
      this.#host.releaseResponse(reserved);
      this.#note(polled, taken);
    }
    this.#settle();
  }

  /** The next partition that may have records. */
  #next(): PolledPartition | undefined {
    for (const polled of this.#promising) {
      this.#promising.delete(polled);
      // A second take would replace the records of the first one.
      if (polled.taken === undefined) return polled;
    }
    for (let next = this.#unopened.next(); next.done !== true; next = this.#unopened.next()) {
      const polled = this.#open(next.value);
      if (polled.source !== undefined) return polled;
    }
    return undefined;
  }

  #open(id: PartitionId): PolledPartition {
    const found = this.#host.open(id);
    const polled: PolledPartition =
      typeof found === 'number'
        ? { id, source: undefined, errorCode: found, taken: undefined }
        : { id, source: found, errorCode: ErrorCode.NONE, taken: undefined };
    this.#polled.push(polled);
    if (this.#isWatching) this.#watch(polled);
    return polled;
  }

  #note(polled: PolledPartition, taken: TakenRecords): void {
    polled.errorCode = taken.errorCode;
    if (taken.count === 0) return;
    polled.taken = taken;
    this.#hasRecords = true;
    this.#recordsLeft -= taken.count;
    this.#bytesLeft -= taken.sizeBytes;
  }

  /** Ends the poll if there is an answer. Otherwise it waits for changes of its partitions. */
  #settle(): void {
    if (this.#isDone) return;
    if (this.#isLast || this.#hasRecords || this.#hasFinalErrors()) {
      this.#isDone = true;
      if (this.#timer !== undefined) this.#host.clock.clearTimeout(this.#timer);
      for (const source of this.#bySource.keys()) source.stopWaiting(this);
      this.#resolve?.(this.#answer());
    } else this.#watchAll();
  }

  #watchAll(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    for (const polled of this.#polled) this.#watch(polled);
  }

  #watch(polled: PolledPartition): void {
    if (polled.source === undefined) return;
    this.#bySource.set(polled.source, polled);
    polled.source.wait(this);
  }

  #answer(): Answer {
    return this.#polled.filter((it) => it.taken !== undefined || it.errorCode !== ErrorCode.NONE);
  }

  #hasFinalErrors(): boolean {
    let areAllLasting = true;
    for (const { errorCode } of this.#polled) {
      if (URGENT.has(errorCode)) return true;
      if (!LASTING.has(errorCode)) areAllLasting = false;
    }
    return areAllLasting;
  }

  /** Whether the partitions have as many bytes as the member wants to wait for. */
  #hasEnough(): boolean | Promise<boolean> {
    for (let next = this.#unopened.next(); next.done !== true; next = this.#unopened.next()) {
      const polled = this.#open(next.value);
      if (polled.source !== undefined) this.#promising.add(polled);
    }
    const sources = this.#polled.flatMap(({ source }) => source ?? []);
    return haveBytes(sources, Math.min(this.minBytes, this.#bytesLeft), this.#request.isolation);
  }

  #later<Value>(promise: Promise<Value>, next: (value: Value) => void): void {
    this.#isReading = true;
    // Records may arrive while others are read.
    this.#watchAll();
    promise
      .then((value) => {
        this.#isReading = false;
        next(value);
      })
      .catch((error: unknown) => this.#reject(error));
  }
}
