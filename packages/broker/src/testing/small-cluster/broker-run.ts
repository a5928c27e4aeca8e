/**
 * Simulates one run of a broker process, from start to exit, in a test cluster that has only one partition. The broker
 * opens its log, registers itself, sends heartbeats, and acts as the partition's leader or as a follower.
 */
import { PartitionLog, type LogConfig, type LogCorruptError, type LogEnd } from '@odradek/log';
import { silentLogger } from '@odradek/ports';
import { ErrorCode, crc32cJs, type FetchResponse, type NodeId, type Uuid } from '@odradek/protocol';
import {
  FETCHER_DEFAULTS,
  IsrProposals,
  LeaderFetcher,
  PartitionReplica,
  isDamage,
  partitionReplicaMachine,
  type PartitionAssignment,
  type ReplicaKey,
} from '@odradek/replication';
import type { MemoryVolume } from '@odradek/storage/memory';
import { createActor, fromPromise, type ActorRefFrom } from 'xstate';
import { OfflineReplicas } from '../../parts/cluster/offline-replicas.ts';
import type { ReplicaLogInfo } from '../../parts/cluster/controller/unclean-recovery.ts';
import { MetadataImage } from '../../metadata/image.ts';
import { logInfoOf } from '../../replicas/log-info.ts';
import { setLogAside } from '../../replicas/set-aside.ts';
import { serveFetch } from './serve-fetch.ts';
import type { FetchInput, SimCluster, SimLeader } from './sim-cluster.ts';

export const TOPIC = 'words';
export const TOPIC_ID = '0123456789abcdef0123456789abcdef' as Uuid;
const KEY: ReplicaKey = { topic: TOPIC, topicId: TOPIC_ID, partition: 0 };
const HEARTBEAT_MS = 100;
const LAG_TIME_MAX_MS = 400;

/** Followers get one batch in each response, so that faults can happen while they catch up. */
const FETCHER = {
  ...FETCHER_DEFAULTS,
  maxWaitMs: 100,
  backoffMs: 200,
  partitionMaxBytes: 100,
};

export interface RunStart {
  /** The number of this start. */
  readonly runs: number;
  readonly wasClean: boolean;
  readonly wasPowerLoss: boolean;
  /** The broker epoch of the last run if that run stopped cleanly, else -1. */
  readonly cleanEpoch: number;
}

export class BrokerRun {
  readonly replica: PartitionReplica;
  readonly actor: ActorRefFrom<typeof partitionReplicaMachine>;
  readonly volume: MemoryVolume;
  brokerEpoch = -1;
  readonly #nodeId: NodeId;
  readonly #cluster: SimCluster;
  readonly #image = new MetadataImage();
  readonly #proposals: IsrProposals;
  readonly #offline: OfflineReplicas;
  #damagedEnd: LogEnd | undefined;
  #metadataAt = 0;
  #isFollowing = false;
  #fetcher: LeaderFetcher | undefined;
  #isOver = false;
  readonly #start: RunStart;

