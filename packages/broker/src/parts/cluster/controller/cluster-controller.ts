/**
 * Contains the part of the controller that registers and fences brokers, elects leaders, and changes the replicas of
 * partitions. Each decision is based on the controller's own copy of the metadata (the image). A change is complete
 * when the metadata quorum has committed it and this node has applied it.
 */
import type { Clock, Random } from '@odradek/ports';
import {
  ErrorCode,
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionRequest,
  type AlterPartitionResponse,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
  type ElectLeadersRequest,
  type NodeId,
  type Offset,
} from '@odradek/protocol';
import type { QuorumMember, TreeOp } from '@odradek/quorum';
import {
  decideAlignment,
  decideFirstUse,
  decideUpdates,
  type LevelUpdate,
} from '../../../features/change-levels.ts';
import { featureOps, statesFor, whyTooOld, type Member } from '../../../features/levels.ts';
import type { Feature } from '../../../features/table.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { encodeNode } from '../../../metadata/nodes.ts';
import { PRODUCER_IDS_PATH } from '../../../metadata/paths.ts';
import { decideAlterPartition } from './alter-partition.ts';
import {
  splitIntoProposals,
  minInsyncReplicasChanged,
  interruptedChanges,
  uncleanElections,
} from '../../../controller/broker-changes.ts';
import { BrokerHeartbeats, type HeartbeatTimes } from './broker-heartbeats.ts';
import {
  checkBrokerEpoch,
  decideHeartbeat,
  decideUnregister,
  fenceBroker,
  type HeartbeatReply,
} from './broker-lifecycle.ts';
import { decideElections, type Elections } from './elect-leaders.ts';
import {
  decideUncleanRecovery,
  partitionsToRecover,
  type LeaderlessPartition,
  type ReplicaLogInfo,
} from './unclean-recovery.ts';
import { misplacedLeaders } from './leader-balance.ts';
import { decided, refuse, type Decision } from '../../../controller/outcome.ts';
import { ProducerIdBlocks } from '../../../controller/producer-ids.ts';
import { CONFLICTS, propose } from '../../../controller/propose.ts';
import { decideReassignments, type ReassignmentResult } from './reassignments.ts';
import { decideDirectories } from './replica-directories.ts';
import {
  decideClusterRegistration,
  type ClusterRegistration,
} from '../../../controller/register-broker.ts';
import { withRemovalNotes } from '../../../controller/removal-notes.ts';
import type { TopicPolicy } from '../../../controller/topic-policy.ts';
import { KeyedMutex } from '../../../controller/keyed-mutex.ts';

export interface ClusterControllerOptions {
  readonly quorum: Pick<QuorumMember, 'propose'>;
  readonly image: MetadataImage;
  readonly policy: TopicPolicy;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly random: Random;
  readonly heartbeatTimes: () => HeartbeatTimes;
  /** The offset up to which the metadata log is committed and applied here. */
  readonly metadataOffset: () => Offset;
  /** The members on which the feature levels depend. Without this, the controller stores no levels. */
  readonly members?: () => readonly Member[];
  /** The states of a broker's replica logs, by `replicaLogKey`. Empty if the broker does not answer. */
  readonly askLogInfo?: (
    node: NodeId,
    partitions: readonly LeaderlessPartition[],
  ) => Promise<ReadonlyMap<string, ReplicaLogInfo>>;
}

/** After this many conflicts a request fails, and its sender has to repeat it. */
const ATTEMPTS_MAX = 5;

export interface HeartbeatRequest {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
  readonly currentMetadataOffset: number;
  readonly wantFence: boolean;
  readonly wantShutDown: boolean;
}

interface PendingChange<T> {
  readonly ops: readonly TreeOp[];
  readonly value: T;
}

export class ClusterController {
  readonly heartbeats: BrokerHeartbeats;
  readonly #options: ClusterControllerOptions;
  readonly #producerIdBlocks: ProducerIdBlocks;
  readonly #mutex = new KeyedMutex();
  #isAskingReplicas = false;

  constructor(options: ClusterControllerOptions) {
    this.#options = options;
    this.#producerIdBlocks = new ProducerIdBlocks(options.random);
    this.heartbeats = new BrokerHeartbeats(options.clock, options.heartbeatTimes);
  }

