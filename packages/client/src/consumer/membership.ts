/**
 * Sends a group member's requests to the coordinator: JoinGroup, SyncGroup, Heartbeat and LeaveGroup. The state machine
 * in membership.machine.ts decides when to send them. When partitions are assigned or revoked, this module notifies the
 * consumer through the interface `PartitionOwner`.
 */
import { sharingStates } from '@odradek/ports';
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { JoinGroupResponse } from '@odradek/protocol';
import { createActor, fromPromise } from 'xstate';
import type { Actor } from 'xstate';
import { heartbeatApi, joinGroupApi, leaveGroupApi, syncGroupApi } from './group-api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { backoffMs } from '../errors/retry.ts';
import type { Assignor } from './assignors/assignor.ts';
import { decodeAssignment, encodeSubscription } from './consumer-protocol.ts';
import type { GroupCoordinator, MemberIdentity } from './group-coordinator.ts';
import { assignPartitions } from './group-leader.ts';
import type { GroupJoined, GroupMembership } from './group-membership.ts';
import { heartbeatMachine } from './heartbeat.machine.ts';
import type { Refusal } from './heartbeat.machine.ts';
import { failureKind } from './membership-failure.ts';
import { membershipMachine } from './membership.machine.ts';
import type { MembershipEvent } from './membership.machine.ts';
import { keyOf } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

/** The options of a membership. */
export interface MembershipOptions {
  readonly assignors: readonly Assignor[];
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Gets each assignment as the group's leader has encoded it. If it throws, the membership fails. */
  readonly onAssignment?: (assignment: Uint8Array) => void;
}

/** The part of the consumer that holds the partitions. */
export interface PartitionOwner {
  subscription(): readonly string[];
  owned(): readonly TopicPartition[];
  /** Stops returning records of the partitions, waits for those that are being processed, and commits. */
  revoke(partitions: readonly TopicPartition[]): Promise<void>;
  /** Takes over partitions. The signal is aborted if they are lost or revoked in the meantime. */
  assign(partitions: readonly TopicPartition[], signal: AbortSignalLike): Promise<void>;
  /** Drops partitions that may belong to another member already. */
  lose(partitions: readonly TopicPartition[]): void;
  partitionCounts(topics: readonly string[]): Promise<ReadonlyMap<string, number>>;
}

const PROTOCOL_TYPE = 'consumer';
/**
 * The broker answers JoinGroup when the rebalance ends, at the latest after the rebalance timeout. The client waits
 * this much longer.
 */
const JOIN_GRACE_MS = 5000;
const NO_GENERATION = -1;

type Joined = JoinGroupResponse;

export class Membership implements GroupMembership {
  readonly actor: Actor<typeof membershipMachine>;
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #owner: PartitionOwner;
  readonly #options: MembershipOptions;
  readonly #connectionName: string;
  #memberId = '';
  #generation = NO_GENERATION;
  #joined: Joined | undefined;
  #assigned: readonly TopicPartition[] = [];
  /** The last assignment, for sticky assignors. Eager members give these partitions back before they report them. */
  #lastAssigned: readonly TopicPartition[] = [];
  #lastGeneration = NO_GENERATION;

