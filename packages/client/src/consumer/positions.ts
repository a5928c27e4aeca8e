/**
 * Determines the consumer's position in each partition: the offset from which it reads next. Unless the application has
 * called `seek`, the consumer starts at the committed offset. If there is none, the reset policy decides. When a
 * partition gets a new leader, this module checks that the position is still in that leader's log (KIP-320).
 */
import { ErrorCode } from '@odradek/protocol/core';
import {
  BrokerError,
  LogTruncated,
  NoOffset,
  UnsupportedApi,
  isRetriable,
} from '../errors/errors.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { ResetPolicy } from './consumer-options.ts';
import type { CommittedOffset } from './group-coordinator.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerState } from './consumer-state.ts';
import { endsOfEpochs, lookUpOffsets, timestampOf } from './offset-lookup.ts';
import type { EndOfEpoch } from './offset-lookup.ts';
import type { PartitionState } from './partition-state.ts';
import { keyOf, toTopicPartition } from './topic-partition.ts';
import type { TopicWatch } from './topic-watch.ts';

export class Positions {
  readonly #consumerState: ConsumerState;
  readonly #topics: TopicWatch;
  readonly #group: (() => Promise<ConsumerGroup>) | undefined;
  #isResolving = false;

  /** Without `group` there are no committed offsets. */
  constructor(
    consumerState: ConsumerState,
    topics: TopicWatch,
    group: (() => Promise<ConsumerGroup>) | undefined,
  ) {
    this.#consumerState = consumerState;
    this.#topics = topics;
    this.#group = group;
  }

