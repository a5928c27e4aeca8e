/**
 * Copies records from another cluster (the source) to topics of this cluster (the mirrors), using the same fetcher
 * class that followers use for replication. Batches are appended unchanged, with the offsets and leader epochs of the
 * source.
 */
import { BrokenInvariantError } from '@odradek/log';
import { nodeId, offset, type LeaderEpoch } from '@odradek/protocol';
import {
  LeaderFetcher,
  type FetcherConfig,
  type MirrorCleaning,
  type PartitionAssignment,
  type PartitionReplica,
  type ReplicaKey,
  type Truncation,
} from '@odradek/replication';
import type { NewEpoch } from '../controller/controller.ts';
import type { MirrorFeed } from '../replicas/replica-manager.ts';
import type { BrokerServices } from '../services.ts';
import { Admission, type Copy } from './admission.ts';
import { FetchSize } from './fetch-size.ts';
import { requestFault, truncationFault } from './invariants.ts';
import type { MirrorSource, SourceCluster, SourceTopic } from './mirror-source.ts';
import { Restarts } from './restarts.ts';
import { windowOf, type TopicSelection } from './selection.ts';
import type { RestartCause } from './snapshot.ts';
import { SourceLink } from './source-link.ts';
import { SourceMetadata, logIdOf } from './source-metadata.ts';
import type { SourceTime } from './source-time.ts';
import { ageLimitOf } from './verification.ts';

/**
 * The replica id of clients. A mirror's fetcher identifies itself as a client, not as a replica, so it receives only
 * records below the source's high watermark.
 */
const CLIENT = nodeId(-1);
/**
 * The limits of one fetch request. A fetcher sends one request at a time to its source broker, and pauses while a log
 * has many unwritten records. On a slow link it requests less (fetch-size.ts).
 */
const FETCHING: FetcherConfig = {
  maxWaitMs: 500,
  minBytes: 1,
  maxBytes: 4 * 1024 * 1024,
  partitionMaxBytes: 2 * 1024 * 1024,
  backoffMs: 1_000,
};

export interface FeedingOptions {
  readonly services: BrokerServices;
  readonly source: MirrorSource;
  readonly time: SourceTime;
  /** See `MirrorOptions.copiesProducerSettings`. */
  readonly isStandby: boolean;
  readonly selection: () => TopicSelection;
  readonly beginEpochs: (epochs: readonly NewEpoch[]) => Promise<void>;
  /** Called when the source must be checked: its metadata may be outdated, or a mirror must start again. */
  readonly onOutdated: () => void;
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
  fetching: Copy | undefined;
}

/** The fetcher for one leader of the source. */
interface Leader {
  readonly fetcher: LeaderFetcher;
  readonly copies: Set<Copy>;
}

export interface FetchFailure {
  readonly error: unknown;
  /** The wall time of the first failure in a row. */
  readonly sinceMs: number;
}

/** A truncation that waits for a new leader epoch. */
interface PendingTruncation {
  readonly key: ReplicaKey;
  readonly foundInEpoch: LeaderEpoch;
  readonly truncation: Truncation;
}

export class Feeding implements MirrorFeed {
  readonly restarts: Restarts;
  /** The topics for which a rule was broken (invariants.ts), and the messages. They are not copied or changed any more. */
  readonly broken = new Map<string, string>();
  readonly #options: FeedingOptions;
  readonly #metadata = new SourceMetadata();
  /** By topic and partition. */
  readonly #partitions = new Map<string, MirrorPartition>();
  /** By the id of the leader at the source. */
  readonly #leaders = new Map<number, Leader>();
  /** The leaders whose last fetch has failed. */
  readonly #failures = new Map<number, FetchFailure>();
  readonly #size = new FetchSize();
  readonly #admission: Admission;
  readonly #cleaning: MirrorCleaning;
  /** By log id. */
  readonly #truncations = new Map<string, PendingTruncation>();
  /** For mirrors with a time window, by log id: whether the offset of the first record in the window is known. */
  readonly #windowStarts = new Map<string, 'requested' | 'known'>();
  #isOn = false;

