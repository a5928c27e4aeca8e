/**
 * Keeps track of the replicas whose files are being removed from this broker. They are indexed by topic and partition,
 * so that look-ups stay fast when a topic with thousands of partitions is deleted.
 */
import type { HostedReplica } from './hosted-replica.ts';

export class DepartingReplicas {
  /** A partition has several entries if it was moved off this broker, moved back, and moved off again. */
  readonly #byTopicId = new Map<string, Map<number, HostedReplica[]>>();

  add(hosted: HostedReplica): void {
    const { topicId, partition } = hosted.key;
    const topic = this.#byTopicId.get(topicId) ?? new Map<number, HostedReplica[]>();
    this.#byTopicId.set(topicId, topic);
    topic.set(partition, [...(topic.get(partition) ?? []), hosted]);
  }

  delete(hosted: HostedReplica): void {
    const { topicId, partition } = hosted.key;
    const topic = this.#byTopicId.get(topicId);
    const left = topic?.get(partition)?.filter((it) => it !== hosted) ?? [];
    if (left.length > 0) topic!.set(partition, left);
    else topic?.delete(partition);
    if (topic?.size === 0) this.#byTopicId.delete(topicId);
  }

  /** The replica whose removal began first. */
  find(topicId: string, partition: number): HostedReplica | undefined {
    return this.#byTopicId.get(topicId)?.get(partition)?.[0];
  }

  hasAnyOf(topicId: string): boolean {
    return this.#byTopicId.has(topicId);
  }

  /** Replicas of this partition in all topics that had this name. */
  named(topic: string, partition: number): readonly HostedReplica[] {
    return [...this.#byTopicId.values()].flatMap(
      (it) => it.get(partition)?.filter(({ key }) => key.topic === topic) ?? [],
    );
  }

  all(): readonly HostedReplica[] {
    return [...this.#byTopicId.values()].flatMap((it) => [...it.values()].flat());
  }
}