  /** Call this when this node has become the leader of the quorum, and its image is up to date. */
  begin(): void {
    const { image, policy, metadataOffset } = this.#options;
    this.heartbeats.begin(image, metadataOffset());
    // This is the first decision. If it fails, another controller has taken over and makes the same decision.
    void this.#change('interrupted changes', () =>
      decided({ ops: interruptedChanges(image, policy), value: null }),
    );
    void this.alignFeatures();
  }

  /** Call this when the members, or what is known about them, may have changed. */
  async alignFeatures(): Promise<void> {
    const { image, members } = this.#options;
    if (members === undefined || decideAlignment(image, members()).length === 0) return;
    // After a failure the next change stores the levels. Until then, brokers compute them.
    await this.#changeFeatures((all) => decided(decideAlignment(image, all)));
  }

  /** Call this before the first use of features. Afterwards a broker that lacks them cannot join. */
  useFeatures(features: readonly Feature[]): Promise<Decision<null>> {
    return this.#changeFeatures((all) => decideFirstUse(features, this.#options.image, all));
  }

  updateFeatures(updates: readonly LevelUpdate[], validateOnly: boolean): Promise<Decision<null>> {
    return this.#changeFeatures((all) => {
      const decision = decideUpdates(updates, this.#options.image, all);
      return decision.ok && validateOnly ? decided([]) : decision;
    });
  }

  #changeFeatures(
    decide: (members: readonly Member[]) => Decision<readonly TreeOp[]>,
  ): Promise<Decision<null>> {
    return this.#change('feature levels', () => {
      const decision = decide(this.#options.members?.() ?? []);
      return decision.ok ? decided({ ops: decision.value, value: null }) : decision;
    });
  }

  /** The change of the levels when this broker joins. It precedes the registration in the log. */
  #levelsWith({ nodeId, software }: ClusterRegistration): readonly TreeOp[] {
    const { image, members } = this.#options;
    if (members === undefined) return [];
    const others = members().filter((it) => it.nodeId !== nodeId);
    return featureOps(image, statesFor(image, [...others, { nodeId, software, isAway: false }]));
  }

  /** Returns the broker epoch. */
  async register(registration: ClusterRegistration): Promise<Decision<number>> {
    const { image, policy, metadataOffset } = this.#options;
    const { nodeId, software } = registration;
    const result = await this.#change(`broker ${nodeId}`, () => {
      const tooOld = software && whyTooOld(nodeId, software, image);
      if (tooOld !== undefined) return refuse(ErrorCode.UNSUPPORTED_VERSION, tooOld);
      const isSuccessor =
        this.heartbeats.isAssumed(nodeId) &&
        image.brokers.get(nodeId)?.incarnation === registration.directoryId;
      const isAlive = !isSuccessor && this.heartbeats.isAlive(nodeId);
      const decision = decideClusterRegistration(registration, image, policy, isAlive);
      return decision.ok
        ? decided({
            ops: [...this.#levelsWith(registration), ...decision.value.ops],
            value: decision.value.brokerEpoch,
          })
        : decision;
    });
    if (result.ok) this.heartbeats.registered(nodeId, metadataOffset());
    return result;
  }

  async heartbeat(request: HeartbeatRequest): Promise<Decision<HeartbeatReply>> {
    const { image, policy, metadataOffset } = this.#options;
    const { nodeId, brokerEpoch, currentMetadataOffset } = request;
    const checked = checkBrokerEpoch(image, nodeId, brokerEpoch);
    if (!checked.ok) return checked;
    // A heartbeat counts at once, even if its decision has to wait.
    this.heartbeats.received(nodeId, currentMetadataOffset);
    let beginsShutdown = false;
    const { fenced: wasFenced, software } = checked.value;
    // A controller of an earlier version may have admitted the broker.
    const isTooOld = software !== undefined && whyTooOld(nodeId, software, image) !== undefined;
    const decide = (): Decision<PendingChange<HeartbeatReply>> => {
      const decision = decideHeartbeat(
        {
          ...request,
          wantFence: request.wantFence || isTooOld,
          isCaughtUp: this.heartbeats.isCaughtUp(nodeId),
          isShutdownKnown: this.heartbeats.isShutdownKnown(nodeId),
        },
        image,
        policy,
      );
      if (!decision.ok) return decision;
      beginsShutdown = decision.value.beginsShutdown;
      return decided({ ops: decision.value.ops, value: decision.value.reply });
    };
    // Most heartbeats change nothing. Their response must not wait for other decisions.
    const quick = decide();
    if (!quick.ok) return quick;
    if (quick.value.ops.length === 0) return decided(quick.value.value);
    const result = await this.#change(`broker ${nodeId}`, decide);
    if (result.ok && beginsShutdown) this.heartbeats.shutdownBegan(nodeId, metadataOffset());
    if (result.ok && !wasFenced && result.value.isFenced) await this.#repairNewPartitions();
    // Partitions may have waited for the log of this broker.
    if (result.ok && wasFenced && !result.value.isFenced) void this.runUncleanRecovery();
    return result;
  }

  /** Fences all brokers whose session has ended, and returns them. Call this at `heartbeats.nextDeadlineMs`. */
  async fenceSilent(): Promise<readonly NodeId[]> {
    const { image, policy } = this.#options;
    const fenced: NodeId[] = [];
    for (const nodeId of this.heartbeats.expired(image)) {
      // A heartbeat may arrive before the decision.
      const result = await this.#change(`broker ${nodeId}`, () => {
        const broker = image.brokers.get(nodeId);
        const isSilent = broker?.fenced === false && !this.heartbeats.isAlive(nodeId);
        return decided({
          ops: isSilent ? fenceBroker(broker, image, policy) : [],
          value: isSilent,
        });
      });
      if (result.ok && result.value) fenced.push(nodeId);
    }
    if (fenced.length > 0) await this.#repairNewPartitions();
    return fenced;
  }

  async unregister(nodeId: NodeId): Promise<Decision<null>> {
    const { image, policy } = this.#options;
    const result = await this.#change(`broker ${nodeId}`, () => {
      const decision = decideUnregister(nodeId, image, policy);
      return decision.ok ? decided({ ops: decision.value, value: null }) : decision;
    });
    if (!result.ok) return result;
    this.heartbeats.unregistered(nodeId);
    await this.alignFeatures();
    await this.#repairNewPartitions();
    return result;
  }

  alterPartition(request: AlterPartitionRequest): Promise<Decision<AlterPartitionResponse>> {
    const { image, policy } = this.#options;
    return this.#change('an ISR', () => {
      const decision = decideAlterPartition(request, image, policy);
      return decision.ok
        ? decided({ ops: decision.value.ops, value: decision.value.response })
        : decision;
    });
  }

  assignReplicasToDirs(
    request: AssignReplicasToDirsRequest,
  ): Promise<Decision<AssignReplicasToDirsResponse>> {
    const { image, policy } = this.#options;
    return this.#change('failed logs', () => {
      const decision = decideDirectories(request, image, policy);
      return decision.ok
        ? decided({ ops: decision.value.ops, value: decision.value.response })
        : decision;
    });
  }

  /**
   * Elects leaders for partitions whose in-sync replicas may all have lost the end of their log. Asks the replicas for
   * the state of their logs. Call this repeatedly, because a broker may not have opened its logs yet.
   */
  async runUncleanRecovery(): Promise<void> {
    const { image, policy, askLogInfo } = this.#options;
    if (askLogInfo === undefined || this.#isAskingReplicas) return;
    const leaderless = partitionsToRecover(image);
    if (leaderless.length === 0) return;
    this.#isAskingReplicas = true;
    try {
      const infos = new Map<string, ReplicaLogInfo[]>();
      const asked = [...image.brokers.values()].map(async ({ nodeId, fenced }) => {
        const held = leaderless.filter(({ known }) => known.replicas.includes(nodeId));
        if (fenced || held.length === 0) return;
        for (const [key, info] of await askLogInfo(nodeId, held)) {
          const known = infos.get(key);
          if (known === undefined) infos.set(key, [info]);
          else known.push(info);
        }
      });
      await Promise.all(asked);
      await this.#change('unclean recovery', () =>
        decided({ ops: decideUncleanRecovery(infos, image, policy), value: null }),
      );
    } finally {
      this.#isAskingReplicas = false;
    }
  }

  electLeaders(
    request: Pick<ElectLeadersRequest, 'electionType' | 'topicPartitions'>,
  ): Promise<Decision<Elections['results']>> {
    const { image, policy } = this.#options;
    return this.#change('leaders', () => {
      const decision = decideElections(request, image, policy);
      return decision.ok
        ? decided({ ops: decision.value.ops, value: decision.value.results })
        : decision;
    });
  }

  /** Returns leaderships to the preferred replicas. Resolves with their number. */
  async balanceLeaders(percentage: number): Promise<Decision<number>> {
    const { image } = this.#options;
    const topicPartitions = misplacedLeaders(image, percentage);
    if (topicPartitions.length === 0) return decided(0);
    const result = await this.electLeaders({ electionType: 0, topicPartitions });
    if (!result.ok) return result;
    const all = [...result.value.values()].flat();
    return decided(all.filter((it) => it.errorCode === ErrorCode.NONE).length);
  }

  alterReassignments(
    request: Pick<AlterPartitionReassignmentsRequest, 'topics' | 'allowReplicationFactorChange'>,
  ): Promise<Decision<readonly ReassignmentResult[]>> {
    const { image, policy } = this.#options;
    return this.#change('replicas', () => {
      const { ops, results } = decideReassignments(request, image, policy);
      return decided({ ops, value: results });
    });
  }

  /** Call this when a topic's `unclean.leader.election.enable` was turned on. */
  electUncleanly(): Promise<Decision<null>> {
    const { image, policy } = this.#options;
    return this.#change('leaders', () =>
      decided({ ops: uncleanElections(image, policy), value: null }),
    );
  }

  /** Call this when a topic's `min.insync.replicas` has changed. */
  minInsyncReplicasChanged(topic: string): Promise<Decision<null>> {
    const { image, policy } = this.#options;
    return this.#change(`topic "${topic}"`, () =>
      decided({ ops: minInsyncReplicasChanged(image, policy, topic), value: null }),
    );
  }

  /** Allocates a block of producer ids for a broker (KIP-730), and returns the first id. */
  allocateProducerIds(
    nodeId: NodeId,
    brokerEpoch: number,
    blockSize: number,
  ): Promise<Decision<number>> {
    const { image } = this.#options;
    return this.#change('producer ids', () => {
      const checked = checkBrokerEpoch(image, nodeId, brokerEpoch);
      if (!checked.ok) return checked;
      const first = this.#producerIdBlocks.choose(image.nextProducerId, blockSize);
      const value = encodeNode({ nextProducerId: first + blockSize });
      return decided({ ops: [{ op: 'set', path: PRODUCER_IDS_PATH, value }], value: first });
    });
  }

  /**
   * Call this when a broker is gone. Partitions that were created meanwhile may have this broker as their leader, and
   * no other event would change that. This function first commits an empty change. After that, the image contains these
   * partitions.
   */
  async #repairNewPartitions(): Promise<void> {
    const { quorum, image, policy } = this.#options;
    const caughtUp = await propose(quorum, [], 'new partitions');
    if (!caughtUp.ok) return;
    await this.#change('new partitions', () =>
      decided({ ops: interruptedChanges(image, policy), value: null }),
    );
  }

  /**
   * Runs one decision after the other, because a decision is only valid for the image that it was made with. A request
   * that changes many partitions is one decision. If a partition has changed since the decision, the quorum refuses the
   * proposal, and the controller decides again. A decision without operations returns its value at once.
   */
  #change<T>(what: string, decide: () => Decision<PendingChange<T>>): Promise<Decision<T>> {
    return this.#mutex.run('', async () => {
      for (let tries = 1; ; tries++) {
        const decision = decide();
        if (!decision.ok) return decision;
        const ops = withRemovalNotes(decision.value.ops, this.#options.image);
        const result = await this.#proposeAll(ops, what);
        if (result.ok) return decided(decision.value.value);
        if (!CONFLICTS.has(result.errorCode) || tries === ATTEMPTS_MAX) {
          return refuse(
            CONFLICTS.has(result.errorCode) ? ErrorCode.REQUEST_TIMED_OUT : result.errorCode,
            result.message,
          );
        }
        // When this empty change is committed, the image also contains the change that caused the conflict.
        const caughtUp = await propose(this.#options.quorum, [], what);
        if (!caughtUp.ok) return caughtUp;
      }
    });
  }

  async #proposeAll(ops: readonly TreeOp[], what: string): Promise<Decision<null>> {
    for (const part of splitIntoProposals(ops)) {
      const result = await propose(this.#options.quorum, part, what);
      if (!result.ok) return result;
    }
    return decided(null);
  }
}
