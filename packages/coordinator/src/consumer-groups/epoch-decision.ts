/**
 * Decides whether a consumer group (KIP-848) needs a new epoch, and with it a new assignment. Also determines which
 * topics match the patterns to which the members subscribe.
 */
import type { ConsumerGroupRecord } from './group-records.ts';
import type { ConsumerGroupState } from './group-state.ts';
import { hashOf } from '../groups/topic-source.ts';
import type { TopicSource } from '../groups/topic-source.ts';

/**
 * Begins the next epoch if the subscriptions or the partitions of their topics have changed. The partitions are looked up
 * only with `isRefresh`, and when the group has other topics than before.
 */
export function decideEpoch(
  state: ConsumerGroupState,
  topics: TopicSource,
  { isChanged, isRefresh }: { readonly isChanged: boolean; readonly isRefresh: boolean },
): readonly ConsumerGroupRecord[] {
  const { groupId } = state;
  const isHashKnown = !isRefresh && state.hasHashOfTopics;
  const metadataHash = isHashKnown ? state.metadataHash : hashOf(state.topics, topics);
  if (!isChanged && metadataHash === state.metadataHash) return [];
  const value = { epoch: state.epoch + 1, metadataHash };
  const records: ConsumerGroupRecord[] = [{ type: 'consumerGroupEpoch', groupId, value }];
  // Kafka before 4.1 has stored the metadata of the topics here. The hash replaces it.
  if (state.hasTopicMetadata) records.push({ type: 'consumerGroupTopics', groupId, value: null });
  return records;
}

/**
 * Stores the topics that each pattern selects, and deletes patterns to which no member subscribes any more. Known
 * patterns are looked up again only with `isRefresh`.
 */
export function decidePatterns(
  state: ConsumerGroupState,
  topicsOf: (pattern: string) => readonly string[],
  { isRefresh, nowMs }: { readonly isRefresh: boolean; readonly nowMs: number },
): readonly ConsumerGroupRecord[] {
  const { groupId } = state;
  const records: ConsumerGroupRecord[] = [];
  for (const pattern of state.topics.patterns) {
    const known = state.patterns.get(pattern);
    if (known !== undefined && !isRefresh) continue;
    const topics = topicsOf(pattern);
    if (known !== undefined && sameNames(known.topics, topics)) continue;
    // Kafka stores the offset of the metadata log as the version. Nothing reads it here.
    const value = { topics, version: 0, timestampMs: nowMs };
    records.push({ type: 'consumerGroupPattern', groupId, pattern, value });
  }
  for (const pattern of state.patterns.keys())
    if (!state.topics.hasPattern(pattern))
      records.push({ type: 'consumerGroupPattern', groupId, pattern, value: null });
  return records;
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  const names = new Set(a);
  return b.every((it) => names.has(it));
}
