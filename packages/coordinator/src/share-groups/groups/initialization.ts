/**
 * Before a share group can read a partition, the share coordinator must have a delivery state for it, which says how
 * far the group has read. This module initializes the subscribed partitions that have no such state yet, in three
 * steps:
 *
 * 1. The group coordinator writes a list of these partitions to __consumer_offsets.
 * 2. The share coordinator creates their delivery states.
 * 3. The group coordinator assigns the partitions to the members of the group.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { NamedPartitions, ShareGroupRecord } from './group-records.ts';
import type { ShareGroupServices } from './services.ts';
import type { ShareGroupState } from './share-group-state.ts';
import {
  initialized,
  initializing,
  missingPartitions,
  withoutDeletedTopics,
} from './stored-partitions.ts';

/** How long the response to a new member may wait for its first partitions. */
const WAIT_MS_MAX = 2_000;

const NO_START_OFFSET = -1;

export interface InitializedGroup {
  readonly state: ShareGroupState;
  /** Resolves when the records are committed or undone. */
  write(records: readonly ShareGroupRecord[]): Promise<ErrorCode>;
}

export interface PartitionOutcome {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly errorCode: ErrorCode;
}

/** Returns true if all partitions to which the members subscribe have a state now. */
export async function initializeMissing(
  group: InitializedGroup,
  services: ShareGroupServices,
): Promise<boolean> {
  const { state } = group;
  const missing = missingPartitions(state.stored, state.topics, services.topics);
  if (missing.size === 0) return true;
  const outcomes = await initializePartitions(group, services, missing, () => NO_START_OFFSET);
  const failed = outcomes.find((it) => it.errorCode !== ErrorCode.NONE);
  if (failed === undefined) return true;
  services.logger.warn('could not create the state of all partitions of a share group', {
    groupId: state.groupId,
    ...failed,
  });
  if (failed.errorCode === ErrorCode.FENCED_STATE_EPOCH)
    await overtakeEpoch(group, services, failed);
  return false;
}

/** Creates or resets the states of these partitions. Returns an outcome for each of them. */
export async function initializePartitions(
  group: InitializedGroup,
  { states, topics }: ShareGroupServices,
  partitions: NamedPartitions,
  startOffset: (topicId: Uuid, partition: number) => number,
): Promise<readonly PartitionOutcome[]> {
  const { state } = group;
  const { groupId } = state;
  const all = [...partitions].flatMap(([topicId, it]) =>
    it.partitions.map((partition) => ({ topicId, partition })),
  );
  const planned = initializing(withoutDeletedTopics(state.stored, topics), partitions);
  // The record is written before the states exist. So the group can find and delete the states even after a crash.
  const writeError = await group.write([{ type: 'shareGroupPartitions', groupId, value: planned }]);
  if (writeError !== ErrorCode.NONE) return all.map((it) => ({ ...it, errorCode: writeError }));
  const stateEpoch = state.epoch;
  const outcomes = await Promise.all(
    all.map(async (it) => ({
      ...it,
      errorCode: await states.initialize(
        { groupId, ...it },
        stateEpoch,
        startOffset(it.topicId, it.partition),
      ),
    })),
  );
  const done = succeeded(partitions, outcomes);
  if (done.size === 0) return outcomes;
  const value = initialized(state.stored, done);
  const errorCode = await group.write([{ type: 'shareGroupPartitions', groupId, value }]);
  return errorCode === ErrorCode.NONE ? outcomes : all.map((it) => ({ ...it, errorCode }));
}

/**
 * The share coordinator has a state with a higher epoch, from a group of the same name that was not deleted completely.
 * The group continues above this epoch.
 */
async function overtakeEpoch(
  group: InitializedGroup,
  { states }: ShareGroupServices,
  { topicId, partition }: PartitionOutcome,
): Promise<void> {
  const { groupId } = group.state;
  const { stateEpoch } = await states.summary({ groupId, topicId, partition });
  if (stateEpoch < group.state.epoch) return;
  const value = { epoch: stateEpoch + 1, metadataHash: 0 };
  await group.write([{ type: 'shareGroupEpoch', groupId, value }]);
}

function succeeded(
  partitions: NamedPartitions,
  outcomes: readonly PartitionOutcome[],
): NamedPartitions {
  const failed = new Set(
    outcomes.flatMap(({ topicId, partition, errorCode }) =>
      errorCode === ErrorCode.NONE ? [] : [`${topicId}:${partition}`],
    ),
  );
  return new Map(
    [...partitions].flatMap(([topicId, { name, partitions: indexes }]) => {
      const done = indexes.filter((partition) => !failed.has(`${topicId}:${partition}`));
      return done.length === 0 ? [] : [[topicId, { name, partitions: done }] as const];
    }),
  );
}

/** Responses that wait for the end of an initialization. */
export class InitializationWaits {
  readonly #clock: Clock;
  readonly #waits = new Map<TimerHandle, () => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `then` after the initialization, or after a short time. */
  add(then: () => void): void {
    const timer = this.#clock.setTimeout(() => {
      this.#waits.delete(timer);
      then();
    }, WAIT_MS_MAX);
    this.#waits.set(timer, then);
  }

  end(): void {
    const waits = [...this.#waits];
    this.#waits.clear();
    for (const [timer, then] of waits) {
      this.#clock.clearTimeout(timer);
      then();
    }
  }
}
