/**
 * Tells the controller when a replica on this broker goes offline because its log has failed or is damaged, and when
 * the replica is available again. Each report is repeated until the cluster's metadata reflects it.
 */
import type { Clock, Logger, TimerHandle } from '@odradek/ports';
import { ErrorCode, type NodeId, type Uuid } from '@odradek/protocol';
import { offlineOf, type PartitionReplica, type ReplicaKey } from '@odradek/replication';
import { LOST_DIRECTORY, REOPENED_DIRECTORY } from './controller/replica-directories.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { ASSIGN_REPLICAS_TO_DIRS } from './controller-apis.ts';
import type { ControllerProxy } from './controller-proxy.ts';

const TIMEOUT_MS = 5_000;
/** The interval while the metadata does not contain the report yet. */
const REPEAT_INTERVAL_MS = 100;
/**
 * The interval while the metadata agrees with the state of the replicas. The checks continue, because a new
 * registration of this broker resets what was reported.
 */
const WATCH_INTERVAL_MS = 1_000;

export interface OfflineReplicasOptions {
  readonly nodeId: NodeId;
  readonly brokerEpoch: () => number;
  /** The id of this broker's own directory. */
  readonly directory: () => Uuid;
  readonly proxy: Pick<ControllerProxy, 'ask'>;
  readonly image: MetadataImage;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Watched {
  readonly key: ReplicaKey;
  readonly replica: PartitionReplica;
  /** Whether the replica is back without records. */
  readonly hasStartedEmpty: () => boolean;
}

export class OfflineReplicas {
  readonly #options: OfflineReplicasOptions;
  readonly #watched = new Map<string, Watched>();
  #timer: TimerHandle | undefined;
  #isReporting = false;
  #isStopped = false;

  constructor(options: OfflineReplicasOptions) {
    this.#options = options;
  }

  /** Call this when the replica goes offline, and when the metadata lists an online replica as offline. */
  watch(key: ReplicaKey, replica: PartitionReplica, hasStartedEmpty: () => boolean): void {
    this.#watched.set(`${key.topicId}:${key.partition}`, { key, replica, hasStartedEmpty });
    this.#checkIn(0);
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  #checkIn(ms: number): void {
    if (this.#isStopped || this.#isReporting) return;
    const { clock } = this.#options;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => void this.#check(), ms);
  }

  async #check(): Promise<void> {
    const { directory, brokerEpoch, logger } = this.#options;
    const { lost, emptied, reopened } = this.#differences();
    const hasDifferences = lost.length > 0 || emptied.length > 0 || reopened.length > 0;
    if (hasDifferences && brokerEpoch() >= 0) {
      this.#isReporting = true;
      try {
        await this.#report([
          ...directoriesOf(LOST_DIRECTORY, lost),
          ...directoriesOf(directory(), emptied),
          ...directoriesOf(REOPENED_DIRECTORY, reopened),
        ]);
      } catch (error) {
        logger.debug('the report of offline replicas to the controller failed', { error });
      } finally {
        this.#isReporting = false;
      }
    }
    if (this.#watched.size > 0)
      this.#checkIn(hasDifferences ? REPEAT_INTERVAL_MS : WATCH_INTERVAL_MS);
  }

  /**
   * Each report contains these differences between the metadata and the state of the replicas. So the broker reports
   * again after a change of the controller or a new registration, if the metadata does not agree.
   */
  #differences(): Record<'lost' | 'emptied' | 'reopened', readonly ReplicaKey[]> {
    const { image, nodeId } = this.#options;
    const lost: ReplicaKey[] = [];
    const emptied: ReplicaKey[] = [];
    const reopened: ReplicaKey[] = [];
    for (const [id, { key, replica, hasStartedEmpty }] of this.#watched) {
      const assignment = image.topicsById.get(key.topicId as Uuid)?.partitions[key.partition];
      const isKnown = assignment !== undefined && offlineOf(assignment).includes(nodeId);
      const isOffline = replica.role === 'offline';
      if (assignment?.replicas.includes(nodeId) !== true) {
        // The replica was removed, or its assignment has not arrived yet.
        if (!isOffline) this.#watched.delete(id);
      } else if (isOffline && !isKnown) lost.push(key);
      else if (!isOffline && isKnown) {
        // A replica that is being closed has no role. Nothing is reported about it.
        if (replica.role !== 'loading') (hasStartedEmpty() ? emptied : reopened).push(key);
      } else if (!isOffline) this.#watched.delete(id);
    }
    return { lost, emptied, reopened };
  }

  /**
   * A report is an AssignReplicasToDirs request (KIP-858). Its directory ids encode the state of each replica's log
   * (controller/replica-directories.ts).
   */
  async #report(directories: ReturnType<typeof directoriesOf>): Promise<void> {
    const { nodeId, brokerEpoch, proxy, logger } = this.#options;
    const { errorCode } = await proxy.ask(
      ASSIGN_REPLICAS_TO_DIRS,
      { brokerId: nodeId, brokerEpoch: brokerEpoch(), directories },
      TIMEOUT_MS,
    );
    if (errorCode !== ErrorCode.NONE)
      logger.debug('the controller refused the report of offline replicas', { errorCode });
  }
}

const directoriesOf = (id: Uuid, keys: readonly ReplicaKey[]) => {
  if (keys.length === 0) return [];
  const byTopic = new Map<string, { partitionIndex: number }[]>();
  for (const { topicId, partition } of keys) {
    const known = byTopic.get(topicId);
    if (known === undefined) byTopic.set(topicId, [{ partitionIndex: partition }]);
    else known.push({ partitionIndex: partition });
  }
  const topics = [...byTopic].map(([topicId, partitions]) => ({
    topicId: topicId as Uuid,
    partitions,
  }));
  return [{ id, topics }];
};
