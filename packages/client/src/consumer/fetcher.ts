/**
 * Prefetches records for a consumer. The records wait in one buffer per partition until the application asks for them.
 * Whenever a buffer has room, more records are fetched from the partition's leader, or from a closer replica that the
 * leader recommends (KIP-392). Normally only one fetch request per broker is in flight.
 */
import { ErrorCode } from '@odradek/protocol/core';
import type { FetchResponse } from '@odradek/protocol';
import { addTo } from '../support/add-to.ts';
import { fetchApi } from '../cluster/api.ts';
import type { PartitionLeader } from '../cluster/cluster.ts';
import { prepareCodecs } from '../records/codecs.ts';
import { CodecUnavailable, check, isRetriable } from '../errors/errors.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import { FetchResponseHandler } from './fetch-response-handler.ts';
import type { RequestedPartition } from './fetch-response-handler.ts';
import { nextFetch } from './fetch-request.ts';
import { FetchSession } from './fetch-session.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { PartitionState } from './partition-state.ts';
import type { Positions } from './positions.ts';
import type { TopicWatch } from './topic-watch.ts';

const SESSION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
]);

/**
 * Version 13 identifies topics by id. So a topic that was deleted and created again is not taken for the old one
 * (KIP-516).
 */
const FETCH_BY_ID = { ...fetchApi, maxVersion: 13 };

interface Broker {
  readonly session: FetchSession;
  /**
   * The pending requests on the connection of the fetch session. The broker may hold the first one, because there are no
   * new records. The second one ends it.
   */
  pending: 0 | 1 | 2;
  /** Whether a second request is pending, which the broker does not hold. */
  isFetchingNow: boolean;
  failures: number;
  notBeforeMs: number;
}

/**
 * How long a broker may hold a request that leaves out some partitions. New records of these partitions have to wait
 * for the answer. The value is Kafka's default of `fetch.max.wait.ms`.
 */
const LEFT_OUT_WAIT_MS_MAX = 500;

interface FetchPlan {
  readonly session?: FetchSession;
  readonly connectionName: string;
  /** How long the broker may hold the request. */
  readonly waitMs: number;
  /** For how long the broker may send records in several responses. */
  readonly answerPartsMs?: number;
}

/** Each request costs a broker with thousands of consumers more than the records that it sends. */
const ANSWER_PARTS_MS = 300_000;
/** What parts add to the timeout, which counts from the last byte that has arrived. */
const PARTS_WAIT_MS = 5_000;
/** A broker sends an empty part every 20 s. A client with a shorter timeout than this asks for `PARTS_WAIT_MS` only. */
const LONG_PARTS_TIMEOUT_MS_MIN = 30_000;

export class Fetcher {
  readonly #consumerState: ConsumerState;
  readonly #positions: Positions;
  readonly #topics: TopicWatch;
  readonly #connectionName: string;
  readonly #urgentConnectionName: string;
  readonly #responseHandler: FetchResponseHandler;
  readonly #brokers = new Map<number, Broker>();

