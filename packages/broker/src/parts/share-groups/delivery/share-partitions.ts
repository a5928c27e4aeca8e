/**
 * Manages the share partitions of this broker. A share partition is the state of one share group for one topic
 * partition: it tracks which records the group has processed. This state is kept by the broker that leads the topic
 * partition.
 */
import {
  SharePartition,
  SharePartitionActors,
  type DeadLetters,
  type DeliverySettings,
  type SharePersister,
} from '@odradek/coordinator/share-groups';
import type { Clock, Logger } from '@odradek/ports';
import { ErrorCode, type Uuid } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import type { LiveActor } from '../../../actors/live-actor.ts';
import { parseOffsetReset, type GroupSettings } from '../../../config/index.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { ReplicaManager } from '../../../replicas/replica-manager.ts';
import type { Settings } from '../../../config/settings.ts';
import { RecentReads } from './recent-reads.ts';
import { ServedPartition } from './served-partition.ts';

export interface SharePartitionsOptions {
  readonly image: MetadataImage;
  readonly replicas: Pick<ReplicaManager, 'get'>;
  readonly persister: SharePersister;
  readonly deadLettersOf: (groupId: string, source: PartitionReplica) => DeadLetters;
  readonly settings: Pick<Settings, 'group'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A partition as requests name it. */
export interface PartitionId {
  readonly topicId: Uuid;
  readonly partition: number;
}

export const partitionKey = ({ topicId, partition }: PartitionId): string =>
  `${topicId}:${partition}`;

/**
 * The group's first fetch creates a share partition. The share partition ends when another broker becomes the leader,
 * or when no member of the group has a share session with this broker any more.
 */
export class SharePartitions {
  readonly #options: SharePartitionsOptions;
  readonly #actors: SharePartitionActors;
  readonly #recentReads = new RecentReads();
  readonly #byGroup = new Map<string, Map<string, ServedPartition>>();

  constructor(options: SharePartitionsOptions) {
    this.#options = options;
    this.#actors = new SharePartitionActors(options.clock);
  }

  *actors(): Iterable<LiveActor> {
    for (const [groupId, served] of this.#byGroup) {
      for (const { share, replica } of served.values())
        yield { name: `${groupId}:${replica.topic}-${replica.partition}`, actor: share.actor };
    }
  }

  find(groupId: string, id: PartitionId): ServedPartition | undefined {
    return this.#byGroup.get(groupId)?.get(partitionKey(id));
  }

  /** Returns an error code if this broker does not lead the partition. */
  open(groupId: string, id: PartitionId): ServedPartition | ErrorCode {
    const known = this.find(groupId, id);
    known?.attend();
    if (known?.hasEnded === false) return known;
    const replica = this.leaderOf(id);
    return typeof replica === 'number' ? replica : this.#create(groupId, id, replica);
  }

  topicName({ topicId }: PartitionId): string | undefined {
    return this.#options.image.topicsById.get(topicId)?.name;
  }

  /** The replica on this broker, if it leads the partition. */
  leaderOf({ topicId, partition }: PartitionId): PartitionReplica | ErrorCode {
    const { image, replicas } = this.#options;
    const topic = image.topicsById.get(topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    if (topic.partitions[partition] === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const replica = replicas.get(topic.name, partition);
    const error = replica?.leaderError(-1) ?? ErrorCode.NOT_LEADER_OR_FOLLOWER;
    return replica === undefined || error !== ErrorCode.NONE ? error : replica;
  }

  /** The group has no members on this broker any more. Its offsets may be changed now. */
  close(groupId: string): void {
    for (const served of [...(this.#byGroup.get(groupId)?.values() ?? [])]) served.desert();
  }

  closeAll(): void {
    for (const ofGroup of [...this.#byGroup.values()])
      for (const served of [...ofGroup.values()]) served.end(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }

  #create(groupId: string, id: PartitionId, replica: PartitionReplica): ServedPartition {
    const { clock, persister, deadLettersOf, settings, logger } = this.#options;
    const key = partitionKey(id);
    const { topicId, partition } = id;
    const served = new ServedPartition({
      replica,
      clock,
      recentReads: this.#recentReads,
      createShare: (onChanged) =>
        new SharePartition({
          key: { groupId, topicId, partition },
          leaderEpoch: replica.assignment!.leaderEpoch,
          clock,
          persister,
          deadLetters: deadLettersOf(groupId, replica),
          actors: this.#actors,
          settings: () => deliverySettings(settings.group(groupId)),
          log: () => replica.log!,
          initialOffset: () => this.#initialOffset(groupId, replica),
          onChanged,
        }),
      onEnded: () => {
        const { errorCode } = served;
        logger.debug('a share partition has ended', { groupId, key, errorCode });
        this.#forget(groupId, key, served);
      },
    });
    let ofGroup = this.#byGroup.get(groupId);
    if (ofGroup === undefined) this.#byGroup.set(groupId, (ofGroup = new Map()));
    ofGroup.set(key, served);
    return served;
  }

  #forget(groupId: string, key: string, served: ServedPartition): void {
    const ofGroup = this.#byGroup.get(groupId);
    if (ofGroup?.get(key) !== served) return;
    ofGroup.delete(key);
    if (ofGroup.size === 0) this.#byGroup.delete(groupId);
  }

  /** Where a new group begins: share.auto.offset.reset. */
  async #initialOffset(groupId: string, { log }: PartitionReplica): Promise<number> {
    const { settings, clock } = this.#options;
    const reset = parseOffsetReset(settings.group(groupId)['share.auto.offset.reset']);
    const { highWatermark, logStartOffset } = log!;
    if (reset?.type === 'earliest') return logStartOffset;
    if (reset?.type !== 'by_duration') return highWatermark;
    const sinceMs = clock.wallTimeMs() - reset.durationMs;
    return (await log!.offsetForTimestamp(sinceMs, highWatermark))?.offset ?? highWatermark;
  }
}

const cachedSettings = new WeakMap<GroupSettings, DeliverySettings>();

const deliverySettings = (group: GroupSettings): DeliverySettings => {
  let settings = cachedSettings.get(group);
  if (settings === undefined) {
    settings = {
      lockDurationMs: group['share.record.lock.duration.ms'],
      deliveriesMax: group['share.delivery.count.limit'],
      undecidedMax: group['share.partition.max.record.locks'],
      isRenewEnabled: group['share.renew.acknowledge.enable'],
    };
    cachedSettings.set(group, settings);
  }
  return settings;
};
