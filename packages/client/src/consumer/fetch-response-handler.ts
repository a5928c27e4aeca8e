/**
 * Processes a consumer's fetch responses, partition by partition, and buffers the records until the application takes
 * them. If the response has an error for a partition, the handler looks up the partition's leader again or resets the
 * consumer's position, depending on the error. An error that a retry cannot fix stops the consumer.
 */
import { ErrorCode } from '@odradek/protocol/core';
import type { FetchResponse } from '@odradek/protocol';
import { BrokerError, ProtocolViolation } from '../errors/errors.ts';
import type { ConsumerSettings } from './consumer-options.ts';
import { Fetched } from './fetched.ts';
import type { ConsumerState } from './consumer-state.ts';
import type { PartitionState } from './partition-state.ts';
import type { Positions } from './positions.ts';
import { keyOf, partitionKey } from './topic-partition.ts';
import type { TopicWatch } from './topic-watch.ts';

/** After these errors another broker may be the leader. */
const STALE_LEADER: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.REPLICA_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.OFFSET_NOT_AVAILABLE,
]);

export interface RequestedPartition {
  readonly state: PartitionState;
  readonly version: number;
}

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number];

export class FetchResponseHandler {
  readonly #consumerState: ConsumerState;
  readonly #positions: Positions;
  readonly #topics: TopicWatch;
  /** Delays the next fetch from a node that would otherwise return the same response again immediately. */
  readonly #slowDown: (nodeId: number) => void;

  constructor(
    consumerState: ConsumerState,
    positions: Positions,
    topics: TopicWatch,
    slowDown: (nodeId: number) => void,
  ) {
    this.#consumerState = consumerState;
    this.#positions = positions;
    this.#topics = topics;
    this.#slowDown = slowDown;
  }

  received(
    { responses, nodeEndpoints }: FetchResponse,
    all: readonly RequestedPartition[],
    nodeId: number,
  ): void {
    const asked = new Map(all.map((each) => [keyOf(each.state), each]));
    // The response names topics by id or by name, as the request did.
    const names = new Map(all.map(({ state }) => [state.topicId, state.topic]));
    for (const { topic, topicId, partitions } of responses) {
      for (const answer of partitions) {
        const entry = asked.get(partitionKey(topic || names.get(topicId)!, answer.partitionIndex));
        // The partition was taken away, or moved by a seek.
        if (entry === undefined || entry.state.version !== entry.version) continue;
        const { state } = entry;
        if (!state.isAssigned) continue;
        if (answer.errorCode === ErrorCode.NONE) this.#fetched(state, answer, nodeId);
        else this.#failed(state, answer, nodeId, nodeEndpoints);
      }
    }
  }

  #fetched(state: PartitionState, answer: PartitionAnswer, nodeId: number): void {
    const { cluster, settings } = this.#consumerState;
    const { records, preferredReadReplica, highWatermark, logStartOffset } = answer;
    state.failingSinceMs = undefined;
    state.mayHaveMore = preferredReadReplica >= 0;
    state.highWatermark = highWatermark;
    state.logStartOffset = logStartOffset;
    if (cluster.nodeIds.includes(preferredReadReplica))
      state.preferred = {
        nodeId: preferredReadReplica,
        untilMs: cluster.host.clock.monotonicMs() + settings.metadataMaxAgeMs,
      };
    else if (state.mayHaveMore) {
      // A leader that names another replica answers immediately and without records. Without a pause, the consumer
      // would repeat the request all the time.
      this.#slowDown(nodeId);
      this.#topics.findLeaders([state.topic]);
    }
    if (records === null || records.length === 0) return;
    const fetched = new Fetched(records, answer.abortedTransactions);
    const { nextOffset } = fetched;
    if (nextOffset === undefined) {
      this.#consumerState.fail(
        new ProtocolViolation(
          `${state.topic}-${state.partition}: the response for offset ${state.fetchOffset} has no complete batch`,
        ),
      );
      return;
    }
    state.fetched.push(fetched);
    state.bufferedBytes += fetched.sizeBytes;
    state.fetchOffset = Math.max(state.fetchOffset, nextOffset);
    state.mayHaveMore = state.fetchOffset < readableEnd(answer, settings);
  }

  #failed(
    state: PartitionState,
    { errorCode: code, currentLeader }: PartitionAnswer,
    nodeId: number,
    nodeEndpoints: FetchResponse['nodeEndpoints'],
  ): void {
    const { cluster } = this.#consumerState;
    const { topic, partition } = state;
    const { clock } = cluster.host;
    const isFromFollower = state.preferred?.nodeId === nodeId;
    state.preferred = undefined;
    // A leader of an older epoch than the last record is cut off from the cluster, and does not have the newer records.
    const leaderEpoch = cluster.leader(topic, partition)?.epoch;
    if (
      code === ErrorCode.OFFSET_OUT_OF_RANGE &&
      this.#positions.isLeaderBehind(state, leaderEpoch)
    ) {
      cluster.forgetLeaders(topic);
      this.#slowDown(nodeId);
      return;
    }
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE) {
      // A follower may be behind, or may have deleted more than the leader. So the leader is asked before the position
      // is given up (KIP-392). Records that were fetched before are still good; only the offset after them is in doubt.
      if (isFromFollower || state.fetched.length > 0 || state.hasRecords) {
        this.#slowDown(nodeId);
        return;
      }
      this.#positions.reset(state, `offset ${state.fetchOffset} is not in the log`);
      return;
    }
    const error = new BrokerError(code, { topic, partition, broker: cluster.addressOf(nodeId) });
    if (!STALE_LEADER.has(code) && !error.retriable) {
      this.#consumerState.fail(error);
      return;
    }
    if (code === ErrorCode.FENCED_LEADER_EPOCH || code === ErrorCode.UNKNOWN_LEADER_EPOCH)
      state.needsCheck = state.positionEpoch >= 0;
    state.failingSinceMs ??= clock.monotonicMs();
    // The response may name the new leader (KIP-951). Then the next fetch needs neither Metadata nor a pause.
    if (cluster.learnLeader(topic, partition, currentLeader, nodeEndpoints)) return;
    cluster.forgetLeaders(topic);
    // An election takes less time than `retry.timeoutMs`. An error that lasts longer will not pass, for example because
    // the topic was deleted.
    if (clock.monotonicMs() - state.failingSinceMs > cluster.retry.timeoutMs)
      this.#consumerState.fail(error);
    this.#slowDown(nodeId);
  }
}

/**
 * The end of the records that the consumer may read. A broker that reports -1 as last stable offset has no
 * transactions.
 */
const readableEnd = (
  { highWatermark, lastStableOffset }: PartitionAnswer,
  { isolation }: ConsumerSettings,
): number =>
  isolation === 'read_committed' && lastStableOffset >= 0 ? lastStableOffset : highWatermark;