  constructor(consumerState: ConsumerState, positions: Positions, topics: TopicWatch) {
    this.#consumerState = consumerState;
    this.#positions = positions;
    this.#topics = topics;
    this.#responseHandler = new FetchResponseHandler(consumerState, positions, topics, (nodeId) =>
      this.#slowDown(nodeId),
    );
    this.#connectionName = consumerState.cluster.newLane('fetch');
    this.#urgentConnectionName = consumerState.cluster.newLane('fetch-now');
  }

  /** Starts everything that can be started: searches for positions and leaders, and fetches. */
  pump(): void {
    const { cluster, settings, isOver } = this.#consumerState;
    if (isOver) {
      if (cluster.isClosed) this.#consumerState.notifyPollers();
      return;
    }
    const byNode = new Map<number, PartitionState[]>();
    let isSomeLeftOut = false;
    let needsLookUp = false;
    const leaderless = new Set<string>();
    for (const state of this.#consumerState.partitions.values()) {
      if (state.isSuspended) continue;
      if (state.isPaused) {
        isSomeLeftOut = true;
        continue;
      }
      const leader = cluster.leader(state.topic, state.partition);
      if (leader === undefined) leaderless.add(state.topic);
      else if (state.position === undefined || state.needsCheck) needsLookUp = true;
      else if (state.isOtherTopic(leader.topicId)) {
        // The topic was deleted and created again, or the broker has lost its storage. Nothing of the new topic was
        // read yet. But if nothing was read at all, the id came from outdated metadata. Then the committed offset
        // counts, for example after the topic and its groups have moved to another cluster.
        if (settings.from === 'none' && state.highWatermark > 0)
          this.#positions.reset(state, 'the topic was created again');
        state.topicId = undefined;
        state.isNewTopic = true;
        state.forgetPosition(state.highWatermark < 0 ? undefined : 'earliest');
        state.highWatermark = -1;
        needsLookUp = true;
        this.#consumerState.onTopicReplaced?.();
        settings.onTopicReplaced?.(state.topic);
      } else if (state.mustCheck(leader.epoch)) {
        state.ignoreFetch();
        state.needsCheck = true;
        needsLookUp = true;
      } else if (state.bufferedBytes < settings.partitionMaxBytes) {
        state.checkedEpoch = leader.epoch;
        state.topicId = leader.topicId;
        const nodeId = this.#replicaOf(state, leader);
        const { fetchedFrom } = state;
        if (fetchedFrom === nodeId) continue;
        if (fetchedFrom !== undefined) state.ignoreFetch();
        addTo(byNode, nodeId, state);
      } else isSomeLeftOut = true;
    }
    if (needsLookUp) void this.#positions.resolve();
    if (leaderless.size > 0) this.#topics.findLeaders([...leaderless]);
    for (const [nodeId, states] of byNode) {
      let broker = this.#brokers.get(nodeId);
      if (broker === undefined) {
        broker = {
          session: new FetchSession(),
          pending: 0,
          isFetchingNow: false,
          failures: 0,
          notBeforeMs: 0,
        };
        this.#brokers.set(nodeId, broker);
      }
      if (broker.pending === 0) void this.#fetchInSession(nodeId, broker, states, isSomeLeftOut);
      else if (!broker.isFetchingNow) {
        const behind = states.filter(({ mayHaveMore }) => mayHaveMore);
        if (behind.length > 0) void this.#fetchNow(nodeId, broker, behind);
        else if (broker.pending === 1) {
          // A broker that answers the pending request in parts ends it when it receives another one. Then the next
          // request contains all partitions.
          broker.pending = 2;
          void this.#fetch(nodeId, broker, [], { connectionName: this.#connectionName, waitMs: 0 });
        }
      }
    }
  }

  close(): void {
    const { cluster } = this.#consumerState;
    cluster.closeLane(this.#connectionName);
    cluster.closeLane(this.#urgentConnectionName);
  }

  /** A preferred replica is used for a limited time. Then the leader is asked again, because replicas come and go. */
  #replicaOf(state: PartitionState, leader: PartitionLeader): number {
    const { cluster } = this.#consumerState;
    const { preferred } = state;
    if (preferred === undefined) return leader.nodeId;
    if (
      cluster.host.clock.monotonicMs() < preferred.untilMs &&
      cluster.nodeIds.includes(preferred.nodeId)
    )
      return preferred.nodeId;
    state.preferred = undefined;
    return leader.nodeId;
  }

  async #fetchInSession(
    nodeId: number,
    broker: Broker,
    states: readonly PartitionState[],
    isSomeLeftOut: boolean,
  ): Promise<void> {
    const {
      cluster,
      settings: { maxWaitMs },
    } = this.#consumerState;
    const partsMs =
      cluster.requestTimeoutMs < LONG_PARTS_TIMEOUT_MS_MIN ? PARTS_WAIT_MS : ANSWER_PARTS_MS;
    broker.pending = 1;
    await this.#fetch(nodeId, broker, states, {
      session: broker.session,
      connectionName: this.#connectionName,
      waitMs: isSomeLeftOut ? Math.min(maxWaitMs, LEFT_OUT_WAIT_MS_MAX) : maxWaitMs,
      answerPartsMs: isSomeLeftOut || maxWaitMs === 0 ? 0 : partsMs,
    });
    broker.pending = 0;
    this.#continue();
  }

  /**
   * Sends a second request to a broker, with a maximum wait of 0, so that the broker answers immediately. The broker
   * may hold the first request for a while, because there are no new records. During this time other partitions may
   * need records, for example after a seek or when they are resumed.
   */
  async #fetchNow(
    nodeId: number,
    broker: Broker,
    states: readonly PartitionState[],
  ): Promise<void> {
    broker.isFetchingNow = true;
    await this.#fetch(nodeId, broker, states, {
      connectionName: this.#urgentConnectionName,
      waitMs: 0,
    });
    broker.isFetchingNow = false;
    this.#continue();
  }

  #continue(): void {
    this.pump();
    this.#consumerState.notifyPollers();
  }

  /** Never rejects: it reports errors through the consumer's state. */
  async #fetch(
    nodeId: number,
    broker: Broker,
    states: readonly PartitionState[],
    { session, connectionName, waitMs, answerPartsMs = 0 }: FetchPlan,
  ): Promise<void> {
    const { cluster, settings } = this.#consumerState;
    const { host } = cluster;
    let requested: readonly RequestedPartition[] = [];
    try {
      const pauseMs = broker.notBeforeMs - host.clock.monotonicMs();
      if (pauseMs > 0 && states.length > 0) {
        await pause(host, pauseMs);
        states = states.filter((state) => this.#isFetchable(state, nodeId));
        // A request that was meant to end this one has been sent before it.
        if (states.length === 0 || (session && broker.pending === 2)) return;
      }
      requested = states.map((state) => ({ state, version: state.version }));
      for (const { state, version } of requested) state.pendingFetch = { nodeId, version };
      // The parts of an answer are handled one after the other, because the first one may wait for its codec.
      let handled = Promise.resolve();
      const handle = (part: FetchResponse): true => {
        handled = handled.then(async () => {
          await prepareCodecs(cluster, part);
          this.#responseHandler.received(part, requested, nodeId);
          broker.failures = 0;
          // The client may have learned of another leader since the request.
          if (part.isPart) this.pump();
          this.#consumerState.notifyPollers();
        });
        handled.catch(() => {});
        return true;
      };
      const response = await cluster.ask(
        nodeId,
        states.every(({ topicId }) => topicId) ? FETCH_BY_ID : fetchApi,
        nextFetch(session, states, settings, waitMs, answerPartsMs),
        {
          extraMs: waitMs + (answerPartsMs && PARTS_WAIT_MS),
          lane: connectionName,
          onPart: (part) => {
            if (part.isPart) cluster.connectionTo(nodeId)?.closeIfUnused();
            return part.isPart && handle(part);
          },
        },
      );
      if (SESSION_ERRORS.has(response.errorCode)) {
        session?.reset();
        return;
      }
      check(response.errorCode, { api: 'Fetch', broker: cluster.addressOf(nodeId) });
      handle(response);
      await handled;
      session?.answered(response.sessionId);
    } catch (error) {
      if (this.#consumerState.isClosed) return;
      session?.reset();
      broker.failures += 1;
      broker.notBeforeMs =
        host.clock.monotonicMs() + backoffMs(host, cluster.retry, broker.failures - 1);
      if (error instanceof CodecUnavailable) {
        this.#consumerState.reportOnce(error);
        return;
      }
      for (const state of states) {
        state.preferred = undefined;
        cluster.forgetLeaders(state.topic);
      }
      if (!isRetriable(error) && !cluster.isClosed) this.#consumerState.fail(error);
    } finally {
      for (const { state, version } of requested)
        if (state.pendingFetch?.version === version) state.pendingFetch = undefined;
    }
  }

  #isFetchable(state: PartitionState, nodeId: number): boolean {
    const leader = this.#consumerState.cluster.leader(state.topic, state.partition);
    return (
      state.isReadable &&
      state.fetchedFrom === undefined &&
      !state.needsCheck &&
      leader !== undefined &&
      this.#replicaOf(state, leader) === nodeId
    );
  }

  #slowDown(nodeId: number): void {
    const { host, retry } = this.#consumerState.cluster;
    const broker = this.#brokers.get(nodeId);
    if (broker !== undefined) broker.notBeforeMs = host.clock.monotonicMs() + retry.backoffMs;
  }
}
