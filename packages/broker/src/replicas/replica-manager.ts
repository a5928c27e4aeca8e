/**
 * Manages the partition replicas of this broker. When the metadata assigns a partition to this broker, `ReplicaManager`
 * opens the log of the replica. When the assignment ends, the manager closes the log and deletes its files. The manager
 * also writes the checkpoints of recovery points, high watermarks and log start offsets.
 */
import type { PartitionLog } from '@odradek/log';
import type { Clock, Crc32c, Logger, Random, Volume } from '@odradek/ports';
import { ErrorCode, type LeaderEpoch, type NodeId, type Uuid } from '@odradek/protocol';
import {
  isNewerAssignment,
  offlineOf,
  type PartitionReplica,
  type ReplicaKey,
  type Truncation,
} from '@odradek/replication';
import type { LiveActor } from '../actors/live-actor.ts';
import type { ImageDelta, MetadataImage, PendingDeletion, TopicImage } from '../metadata/image.ts';
import { closeReplicas } from './close-replicas.ts';
import type { HostedReplica } from './hosted-replica.ts';
import { HostedReplicas } from './hosted-replicas.ts';
import { finishDeletions, reportStrays } from './leftovers.ts';
import { logInfoOf, type LogInfo } from './log-info.ts';
import { byFolder } from './partition-folders.ts';
import { ReplicaCheckpoints } from './replica-checkpoints.ts';
import { replicaMachineWithEffects, type MirrorFeed } from './replica-effects.ts';
import { ReplicaFiles, type LogToOpen } from './replica-files.ts';
import { ReplicaRemovals } from './replica-removals.ts';
import { settled, settledWithin } from './replica-waits.ts';
import { Shortages } from './shortages.ts';
import { startReplica, type ReplicaStartOptions } from './start-replica.ts';
import type { Settings } from '../config/settings.ts';
import type { Replication } from '../membership/replication.ts';

export interface ReplicaManagerOptions {
  readonly nodeId: NodeId;
  readonly volume: Volume;
  readonly clock: Clock;
  readonly random: Random;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly openLog: (log: LogToOpen) => Promise<PartitionLog>;
  /** Called when the role of a partition changes on this broker. The coordinators use it for their own topics. */
  readonly onRoleChange: (topic: string, partition: number, replica: PartitionReplica) => void;
  /** Called when the files of a pending deletion are removed. */
  readonly onDeleted: (deletion: PendingDeletion) => void;
  /** Replication to and from other brokers. A standalone broker has none. */
  readonly replication?: () => Replication | undefined;
  /**
   * Begins new leader epochs of these partitions. Only a standalone broker needs it: in a cluster the controller does
   * this.
   */
  readonly beginEpochs?: (replicas: readonly ReplicaKey[]) => Promise<unknown>;
}

export type { MirrorFeed };

export class ReplicaManager {
  readonly #options: ReplicaManagerOptions;
  readonly #starting: ReplicaStartOptions;
  /** Each replica has a state machine and a PartitionReplica. */
  readonly #hosted = new HostedReplicas();
  readonly #checkpoints: ReplicaCheckpoints;
  readonly #files: ReplicaFiles;
  readonly #removals: ReplicaRemovals;
  readonly #shortages: Shortages;
  /** The feeds of mirrors, each with a function that selects its topics. */
  readonly #mirrorFeeds = new Map<MirrorFeed, (topic: string) => boolean>();
  #isClosing = false;
  /**
   * Whether the broker has tried to open every replica of the image. Until then the checkpoints would be incomplete.
   */
  #isRecovered = false;

