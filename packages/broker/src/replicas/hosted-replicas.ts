/** The replicas that this broker currently hosts, indexed by topic and partition. */
import type { PartitionReplica, ReplicaKey } from '@odradek/replication';
import type { HostedReplica } from './hosted-replica.ts';
import { idOf } from './replica-checkpoints.ts';

export class HostedReplicas {
  readonly #byId = new Map<string, HostedReplica>();
  /** By topic and partition index, because each produce and fetch looks up its partitions here. */
  readonly #byTopic = new Map<string, (PartitionReplica | undefined)[]>();

  get size(): number {
    return this.#byId.size;
  }

  values(): Iterable<HostedReplica> {
    return this.#byId.values();
  }

  replica(topic: string, partition: number): PartitionReplica | undefined {
    return this.#byTopic.get(topic)?.[partition];
  }

  /** The replica of the partition, whichever topic id it has. */
  at(topic: string, partition: number): HostedReplica | undefined {
    return this.#byId.get(idOf(topic, partition));
  }

  /** The replica with this topic id. */
  find({ topic, topicId, partition }: ReplicaKey): HostedReplica | undefined {
    const hosted = this.at(topic, partition);
    return hosted?.key.topicId === topicId ? hosted : undefined;
  }

  add(hosted: HostedReplica): void {
    const { topic, partition } = hosted.key;
    this.#byId.set(idOf(topic, partition), hosted);
    const replicas = this.#byTopic.get(topic) ?? [];
    replicas[partition] = hosted.replica;
    this.#byTopic.set(topic, replicas);
  }

  remove({ key: { topic, partition } }: HostedReplica): void {
    this.#byId.delete(idOf(topic, partition));
    this.#byTopic.get(topic)?.splice(partition, 1, undefined);
  }

  /** Removes the replicas of a deleted topic. Each of them is removed only when the caller's iteration reaches it. */
  *removeTopic(topic: string, topicId: string): Iterable<HostedReplica> {
    for (const partition of this.#byTopic.get(topic)?.keys() ?? []) {
      const hosted = this.at(topic, partition);
      if (hosted?.key.topicId !== topicId) continue;
      this.#byId.delete(idOf(topic, partition));
      this.#byTopic.delete(topic);
      yield hosted;
    }
  }
}
