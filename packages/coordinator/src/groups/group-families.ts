/**
 * A group family manages all groups of one type in one partition of __consumer_offsets: either the consumer groups
 * (KIP-848) or the share groups (KIP-932). `FamilyFactory` creates the families for each partition, and holds the
 * objects that are shared across partitions.
 */
import type { Settled } from '../shards/append-queue.ts';
import { ConsumerGroupActors } from '../consumer-groups/consumer-group-actors.ts';
import { ConsumerGroups } from '../consumer-groups/consumer-groups.ts';
import type { ConsumerGroupServices } from '../consumer-groups/services.ts';
import type { TopicSource } from './topic-source.ts';
import type { GroupFamily } from './group-family.ts';
import type { CoordinatorHost } from './host.ts';
import type { CoordinatorRecord } from './records/records.ts';
import { ShareGroupActors } from '../share-groups/groups/share-group-actors.ts';
import { ShareGroups } from '../share-groups/groups/share-groups.ts';
import { loadPatternEngine } from '../consumer-groups/topic-patterns/load-engine.ts';
import {
  TopicPatterns,
  type PatternHost,
} from '../consumer-groups/topic-patterns/topic-patterns.ts';

/** What the groups need from their partition. */
export interface PartitionServices extends Pick<
  ConsumerGroupServices,
  'logger' | 'onlyClassicLeft' | 'onGone'
> {
  append(records: readonly CoordinatorRecord[], settled: Settled, concluded: Settled): void;
}

export interface GroupFamilies {
  readonly consumer: ConsumerGroups;
  /** Undefined if the host does not support share groups. */
  readonly share: ShareGroups | undefined;
  readonly all: readonly GroupFamily[];
}

export class FamilyFactory {
  readonly patterns: TopicPatterns;
  readonly #host: CoordinatorHost;
  readonly #topics: TopicSource;
  /** The same without the partitions of paused topics, which consumer groups do not get. */
  readonly #assignable: TopicSource;
  readonly #consumerActors: ConsumerGroupActors;
  readonly #shareActors: ShareGroupActors;

  constructor(host: CoordinatorHost, subscribers: Pick<PatternHost, 'isUsed' | 'onChanged'>) {
    this.#host = host;
    this.patterns = new TopicPatterns({
      ...subscribers,
      clock: host.clock,
      logger: host.logger,
      loadEngine: host.loadPatternEngine ?? loadPatternEngine,
      topicNames: () => host.topicNames(),
    });
    this.#consumerActors = new ConsumerGroupActors(host.clock);
    this.#shareActors = new ShareGroupActors(host.clock);
    this.#topics = {
      topic(name) {
        const topicId = host.topicId(name);
        return topicId && { topicId, partitionCount: host.partitionCount(name) };
      },
    };
    this.#assignable = {
      topic: (name) => {
        const found = this.#topics.topic(name);
        return found && host.isPaused?.(name) ? { ...found, partitionCount: 0 } : found;
      },
    };
  }

  create(partition: PartitionServices): GroupFamilies {
    const consumer = new ConsumerGroups({
      ...partition,
      clock: this.#host.clock,
      topics: this.#assignable,
      patterns: this.patterns,
      actors: this.#consumerActors,
      config: (groupId) => this.#host.config.consumerGroup(groupId),
    });
    const { clock, shareGroups } = this.#host;
    const share =
      shareGroups &&
      new ShareGroups({
        ...shareGroups,
        clock,
        logger: partition.logger,
        topics: this.#topics,
        actors: this.#shareActors,
        append: partition.append,
      });
    return { consumer, share, all: share === undefined ? [consumer] : [consumer, share] };
  }
}
