/**
 * Finds this broker's replica of a partition. The topic can be given by name or by id. If the broker has no such
 * replica, the result is the error code to send to the client.
 */
import { ErrorCode, type Uuid } from '@odradek/protocol';
import type { PartitionAssignment, PartitionReplica } from '@odradek/replication';
import type { FetchTarget } from '../fetch/fetch-target.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { FetchServices } from '../services.ts';

export type FoundPartition =
  | {
      readonly ok: true;
      readonly topic: TopicImage;
      readonly assignment: PartitionAssignment;
      readonly replica: PartitionReplica;
    }
  | { readonly ok: false; readonly errorCode: ErrorCode; readonly message: string | null };

/** With `topicId` null the topic is found by name. */
export const findPartition = (
  broker: FetchServices,
  topicId: Uuid | null,
  topicName: string,
  partition: number,
): FoundPartition => {
  const topic =
    topicId === null ? broker.image.topics.get(topicName) : broker.image.topicsById.get(topicId);
  if (topic === undefined) {
    return {
      ok: false,
      errorCode:
        topicId === null ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.UNKNOWN_TOPIC_ID,
      message: null,
    };
  }
  const assignment = topic.partitions[partition];
  if (assignment === undefined) {
    return { ok: false, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message: null };
  }
  const replica = broker.replicas.get(topic.name, partition);
  if (replica === undefined) {
    return { ok: false, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, message: null };
  }
  return { ok: true, topic, assignment, replica };
};

/** Undefined for an unknown topic id. */
export const topicNameOf = (
  { image }: FetchServices,
  { topicId, topic }: Pick<FetchTarget, 'topicId' | 'topic'>,
): string | undefined => (topicId === null ? topic : image.topicsById.get(topicId)?.name);
