/**
 * A share group has a state for each topic partition that it consumes. This module computes which partition of
 * __share_group_state stores that state. As in Kafka, the result depends on the hash of the key
 * "groupId:topicId:partition", with the topic id in base64. FindCoordinator requests contain the same key.
 */
import { uuidFromBase64, uuidToBase64 } from '@odradek/protocol';
import { partitionFor } from '../../shards/partition-for.ts';
import type { SharePartitionKey } from '../partitions/persister.ts';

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