  constructor(options: FeedingOptions) {
    const { services, time, isStandby } = options;
    this.#options = options;
    this.restarts = new Restarts(services.clock);
    this.#admission = new Admission({
      ...options,
      metadata: this.#metadata,
      responseBytes: () => this.#size.bytes,
      copyOf: (key) => this.#find(key)?.fetching,
      onTruncation: (key, truncation) =>
        this.#diverged(key, this.#find(key)!.assignment.leaderEpoch, truncation),
      onRestart: (key, cause) => this.restart(key, cause),
    });
    this.#cleaning = {
      nowMs: () => (isStandby ? services.clock.wallTimeMs() : time.nowMs),
      keepsTombstones: !isStandby,
    };
  }

  /** Topics whose records the source refuses, and the reasons. */
  get denied(): ReadonlyMap<string, string> {
    return this.#admission.denied;
  }

  /** Undefined if the last fetch from each leader has succeeded. */
  get failure(): FetchFailure | undefined {
    return [...this.#failures].find(([leader]) => !this.#isOn || this.#leaders.has(leader))?.[1];
  }

  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void {
    if (this.#partitions.has(idOf(key))) return;
    const partition = { key, replica, assignment, fetching: undefined };
    // A client may request the latest offset before the first fetch response.
    const highWatermark = this.#metadata.highWatermarkOf(key);
    if (highWatermark !== undefined) replica.sourceEnd.update(highWatermark);
    replica.cleaning = { ...this.#cleaning, onBloated: () => this.#bloated(key) };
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
    const { topics } = this.#options.services.image;
    this.#metadata.update(cluster);
    this.#admission.completeness.prune();
    this.restarts.prune((topic) => !topics.has(topic) || this.lagOf(topic) === 0);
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
        this.#metadata.setOffsets(
          { topicId, partition },
          { highWatermark: await source.offsetAt(name, partition, 'latest') },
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

  /** Sends no more requests. A response that is on its way is still appended. */
  pause(): void {
    this.#isOn = false;
  }

  stop(): void {
    this.#isOn = false;
    for (const partition of this.#partitions.values()) this.#stopFetching(partition);
  }

  /** Verifies the partitions of a topic again, because its settings have changed. */
  verifyAgain(topic: string): void {
    for (const { key, fetching } of this.#partitions.values())
      if (key.topic === topic && fetching !== undefined) fetching.verifiedIn = undefined;
  }

  /** Stops copying a mirror until it is deleted and created again. Clients can read it meanwhile. */
  restart({ topic, topicId, partition }: ReplicaKey, kind: RestartCause): void {
    if (this.restarts.has(topic, topicId)) return;
    const heldUpTo = this.#options.services.replicas.get(topic, partition)?.log?.logEndOffset ?? 0;
    this.restarts.add(topicId, { kind, topic, partition, heldUpTo, goesOnAt: 0 });
    for (const each of this.#partitions.values())
      if (each.key.topicId === topicId) this.#stopFetching(each);
    this.#options.onOutdated();
  }

  /** Stops copying a topic for good, because a rule was broken. Clients can still read it. */
  violate(topic: string, rule: string): BrokenInvariantError {
    const error = new BrokenInvariantError(rule);
    this.broken.set(topic, error.message);
    this.#options.services.logger.error('a mirror has stopped', { topic, error });
    for (const each of this.#partitions.values())
      if (each.key.topic === topic) this.#stopFetching(each);
    this.#options.onProgress();
    return error;
  }

  /**
   * The number of offsets that are committed at the source and not readable here. Undefined until all partitions are
   * verified, and in place of 0 while a deletion may have been missed.
   */
  lagOf(topic: string): number | undefined {
    const { partitions = [] } = this.#options.services.image.topics.get(topic) ?? {};
    let lag = 0;
    let isInDoubt = false;
    for (const partition of partitions.keys()) {
      const copy = this.#partitions.get(idOf({ topic, partition }))?.fetching;
      const end =
        copy?.verifiedIn === undefined ? undefined : this.#metadata.highWatermarkOf(copy.key);
      if (copy === undefined || end === undefined) return undefined;
      lag += Math.max(0, end - (copy.replica.log?.highWatermark ?? 0));
      isInDoubt ||= this.#admission.completeness.isInDoubt(copy.key);
    }
    return lag === 0 && isInDoubt ? undefined : lag;
  }

  /** Why a partition of the topic makes no progress. Undefined if none is stalled. */
  stallOf(topic: string): string | undefined {
    const { image, replicas, clock } = this.#options.services;
    for (const partition of image.topics.get(topic)?.partitions.keys() ?? []) {
      const replica = replicas.get(topic, partition);
      if (replica?.log !== undefined) replica.stall.checkFlush(replica.log, clock);
      const reason = replica?.role === 'offline' ? 'its storage has failed' : replica?.stall.reason;
      if (reason !== undefined) return `partition ${partition} makes no progress: ${reason}`;
    }
    return undefined;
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
    if (this.#partitions.get(idOf(key)) !== partition || this.broken.has(key.topic)) return;
    const pending = this.#truncations.get(logIdOf(key));
    if (pending !== undefined) {
      if (assignment.leaderEpoch <= pending.foundInEpoch) return;
      this.#truncations.delete(logIdOf(key));
      this.#options.services.replicas.diverged(key, assignment.leaderEpoch, pending.truncation);
      this.release();
      return;
    }
    this.#stopFetching(partition);
    const selection = this.#options.selection();
    if (!selection.isWanted(key.topic) || this.restarts.has(key.topic, key.topicId)) return;
    const source = this.#metadata.partition(key.topic, key.partition);
    if (!this.#isOn || source === undefined) return;
    if (source.leader < 0) {
      replica.stall.noteSetback('it has no leader at the source', this.#options.services.clock);
      return;
    }
    const keyAtSource = this.#metadata.keyAtSource(key);
    const { mirrorOf } = this.#options.services.image.topics.get(key.topic) ?? {};
    // The source has a new topic with this name, and the mirror is not replaced yet.
    if (mirrorOf?.topicId !== keyAtSource.topicId) return;
    // The controller is about to start a new leader epoch.
    if (assignment.leaderEpoch < source.leaderEpoch) return;
    const { log } = replica;
    const windowMs =
      log && windowOf(selection, key.topic) !== undefined ? ageLimitOf(log) : undefined;
    if (windowMs !== undefined && log?.logEndOffset === 0) {
      const start = this.#windowStarts.get(logIdOf(key));
      if (start === undefined) void this.#findWindowStart(key, windowMs);
      if (start !== 'known') return;
    }
    const { leader } = source;
    const copy: Copy = { key, keyAtSource, leader, replica, verifiedIn: undefined, isOver: false };
    const { fetcher, copies } = this.#leaders.get(leader) ?? this.#addLeader(leader);
    partition.fetching = copy;
    copies.add(copy);
    fetcher.add(keyAtSource, replica, assignment.leaderEpoch);
  }

  #find(key: ReplicaKey): MirrorPartition | undefined {
    const partition = this.#partitions.get(idOf(key));
    return partition?.key.topicId === key.topicId ? partition : undefined;
  }

  #isFetchedFromLeader({ fetching, key }: MirrorPartition): boolean {
    return (
      fetching?.leader === this.#metadata.partition(key.topic, key.partition)?.leader &&
      fetching?.keyAtSource.topicId === this.#metadata.keyAtSource(key).topicId
    );
  }

  #stopFetching(partition: MirrorPartition): void {
    const copy = partition.fetching;
    if (copy === undefined) return;
    partition.fetching = undefined;
    copy.isOver = true;
    const { fetcher, copies } = this.#leaders.get(copy.leader)!;
    copies.delete(copy);
    fetcher.remove(copy.keyAtSource);
    if (copies.size > 0) return;
    fetcher.stop();
    this.#leaders.delete(copy.leader);
  }

  /** Only a mirror that is being copied can be replaced at once. */
  #bloated(key: ReplicaKey): void {
    if (this.#find(key)?.fetching?.verifiedIn !== undefined) this.restart(key, 'tombstonesExpired');
  }

  /** Moves the start of an empty log to the first record of the window. */
  async #findWindowStart(key: ReplicaKey, windowMs: number): Promise<void> {
    const { services, source, time, onOutdated } = this.#options;
    this.#windowStarts.set(logIdOf(key), 'requested');
    try {
      const sinceMs = Math.max(0, (await time.ask()) - windowMs);
      const startOffset = offset(await source.offsetAt(key.topic, key.partition, sinceMs));
      const partition = this.#find(key);
      if (partition === undefined) return void this.#windowStarts.delete(logIdOf(key));
      this.#windowStarts.set(logIdOf(key), 'known');
      const { leaderEpoch } = partition.assignment;
      if (startOffset === 0) this.#fetch(partition);
      else services.replicas.diverged(key, leaderEpoch, { kind: 'reset', startOffset });
    } catch {
      this.#windowStarts.delete(logIdOf(key));
      onOutdated();
    }
  }

  #addLeader(leader: number): Leader {
    const { services, source, onOutdated, onProgress } = this.#options;
    const { clock } = services;
    const copies = new Set<Copy>();
    const link = new SourceLink(leader, {
      source,
      metadata: this.#metadata,
      admission: this.#admission,
      size: this.#size,
      clock,
      usualWaitMs: FETCHING.maxWaitMs,
      copies: () => [...copies],
      mayFetch: (request) => {
        const fault = requestFault(request);
        if (fault !== undefined) {
          for (const topic of new Set([...copies].map(({ key }) => key.topic)))
            this.violate(topic, fault);
          return false;
        }
        if (!this.#isOn) for (const { key } of [...copies]) this.#stopFetching(this.#find(key)!);
        return this.#isOn;
      },
      onProgress,
      onAnswered: () => {
        this.#failures.delete(leader);
        onProgress();
      },
      onFailed: (error) => {
        if (copies.size === 0) return;
        const sinceMs = this.#failures.get(leader)?.sinceMs ?? clock.wallTimeMs();
        this.#failures.set(leader, { error, sinceMs });
        onOutdated();
        onProgress();
      },
    });
    const fetcher = new LeaderFetcher({
      nodeId: CLIENT,
      leader: nodeId(leader),
      brokerEpoch: () => -1,
      link,
      clock,
      logger: services.logger.child({ part: 'mirror' }),
      config: () => FETCHING,
      mayAbandonPoll: () => link.isWaiting,
      onDiverged: (key, epoch, truncation) => {
        const log = this.#partitions.get(idOf(key))?.replica.log;
        const fault = log && truncationFault(log, truncation);
        if (fault === undefined) this.#diverged(key, epoch, truncation);
        else this.violate(key.topic, fault);
      },
    });
    this.#leaders.set(leader, { fetcher, copies });
    return { fetcher, copies };
  }

  /**
   * Prepares a truncation of the mirror. The mirror first needs a new leader epoch in this cluster, so copying pauses.
   * The new epoch makes clients check whether the records they have read still exist (KIP-320).
   */
  #diverged(key: ReplicaKey, epoch: LeaderEpoch, truncation: Truncation): void {
    const diverged = this.#partitions.get(idOf(key));
    const log = diverged?.replica.log;
    if (diverged?.assignment.leaderEpoch !== epoch || log === undefined) return;
    const { services, beginEpochs, onTruncated, onOutdated } = this.#options;
    const { topic, partition } = key;
    if (truncation.kind === 'reset' && log.logStartOffset === log.logEndOffset) {
      // No record disappears, so no new leader epoch is needed.
      services.replicas.diverged(diverged.key, epoch, truncation);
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

const idOf = ({ topic, partition }: Omit<ReplicaKey, 'topicId'>): string => `${topic}-${partition}`;
