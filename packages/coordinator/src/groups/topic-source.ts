/** Defines what consumer groups need to know about a topic: the topic id and the number of partitions. */
import type { Uuid } from '@odradek/protocol';
import type { GroupHost } from './host.ts';

export interface TopicInfo {
  readonly topicId: Uuid;
  readonly partitionCount: number;
}

export interface TopicSource {
  /** Undefined if the topic does not exist. */
  topic(name: string): TopicInfo | undefined;
}

export const topicSourceOf = (
  host: Pick<GroupHost, 'topicId' | 'partitionCount'>,
): TopicSource => ({
  topic(name) {
    const topicId = host.topicId(name);
    return topicId && { topicId, partitionCount: host.partitionCount(name) };
  },
});

const HASH_SEED_LOW = 0xdeadbeef;
const HASH_SEED_HIGH = 0x41c6ce57;

/**
 * A number that changes when one of these topics is created, deleted or gets more partitions. It does not depend on the
 * order of the topics. The group stores it, so that a new coordinator notices changes that happened before.
 */
export function hashOf(topics: Iterable<string>, source: TopicSource): number {
  let low = 0;
  let high = 0;
  for (const name of topics) {
    const found = source.topic(name);
    if (found === undefined) continue;
    const text = `${found.topicId}${found.partitionCount}`;
    low = (low + mix(text, HASH_SEED_LOW)) | 0;
    high = (high + mix(text, HASH_SEED_HIGH)) | 0;
  }
  // 53 bits, because numbers in the log must be exact.
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}

/** Bits are mixed as in MurmurHash3. */
function mix(text: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0xcc9e2d51);
    hash = (hash << 13) | (hash >>> 19);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