  constructor(
    cluster: Cluster,
    coordinator: GroupCoordinator,
    owner: PartitionOwner,
    options: MembershipOptions,
  ) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#owner = owner;
    this.#options = options;
    this.#connectionName = cluster.newLane('group');
    this.actor = this.#createActor();
  }

  get identity(): MemberIdentity {
    return {
      generation: this.#generation,
      memberId: this.#memberId,
      instanceId: this.#options.instanceId,
    };
  }

  get joined(): GroupJoined | undefined {
    const joined = this.#joined;
    if (joined === undefined) return undefined;
    const { memberId, generationId: generation, leader: leaderId, protocolName } = joined;
    return { memberId, generation, leaderId, protocol: protocolName ?? '' };
  }

  send(event: MembershipEvent): void {
    if (this.actor.getSnapshot().status === 'active') this.actor.send(event);
  }

  /** Resolves when the member has left. A dynamic member informs the coordinator, if that can be reached. */
  leave(): Promise<void> {
    this.send({ type: 'leave.requested' });
    return new Promise((resolve) => {
      const done = (): void => {
        this.#cluster.closeLane(this.#connectionName);
        resolve();
      };
      if (this.actor.getSnapshot().status !== 'active') done();
      else this.actor.subscribe({ complete: done, error: done });
    });
  }

  get #isCooperative(): boolean {
    return this.#options.assignors.every(({ isCooperative }) => isCooperative);
  }

  async #join(): Promise<void> {
    const { assignors, instanceId, rackId, sessionTimeoutMs, rebalanceTimeoutMs } = this.#options;
    const topics = this.#owner.subscription();
    // In an eager rebalance, no member may keep a partition, because another member may get it.
    if (!this.#isCooperative) await this.#owner.revoke(this.#owner.owned());
    const owned = this.#owner.owned();
    const generation = this.#lastGeneration;
    const protocols = assignors.map((assignor) => ({
      name: assignor.name,
      metadata:
        assignor.encoded?.subscription(topics) ??
        encodeSubscription({
          topics,
          userData: assignor.userData(this.#lastAssigned, generation),
          owned,
          generation,
          rackId,
        }),
    }));
    const joined = await this.#coordinator.ask(
      joinGroupApi,
      {
        groupId: this.#coordinator.groupId,
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        memberId: this.#memberId,
        groupInstanceId: instanceId,
        protocolType: PROTOCOL_TYPE,
        protocols,
        reason: this.actor.getSnapshot().context.reason?.slice(0, 255) ?? null,
      },
      { lane: this.#connectionName, extraMs: rebalanceTimeoutMs + JOIN_GRACE_MS },
    );
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.#memberId = joined.memberId;
    this.#check(joined.errorCode, 'JoinGroup');
    this.#memberId = joined.memberId;
    this.#generation = joined.generationId;
    this.#joined = joined;
  }

  async #sync(): Promise<void> {
    const joined = this.#joined!;
    const { memberId, generationId, protocolName } = joined;
    const isLeader = joined.leader === memberId && !joined.skipAssignment;
    const assignments = isLeader
      ? await assignPartitions(
          this.#options.assignors,
          joined,
          this.#owner.subscription(),
          (topics) => this.#owner.partitionCounts(topics),
        )
      : [];
    const answer = await this.#coordinator.ask(
      syncGroupApi,
      {
        groupId: this.#coordinator.groupId,
        generationId,
        memberId,
        groupInstanceId: this.#options.instanceId,
        protocolType: PROTOCOL_TYPE,
        protocolName,
        assignments,
      },
      { lane: this.#connectionName, extraMs: this.#options.rebalanceTimeoutMs + JOIN_GRACE_MS },
    );
    this.#check(answer.errorCode, 'SyncGroup');
    this.#assigned = decodeAssignment(answer.assignment);
    this.#options.onAssignment?.(answer.assignment);
  }

  async #adopt(signal: AbortSignalLike): Promise<boolean> {
    const assigned = new Set(this.#assigned.map(keyOf));
    const surplus = this.#owner.owned().filter((each) => !assigned.has(keyOf(each)));
    this.#lastAssigned = this.#assigned;
    this.#lastGeneration = this.#generation;
    await this.#owner.revoke(surplus);
    // The member was expelled, or has left, while records were being processed.
    if (signal.aborted) return false;
    const owned = new Set(this.#owner.owned().map(keyOf));
    const fresh = this.#assigned.filter((each) => !owned.has(keyOf(each)));
    await this.#owner.assign(fresh, signal);
    return this.#isCooperative && surplus.length > 0;
  }

  /** Eager members give back everything, while heartbeats continue. Cooperative members keep their partitions. */
  async #revoke(): Promise<void> {
    if (!this.#isCooperative) await this.#owner.revoke(this.#owner.owned());
  }

  async #heartbeat(): Promise<void> {
    const { errorCode } = await this.#coordinator.ask(
      heartbeatApi,
      {
        groupId: this.#coordinator.groupId,
        generationId: this.#generation,
        memberId: this.#memberId,
        groupInstanceId: this.#options.instanceId,
      },
      { lane: this.#connectionName },
    );
    this.#check(errorCode, 'Heartbeat');
  }

  async #leave(): Promise<void> {
    const memberId = this.#memberId;
    const { instanceId } = this.#options;
    await this.#owner.revoke(this.#owner.owned());
    // A static member keeps its partitions until its session ends, so that it can return (KIP-345).
    if (memberId === '' || instanceId !== null) return;
    // Sent over the shared connection, because a pending join would delay it on the connection of the group.
    await this.#coordinator.ask(leaveGroupApi, {
      groupId: this.#coordinator.groupId,
      memberId,
      members: [{ memberId, groupInstanceId: instanceId, reason: 'the consumer was closed' }],
    });
  }

  #loseEverything(): void {
    this.#owner.lose(this.#owner.owned());
    this.#generation = NO_GENERATION;
    this.#lastGeneration = NO_GENERATION;
    this.#lastAssigned = [];
  }

  #check(errorCode: number, api: string): void {
    // After UNKNOWN_MEMBER_ID the member joins as a new one. After ILLEGAL_GENERATION it keeps its id.
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#memberId = '';
    this.#coordinator.check(errorCode, api, adviceFor(errorCode, this.#coordinator.groupId));
  }

  #createActor(): Actor<typeof membershipMachine> {
    const { host, retry } = this.#cluster;
    const step = <Out>(work: (signal: AbortSignalLike) => Promise<Out>) =>
      fromPromise<Out>(({ signal }) =>
        work(signal).catch((error: unknown) => {
          const refusal: Refusal = { kind: failureKind(error), error };
          throw refusal;
        }),
      );
    const logic = sharingStates(membershipMachine).provide({
      delays: { retryPause: ({ context }) => backoffMs(host, retry, context.failures - 1) },
      actions: { loseEverything: () => this.#loseEverything() },
      actors: {
        heartbeat: sharingStates(heartbeatMachine).provide({
          actors: { sendHeartbeat: step(() => this.#heartbeat()) },
        }),
        findCoordinator: step(async () => {
          await this.#coordinator.find();
        }),
        join: step(() => this.#join()),
        sync: step(() => this.#sync()),
        adoptAssignment: step((signal) => this.#adopt(signal)),
        revoke: step(() => this.#revoke()),
        leave: step(() => this.#leave()),
      },
    });
    const { heartbeatIntervalMs } = this.#options;
    const input = { intervalMs: heartbeatIntervalMs, retryMs: retry.backoffMs };
    return createActor(logic, { clock: host.clock, input }).start();
  }
}

function adviceFor(errorCode: number, groupId: string): string | null {
  switch (errorCode) {
    case ErrorCode.INCONSISTENT_GROUP_PROTOCOL:
      return `the members of group ${groupId} have no assignor, or no protocol type, in common with this consumer: give it the assignors that the others use, or another group id`;
    case ErrorCode.INVALID_SESSION_TIMEOUT:
      return "sessionTimeoutMs must lie between the broker's group.min.session.timeout.ms and group.max.session.timeout.ms";
    case ErrorCode.GROUP_MAX_SIZE_REACHED:
      return `group ${groupId} has as many members as the broker allows: raise group.max.size`;
    case ErrorCode.FENCED_INSTANCE_ID:
      return 'another consumer has the same groupInstanceId: give each its own';
    default:
      return null;
  }
}
