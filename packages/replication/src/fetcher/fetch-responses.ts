/**
 * Processes the Fetch responses that a follower receives from a leader. For each partition, it appends the fetched
 * records to the local log, or requests a truncation if that log has diverged from the leader's.
 */
import { ErrorCode, errorName, offset, type FetchResponse } from '@odradek/protocol';
import type { Truncation } from '../following.ts';
import {
  backOff,
  isThrottled,
  noteProgress,
  noteSetback,
  type FetchedPartition,
} from './fetched-partition.ts';
import type { LeaderFetcherOptions } from './fetcher-options.ts';
import { partitionKey, type FollowerSession, type WantedPartition } from './follower-session.ts';

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number];

export class FetchResponses {
  readonly #options: LeaderFetcherOptions;
  readonly #partitions: ReadonlyMap<string, FetchedPartition>;
  readonly #session: FollowerSession;
  readonly #onNamed: (key: string) => void;

  /** `onNamed` is called for each partition in a response. */
  constructor(
    options: LeaderFetcherOptions,
    partitions: ReadonlyMap<string, FetchedPartition>,
    session: FollowerSession,
    onNamed: (key: string) => void,
  ) {
    this.#options = options;
    this.#partitions = partitions;
    this.#session = session;
    this.#onNamed = onNamed;
  }

  /** Returns undefined if there is nothing to wait for. */
  apply(response: FetchResponse): Promise<unknown> | undefined {
    const flushes: Promise<void>[] = [];
    for (const topic of response.responses) {
      for (const answer of topic.partitions) {
        const key = partitionKey(topic.topicId, answer.partitionIndex);
        this.#onNamed(key);
        const partition = this.#partitions.get(key);
        const requested = this.#session.requested(key);
        // Since the request, the partition was removed, or its leader epoch has changed.
        if (partition === undefined || requested?.currentLeaderEpoch !== partition.leaderEpoch)
          continue;
        const pending = this.#applyOne(partition, requested, answer);
        if (pending !== undefined) flushes.push(pending);
      }
    }
    return flushes.length > 0 ? Promise.all(flushes) : undefined;
  }

  #applyOne(
    partition: FetchedPartition,
    requested: WantedPartition,
    answer: PartitionAnswer,
  ): Promise<void> | undefined {
    const { replica, leaderEpoch } = partition;
    if (answer.errorCode !== ErrorCode.NONE) {
      const reason = `the fetch at offset ${requested.fetchOffset} fails with ${errorName(answer.errorCode)}`;
      noteSetback(partition, this.#options, reason);
    }
    switch (answer.errorCode) {
      case ErrorCode.NONE:
        break;
      case ErrorCode.OFFSET_OUT_OF_RANGE:
        return this.#outOfRange(partition, requested, answer.logStartOffset);
      default:
        backOff(partition, this.#options);
        return undefined;
    }
    if (answer.divergingEpoch.epoch >= 0) {
      this.#diverged(partition, requested, replica.divergenceFrom(answer.divergingEpoch));
      return undefined;
    }
    const records = answer.records === null ? [] : [answer.records];
    const outcome = replica.appendFetched(leaderEpoch, requested.fetchOffset, {
      records,
      highWatermark: answer.highWatermark,
      logStartOffset: answer.logStartOffset,
    });
    switch (outcome.status) {
      case 'appended':
        partition.failures = 0;
        noteProgress(partition, this.#options);
        if (outcome.sizeBytes === 0) return undefined;
        if (isThrottled(partition, this.#options))
          this.#options.throttle!.quota.take(outcome.sizeBytes);
        return replica.whenFetchable();
      case 'beginsBefore':
        this.#diverged(partition, requested, outcome.truncation);
        return undefined;
      case 'refused':
        this.#options.logger.warn('the records from the leader cannot be appended', {
          ...partition.key,
          leader: this.#options.leader,
          errorCode: outcome.errorCode,
          reason: outcome.message,
        });
        noteSetback(partition, this.#options, `the records are refused: ${outcome.message}`);
        backOff(partition, this.#options);
        return undefined;
      case 'stale':
        return undefined;
    }
  }

  /**
   * The fetch offset is not in the leader's log. If the leader's log starts after it, this log removes all its records
   * and continues at the leader's start. If the leader's log ends before it, this log is truncated to the leader's end.
   * The second case occurs only if the leader's log is empty: otherwise the leader reports the diverging epoch.
   */
  async #outOfRange(
    partition: FetchedPartition,
    requested: WantedPartition,
    leaderStart: number,
  ): Promise<void> {
    if (leaderStart > requested.fetchOffset) {
      this.#diverged(partition, requested, { kind: 'reset', startOffset: offset(leaderStart) });
      return;
    }
    // The partition backs off during the next request: another fetch would get the same error.
    backOff(partition, this.#options);
    const end = await this.#leaderEnd(partition).catch(() => -1);
    const isStillHere = this.#partitions.get(requested.key) === partition;
    if (isStillHere && end >= 0 && end < requested.fetchOffset) {
      this.#diverged(partition, requested, { kind: 'cut', endOffset: offset(end) });
    }
  }

  /** The leader's log end offset, which is the end offset of its own epoch. -1 if the leader answers with an error. */
  async #leaderEnd({ key, leaderEpoch }: FetchedPartition): Promise<number> {
    const response = await this.#options.link.offsetsForLeaderEpoch({
      replicaId: this.#options.nodeId,
      topics: [
        {
          topic: key.topic,
          partitions: [{ partition: key.partition, currentLeaderEpoch: leaderEpoch, leaderEpoch }],
        },
      ],
    });
    const answer = response.topics[0]?.partitions[0];
    return answer === undefined || answer.errorCode !== ErrorCode.NONE ? -1 : answer.endOffset;
  }

  #diverged(partition: FetchedPartition, requested: WantedPartition, truncation: Truncation): void {
    const { logger, onDiverged } = this.#options;
    const reason = `the log does not fit the leader's at offset ${requested.fetchOffset}`;
    noteSetback(partition, this.#options, reason);
    if (truncation.kind === 'cut' && truncation.endOffset >= requested.fetchOffset) {
      logger.error('the leader reports a divergence, but this log does not diverge', {
        ...partition.key,
        leader: this.#options.leader,
        leaderEpoch: partition.leaderEpoch,
      });
      backOff(partition, this.#options);
      return;
    }
    onDiverged(partition.key, partition.leaderEpoch, truncation);
  }
}
