/**
 * Describes, sets and deletes the offsets from which a share group reads. The share coordinator stores these offsets.
 * The offsets can be changed only while the group has no members.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { NamedPartitions } from './group-records.ts';
import { initializePartitions } from './initialization.ts';
import type { InitializedGroup } from './initialization.ts';
import type {
  AlterOffsetsReply,
  AlterOffsetsRequest,
  DeleteOffsetsReply,
  DeleteOffsetsRequest,
  DescribeOffsetsReply,
  DescribeOffsetsRequest,
} from './messages.ts';
import type { ShareStateSummary } from '../state/state-client.ts';
import type { ShareGroupServices } from './services.ts';
import { deleted, deleting, withoutDeletedTopics } from './stored-partitions.ts';

type DescribedTopic = DescribeOffsetsReply['groups'][number]['topics'][number];
type DescribedTopicPartition = DescribedTopic['partitions'][number];
type RequestedTopics = DescribeOffsetsRequest['groups'][number]['topics'];
type AlteredTopic = AlterOffsetsReply['responses'][number];
type DeletedTopic = DeleteOffsetsReply['responses'][number];

const UNKNOWN = -1;
const UNKNOWN_TOPIC = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: 'the topic does not exist or does not have this partition',
};
const SUCCESS = { errorCode: ErrorCode.NONE, errorMessage: null };

/** Returns a request for all partitions of the group that have a state. */
export const initializedTopics = (
  { state }: InitializedGroup,
  { topics }: ShareGroupServices,
): NonNullable<RequestedTopics> =>
  [...withoutDeletedTopics(state.stored, topics).initialized.values()].map(
    ({ name, partitions }) => ({ topicName: name, partitions: [...partitions] }),
  );

/** Partitions without a state have the offset -1 and no error. */
export async function describeOffsets(
  groupId: string,
  requested: NonNullable<RequestedTopics>,
  services: ShareGroupServices,
): Promise<DescribedTopic[]> {
  const described = await Promise.all(
    requested.map(async ({ topicName, partitions }) => {
      const topicId = services.topics.topic(topicName)?.topicId;
      const summaries = await Promise.all(
        partitions.map((partition) =>
          topicId === undefined
            ? undefined
            : services.states.summary({ groupId, topicId, partition }),
        ),
      );
      return {
        topicName,
        topicId: topicId ?? ZERO_UUID,
        partitions: partitions.map((it, index) => describePartition(it, summaries[index])),
      };
    }),
  );
  return withLag(described, services);
}

interface DescribedPartition extends DescribedTopicPartition {
  readonly deliveryCompleteCount: number;
}

function describePartition(
  partitionIndex: number,
  summary: ShareStateSummary | undefined,
): DescribedPartition {
  const found = summary?.errorCode === ErrorCode.NONE ? summary : undefined;
  return {
    partitionIndex,
    startOffset: found?.startOffset ?? UNKNOWN,
    leaderEpoch: found?.leaderEpoch ?? 0,
    deliveryCompleteCount: found?.deliveryCompleteCount ?? UNKNOWN,
    ...(found?.givenUp && { givenUp: found.givenUp }),
    ...(found?.archivingCount !== undefined && { archivingCount: found.archivingCount }),
    ...SUCCESS,
  };
}

/** Adds the number of unfinished records where it is known. */
async function withLag(
  topics: readonly (Omit<DescribedTopic, 'partitions'> & {
    readonly partitions: readonly DescribedPartition[];
  })[],
  { endOffsets }: ShareGroupServices,
): Promise<DescribedTopic[]> {
  const hasLag = (it: DescribedPartition): boolean =>
    it.startOffset !== UNKNOWN && it.deliveryCompleteCount !== UNKNOWN;
  const asked = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.filter(hasLag).map((it) => ({ topic, partition: it.partitionIndex })),
  );
  const ends = (asked.length === 0 ? [] : await endOffsets(asked)).values();
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ deliveryCompleteCount, ...it }) => {
      if (!hasLag({ ...it, deliveryCompleteCount })) return it;
      const { errorCode, offset } = ends.next().value!;
      return errorCode === ErrorCode.NONE
        ? { ...it, lag: offset - it.startOffset - deliveryCompleteCount }
        : { ...it, errorCode };
    }),
  }));
}

