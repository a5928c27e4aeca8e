/**
 * DescribeShareGroupOffsets: returns a share group's start offset and lag for each partition. The lag is the number of
 * records that are neither acknowledged nor archived yet.
 */
import {
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
  type Input,
} from '@odradek/protocol';
import { handler } from '../services.ts';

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
  async handle(broker, request) {
    const { groups } = await broker.groups.shareGroups.describeOffsets(request);
    return {
      groups: groups.map((group) => {
        if (!request.includeGivenUp) return { ...group, topics: group.topics.map(asInKafka) };
        const { deadLetterTopics } = broker.shares;
        const deadLetterTopic = deadLetterTopics.nameFor(group.groupId);
        const deadLetterProblem = deadLetterTopics.problemOf(deadLetterTopic) ?? '';
        return { ...group, deadLetterTopic, deadLetterProblem };
      }),
    };
  },
});