  /** Applies the reset policy, because the position cannot be used. 'none' ends the consumer with an error. */
  reset(state: PartitionState, why: string): void {
    const { topic, partition } = state;
    const from = this.#policy(state);
    if (from !== 'none') {
      state.forgetPosition(from);
      return;
    }
    this.#consumerState.fail(
      new NoOffset(
        `${topic}-${partition}: ${why}, and \`from\` is 'none': seek, or choose where to begin`,
        { cause: new BrokerError(ErrorCode.OFFSET_OUT_OF_RANGE, { topic, partition }) },
      ),
    );
  }

  #policy({ topic, partition }: PartitionState): ResetPolicy {
    const { from } = this.#consumerState.settings;
    return typeof from === 'function' ? from(topic, partition) : from;
  }

  /**
   * Looks up missing positions and checks those in doubt. Never rejects. Only one search runs at a time; it also
   * handles partitions that are added while it runs.
   */
  async resolve(): Promise<void> {
    if (this.#isResolving) return;
    this.#isResolving = true;
    const { cluster } = this.#consumerState;
    const { host, retry } = cluster;
    try {
      for (let failures = 0; !this.#consumerState.isOver;) {
        // Partitions without a leader wait; the others are not delayed.
        const states = this.#consumerState.states.filter(
          (state) => !state.isSuspended && cluster.leader(state.topic, state.partition),
        );
        const lost = states.filter(({ position }) => position === undefined);
        const doubtful = states.filter((state) => state.needsCheck && state.position !== undefined);
        if (lost.length === 0 && doubtful.length === 0) return;
        try {
          if (lost.length > 0) await this.#find(lost);
          if (doubtful.length > 0) await this.#check(doubtful);
          failures = 0;
        } catch (error) {
          if (!isRetriable(error)) {
            this.#consumerState.fail(error);
            return;
          }
          await pause(host, backoffMs(host, retry, failures));
          failures += 1;
        }
      }
    } finally {
      this.#isResolving = false;
      this.#consumerState.pump();
    }
  }

  /**
   * Whether a leader has an older epoch than the last record before the position (KIP-320). Such a leader is cut off
   * from its cluster. But if no other appears within `retry.timeoutMs`, the cluster was restored from a backup. Then the
   * result is false, so that the position is reset.
   */
  isLeaderBehind(state: PartitionState, leaderEpoch = -1): boolean {
    const { host, retry } = this.#consumerState.cluster;
    const nowMs = host.clock.monotonicMs();
    return (
      leaderEpoch >= 0 &&
      leaderEpoch < state.positionEpoch &&
      nowMs - (state.failingSinceMs ??= nowMs) <= retry.timeoutMs
    );
  }

  async #find(states: readonly PartitionState[]): Promise<void> {
    const versions = new Map(states.map((state) => [state, state.version]));
    const isCurrent = (state: PartitionState): boolean =>
      state.version === versions.get(state) && state.position === undefined;
    const fresh = states.filter(({ resetTo }) => resetTo === undefined);
    if (fresh.length > 0) {
      const group = await this.#group?.();
      const committed =
        (await group?.coordinator.committed(fresh)) ?? new Map<string, CommittedOffset>();
      for (const state of fresh) {
        const found = committed.get(keyOf(state));
        if (!isCurrent(state)) continue;
        if (found === undefined) {
          // A partition that was added after the subscription has only records that are newer than the subscription.
          if (state.isNewTopic || (group?.membership !== undefined && this.#topics.isNew(state)))
            state.forgetPosition('earliest');
          else if (group === undefined)
            this.reset(state, 'the consumer has no group and no position');
          else this.reset(state, 'the group has no committed offset');
        } else {
          state.moveTo(found.offset, found.leaderEpoch);
          state.committedOffset = found.offset;
        }
        versions.set(state, state.version);
      }
    }
    const wanted = states.flatMap((state) =>
      state.resetTo === undefined || !isCurrent(state)
        ? []
        : [{ ...toTopicPartition(state), state, timestamp: timestampOf(state.resetTo) }],
    );
    if (wanted.length === 0 || this.#consumerState.failure !== undefined) return;
    const { cluster, settings } = this.#consumerState;
    const isReadCommitted = settings.isolation === 'read_committed';
    const found = await lookUpOffsets(cluster, wanted, isReadCommitted);
    const late = wanted.filter((each) => (found.get(keyOf(each))?.offset ?? -1) < 0);
    // No record is that recent: start with the next one that is written.
    const ends =
      late.length === 0
        ? found
        : await lookUpOffsets(
            cluster,
            late.map((each) => ({ ...each, timestamp: timestampOf('latest') })),
            isReadCommitted,
          );
    for (const each of wanted) {
      const position = (late.includes(each) ? ends : found).get(keyOf(each));
      if (position !== undefined && isCurrent(each.state))
        each.state.moveTo(position.offset, position.leaderEpoch);
    }
  }

  /** Checks whether the positions are still in the logs of the present leaders (KIP-320). */
  async #check(states: readonly PartitionState[]): Promise<void> {
    const { cluster } = this.#consumerState;
    const asked = new Map(
      states.map((state) => [state, { version: state.version, epoch: state.positionEpoch }]),
    );
    const wanted = states.filter(({ positionEpoch }) => positionEpoch >= 0);
    /**
     * Accepts the position up to the epoch of the leader that has confirmed it. A newer leader, which became known in
     * the meantime, is asked as well.
     */
    const accept = (state: PartitionState, epoch = -1): void => {
      state.needsCheck = false;
      state.checkedEpoch = epoch >= 0 ? epoch : cluster.leader(state.topic, state.partition)?.epoch;
    };
    for (const state of states) if (state.positionEpoch < 0) accept(state);
    if (wanted.length === 0) return;
    let ends: ReadonlyMap<string, EndOfEpoch>;
    try {
      ends = await endsOfEpochs(
        cluster,
        wanted.map((state) => ({ ...toTopicPartition(state), leaderEpoch: state.positionEpoch })),
      );
    } catch (error) {
      // Brokers without KIP-320 cannot be asked. Their logs are accepted unchecked.
      if (!(error instanceof UnsupportedApi)) throw error;
      for (const state of wanted) accept(state);
      return;
    }
    for (const state of wanted) {
      const end = ends.get(keyOf(state));
      const { version, epoch } = asked.get(state)!;
      // In the meantime the position was changed, or records of another epoch were returned. So this answer does not
      // apply, and the next round asks again.
      if (end === undefined || state.version !== version || state.positionEpoch !== epoch) continue;
      const { position = 0, topic, partition } = state;
      // This broker was cut off and does not know that it is no longer the leader. Ask the new leader.
      if (this.isLeaderBehind(state, end.askedEpoch)) {
        if (cluster.leader(topic, partition)?.epoch === end.askedEpoch)
          cluster.forgetLeaders(topic);
        throw new BrokerError(ErrorCode.FENCED_LEADER_EPOCH, { topic, partition, retriable: true });
      }
      accept(state, end.askedEpoch);
      if (end.endOffset < 0 || end.leaderEpoch < 0) {
        this.reset(state, `the leader's log has no epoch ${state.positionEpoch}`);
      } else if (end.endOffset < position) {
        const error = new LogTruncated(
          `${topic}-${partition}: the log was truncated to offset ${end.endOffset}, and the consumer is at ${position}`,
        );
        if (this.#policy(state) === 'none') this.#consumerState.fail(error);
        else state.moveTo(end.endOffset, end.leaderEpoch);
      }
    }
  }
}