  constructor(options: ReplicaManagerOptions) {
    this.#options = options;
    const checkpoints = new ReplicaCheckpoints({ ...options, hosted: () => this.all() });
    const removals = new ReplicaRemovals({ ...options, checkpoints });
    const files = new ReplicaFiles({
      ...options,
      checkpoints,
      hasPredecessor: (hosted) => removals.predecessorsOf(hosted).length > 0,
      untilGone: (hosted) => removals.untilGone(hosted),
    });
    this.#checkpoints = checkpoints;
    this.#removals = removals;
    this.#files = files;
    this.#shortages = new Shortages({
      ...options,
      waitingReplicas: () => this.#waitingForResources(),
      reopen: (replicas) => this.#reopen(replicas),
    });
    const machine = replicaMachineWithEffects({
      ...options,
      hosted: this.#hosted,
      removals,
      files,
      checkpoints,
      shortages: this.#shortages,
      mirrorFeed: (topic) => this.#feedOf(topic),
    });
    this.#starting = {
      ...options,
      hosted: this.#hosted,
      files,
      checkpoints: this.#checkpoints,
      machine,
    };
  }

  checkpointRecoveryPoints(): Promise<void> {
    return this.#checkpoints.writeRecoveryPoints();
  }

  checkpointHighWatermarks(): Promise<void> {
    return this.#checkpoints.writeHighWatermarks();
  }

  checkpointLogStarts(): Promise<void> {
    return this.#checkpoints.writeLogStarts();
  }

  get(topic: string, partition: number): PartitionReplica | undefined {
    return this.#hosted.replica(topic, partition);
  }

  *all(): Iterable<{
    topic: string;
    partition: number;
    replica: PartitionReplica;
    log: PartitionLog | undefined;
  }> {
    for (const { key, replica } of this.#hosted.values()) {
      yield { topic: key.topic, partition: key.partition, replica, log: replica.log };
    }
  }

  get size(): number {
    return this.#hosted.size;
  }

  *actors(): Iterable<LiveActor> {
    for (const { key, actor } of this.#hosted.values())
      yield { name: `${key.topic}-${key.partition}`, actor };
  }

  offlineAmong(topic: string, partition: number, replicas: readonly NodeId[]): NodeId[] {
    const isOffline = this.get(topic, partition)?.role === 'offline';
    const assignment = this.#options.image.partition(topic, partition);
    return replicas.filter((it) => {
      if (it === this.#options.nodeId) return isOffline;
      if (assignment !== undefined && offlineOf(assignment).includes(it)) return true;
      const broker = this.#options.image.brokers.get(it);
      return broker === undefined || broker.fenced;
    });
  }

  /** The offline replicas, except damaged ones that the cluster repairs from other replicas. */
  *offline(): Iterable<ReplicaKey & { readonly reason: string }> {
    for (const { key, replica, actor } of this.#hosted.values()) {
      if (replica.role !== 'offline') continue;
      const { isDamaged, assignment, failure } = actor.getSnapshot().context;
      if (!isDamaged || assignment === null || assignment.replicas.length === 1)
        yield { ...key, reason: failure ?? 'unknown' };
    }
  }

  /** The state of a replica's log. Undefined while the log is not open, and when it failed without being damaged. */
  logInfo(topicId: Uuid, partition: number): LogInfo | undefined {
    const topic = this.#options.image.topicsById.get(topicId);
    const hosted = topic && this.#hosted.find({ topic: topic.name, topicId, partition });
    if (hosted === undefined) return undefined;
    const { isDamaged } = hosted.actor.getSnapshot().context;
    const { durability } = this.#options.volume.traits;
    return logInfoOf(hosted.replica, { ...hosted, isDamaged, durability });
  }

  /**
   * Reads the checkpoints, lists the folders, opens every replica that the image places on this broker, and waits for
   * all of them.
   *
   * The metadata also lists pending deletions: partitions whose files this broker still has to delete. If a folder
   * belongs neither to a replica nor to a pending deletion, the broker reports it as stray and keeps it.
   */
  async recover(): Promise<void> {
    const { volume, image } = this.#options;
    await this.#checkpoints.read();
    const filesByFolder = byFolder(await volume.list(''));
    const deletions = await finishDeletions(
      { ...this.#options, folders: this.#files.folders, checkpoints: this.#checkpoints },
      filesByFolder,
    );
    this.#files.filesByFolder = filesByFolder;
    for (const topic of image.topics.values()) this.#host(topic);
    reportStrays(
      filesByFolder,
      (topic, partition) => this.#hosted.at(topic, partition) !== undefined,
      this.#options.logger,
    );
    this.#files.filesByFolder = undefined;
    for (const hosted of [...this.#hosted.values()]) if (!hosted.isSettled) await settled(hosted);
    if (deletions.length > 0) await this.#checkpoints.rewrite();
    this.#isRecovered = true;
    for (const deletion of deletions) this.#options.onDeleted(deletion);
  }

  /** Applies the changes that the image received while the logs were being opened. */
  refresh(): void {
    const { image } = this.#options;
    for (const { topic, topicId } of [...this.#hosted.values()].map((it) => it.key)) {
      if (image.topics.get(topic)?.topicId !== topicId) this.#unhost(topic, topicId);
    }
    for (const topic of image.topics.values()) this.#host(topic);
  }

  /** Applies a committed change of the image. */
  apply(delta: ImageDelta): void {
    if (this.#isClosing) return;
    const { image, settings } = this.#options;
    for (const { name, topicId } of delta.deletedTopics) this.#unhost(name, topicId);
    for (const name of delta.topics) {
      const topic = image.topics.get(name);
      if (topic !== undefined) this.#host(topic);
    }
    const changed = delta.brokerConfigs.size > 0 ? image.topics.keys() : delta.topicConfigs;
    for (const name of changed) {
      const topic = image.topics.get(name);
      if (topic === undefined) continue;
      const config = settings.logConfig(name);
      const replicaSettings = settings.replicaSettings(name);
      topic.partitions.forEach((_, partition) => {
        const hosted = this.#hosted.at(name, partition);
        if (hosted === undefined) return;
        hosted.replica.settings = replicaSettings;
        hosted.replica.log?.updateConfig(config);
      });
    }
  }

  /** Reports that the log of a follower diverges from its leader's log. */
  diverged(key: ReplicaKey, leaderEpoch: LeaderEpoch, truncation: Truncation): void {
    this.#hosted.find(key)?.actor.send({ type: 'divergence.found', leaderEpoch, truncation });
  }

  /**
   * Adds a feed that copies records into the mirrors for which `feeds` is true. It is created after the start of the
   * broker. Until then the mirrors serve the records that they have. Returns a function that removes the feed.
   */
  feedMirrors(feed: MirrorFeed, feeds: (topic: string) => boolean): () => void {
    this.#mirrorFeeds.set(feed, feeds);
    for (const { key, replica, actor } of this.#hosted.values()) {
      const snapshot = actor.getSnapshot();
      const { assignment } = snapshot.context;
      if (!replica.isMirror || this.#feedOf(key.topic) !== feed) continue;
      if (assignment !== null && snapshot.matches({ follower: 'fetching' }))
        feed.startFetching(key, replica, assignment);
    }
    return () => void this.#mirrorFeeds.delete(feed);
  }

  #feedOf(topic: string): MirrorFeed | undefined {
    for (const [feed, feeds] of this.#mirrorFeeds) if (feeds(topic)) return feed;
    return undefined;
  }

  /** Waits until this broker's replicas of the topic have a role, at most `timeoutMs`. */
  async whenSettled(topic: string, timeoutMs: number): Promise<void> {
    const { image, clock } = this.#options;
    const partitions = image.topics.get(topic)?.partitions ?? [];
    const replicas = partitions.flatMap((_, partition) => this.#hosted.at(topic, partition) ?? []);
    await settledWithin(replicas, timeoutMs, clock);
  }

  /** Closes every log. See `closeReplicas`. */
  async close({ clean }: { clean: boolean }): Promise<{ isClean: boolean }> {
    this.#isClosing = true;
    this.#checkpoints.close();
    this.#shortages.stop();
    return await closeReplicas({
      hosted: this.#hosted,
      removals: this.#removals,
      checkpoints: this.#checkpoints,
      logger: this.#options.logger,
      mayBeClean: clean && this.#isRecovered,
      clean,
    });
  }

  #host(topic: TopicImage): void {
    topic.partitions.forEach((assignment, partition) => {
      const known = this.#hosted.at(topic.name, partition);
      if (!assignment.replicas.includes(this.#options.nodeId)) {
        // A completed reassignment removed this broker from the replicas. The remaining ones have all records.
        if (known?.key.topicId === topic.topicId) this.#dismiss(known);
        return;
      }
      if (known !== undefined) {
        // A change of one partition arrives with its whole topic, and an event for each partition would be costly.
        if (!isNewerAssignment(known.actor.getSnapshot().context.assignment, assignment)) return;
        const isPromoted = known.replica.isMirror && topic.mirrorOf === undefined;
        known.actor.send({ type: 'leadership.assigned', assignment, isPromoted });
      } else if (!this.#isClosing) startReplica(this.#starting, topic, partition, assignment);
    });
  }

  /** Replicas that are offline because the disk was full or too many files were open. */
  #waitingForResources(): readonly ReplicaKey[] {
    return [...this.#hosted.values()]
      .filter(({ actor }) => {
        const state = actor.getSnapshot();
        return state.matches('offline') && state.context.shortSince !== null;
      })
      .map(({ key }) => key);
  }

  async #reopen(replicas: readonly ReplicaKey[]): Promise<void> {
    await this.#options.beginEpochs?.(replicas);
    for (const key of replicas) this.#hosted.find(key)?.actor.send({ type: 'space.freed' });
  }

  /** Removes a replica after a reassignment. */
  #dismiss(hosted: HostedReplica): void {
    const { topic, partition } = hosted.key;
    this.#hosted.remove(hosted);
    this.#removals.add(hosted);
    hosted.replica.retire(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    // If this is a partition of the offsets topic, its groups now have another coordinator.
    this.#options.onRoleChange(topic, partition, hosted.replica);
    this.#removals.begin(hosted);
  }

  /** Removes the replicas of a deleted topic. */
  #unhost(topic: string, topicId: string): void {
    for (const hosted of this.#hosted.removeTopic(topic, topicId)) {
      this.#removals.add(hosted);
      hosted.replica.retire(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      this.#removals.begin(hosted);
    }
  }
}
