/**
 * Builds the metadata changes that delete a topic. They remove the topic from the cluster's metadata, and add a removal
 * note (removal-notes.ts) for each broker that hosts one of its replicas. The note tells the broker which partitions to
 * delete from its disk.
 */
import { ErrorCode, type NodeId } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage, TopicImage } from '../metadata/image.ts';
import { partitionPath, topicConfigPath, topicPath } from '../metadata/paths.ts';
import { decided, refuse, type Decision } from './outcome.ts';
import { noteOp } from './removal-notes.ts';

export const decideDeleteTopic = (
  topic: TopicImage,
  image: MetadataImage,
  isDeletionEnabled: boolean,
): Decision<readonly TreeOp[]> => {
  if (!isDeletionEnabled) {
    return refuse(
      ErrorCode.TOPIC_DELETION_DISABLED,
      'delete.topic.enable is false on this cluster',
    );
  }
  if (topic.isInternal) {
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `"${topic.name}" is an internal topic and cannot be deleted`,
    );
  }
  const held = new Map<NodeId, number[]>();
  topic.partitions.forEach((assignment, partition) => {
    for (const replica of assignment.replicas) {
      const partitions = held.get(replica);
      if (partitions === undefined) held.set(replica, [partition]);
      else partitions.push(partition);
    }
  });
  const ops: TreeOp[] = topic.partitions.map((_, partition) => ({
    op: 'delete',
    path: partitionPath(topic.name, partition),
  }));
  ops.push({ op: 'delete', path: topicPath(topic.name) });
  if (image.topicConfigs.has(topic.name))
    ops.push({ op: 'delete', path: topicConfigPath(topic.name) });
  // A broker removes data only if there is such a note. It is not enough that the topic is missing: a metadata log that
  // has lost its contents must never make brokers delete their logs.
  for (const [node, partitions] of held)
    ops.push(noteOp(image, node, topic.topicId, topic.name, partitions));
  return decided(ops);
};
