/**
 * Connects this broker's replicas to the rest of the cluster. The class `Replication` runs the fetchers for follower
 * replicas, and sends the ISR changes of leader replicas to the controller. It also tells the replicas which other
 * brokers are fenced or shutting down.
 */
import type { Clock, Logger, Probe } from '@odradek/ports';
import { fetchRequest, fetchResponse, nodeId, type NodeId, type Uuid } from '@odradek/protocol';
import {
  IsrProposals,
  LeaderFetcher,
  type LeaderFetcherOptions,
  type LeaderLink,
  type PartitionAssignment,
  type PartitionReplica,
  type ReplicaCluster,
  type ReplicaKey,
} from '@odradek/replication';
import { offsetForLeaderEpochRequest, offsetForLeaderEpochResponse } from '@odradek/protocol';
import type { FollowerFetches } from '../../membership/replication.ts';
import { followerFetches } from './follower-fetches.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Peers } from './peers/peers.ts';
import { periodically, type PeriodicTask } from '../../scheduling/periodically.ts';
import type { Settings } from '../../config/settings.ts';
import { ALTER_PARTITION } from './controller-apis.ts';
import type { ControllerProxy } from './controller-proxy.ts';
import { OfflineReplicas } from './offline-replicas.ts';
import { ReplicationThrottle } from './replication-throttle.ts';

export const REPLICA_FETCH = { request: fetchRequest, response: fetchResponse, version: 18 };
const REPLICA_EPOCHS = {
  request: offsetForLeaderEpochRequest,
  response: offsetForLeaderEpochResponse,
  version: 4,
};

/** Added to the time that a fetch may wait at the leader. */
const ANSWER_GRACE_MS = 5_000;
const ALTER_PARTITION_TIMEOUT_MS = 5_000;

export interface ReplicationOptions {
  readonly nodeId: NodeId;
  readonly brokerEpoch: () => number;
  /** The id of this broker's own directory. */
  readonly directory: () => Uuid;
  readonly peers: Pick<Peers, 'ask' | 'reach'>;
  readonly proxy: ControllerProxy;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onDiverged: LeaderFetcherOptions['onDiverged'];
  /** All replicas of this broker, for the check of their ISRs. */
  readonly replicas: () => Iterable<{ readonly replica: PartitionReplica }>;
  /** For simulations only. */
  readonly probe?: Probe | undefined;
}

export class Replication {
  readonly cluster: ReplicaCluster;
  readonly throttle: ReplicationThrottle;
  readonly followerFetches: FollowerFetches;
  readonly #options: ReplicationOptions;
  readonly #fetchers = new Map<NodeId, LeaderFetcher>();
  /** The leader from which a partition is fetched. */
  readonly #followed = new Map<string, NodeId>();
  readonly #proposals: IsrProposals;
  readonly #offline: OfflineReplicas;
  readonly #isrChecks: PeriodicTask;
  #isStopped = false;