/** Creates or resets the states with the requested offsets. */
export async function alterOffsets(
  group: InitializedGroup,
  { topics: requested }: AlterOffsetsRequest,
  services: ShareGroupServices,
): Promise<AlteredTopic[]> {
  const partitions = new Map<Uuid, { name: string; partitions: number[] }>();
  const offsets = new Map<string, number>();
  for (const { topicName: name, partitions: asked } of requested) {
    const topic = services.topics.topic(name);
    const existing = asked.filter(
      ({ partitionIndex: it }) => it >= 0 && it < (topic?.partitionCount ?? 0),
    );
    if (topic === undefined || existing.length === 0) continue;
    partitions.set(topic.topicId, { name, partitions: existing.map((it) => it.partitionIndex) });
    for (const { partitionIndex, startOffset } of existing)
      offsets.set(`${topic.topicId}:${partitionIndex}`, startOffset);
  }
  const outcomes = new Map<string, ErrorCode>();
  const startOffset = (topicId: Uuid, partition: number): number =>
    offsets.get(`${topicId}:${partition}`)!;
  if (partitions.size > 0)
    for (const { topicId, partition, errorCode } of await initializePartitions(
      group,
      services,
      partitions,
      startOffset,
    ))
      outcomes.set(`${topicId}:${partition}`, errorCode);
  return requested.map(({ topicName, partitions: asked }) => {
    const topicId = services.topics.topic(topicName)?.topicId ?? ZERO_UUID;
    const resultOf = (partition: number): typeof UNKNOWN_TOPIC | typeof SUCCESS => {
      const errorCode = outcomes.get(`${topicId}:${partition}`);
      if (errorCode === undefined) return UNKNOWN_TOPIC;
      return { ...SUCCESS, errorCode } as typeof SUCCESS;
    };
    return {
      topicName,
      topicId,
      partitions: asked.map(({ partitionIndex }) => ({
        partitionIndex,
        ...resultOf(partitionIndex),
      })),
    };
  });
}

/** Deletes the states of whole topics. The group starts again there when it reads them the next time. */
export async function deleteOffsets(
  group: InitializedGroup,
  { topics: requested }: DeleteOffsetsRequest,
  services: ShareGroupServices,
): Promise<DeletedTopic[]> {
  const stored = withoutDeletedTopics(group.state.stored, services.topics);
  const found = new Map<Uuid, string>();
  for (const { topicName } of requested) {
    const topicId = services.topics.topic(topicName)?.topicId;
    if (topicId !== undefined && (stored.initialized.has(topicId) || stored.deleting.has(topicId)))
      found.set(topicId, topicName);
  }
  const outcomes = await deleteTopics(group, found, services);
  return requested.map(({ topicName }) => {
    const topicId = services.topics.topic(topicName)?.topicId;
    if (topicId === undefined) return { topicName, topicId: ZERO_UUID, ...UNKNOWN_TOPIC };
    const errorCode = outcomes.get(topicId);
    return errorCode === undefined
      ? {
          topicName,
          topicId: ZERO_UUID,
          errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
          errorMessage: 'There is no offset information to delete.',
        }
      : { topicName, topicId, errorCode, errorMessage: null };
  });
}

/** Deletes all states of a group. Returns the first error. */
export async function deleteStates(
  group: InitializedGroup,
  services: ShareGroupServices,
): Promise<ErrorCode> {
  const {
    initialized,
    initializing,
    deleting: unfinished,
  } = withoutDeletedTopics(group.state.stored, services.topics);
  const namesOf = (partitions: NamedPartitions): readonly (readonly [Uuid, string])[] =>
    [...partitions].map(([topicId, { name }]) => [topicId, name]);
  const all = new Map([...unfinished, ...namesOf(initializing), ...namesOf(initialized)]);
  const outcomes = await deleteTopics(group, all, services);
  return [...outcomes.values()].find((it) => it !== ErrorCode.NONE) ?? ErrorCode.NONE;
}

/** If a broker fails in the middle, the list of deleted topics is in the log, and the deletion can be repeated. */
async function deleteTopics(
  group: InitializedGroup,
  topics: ReadonlyMap<Uuid, string>,
  { states, topics: source }: ShareGroupServices,
): Promise<ReadonlyMap<Uuid, ErrorCode>> {
  const { state } = group;
  const { groupId } = state;
  if (topics.size === 0) return new Map();
  const planned = deleting(withoutDeletedTopics(state.stored, source), topics);
  const writeError = await group.write([{ type: 'shareGroupPartitions', groupId, value: planned }]);
  if (writeError !== ErrorCode.NONE)
    return new Map([...topics.keys()].map((topicId) => [topicId, writeError]));
  const outcomes = await Promise.all(
    [...topics].map(async ([topicId, name]) => {
      const count = source.topic(name)?.partitionCount ?? 0;
      const errorCodes = await Promise.all(
        Array.from({ length: count }, (_, partition) =>
          states.delete({ groupId, topicId, partition }),
        ),
      );
      const failure = errorCodes.find((it) => it !== ErrorCode.NONE) ?? ErrorCode.NONE;
      return [topicId, failure] as const;
    }),
  );
  const done = new Map(outcomes.filter(([, errorCode]) => errorCode === ErrorCode.NONE));
  if (done.size > 0)
    await group.write([
      { type: 'shareGroupPartitions', groupId, value: deleted(state.stored, done) },
    ]);
  return new Map(outcomes);
}
