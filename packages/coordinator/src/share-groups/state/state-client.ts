/**
 * For each share partition (a partition as read by one share group), a share coordinator stores which records the group
 * has finished processing. A broker uses this client to read and change that state. The client batches requests to the
 * same coordinator, and retries for a limited time after retriable errors.
 */
import { ErrorCode } from '@odradek/protocol';
import type {
  DeleteShareGroupStateRequest,
  InitializeShareGroupStateRequest,
  ReadShareGroupStateRequest,
  ReadShareGroupStateSummaryRequest,
  WriteShareGroupStateRequest,
} from '@odradek/protocol';
import { backoffMs, type Backoff, type Clock, type TimerHandle } from '@odradek/ports';
import type { GivenUp } from '../partitions/given-up.ts';
import type {
  ReadStateResult,
  SharePartitionKey,
  SharePartitionWrite,
  SharePersister,
  StateBatch,
} from '../partitions/persister.ts';
import type {
  DeleteStateReply,
  InitializeStateReply,
  ReadStateReply,
  ReadSummaryReply,
  WriteStateReply,
} from './messages.ts';
import { failure, RequestBatches } from './request-batches.ts';
import type { PartitionAnswer } from './request-batches.ts';
import { UNKNOWN, ifAny } from './share-state.ts';

/** A share coordinator on this broker or on another one. A method rejects if there is no response. */
export interface ShareStateApi {
  initialize(request: InitializeShareGroupStateRequest): Promise<InitializeStateReply>;
  read(request: ReadShareGroupStateRequest): Promise<ReadStateReply>;
  write(request: WriteShareGroupStateRequest): Promise<WriteStateReply>;
  delete(request: DeleteShareGroupStateRequest): Promise<DeleteStateReply>;
  readSummary(request: ReadShareGroupStateSummaryRequest): Promise<ReadSummaryReply>;
}

export interface StateClientHost {
  readonly clock: Clock;
  /**
   * Returns the coordinator of a share partition, always the same object for the same broker. Undefined if there is
   * none now. Never rejects.
   */
  coordinatorOf(key: SharePartitionKey): Promise<ShareStateApi | undefined>;
}

export interface ShareStateSummary {
  readonly errorCode: ErrorCode;
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** -1 if no member has read the partition yet. */
  readonly startOffset: number;
  /** The number of finished records from the start offset on, or -1. */
  readonly deliveryCompleteCount: number;
  /** Left out if nothing was given up. */
  readonly givenUp?: GivenUp;
  /** How many records wait for the dead-letter topic. Left out if there are none. */
  readonly archivingCount?: number;
}

/** Long enough for the election of a new leader after a broker has failed. */
const RETRIES_MS_MAX = 20_000;
/** A coordinator may not know a new topic yet. If the topic was deleted, a longer wait is useless. */
const UNKNOWN_TOPIC_MS_MAX = 2_000;
const RETRY: Backoff = { firstMs: 20, maxMs: 1_000 };

const RETRIABLE: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NETWORK_EXCEPTION,
]);

export class ShareStateClient implements SharePersister {
  readonly #host: StateClientHost;
  readonly #pauses = new Map<TimerHandle, () => void>();
  #isClosed = false;

  readonly #initialize = new RequestBatches(
    (to: ShareStateApi, it: InitializeShareGroupStateRequest) => to.initialize(it),
  );
  readonly #read = new RequestBatches((to: ShareStateApi, it: ReadShareGroupStateRequest) =>
    to.read(it),
  );
  readonly #write = new RequestBatches((to: ShareStateApi, it: WriteShareGroupStateRequest) =>
    to.write(it),
  );
  readonly #delete = new RequestBatches((to: ShareStateApi, it: DeleteShareGroupStateRequest) =>
    to.delete(it),
  );
  readonly #summary = new RequestBatches(
    (to: ShareStateApi, it: ReadShareGroupStateSummaryRequest) => to.readSummary(it),
  );

  constructor(host: StateClientHost) {
    this.#host = host;
  }

  async read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadStateResult> {
    const part = { partition: key.partition, leaderEpoch };
    const answer = await this.#ask(key, (to) => this.#read.send(to, key, part));
    const { errorCode, stateEpoch = 0, startOffset = UNKNOWN, stateBatches } = answer;
    if (errorCode !== ErrorCode.NONE) return { errorCode };
    // The coordinator stores only valid batches.
    const batches = stateBatches as readonly StateBatch[];
    return { errorCode, state: { stateEpoch, startOffset, batches, ...ifAny(answer.givenUp) } };
  }

  async write(key: SharePartitionKey, write: SharePartitionWrite): Promise<ErrorCode> {
    const { batches, givenUp = [], ...epochsAndOffsets } = write;
    const part = {
      partition: key.partition,
      ...epochsAndOffsets,
      stateBatches: [...batches],
      givenUp,
    };
    return (await this.#ask(key, (to) => this.#write.send(to, key, part))).errorCode;
  }

  /** Creates the state, or resets it. With a start offset of -1 the first member that reads decides where to begin. */
  async initialize(
    key: SharePartitionKey,
    stateEpoch: number,
    startOffset: number,
  ): Promise<ErrorCode> {
    const part = { partition: key.partition, stateEpoch, startOffset };
    return (await this.#ask(key, (to) => this.#initialize.send(to, key, part))).errorCode;
  }

  async delete(key: SharePartitionKey): Promise<ErrorCode> {
    const part = { partition: key.partition };
    return (await this.#ask(key, (to) => this.#delete.send(to, key, part))).errorCode;
  }

  async summary(key: SharePartitionKey): Promise<ShareStateSummary> {
    const part = { partition: key.partition, leaderEpoch: UNKNOWN };
    const answer = await this.#ask(key, (to) => this.#summary.send(to, key, part));
    return {
      errorCode: answer.errorCode,
      stateEpoch: answer.stateEpoch ?? 0,
      leaderEpoch: answer.leaderEpoch ?? 0,
      startOffset: answer.startOffset ?? UNKNOWN,
      deliveryCompleteCount: answer.deliveryCompleteCount ?? UNKNOWN,
      ...ifAny(answer.givenUp),
      ...(answer.archivingCount ? { archivingCount: answer.archivingCount } : {}),
    };
  }

  /** Ends all pauses between retries. Their requests fail. */
  close(): void {
    this.#isClosed = true;
    for (const [timer, end] of this.#pauses) {
      this.#host.clock.clearTimeout(timer);
      end();
    }
    this.#pauses.clear();
  }

  async #ask<Answer extends object>(
    key: SharePartitionKey,
    send: (to: ShareStateApi) => Promise<PartitionAnswer<Answer>>,
  ): Promise<PartitionAnswer<Answer>> {
    const startedMs = this.#host.clock.monotonicMs();
    for (let failures = 0; ; failures++) {
      const to = await this.#host.coordinatorOf(key);
      const answer =
        to === undefined ? failure<Answer>(ErrorCode.COORDINATOR_NOT_AVAILABLE) : await send(to);
      const limitMs =
        answer.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
          ? UNKNOWN_TOPIC_MS_MAX
          : RETRIES_MS_MAX;
      const passedMs = this.#host.clock.monotonicMs() - startedMs;
      if (!RETRIABLE.has(answer.errorCode) || passedMs >= limitMs || this.#isClosed) return answer;
      await this.#pause(backoffMs(RETRY, failures));
    }
  }

  #pause(timeMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#host.clock.setTimeout(() => {
        this.#pauses.delete(timer);
        resolve();
      }, timeMs);
      this.#pauses.set(timer, resolve);
    });
  }
}
