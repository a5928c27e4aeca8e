/**
 * Copies records from another cluster (the source) to topics of this cluster (the mirrors), using the same fetcher
 * class that followers use for replication. Batches are appended unchanged, with the offsets and leader epochs of the
 * source.
 */
import type { Clock, Logger } from '@odradek/ports';
import { nodeId, offset, type LeaderEpoch } from '@odradek/protocol';
import {
  LeaderFetcher,
  type FetcherConfig,
  type PartitionAssignment,
  type PartitionReplica,
  type ReplicaKey,
  type Truncation,
} from '@odradek/replication';
import type { NewEpoch } from '../controller/controller.ts';
import type { MirrorFeed, ReplicaManager } from '../replica-manager.ts';
import type { MirrorSource, SourceCluster, SourceTopic } from './mirror-source.ts';
import { windowOf, type TopicSelection } from './selection.ts';
import { linkToSource } from './source-link.ts';
import { SourceMetadata, logIdOf } from './source-metadata.ts';

/**
 * The replica id of clients. A mirror's fetcher identifies itself as a client, not as a replica, so it receives only
 * records below the source's high watermark.
 */
const CLIENT = nodeId(-1);
/**
 * The limits of one fetch request. A fetcher sends one request at a time to its source broker, and pauses while a log
 * has many unwritten records.
 */
const FETCHING: FetcherConfig = {
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 4 * 1024 * 1024,
  partitionMaxBytes: 2 * 1024 * 1024,
  backoffMs: 1_000,
};

export interface FeedingOptions {
  readonly source: MirrorSource;
  readonly replicas: Pick<ReplicaManager, 'diverged'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly selection: () => TopicSelection;
  readonly beginEpochs: (epochs: readonly NewEpoch[]) => Promise<void>;
  /** Called when the metadata of the source may be outdated. */
  readonly onOutdated: (error?: unknown) => void;
  readonly onTruncated: (truncated: TruncatedMirror) => void;
  readonly onProgress: () => void;
}

/** A mirror that loses records, because its log differs from the source log. */
export interface TruncatedMirror {
  readonly topic: string;
  readonly partition: number;
  readonly truncation: Truncation;
  /** The end before the truncation. */
  readonly logEndOffset: number;
}

interface MirrorPartition {
  readonly key: ReplicaKey;
  readonly replica: PartitionReplica;
  readonly assignment: PartitionAssignment;
  /** Undefined while the partition is not fetched. */
  fetching: { readonly fetcher: LeaderFetcher; readonly keyAtSource: ReplicaKey } | undefined;
}

/** A truncation that waits for a new leader epoch. */
interface PendingTruncation {
  readonly key: ReplicaKey;
  readonly foundInEpoch: LeaderEpoch;
  readonly truncation: Truncation;
}

export class Feeding implements MirrorFeed {
  readonly #options: FeedingOptions;
  readonly #metadata = new SourceMetadata();
  /** By topic and partition. */
  readonly #partitions = new Map<string, MirrorPartition>();
  /** By the id of the leader at the source. */
  readonly #fetchers = new Map<number, LeaderFetcher>();
  /** By log id. */
  readonly #truncations = new Map<string, PendingTruncation>();
  /** For mirrors with a time window, by log id: whether the offset of the first record in the window is known. */
  readonly #windowStarts = new Map<string, 'requested' | 'known'>();
  #isOn = false;

