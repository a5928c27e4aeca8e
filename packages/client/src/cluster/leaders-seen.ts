/**
 * The client's cache of partition leaders. It is updated from Metadata responses, and from responses in which a former
 * leader names its successor (KIP-951). An update is ignored if its leader epoch is older than the latest one known for
 * the partition (KIP-320).
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol/basics';
import type { MetadataResponse } from '@odradek/protocol';

/** A topic as Metadata describes it. `errorCode` is 0 if the topic exists and this client may see it. */
export type TopicMetadata = MetadataResponse['topics'][number];
/** A partition as Metadata describes it, with the node ids of its leader, its replicas and its in-sync replicas. */
export type PartitionMetadata = TopicMetadata['partitions'][number];

/** The broker that leads a partition. */
export interface PartitionLeader {
  /** -1 while the partition has no leader. */
  readonly nodeId: number;
  /** The leader epoch; -1 from brokers that do not report it. */
  readonly epoch: number;
  /** A topic that was deleted and created again has another id. Undefined from brokers that do not report ids. */
  readonly topicId: string | undefined;
}

interface SeenTopic {
  readonly topicId: string;
  /** The latest epoch of each partition. */
  readonly epochs: Map<number, number>;
  /** Since when every response has reported an older epoch. Undefined if the last response did not. */
  sinceMs?: number | undefined;
}

export class LeadersSeen {
  readonly #patienceMs: number;
  readonly #topics = new Map<string, SeenTopic>();
  readonly #leaders = new Map<string, Map<number, PartitionLeader>>();
  /**
   * Topics that this client has created, or that existed when it tried to. Each has the time until which other brokers
   * may not know it yet. Each broker learns of a new topic from the controller at its own time.
   */
  readonly createdTopics = new Map<string, number>();

  constructor(patienceMs: number) {
    this.#patienceMs = patienceMs;
  }

  get(topic: string, partition: number): PartitionLeader | undefined {
    return this.#leaders.get(topic)?.get(partition);
  }

  /**
   * Takes over what Metadata reports. Returns the topic, or a copy without leaders for those partitions whose reported
   * epoch is older than the latest.
   */
  update(reported: TopicMetadata, nowMs: number): TopicMetadata {
    const topic = this.#checked(reported, nowMs);
    const { name, partitions, topicId: id } = topic;
    if (partitions.length === 0) return topic;
    const topicId = id === ZERO_UUID ? undefined : id;
    const leaders = new Map<number, PartitionLeader>();
    for (const { partitionIndex, leaderId: nodeId, leaderEpoch: epoch } of partitions) {
      const known = this.get(name!, partitionIndex);
      // The broker that answered may not know yet of the leader that another broker reported.
      const isBehind = known && known.topicId === topicId && known.epoch > epoch;
      leaders.set(partitionIndex, isBehind ? known : { nodeId, epoch, topicId });
    }
    this.#leaders.set(name!, leaders);
    return topic;
  }

  /** Takes over a leader from another response, if its epoch is newer. Returns whether it did. */
  learn(topic: string, partition: number, nodeId: number, epoch: number): boolean {
    const leaders = this.#leaders.get(topic);
    const known = leaders?.get(partition);
    if (leaders === undefined || nodeId < 0 || epoch <= (known?.epoch ?? -1)) return false;
    leaders.set(partition, { nodeId, epoch, topicId: known?.topicId });
    return true;
  }

  /** Forgets the leaders of a topic, but not their epochs. */
  forget(topic: string): void {
    this.#leaders.delete(topic);
  }

  /**
   * Removes leaders with older epochs than the latest known ones. A broker that is cut off from its cluster still
   * reports an old leader, perhaps itself. The log of an old leader may end before the position of a consumer. If the
   * consumer fetched from this leader, the consumer would reset its position.
   *
   * If all brokers report older epochs for longer than `patienceMs`, the client accepts these epochs. The cluster was
   * then probably restored from a backup, and has lost the newer epochs.
   */
  #checked(topic: TopicMetadata, nowMs: number): TopicMetadata {
    const seen = this.#of(topic);
    const { epochs } = seen;
    const isOld = ({ partitionIndex, leaderEpoch }: PartitionMetadata): boolean =>
      leaderEpoch >= 0 && leaderEpoch < (epochs.get(partitionIndex) ?? -1);
    const isBehind = topic.topicId !== ZERO_UUID && topic.partitions.some(isOld);
    seen.sinceMs = isBehind ? (seen.sinceMs ?? nowMs) : undefined;
    if (seen.sinceMs !== undefined && nowMs - seen.sinceMs < this.#patienceMs)
      return {
        ...topic,
        partitions: topic.partitions.map((each) =>
          isOld(each) ? { ...each, leaderId: -1, errorCode: ErrorCode.LEADER_NOT_AVAILABLE } : each,
        ),
      };
    if (isBehind) this.forget(topic.name!);
    for (const { partitionIndex, leaderEpoch } of topic.partitions)
      epochs.set(partitionIndex, leaderEpoch);
    return topic;
  }

  /** A topic with another id is a new one of the same name: its epochs start again. */
  #of({ name, topicId }: TopicMetadata): SeenTopic {
    const known = this.#topics.get(name ?? '');
    if (known?.topicId === topicId) return known;
    const seen: SeenTopic = { topicId, epochs: new Map() };
    this.#topics.set(name ?? '', seen);
    return seen;
  }
}
