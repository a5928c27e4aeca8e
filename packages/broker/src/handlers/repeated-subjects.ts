/**
 * Refuses a request that asks about the same subject again and again. A few bytes name a group or a topic, but the
 * answer about it can have megabytes, and the response would repeat it each time. Kafka answers every repetition, so a
 * few are allowed.
 */
import {
  ApiKey,
  MalformedFrame,
  type Body,
  type consumerGroupDescribeRequest,
  type describeConfigsRequest,
  type describeGroupsRequest,
  type describeProducersRequest,
  type describeShareGroupOffsetsRequest,
  type describeTransactionsRequest,
  type offsetFetchRequest,
  type shareGroupDescribeRequest,
} from '@odradek/protocol';
import { REPEATED_SUBJECTS_MAX } from '../limits.ts';
import type { Handler } from './handler.ts';
import { ResourceType } from '../config/resource-type.ts';

/** Notes that the request names a subject. The same name may occur in different scopes, such as partitions in topics. */
type Note = (scope: string, name: string | number) => void;

const groupIds = (
  { groupIds: ids }: Body<typeof consumerGroupDescribeRequest | typeof shareGroupDescribeRequest>,
  note: Note,
): void => ids.forEach((id) => note('', id));

function notePartitions(scope: string, partitions: readonly number[], note: Note): void {
  for (const partition of partitions) note(scope, partition);
}

const SUBJECTS: Readonly<Record<number, (request: never, note: Note) => void>> = {
  [ApiKey.ConsumerGroupDescribe]: groupIds,
  [ApiKey.ShareGroupDescribe]: groupIds,
  [ApiKey.DescribeGroups]: ({ groups }: Body<typeof describeGroupsRequest>, note) =>
    groups.forEach((id) => note('', id)),
  [ApiKey.DescribeTransactions]: (request: Body<typeof describeTransactionsRequest>, note) =>
    request.transactionalIds.forEach((id) => note('', id)),
  [ApiKey.DescribeConfigs]({ resources }: Body<typeof describeConfigsRequest>, note) {
    // The id of a broker can be written in many ways, such as 1 and 01.
    for (const { resourceType, resourceName } of resources)
      note(
        String(resourceType),
        resourceType === ResourceType.BROKER ? Number(resourceName) : resourceName,
      );
  },
  [ApiKey.DescribeProducers]({ topics }: Body<typeof describeProducersRequest>, note) {
    for (const { name, partitionIndexes } of topics) notePartitions(name, partitionIndexes, note);
  },
  [ApiKey.DescribeShareGroupOffsets](
    { groups }: Body<typeof describeShareGroupOffsetsRequest>,
    note,
  ) {
    for (const { groupId } of groups) note('', groupId);
  },
  [ApiKey.OffsetFetch]({ topics, groups }: Body<typeof offsetFetchRequest>, note) {
    for (const { name, partitionIndexes } of topics ?? [])
      notePartitions(`/${name}`, partitionIndexes, note);
    groups.forEach((group, at) => {
      note('', group.groupId);
      for (const { name, topicId, partitionIndexes } of group.topics ?? [])
        notePartitions(`${at}/${topicId}/${name}`, partitionIndexes, note);
    });
  },
};

/** Throws MalformedFrame. */
export function assertFewRepetitions(
  { key, name: api }: Pick<Handler, 'key' | 'name'>,
  request: unknown,
): void {
  const noteAll = SUBJECTS[key];
  if (noteAll === undefined) return;
  const seen = new Map<string, Set<string | number>>();
  let repetitions = 0;
  noteAll(request as never, (scope, name) => {
    const names = seen.get(scope) ?? new Set();
    if (names.size === 0) seen.set(scope, names);
    if (!names.has(name)) names.add(name);
    else if (++repetitions > REPEATED_SUBJECTS_MAX)
      throw new MalformedFrame(
        `${api} repeats its subjects more than ${REPEATED_SUBJECTS_MAX} times: name each of them once`,
      );
  });
}
