/**
 * Finds the partition of __share_group_state that stores the state of a share partition. A share partition is a topic
 * partition as one share group consumes it. As in Kafka, the hash of the share partition's name selects the partition
 * of __share_group_state. The name has the form "group:topic id:partition", with the topic id in base64.
 * FindCoordinator requests contain the same name.
 */
import { uuidFromBase64, uuidToBase64 } from '@odradek/protocol';
import { partitionFor } from '../partition-for.ts';
import type { SharePartitionKey } from '../share-partitions/persister.ts';

export const statePartitionFor = (key: SharePartitionKey, partitionCount: number): number =>
  partitionFor(`${key.groupId}:${uuidToBase64(key.topicId)}:${key.partition}`, partitionCount);

/** Undefined if the text does not name a share partition. A group id may contain colons. */
export function parseSharePartitionKey(text: string): SharePartitionKey | undefined {
  const parts = text.split(':');
  const partition = parts.pop() ?? '';
  const topicId = uuidFromBase64(parts.pop() ?? '');
  const groupId = parts.join(':');
  if (topicId === undefined || groupId.trim() === '' || !/^[+-]?\d{1,10}$/.test(partition))
    return undefined;
  return { groupId, topicId, partition: Number(partition) };
}
