/**
 * DescribeShareGroupOffsets: returns a share group's start offset and lag for each partition. The lag is the number of
 * records that are neither acknowledged nor archived yet.
 */
import {
  ZERO_UUID,
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
  type Input,
} from '@odradek/protocol';
import { Operation } from '../security/acl.ts';
import { handler } from './handler.ts';
import { TOPIC_REFUSAL, byAccess } from './topic-access.ts';

type Topic = Input<typeof describeShareGroupOffsetsResponse>['groups'][number]['topics'][number];

const asInKafka = (topic: Topic): Topic => ({
  ...topic,
  partitions: topic.partitions.map((it) => ({ ...it, givenUp: [], archivingCount: 0 })),
});

export const describeShareGroupOffsets = handler({
  name: 'DescribeShareGroupOffsets',
  request: describeShareGroupOffsetsRequest,
  response: describeShareGroupOffsetsResponse,
  isLongPoll: true,
  versions: [0, 1],
  async handle(broker, request, context) {
    const split = request.groups.map(({ groupId, topics }) => ({
      groupId,
      isForAll: topics === null,
      ...byAccess(broker, context, Operation.DESCRIBE, topics ?? []),
    }));
    const { groups } = await broker.groups.shareGroups.describeOffsets({
      groups: split.map(({ groupId, isForAll, allowed }) => ({
        groupId,
        topics: isForAll ? null : allowed,
      })),
    });
    return {
      groups: groups.map((group, index) => {
        // If the client asks for all topics, topics that it may not describe are left out without an error. So the
        // client does not learn that they exist.
        const visible = byAccess(broker, context, Operation.DESCRIBE, group.topics).allowed;
        const refused = split[index]!.refused.map(({ topicName, partitions }) => ({
          topicName,
          topicId: ZERO_UUID,
          partitions: partitions.map((partitionIndex) => ({
            partitionIndex,
            startOffset: -1,
            leaderEpoch: 0,
            ...TOPIC_REFUSAL,
          })),
        }));
        if (!request.includeGivenUp)
          return { ...group, topics: [...visible.map(asInKafka), ...refused] };
        const { deadLetterTopics } = broker.shares;
        const deadLetterTopic = deadLetterTopics.nameFor(group.groupId);
        const deadLetterProblem = deadLetterTopics.problemOf(deadLetterTopic) ?? '';
        return { ...group, topics: [...visible, ...refused], deadLetterTopic, deadLetterProblem };
      }),
    };
  },
});