  constructor(options: ReplicationOptions) {
    this.#options = options;
    const { image, settings, clock, logger, proxy, brokerEpoch } = options;
    this.throttle = new ReplicationThrottle(options.nodeId, settings, clock);
    this.followerFetches = followerFetches(this.throttle);
    this.#proposals = new IsrProposals({
      nodeId: options.nodeId,
      brokerEpoch,
      clock,
      logger,
      send: (request) => proxy.ask(ALTER_PARTITION, request, ALTER_PARTITION_TIMEOUT_MS),
    });
    this.#offline = new OfflineReplicas(options);
    this.cluster = {
      clock,
      lagTimeMaxMs: () => settings.broker['replica.lag.time.max.ms'],
      broker(id) {
        const broker = image.brokers.get(id);
        return (
          broker && {
            brokerEpoch: broker.brokerEpoch,
            isFenced: broker.fenced,
            isShuttingDown: broker.inControlledShutdown === true,
            isHidden: image.hidden.has(id),
            rack: broker.rack,
          }
        );
      },
      proposeIsr: (proposal, answered) => this.#proposals.propose(proposal, answered),
      observer: options.probe?.observer,
    };
    this.#isrChecks = periodically(
      'the check of in-sync replicas',
      () => settings.broker['replica.lag.time.max.ms'] / 2,
      clock,
      logger,
      async () => {
        for (const { replica } of options.replicas()) {
          replica.shrinkIsr();
          this.#checkFlush(replica);
        }
      },
    );
  }

  /** Effect of the replica's state machine. */
  startFetching(key: ReplicaKey, replica: PartitionReplica, assignment: PartitionAssignment): void {
    const { leader, leaderEpoch } = assignment;
    this.keepInReach(assignment);
    // A partition without a leader cannot be fetched.
    if (this.#isStopped || leader < 0 || leader === this.#options.nodeId) return;
    this.#followed.set(idOf(key), leader);
    this.#fetcherOf(leader).add(key, replica, leaderEpoch);
  }

  /**
   * Connects to the other brokers with replicas of the partition, because any of them may be the next leader. Opening
   * the connection only after the election would about double the delay for all producers.
   */
  keepInReach({ replicas }: PartitionAssignment): void {
    const { nodeId: own, image, peers } = this.#options;
    if (this.#isStopped) return;
    for (const id of replicas) {
      const isUp = image.brokers.get(id)?.fenced === false;
      if (id !== own && isUp && !image.hidden.has(id)) peers.reach(id);
    }
  }

  /** Effect of the replica's state machine: tells the controller whether the replica's log is offline. */
  reportLogState(key: ReplicaKey, replica: PartitionReplica, hasStartedEmpty: () => boolean): void {
    this.#offline.watch(key, replica, hasStartedEmpty);
  }

  stopFetching(key: ReplicaKey): void {
    const leader = this.#followed.get(idOf(key));
    if (leader === undefined) return;
    this.#followed.delete(idOf(key));
    const fetcher = this.#fetchers.get(leader);
    fetcher?.remove(key);
    if (fetcher?.size === 0) {
      fetcher.stop();
      this.#fetchers.delete(leader);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
    this.#fetchers.clear();
    this.#proposals.stop();
    this.#offline.stop();
    await this.#isrChecks.stop();
  }

  #checkFlush({ role, log, stall, topic, partition }: PartitionReplica): void {
    const { clock, logger } = this.#options;
    if (role === 'follower' && log !== undefined && stall.checkFlush(log, clock))
      logger.warn('a replica makes no progress', { topic, partition, reason: stall.reason });
  }

  #fetcherOf(leader: NodeId): LeaderFetcher {
    const known = this.#fetchers.get(leader);
    if (known !== undefined) return known;
    const { nodeId: own, brokerEpoch, clock, logger, settings, onDiverged } = this.#options;
    const fetcher = new LeaderFetcher({
      nodeId: own,
      leader: nodeId(leader),
      brokerEpoch,
      link: this.#linkTo(leader),
      clock,
      logger,
      onDiverged,
      throttle: this.throttle.follower,
      config: () => ({
        maxWaitMs: settings.broker['replica.fetch.wait.max.ms'],
        minBytes: settings.broker['replica.fetch.min.bytes'],
        maxBytes: settings.broker['replica.fetch.response.max.bytes'],
        partitionMaxBytes: settings.broker['replica.fetch.max.bytes'],
        backoffMs: settings.broker['replica.fetch.backoff.ms'],
      }),
    });
    this.#fetchers.set(leader, fetcher);
    return fetcher;
  }

  #linkTo(leader: NodeId): LeaderLink {
    const { peers } = this.#options;
    return {
      fetch: (request) =>
        peers.ask(leader, REPLICA_FETCH, request, (request.maxWaitMs ?? 0) + ANSWER_GRACE_MS),
      offsetsForLeaderEpoch: (request) =>
        peers.ask(leader, REPLICA_EPOCHS, request, ANSWER_GRACE_MS),
    };
  }
}

const idOf = ({ topicId, partition }: ReplicaKey): string => `${topicId}:${partition}`;