  constructor(
    id: NodeId,
    volume: MemoryVolume,
    cluster: SimCluster,
    config: LogConfig,
    start: RunStart,
  ) {
    this.#nodeId = id;
    this.volume = volume;
    this.#cluster = cluster;
    this.#start = start;
    const { clock, network } = cluster;
    this.#proposals = new IsrProposals({
      nodeId: id,
      brokerEpoch: () => this.brokerEpoch,
      clock,
      logger: silentLogger,
      send: (request) => network.ask(id, 0, () => cluster.alterPartition(request)),
    });
    this.#offline = new OfflineReplicas({
      nodeId: id,
      brokerEpoch: () => this.brokerEpoch,
      directory: () => `${id}` as Uuid,
      proxy: {
        ask: (_, request) =>
          network.ask(id, 0, () => cluster.assignReplicas(request as never)) as never,
      },
      image: this.#image,
      clock,
      logger: silentLogger,
    });
    this.replica = this.#createReplica();
    this.actor = createActor(this.#machine(config), {
      input: { key: KEY, nodeId: id, assignment: null },
      clock,
    });
    this.actor.start();
    this.followMetadata();
    void this.#run();
  }

  get cleanEpochBefore(): number {
    return this.#start.cleanEpoch;
  }

  logInfo(): ReplicaLogInfo | undefined {
    const { isDamaged } = this.actor.getSnapshot().context;
    const damagedEnd = this.#damagedEnd;
    const info = logInfoOf(this.replica, { isDamaged, damagedEnd, durability: 'disk' });
    return info && { ...info, nodeId: this.#nodeId, brokerEpoch: this.brokerEpoch };
  }

  end(): void {
    this.#isOver = true;
    this.#offline.stop();
    this.#stopFetching();
    this.#proposals.stop();
    this.replica.retire(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    this.actor.stop();
  }

  #createReplica(): PartitionReplica {
    const { clock, minInsyncReplicas } = this.#cluster;
    return new PartitionReplica({
      topic: TOPIC,
      partition: 0,
      nodeId: this.#nodeId,
      settings: { minInsyncReplicas },
      onReadFailed: () => {},
      cluster: {
        clock,
        broker: (node) => {
          const broker = this.#image.brokers.get(node);
          return broker === undefined
            ? undefined
            : {
                brokerEpoch: broker.brokerEpoch,
                isFenced: broker.fenced,
                isShuttingDown: broker.inControlledShutdown === true,
                isHidden: false,
                rack: null,
              };
        },
        lagTimeMaxMs: () => LAG_TIME_MAX_MS,
        proposeIsr: (proposal, answered) => this.#proposals.propose(proposal, answered),
      },
    });
  }

  #machine(config: LogConfig): typeof partitionReplicaMachine {
    const id = this.#nodeId;
    return partitionReplicaMachine.provide({
      actors: {
        openLog: fromPromise(() => this.#openLog(config)),
        setLogAside: fromPromise(async ({ input }) => {
          await this.replica.log?.close({ clean: false });
          this.replica.detach();
          await setLogAside(this.volume, KEY, input.reason ?? '', () => Promise.resolve());
          this.#cluster.trace(`${id} starts without records`);
        }),
        truncateLog: fromPromise(({ input }) => this.replica.truncate(input.truncation)),
      },
      actions: {
        lead: (_, { assignment }) => this.replica.lead(assignment!),
        follow: (_, { assignment }) => this.replica.follow(assignment!),
        startFetching: (_, { assignment }) => this.#startFetching(assignment!),
        stopFetching: () => this.#stopFetching(),
        goOffline: (_, { reason }) => {
          this.replica.goOffline(reason ?? '');
          this.#cluster.trace(`${id} offline: ${reason}`);
          // Only a log that was set aside is opened again without a restart.
          this.#offline.watch(KEY, this.replica, () => true);
        },
      },
    });
  }

  async #openLog(config: LogConfig): Promise<void> {
    const { clock, random } = this.#cluster;
    const log = await PartitionLog.open({
      topic: TOPIC,
      partition: 0,
      topicId: TOPIC_ID,
      config,
      volume: this.volume,
      clock,
      random,
      logger: silentLogger,
      crc32c: crc32cJs,
      compression: { compress: (_, bytes) => bytes, decompress: (_, bytes) => bytes },
      cleanShutdown: this.#start.wasClean,
      powerLoss: this.#start.wasPowerLoss,
    }).catch((error: unknown) => {
      if (isDamage(error)) this.#damagedEnd = (error as LogCorruptError).end;
      throw error;
    });
    log.onFailed = (error) => {
      if (this.#isOver) return;
      const isDamaged = isDamage(error);
      this.actor.send({ type: 'log.failed', reason: error.message, isDamaged });
    };
    this.replica.attach(log);
  }

  /** Registers, and then sends heartbeats and checks the ISR. */
  async #run(): Promise<void> {
    const { clock, network } = this.#cluster;
    const id = this.#nodeId;
    const run = this.#start.runs;
    while (!this.#isOver) {
      if (this.brokerEpoch < 0) {
        this.brokerEpoch = await network
          .ask(id, 0, () => this.#cluster.register(id, run, this.#start.cleanEpoch))
          .catch(() => -1);
        if (this.brokerEpoch >= 0) this.#takeRole();
      } else void this.#heartbeat();
      this.replica.shrinkIsr();
      await clock.sleep(HEARTBEAT_MS);
    }
  }

  async #heartbeat(): Promise<void> {
    const id = this.#nodeId;
    const { brokerEpoch } = this;
    const request = {
      nodeId: id,
      brokerEpoch,
      currentMetadataOffset: this.#metadataAt,
      // The broker stays fenced until its log is open.
      wantFence: this.replica.role === 'loading' && this.replica.log === undefined,
      wantShutDown: false,
    };
    const errorCode = await this.#cluster.network
      .ask(id, 0, () => this.#cluster.heartbeat(request))
      .catch(() => ErrorCode.NONE);
    // A delayed registration of an earlier run has replaced the current one.
    if (errorCode === ErrorCode.STALE_BROKER_EPOCH && this.brokerEpoch === brokerEpoch) {
      this.brokerEpoch = -1;
    }
  }

  /**
   * Applies the committed metadata in order. The changes arrive over the simulated network: with a delay, and not while
   * the connection is cut.
   */
  followMetadata(): void {
    const { batches } = this.#cluster.metadata;
    if (this.#isFollowing || this.#isOver || this.#metadataAt === batches.length) return;
    this.#isFollowing = true;
    const goOn = (): void => {
      this.#isFollowing = false;
      this.followMetadata();
    };
    this.#cluster.network
      .ask(this.#nodeId, 0, () => Promise.resolve(batches.slice(this.#metadataAt)))
      .then((news) => {
        if (this.#isOver) return;
        for (const batch of news) {
          this.#metadataAt++;
          this.#image.apply(batch);
          this.#takeRole();
        }
        goOn();
      }, goOn);
  }

  /**
   * Ignores assignments that are older than the registration of this run. They refer to an earlier run, which may have
   * had more records, so this run must not lead because of them.
   */
  #takeRole(): void {
    const own = this.#image.brokers.get(this.#nodeId);
    const assignment = this.#image.partition(TOPIC, 0);
    if (assignment === undefined || this.brokerEpoch < 0) return;
    if (own?.brokerEpoch !== this.brokerEpoch) return;
    this.actor.send({ type: 'leadership.assigned', assignment });
  }

  #startFetching(assignment: PartitionAssignment): void {
    this.#stopFetching();
    const { leader } = assignment;
    if (leader < 0) return;
    const { clock, network } = this.#cluster;
    const id = this.#nodeId;
    const server = (): SimLeader => this.#cluster.brokers[leader - 1]!;
    this.#fetcher = new LeaderFetcher({
      nodeId: id,
      leader,
      brokerEpoch: () => this.brokerEpoch,
      clock,
      logger: silentLogger,
      config: () => FETCHER,
      onDiverged: (_, epoch, truncation) =>
        this.actor.send({ type: 'divergence.found', leaderEpoch: epoch, truncation }),
      link: {
        fetch: (request) => network.ask(id, leader, () => server().serveFetch(request)),
        offsetsForLeaderEpoch: async (request) => {
          const asked = request.topics[0]!.partitions[0]!;
          const { errorCode, endOffset } = await network.ask(id, leader, () =>
            server().endOfEpoch(asked.currentLeaderEpoch ?? -1, asked.leaderEpoch),
          );
          const partition = { partition: 0, errorCode, endOffset, leaderEpoch: asked.leaderEpoch };
          return { throttleTimeMs: 0, topics: [{ topic: TOPIC, partitions: [partition] }] };
        },
      },
    });
    this.#fetcher.add(KEY, this.replica, assignment.leaderEpoch);
  }

  #stopFetching(): void {
    this.#fetcher?.stop();
    this.#fetcher = undefined;
  }

  serveFetch(request: FetchInput): Promise<FetchResponse> {
    return serveFetch(this.replica, request, this.#cluster.clock, () => this.#isOver);
  }
}
