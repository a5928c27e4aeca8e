/**
 * Sends the producer's batches to the partition leaders and handles the responses. A request contains at most one batch
 * per partition, and up to five requests per broker are in flight at a time.
 */
import { ErrorCode } from '@odradek/protocol/core';
import type { ProduceResponse } from '@odradek/protocol';
import { addTo } from '../support/add-to.ts';
import { produceApi } from '../cluster/api.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import {
  AuthenticationFailed,
  BrokerError,
  ProducerFenced,
  RequestTimedOut,
  asError,
  isRetriable,
} from '../errors/errors.ts';
import { backoffMs } from '../errors/retry.ts';
import type { Accumulator } from './accumulator.ts';
import { LeaderSearch } from '../cluster/leader-search.ts';
import type { Batch, PartitionQueue } from './partition-queue.ts';
import { bytesOf, produceBody } from './produce-request.ts';
import type { Taken } from './produce-request.ts';
import type { ProducerLifecycle } from './producer-lifecycle.ts';
import { IN_FLIGHT_MAX } from './producer-options.ts';
import type { ProducerSettings } from './producer-options.ts';

/** Errors after which another broker may be the leader. */
const STALE_METADATA: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.FENCED_LEADER_EPOCH,
  // The leader can reach its clients, but perhaps not its followers. Then another broker has been elected.
  ErrorCode.REQUEST_TIMED_OUT,
]);
const FATAL: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
]);

/**
 * A new leader may learn of its election a moment after the old one. The batch is repeated with this pause. After
 * `BEHIND_TRIES_MAX` attempts the client asks for Metadata.
 */
const BEHIND_PAUSE_MS = 20;
const BEHIND_TRIES_MAX = 10;
const SLOW_BYTES_PER_MS = 10;

export class Sender {
  readonly #cluster: Cluster;
  readonly #settings: ProducerSettings;
  readonly #accumulator: Accumulator;
  readonly #lifecycle: ProducerLifecycle;
  readonly #wake: () => void;
  /** The number of pending requests by node id. */
  readonly #inFlight = new Map<number, number>();
  readonly #connecting = new Set<number>();
  readonly #leaders: LeaderSearch;

  constructor(
    cluster: Cluster,
    settings: ProducerSettings,
    accumulator: Accumulator,
    lifecycle: ProducerLifecycle,
    wake: () => void,
  ) {
    this.#cluster = cluster;
    this.#leaders = new LeaderSearch(cluster, settings.mayCreateTopics ?? false);
    this.#settings = settings;
    this.#accumulator = accumulator;
    this.#lifecycle = lifecycle;
    this.#wake = wake;
  }

  /**
   * Sends all batches that are ready. Returns the time at which the next batch is ready, or `wakeAtMs` if that is
   * earlier.
   */
  send(nowMs: number, isUrgent: boolean, wakeAtMs: number): number {
    const byNode = new Map<number, PartitionQueue[]>();
    const leaderless = new Set<string>();
    for (const queue of this.#accumulator.active) {
      const readyAtMs = queue.readyAtMs(nowMs, isUrgent);
      if (readyAtMs > nowMs) {
        wakeAtMs = Math.min(wakeAtMs, readyAtMs);
        continue;
      }
      const leader = this.#cluster.leaderOf(queue.topic, queue.partition);
      if (leader === undefined) leaderless.add(queue.topic);
      else addTo(byNode, leader, queue);
    }
    if (leaderless.size > 0) this.#findLeaders([...leaderless]);
    if (byNode.size > 0 && this.#lifecycle.maySend())
      for (const [nodeId, queues] of byNode) this.#sendTo(nodeId, queues, nowMs, isUrgent);
    return wakeAtMs;
  }

  #findLeaders(topics: readonly string[]): void {
    const waiting = (): PartitionQueue[] =>
      [...this.#accumulator.active].filter(({ topic }) => topics.includes(topic));
    const isMissing = (): boolean =>
      waiting().some((each) => !this.#cluster.leader(each.topic, each.partition));
    void this.#leaders.find(topics, isMissing, this.#wake, (error) => {
      for (const queue of waiting()) this.#unreachable(queue, error);
    });
  }

