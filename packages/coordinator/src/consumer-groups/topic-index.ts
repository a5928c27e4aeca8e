/**
 * Maps each topic to the consumer groups that subscribe to it, so that the coordinator can find the affected groups
 * when a topic changes. Each group updates this index when its subscriptions change.
 */
import type { TopicListener } from './subscribed-topics.ts';
import type { TopicInfo, TopicSource } from '../groups/topic-source.ts';

interface SubscribedTopic {
  readonly groupIds: Set<string>;
  known: TopicInfo | undefined;
}

export class TopicIndex implements TopicListener {
  readonly #source: TopicSource;
  readonly #topics = new Map<string, SubscribedTopic>();
  readonly #patterns = new Map<string, Set<string>>();

  constructor(source: TopicSource) {
    this.#source = source;
  }

  onTopic(groupId: string, topic: string, isSubscribed: boolean): void {
    const entry = this.#topics.get(topic);
    if (isSubscribed) {
      if (entry !== undefined) entry.groupIds.add(groupId);
      else
        this.#topics.set(topic, {
          groupIds: new Set([groupId]),
          known: this.#source.topic(topic),
        });
    } else if (entry?.groupIds.delete(groupId) === true && entry.groupIds.size === 0)
      this.#topics.delete(topic);
  }

  onPattern(groupId: string, pattern: string, isSubscribed: boolean): void {
    const groupIds = this.#patterns.get(pattern);
    if (!isSubscribed) {
      if (groupIds?.delete(groupId) === true && groupIds.size === 0) this.#patterns.delete(pattern);
    } else if (groupIds === undefined) this.#patterns.set(pattern, new Set([groupId]));
    else groupIds.add(groupId);
  }

  /** The groups with this topic, if its id or its number of partitions has changed. */
  groupsAfterChangeOf(topic: string): Iterable<string> {
    const entry = this.#topics.get(topic);
    if (entry === undefined) return [];
    const { known } = entry;
    entry.known = this.#source.topic(topic);
    const isSame =
      known?.topicId === entry.known?.topicId &&
      known?.partitionCount === entry.known?.partitionCount;
    return isSame ? [] : entry.groupIds;
  }

  groupsWithPattern(pattern: string): Iterable<string> {
    return this.#patterns.get(pattern) ?? [];
  }

  hasPattern(pattern: string): boolean {
    return this.#patterns.has(pattern);
  }
}
