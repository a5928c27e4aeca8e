import type { Body, listOffsetsRequest } from '@odradek/protocol';
import { Operation, ResourceType } from '../../../security/acl.ts';
import type { AccessCall, AccessRule } from './rule.ts';

type Topic = Body<typeof listOffsetsRequest>['topics'][number];

const NO_BATCH = { baseOffset: 0, count: 0, mark: 0 };

function withAllowedQuestions(call: AccessCall, topic: Topic): Topic {
  const { name, partitions } = topic;
  const asks = partitions.some(({ sent }) => sent.count > 0);
  if (!asks || call.mayDo(Operation.WRITE, { type: ResourceType.TOPIC, name })) return topic;
  return { ...topic, partitions: partitions.map((it) => ({ ...it, sent: NO_BATCH })) };
}

/** ListOffsets: a verdict on a batch tells about its producer. A user who may not write is answered as by Apache Kafka, without one. */
export const verdictsForWriters: AccessRule = {
  rights: () => [],
  apply(call, request, proceed) {
    const topics = request['topics'] as readonly Topic[];
    return proceed({ ...request, topics: topics.map((it) => withAllowedQuestions(call, it)) });
  },
};