  constructor(options: FeedingOptions) {
    this.#options = options;
  }

  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void {
    if (this.#partitions.has(idOf(key))) return;
    const partition = { key, replica, assignment, fetching: undefined };
    // A client may request the latest offset before the first fetch response.
    const highWatermark = this.#metadata.highWatermarkOf(key);
    if (highWatermark !== undefined) replica.sourceEnd.update(highWatermark);
    this.#partitions.set(idOf(key), partition);
    // The state machine of the replica calls this method during a transition and cannot process events yet.
    void Promise.resolve().then(() => this.#fetch(partition));
  }

  /**
   * Whether the replicas of a topic report to this feed. A topic that is no longer selected still does while one of its
   * truncations is pending, because its reads are held until then.
   */
  feeds(topic: string): boolean {
    return (
      this.#options.selection().isWanted(topic) ||
      [...this.#truncations.values()].some(({ key }) => key.topic === topic)
    );
  }

  /** Stops fetching the topics that are no longer selected. */
  release(): void {
    for (const { key } of [...this.#partitions.values()])
      if (!this.feeds(key.topic)) this.stopFetching(key);
  }

  stopFetching(key: ReplicaKey): void {
    const partition = this.#partitions.get(idOf(key));
    if (partition === undefined) return;
    this.#partitions.delete(idOf(key));
    this.#stopFetching(partition);
  }

  /**
   * Stores the metadata of the source. If the source has a higher leader epoch than a mirror, the mirror first needs a
   * new leader epoch in this cluster, and copying pauses. Returns these leader epochs.
   */
  update(cluster: SourceCluster): readonly NewEpoch[] {
    this.#metadata.update(cluster);
    const epochs: NewEpoch[] = [];
    for (const { key, assignment } of this.#partitions.values()) {
      const { topic, partition } = key;
      const leaderEpoch = this.#metadata.leaderEpochOf(topic, partition);
      if (assignment.leaderEpoch < leaderEpoch)
        epochs.push({ topic, partition, atLeast: leaderEpoch });
    }
    return epochs;
  }

  /**
   * Loads the high watermarks of a topic before its mirror is created. A client that starts at the latest offset must
   * not receive old records that are copied later.
   */
  async loadHighWatermarks({ name, topicId, partitions }: SourceTopic): Promise<void> {
    const { source } = this.#options;
    await Promise.all(
      partitions.map(async (_, partition) =>
        this.#metadata.setHighWatermark(
          { topicId, partition },
          await source.offsetAt(name, partition, 'latest'),
        ),
      ),
    );
  }

  /** Fetches each partition from its current leader. */
  start(): void {
    this.#isOn = true;
    for (const partition of [...this.#partitions.values()])
      if (!this.#isFetchedFromLeader(partition)) this.#fetch(partition);
  }

  stop(): void {
    this.#isOn = false;
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
    this.#fetchers.clear();
    for (const partition of this.#partitions.values()) partition.fetching = undefined;
  }

  /**
   * The number of offsets that are committed at the source and not readable here; undefined while a high watermark of
   * the source is unknown.
   */
  lagOf(topic: string): number | undefined {
    let lag: number | undefined;
    for (const { key, replica } of this.#partitions.values()) {
      if (key.topic !== topic) continue;
      const end = this.#metadata.highWatermarkOf(key);
      if (end === undefined) return undefined;
      lag = (lag ?? 0) + Math.max(0, end - (replica.log?.highWatermark ?? 0));
    }
    return lag;
  }

  /** Leader epochs that truncations still wait for. */
  get pendingEpochs(): readonly NewEpoch[] {
    return [...this.#truncations.values()].flatMap(({ key, foundInEpoch }) => {
      const partition = this.#partitions.get(idOf(key));
      const isPending =
        partition?.key.topicId === key.topicId && partition.assignment.leaderEpoch <= foundInEpoch;
      return isPending
        ? [{ topic: key.topic, partition: key.partition, atLeast: foundInEpoch }]
        : [];
    });
  }

  #fetch(partition: MirrorPartition): void {
    const { key, replica, assignment } = partition;
    if (this.#partitions.get(idOf(key)) !== partition) return;
    const pending = this.#truncations.get(logIdOf(key));
    if (pending !== undefined) {
      if (assignment.leaderEpoch <= pending.foundInEpoch) return;
      this.#truncations.delete(logIdOf(key));
      this.#options.replicas.diverged(key, assignment.leaderEpoch, pending.truncation);
      this.release();
      return;
    }
    this.#stopFetching(partition);
    const selection = this.#options.selection();
    if (!selection.isWanted(key.topic)) return;
    const source = this.#metadata.partition(key.topic, key.partition);
    if (!this.#isOn || source === undefined || source.leader < 0) return;
    // The controller is about to start a new leader epoch.
    if (assignment.leaderEpoch < source.leaderEpoch) return;
    const windowMs = windowOf(selection, key.topic);
    if (windowMs !== undefined && replica.log?.logEndOffset === 0) {
      const start = this.#windowStarts.get(logIdOf(key));
      if (start === undefined) void this.#findWindowStart(key, windowMs);
      if (start !== 'known') return;
    }
    const fetching = {
      fetcher: this.#fetcherOf(source.leader),
      keyAtSource: this.#metadata.keyAtSource(key),
    };
    partition.fetching = fetching;
    fetching.fetcher.add(fetching.keyAtSource, replica, assignment.leaderEpoch);
  }

  #isFetchedFromLeader({ fetching, key }: MirrorPartition): boolean {
    return (
      fetching?.fetcher.leader === this.#metadata.partition(key.topic, key.partition)?.leader &&
      fetching?.keyAtSource.topicId === this.#metadata.keyAtSource(key).topicId
    );
  }

  #stopFetching(partition: MirrorPartition): void {
    const { fetching } = partition;
    if (fetching === undefined) return;
    partition.fetching = undefined;
    const { fetcher, keyAtSource } = fetching;
    fetcher.remove(keyAtSource);
    if (fetcher.size > 0) return;
    fetcher.stop();
    this.#fetchers.delete(fetcher.leader);
  }

  /** Moves the start of an empty log to the first record of the window. */
  async #findWindowStart(key: ReplicaKey, windowMs: number): Promise<void> {
    const { source, clock, replicas, onOutdated } = this.#options;
    this.#windowStarts.set(logIdOf(key), 'requested');
    try {
      const sinceMs = Math.max(0, clock.wallTimeMs() - windowMs);
      const startOffset = offset(await source.offsetAt(key.topic, key.partition, sinceMs));
      this.#windowStarts.set(logIdOf(key), 'known');
      const partition = this.#partitions.get(idOf(key));
      if (partition?.key.topicId !== key.topicId) return;
      if (startOffset === 0) this.#fetch(partition);
      else replicas.diverged(key, partition.assignment.leaderEpoch, { kind: 'reset', startOffset });
    } catch (error) {
      this.#windowStarts.delete(logIdOf(key));
      onOutdated(error);
    }
  }

  #fetcherOf(leader: number): LeaderFetcher {
    const existing = this.#fetchers.get(leader);
    if (existing !== undefined) return existing;
    const { clock, logger } = this.#options;
    const fetcher = new LeaderFetcher({
      nodeId: CLIENT,
      leader: nodeId(leader),
      brokerEpoch: () => -1,
      link: linkToSource(leader, { ...this.#options, metadata: this.#metadata }),
      clock,
      logger,
      config: () => FETCHING,
      onDiverged: (key, epoch, truncation) => this.#diverged(key, epoch, truncation),
    });
    this.#fetchers.set(leader, fetcher);
    return fetcher;
  }

  /**
   * Prepares a truncation of the mirror. The mirror first needs a new leader epoch in this cluster, so copying pauses.
   * The new epoch makes clients check whether the records they have read still exist (KIP-320).
   */
  #diverged(key: ReplicaKey, epoch: LeaderEpoch, truncation: Truncation): void {
    const diverged = this.#partitions.get(idOf(key));
    const log = diverged?.replica.log;
    if (diverged?.assignment.leaderEpoch !== epoch || log === undefined) return;
    const { replicas, beginEpochs, onTruncated, onOutdated } = this.#options;
    const { topic, partition } = key;
    if (log.logStartOffset === log.logEndOffset) {
      // No client has read records of an empty log, so no new leader epoch is needed.
      replicas.diverged(diverged.key, epoch, truncation);
      return;
    }
    this.#stopFetching(diverged);
    this.#truncations.set(logIdOf(diverged.key), {
      key: diverged.key,
      foundInEpoch: epoch,
      truncation,
    });
    diverged.replica.holdReads();
    onTruncated({ topic, partition, truncation, logEndOffset: log.logEndOffset });
    // If the new epoch cannot start now, the next check of the source starts it.
    beginEpochs([{ topic, partition, atLeast: epoch }]).catch(onOutdated);
  }
}

const idOf = ({ topic, partition }: ReplicaKey): string => `${topic}-${partition}`;