  #sendTo(
    nodeId: number,
    queues: readonly PartitionQueue[],
    nowMs: number,
    isUrgent: boolean,
  ): void {
    const connection = this.#cluster.connectionTo(nodeId);
    if (connection === undefined) {
      void this.#connect(nodeId, queues);
      return;
    }
    let ready = queues;
    while (ready.length > 0 && (this.#inFlight.get(nodeId) ?? 0) < IN_FLIGHT_MAX) {
      const taken = this.#take(ready);
      if (taken.length === 0) return;
      this.#request(nodeId, connection, taken);
      for (const [queue] of taken) this.#accumulator.moveToEnd(queue);
      ready = ready.filter((queue) => queue.readyAtMs(nowMs, isUrgent) <= nowMs);
    }
  }

  /** Takes one batch from each queue, until the request is full. */
  #take(queues: readonly PartitionQueue[]): Taken {
    const { idempotent, requestBytesMax, compression } = this.#settings;
    const taken: [PartitionQueue, Batch][] = [];
    let requestBytes = 0;
    for (const queue of queues) {
      const batch = queue.take(this.#lifecycle.identity, idempotent);
      if (batch === undefined) {
        this.#lifecycle.status.send('identity.needed');
        continue;
      }
      this.#accumulator.sent(queue);
      batch.leaderEpoch = this.#cluster.leader(queue.topic, queue.partition)?.epoch ?? -1;
      try {
        batch.bytes ??= bytesOf(queue, batch, this.#cluster.host, compression);
      } catch (error) {
        this.#giveUp(queue, batch, asError(error));
        this.#wake();
        continue;
      }
      taken.push([queue, batch]);
      requestBytes += batch.sizeBytes;
      if (requestBytes >= requestBytesMax) break;
    }
    return taken;
  }

  async #connect(nodeId: number, queues: readonly PartitionQueue[]): Promise<void> {
    if (this.#connecting.has(nodeId)) return;
    this.#connecting.add(nodeId);
    try {
      await this.#cluster.connect(nodeId);
    } catch (error) {
      for (const queue of queues) {
        this.#unreachable(queue, asError(error));
        this.#cluster.forgetLeaders(queue.topic);
      }
    } finally {
      this.#connecting.delete(nodeId);
      this.#wake();
    }
  }

  /** Remembers why batches wait. Gives them up after a rejected login, because further attempts would fail, too. */
  #unreachable(queue: PartitionQueue, error: Error): void {
    const isRejected = error instanceof AuthenticationFailed;
    for (const batch of queue.batches.slice()) {
      batch.lastError = error;
      if (isRejected && !batch.isInFlight) this.#accumulator.giveUp(queue, batch, error);
    }
  }

  #request(nodeId: number, connection: BrokerConnection, taken: Taken): void {
    const { acks = 'all' } = this.#settings;
    const timeoutMs = this.#cluster.requestTimeoutMs;
    const body = produceBody(taken, acks, timeoutMs);
    if (acks === 0) {
      try {
        connection.tell(produceApi, body);
        for (const [queue, batch] of taken) this.#accumulator.succeed(queue, batch, -1, -1);
      } catch (error) {
        for (const [queue, batch] of taken) this.#retry(queue, batch, asError(error));
      }
      return;
    }
    this.#inFlight.set(nodeId, (this.#inFlight.get(nodeId) ?? 0) + 1);
    // Over TCP, the progress of a request cannot be seen. So after a timeout, the next attempt allows for a slow link.
    let waitMs = timeoutMs;
    for (const [, { lastError, bytes }] of taken)
      if (lastError instanceof RequestTimedOut) waitMs += bytes!.length / SLOW_BYTES_PER_MS;
    connection
      .request(produceApi, body, Math.floor(waitMs))
      .then(
        (response) => this.#answered(taken, response, nodeId),
        (error: unknown) => this.#unanswered(taken, asError(error)),
      )
      .finally(() => {
        this.#inFlight.set(nodeId, (this.#inFlight.get(nodeId) ?? 1) - 1);
        this.#wake();
      });
  }

  #unanswered(taken: Taken, error: Error): void {
    for (const [queue, batch] of taken) {
      this.#cluster.forgetLeaders(queue.topic);
      if (isRetriable(error)) this.#retry(queue, batch, error);
      else this.#giveUp(queue, batch, error);
    }
  }

  #answered(taken: Taken, { responses, nodeEndpoints }: ProduceResponse, nodeId: number): void {
    for (const [queue, batch] of taken) {
      const { topic, partition } = queue;
      const answer = responses
        .find(({ name }) => name === topic)
        ?.partitionResponses.find(({ index }) => index === partition);
      if (answer === undefined) {
        const error = new BrokerError(ErrorCode.UNKNOWN_SERVER_ERROR, {
          topic,
          partition,
          detail: 'the response has no result for this partition',
        });
        this.#giveUp(queue, batch, error);
        continue;
      }
      const { errorCode, errorMessage, recordErrors, baseOffset, logAppendTimeMs } = answer;
      // DUPLICATE_SEQUENCE_NUMBER: the log has the batch already, because the response to an earlier attempt was lost.
      // After five more batches the broker no longer knows the offset.
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
        this.#accumulator.succeed(queue, batch, baseOffset, logAppendTimeMs);
        continue;
      }
      // The response may name the new leader (KIP-951). Then the retry needs neither Metadata nor a pause.
      const isLeaderKnown = this.#cluster.learnLeader(
        topic,
        partition,
        answer.currentLeader,
        nodeEndpoints,
        batch.leaderEpoch,
      );
      // Another broker may have reported that this broker is the new leader, but this broker does not know it yet.
      const isBehind =
        batch.attempts <= BEHIND_TRIES_MAX &&
        this.#cluster.knowsNewerLeader(topic, partition, answer.currentLeader);
      if (STALE_METADATA.has(errorCode) && !isLeaderKnown && !isBehind)
        this.#cluster.forgetLeaders(topic);
      const detail = errorMessage ?? recordErrors[0]?.batchIndexErrorMessage ?? null;
      const broker = this.#cluster.addressOf(nodeId);
      const batchBytes = batch.bytes?.length;
      const error = new BrokerError(errorCode, { topic, partition, detail, broker, batchBytes });
      this.#refused(queue, batch, error);
      if (isLeaderKnown) batch.notBeforeMs = 0;
      else if (isBehind)
        batch.notBeforeMs = this.#cluster.host.clock.monotonicMs() + BEHIND_PAUSE_MS;
    }
  }

  #refused(queue: PartitionQueue, batch: Batch, error: BrokerError): void {
    const { code } = error;
    switch (code) {
      case ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER:
      case ErrorCode.UNKNOWN_PRODUCER_ID:
      case ErrorCode.INVALID_PRODUCER_EPOCH: {
        if (!this.#settings.idempotent) break;
        const isForgotten = code === ErrorCode.INVALID_PRODUCER_EPOCH;
        const { identity } = batch;
        this.#retry(queue, batch, error);
        queue.absent(batch, isForgotten);
        if (isForgotten && identity?.producerId === this.#lifecycle.identity?.producerId)
          this.#lifecycle.loseIdentity();
        return;
      }
      case ErrorCode.MESSAGE_TOO_LARGE:
      case ErrorCode.RECORD_LIST_TOO_LARGE:
        if (batch.records.length === 1 || batch.isSettled) break;
        queue.returned(batch);
        queue.split(batch);
        return;
      default:
        if (FATAL.has(code)) {
          const fenced = new ProducerFenced(`create a new producer: ${error.message}`, {
            cause: error,
          });
          this.#giveUp(queue, batch, fenced);
          this.#lifecycle.fence(fenced);
          return;
        }
        if (error.retriable) {
          this.#retry(queue, batch, error);
          return;
        }
    }
    this.#giveUp(queue, batch, error);
  }

  #retry(queue: PartitionQueue, batch: Batch, error: Error): void {
    const { host, retry, isClosed } = this.#cluster;
    queue.returned(batch);
    batch.lastError = error;
    batch.notBeforeMs = host.clock.monotonicMs() + backoffMs(host, retry, batch.attempts - 1);
    if (batch.isSettled || isClosed) this.#accumulator.giveUp(queue, batch, error);
  }

  #giveUp(queue: PartitionQueue, batch: Batch, error: Error): void {
    queue.returned(batch);
    this.#accumulator.giveUp(queue, batch, error);
  }
}
