/**
 * Builds the response to a produce request. With `acks=1`, the response waits until the leader has appended the records
 * and, by default, flushed them. With `acks=all`, it waits until the records are committed.
 */
import type { TimerHandle } from '@odradek/ports';
import { ErrorCode, type Input, type Uuid, type produceResponse } from '@odradek/protocol';
import type { RequiredAcks } from '@odradek/replication';
import { PRODUCE_TIMEOUT_MS_MIN, REQUEST_TIMEOUT_MS_MAX } from '../limits.ts';
import type { BrokerServices } from '../services.ts';
import { currentLeader, isWrongBroker, leaderEndpoints } from '../handlers/current-leader.ts';
import {
  CLOSE_CONNECTION,
  NO_RESPONSE,
  type Answer,
  type RequestContext,
} from '../handlers/handler.ts';
import { TOPIC_ID_VERSION, type Refusals } from './transactional-producers.ts';

export type ProduceResponse = Input<typeof produceResponse>;
type TopicResponse = ProduceResponse['responses'][number];
export type PartitionResponse = TopicResponse['partitionResponses'][number];

/** The position of one partition's result in the response, and whether its records still wait for disks or replicas. */
export interface PendingResult {
  readonly partitionResponses: PartitionResponse[];
  readonly position: number;
  isPending: boolean;
}

/** The response to one request while it is being built. It does not keep the request in memory. */
export class ProduceResult {
  readonly responses: (Omit<TopicResponse, 'partitionResponses'> & {
    readonly partitionResponses: PartitionResponse[];
  })[] = [];
  /** Undefined when the request has no transactional id. */
  readonly refusals: Refusals | undefined;
  readonly #broker: BrokerServices;
  readonly #context: RequestContext;
  readonly #acks: RequiredAcks;
  readonly #results: PendingResult[] = [];
  #pending = 0;
  #hasFailed = false;
  #timer: TimerHandle | undefined;
  #resolve: ((answer: Answer<ProduceResponse>) => void) | undefined;

  constructor(
    broker: BrokerServices,
    acks: RequiredAcks,
    context: RequestContext,
    refusals: Refusals | undefined,
  ) {
    this.refusals = refusals;
    this.#broker = broker;
    this.#acks = acks;
    this.#context = context;
  }

  refused(index: number, errorCode: ErrorCode, message: string | null): PartitionResponse {
    this.#hasFailed = true;
    return refused(index, errorCode, message);
  }

  waitFor(result: PendingResult): void {
    this.#results.push(result);
    this.#pending += 1;
  }

  /** Called after the append returned. It has no effect after the response was sent. */
  acknowledged(result: PendingResult, errorCode: ErrorCode): void {
    if (!result.isPending) return;
    this.#settle(result, errorCode, null);
    if (this.#pending > 0 || this.#resolve === undefined) return;
    if (this.#timer !== undefined) this.#broker.clock.clearTimeout(this.#timer);
    this.#resolve(this.#response());
  }

  answer(timeoutMs: number): Answer<ProduceResponse> | Promise<Answer<ProduceResponse>> {
    if (this.#pending === 0) return this.#response();
    return new Promise((resolve) => {
      this.#resolve = resolve;
      // Only acks=-1 waits for other brokers, so only then the client's timeout applies. A flush is part of the
      // append.
      if (this.#acks !== -1) return;
      const limitMs = Math.min(Math.max(timeoutMs, PRODUCE_TIMEOUT_MS_MIN), REQUEST_TIMEOUT_MS_MAX);
      this.#timer = this.#broker.clock.setTimeout(() => this.#timedOut(limitMs), limitMs);
    });
  }

  /** The records are in the log and may still be committed, so the client must treat the outcome as unknown. */
  #timedOut(limitMs: number): void {
    const message = `the in-sync replicas did not acknowledge the records within ${limitMs} ms`;
    for (const result of this.#results) {
      if (result.isPending) this.#settle(result, ErrorCode.REQUEST_TIMED_OUT, message);
    }
    this.#resolve!(this.#response());
  }

  #settle(result: PendingResult, errorCode: ErrorCode, errorMessage: string | null): void {
    result.isPending = false;
    this.#pending -= 1;
    if (errorCode === ErrorCode.NONE) return;
    this.#hasFailed = true;
    const { partitionResponses, position } = result;
    partitionResponses[position] = { ...partitionResponses[position]!, errorCode, errorMessage };
  }

  #response(): Answer<ProduceResponse> {
    if (this.#acks === 0) return this.#hasFailed ? CLOSE_CONNECTION : NO_RESPONSE;
    return {
      responses: this.responses,
      throttleTimeMs: 0,
      ...(this.#hasFailed && { nodeEndpoints: this.#addLeaders() }),
    };
  }

  /**
   * Adds the current leader to errors of partitions that another broker leads. Returns the addresses of these
   * leaders.
   */
  #addLeaders(): ProduceResponse['nodeEndpoints'] {
    const { apiVersion, listenerName } = this.#context;
    const leaders = this.responses.flatMap(({ name, topicId, partitionResponses }) =>
      partitionResponses.map((it, position) => {
        if (!isWrongBroker(it.errorCode)) return undefined;
        const id = apiVersion >= TOPIC_ID_VERSION ? (topicId as Uuid) : null;
        const leader = currentLeader(this.#broker, id, name ?? '', it.index!);
        if (leader !== undefined) partitionResponses[position] = { ...it, currentLeader: leader };
        return leader;
      }),
    );
    return leaderEndpoints(this.#broker, listenerName, leaders);
  }
}

export const refused = (
  index: number,
  errorCode: ErrorCode,
  message: string | null,
): PartitionResponse => ({
  index,
  errorCode,
  baseOffset: -1,
  logAppendTimeMs: -1,
  logStartOffset: -1,
  errorMessage: message,
});
