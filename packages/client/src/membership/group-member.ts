/**
 * A member of a group in which the broker assigns the partitions: a share group (KIP-932), or a consumer group with the
 * new protocol (KIP-848). This class sends heartbeats, accepts assigned partitions and releases revoked ones; the state
 * machine in group-member.machine.ts decides when. The two kinds of group use different heartbeat requests, so each has
 * its own implementation of `HeartbeatApi`.
 */
import { sharingStates } from '@odradek/ports';
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode, uuidFromBytes } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import { createActor, fromPromise } from 'xstate';
import type { Actor } from 'xstate';
import type { Cluster } from '../cluster/cluster.ts';
import type { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { GroupJoined, GroupMembership } from '../consumer/group-membership.ts';
import { heartbeatMachine } from '../consumer/heartbeat.machine.ts';
import type { Refusal } from '../consumer/heartbeat.machine.ts';
import { failureKind } from '../consumer/membership-failure.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError } from '../errors/errors.ts';
import { backoffMs } from '../errors/retry.ts';
import { groupMemberMachine } from './group-member.machine.ts';
import type { GroupMemberEvent } from './group-member.machine.ts';

/** The partitions of a topic, as requests and responses name them. */
export interface AssignedTopic {
  readonly topicId: Uuid;
  readonly partitions: readonly number[];
}

/** What a heartbeat reports. */
export interface HeartbeatReport {
  readonly memberId: string;
  /** 0 to join, and a negative number to leave. */
  readonly memberEpoch: number;
  /**
   * The partitions that the member has. Undefined if nothing has changed since the last heartbeat, also not the
   * subscription. Otherwise the heartbeat has to contain everything, and the answer has the whole assignment.
   */
  readonly owned?: readonly AssignedTopic[];
}

export interface HeartbeatAnswer {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  readonly memberId: string | null;
  readonly memberEpoch: number;
  readonly heartbeatIntervalMs: number;
  /** Null if it has not changed. */
  readonly assignment: { readonly topicPartitions: readonly AssignedTopic[] } | null;
}

export interface HeartbeatApi {
  readonly name: string;
  /** The epoch with which the member leaves. */
  readonly leavingEpoch: number;
  readonly instanceId: string | null;
  /** Sends a heartbeat once, without retries. */
  send(report: HeartbeatReport, connectionName: string): Promise<HeartbeatAnswer>;
  /** Explains an error that a program can avoid. */
  adviceFor(errorCode: number): string | null;
}

/** The part of a consumer that holds the partitions. */
export interface AssignmentOwner {
  subscription(): readonly string[];
  owned(): readonly TopicPartition[];
  /** Ends the work on partitions, and gives them back. */
  revoke(partitions: readonly TopicPartition[]): Promise<void>;
  /** Takes over partitions. The signal is aborted if they are lost or revoked in the meantime. */
  assign(partitions: readonly TopicPartition[], signal: AbortSignalLike): Promise<void>;
  /** Drops partitions that may belong to another member already. */
  lose(partitions: readonly TopicPartition[]): void;
}

const JOINING_EPOCH = 0;
const NOT_JOINED = -1;
/** Used until the coordinator has named its interval. */
const INTERVAL_MS = 5000;

/** One uninterrupted membership. A member that is removed from the group and joins again gets a new one. */
interface MemberIdentity {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The member epoch, which grows with the answers to heartbeats; -1 until the group has accepted the member. */
  generation: number;
}

export class GroupMember implements GroupMembership {
  readonly actor: Actor<typeof groupMemberMachine>;
  readonly #cluster: Cluster;
  readonly #coordinator: GroupCoordinator;
  readonly #owner: AssignmentOwner;
  readonly #api: HeartbeatApi;
  readonly #connectionName: string;
  #identity: MemberIdentity;
  /** The last membership that the group has accepted. */
  #joined: MemberIdentity | undefined;
  #intervalMs = INTERVAL_MS;
  /** The last assignment. The member may not have taken it over yet. */
  #assignment: readonly AssignedTopic[] = [];
  /** The ids of topics by name, and the names by id. */
  readonly #ids = new Map<string, Uuid>();
  readonly #names = new Map<Uuid, string>();
  /** Grows with each change of the partitions or of the subscription. */
  #changes = 0;
  /** The changes that the coordinator knows. -1 after a failure: then the next heartbeat repeats everything. */
  #reportedChanges = -1;
  #hasLeft = false;
  /** Heartbeats are sent one after the other, because each needs the epoch in the answer to the last one. */
  #sending: Promise<unknown> = Promise.resolve();
  /** Since when another member has the same instance id. */
  #unreleasedSinceMs: number | undefined;

  constructor(
    cluster: Cluster,
    coordinator: GroupCoordinator,
    owner: AssignmentOwner,
    api: HeartbeatApi,
  ) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#owner = owner;
    this.#api = api;
    this.#connectionName = cluster.newLane('group');
    this.#identity = {
      memberId: uuidFromBytes(cluster.host.random.bytes(16)),
      instanceId: api.instanceId,
      generation: NOT_JOINED,
    };
    this.actor = this.#createActor();
  }

  /** The same object as long as the member stays in the group. Its epoch changes. */
  get identity(): Readonly<MemberIdentity> {
    return this.#identity;
  }

  /** Whether the group has accepted the member. */
  get hasJoined(): boolean {
    return this.#identity.generation !== NOT_JOINED;
  }

  get joined(): GroupJoined | undefined {
    if (this.#joined === undefined) return undefined;
    const { memberId, generation } = this.#joined;
    return { memberId, generation, leaderId: '', protocol: '' };
  }

  send(event: GroupMemberEvent): void {
    if (event.type === 'rejoin.requested') this.#changes += 1;
    if (this.actor.getSnapshot().status === 'active') this.actor.send(event);
  }

  /** Resolves when the member has left, and has told the coordinator if that can be reached. */
  leave(): Promise<void> {
    this.send({ type: 'leave.requested' });
    return new Promise((resolve) => {
      const done = (): void => {
        this.#hasLeft = true;
        this.#cluster.closeLane(this.#connectionName);
        resolve();
      };
      if (this.actor.getSnapshot().status !== 'active') done();
      else this.actor.subscribe({ complete: done, error: done });
    });
  }

  /** Whether the next heartbeat has something to report. */
  get #hasNews(): boolean {
    return this.#changes !== this.#reportedChanges;
  }

  #beat(): Promise<void> {
    const sending = this.#sending.then(() => this.#exchange());
    this.#sending = sending.catch(() => {});
    return sending;
  }

  async #exchange(): Promise<void> {
    if (this.#hasLeft) return;
    const identity = this.#identity;
    const { memberId, generation } = identity;
    const isJoining = generation === NOT_JOINED;
    const changes = this.#changes;
    const isFull = this.#hasNews;
    this.#reportedChanges = -1;
    const answer = await this.#api.send(
      {
        memberId,
        memberEpoch: isJoining ? JOINING_EPOCH : generation,
        ...(isFull && { owned: this.#owned() }),
      },
      this.#connectionName,
    );
    // The member was removed while it waited for the answer.
    if (identity !== this.#identity) return;
    this.#check(answer);
    this.#reportedChanges = changes;
    identity.generation = answer.memberEpoch;
    this.#joined = identity;
    this.#intervalMs = answer.heartbeatIntervalMs;
    const assignment = answer.assignment?.topicPartitions;
    if (assignment === undefined) return;
    // A full heartbeat is answered with the assignment even if it has not changed.
    const isNew = isJoining || !isSame(assignment, this.#assignment);
    this.#assignment = assignment;
    if (isNew) this.send({ type: 'assignment.received' });
  }

  #check({ errorCode, errorMessage }: HeartbeatAnswer): void {
    const { host, retry } = this.#cluster;
    if (errorCode !== ErrorCode.UNRELEASED_INSTANCE_ID) this.#unreleasedSinceMs = undefined;
    else {
      // The last member with this id may have crashed. The group keeps it until its session ends.
      const nowMs = host.clock.monotonicMs();
      this.#unreleasedSinceMs ??= nowMs;
      if (nowMs - this.#unreleasedSinceMs < retry.timeoutMs)
        throw new BrokerError(errorCode, { api: this.#api.name, retriable: true });
    }
    // The coordinator has lost the group, or another cluster has taken over its topics. The member joins again.
    const isForgotten = errorCode === ErrorCode.GROUP_ID_NOT_FOUND && this.hasJoined;
    this.#coordinator.check(
      isForgotten ? ErrorCode.UNKNOWN_MEMBER_ID : errorCode,
      this.#api.name,
      this.#api.adviceFor(errorCode) ?? errorMessage,
    );
  }

  #owned(): readonly AssignedTopic[] {
    const topics = new Map<Uuid, number[]>();
    for (const { topic, partition } of this.#owner.owned()) {
      const topicId = this.#ids.get(topic);
      if (topicId === undefined) continue;
      const partitions = topics.get(topicId);
      if (partitions === undefined) topics.set(topicId, [partition]);
      else partitions.push(partition);
    }
    return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }));
  }

  /** Tells the coordinator at once which partitions the member has, so that others get those that it gave back. */
  #report(): void {
    this.#changes += 1;
    this.send({ type: 'heartbeat.requested' });
  }

  /**
   * Takes over the last assignment. Rejects with a retriable error if the names of some topics are not known yet. The
   * partitions of the other topics are taken over all the same.
   */
  async #reconcile(signal: AbortSignalLike): Promise<void> {
    const assignment = this.#assignment;
    await this.#loadNames(assignment);
    if (signal.aborted) return;
    const assigned = new Map<string, TopicPartition & { readonly topicId: Uuid }>();
    let unknown: Uuid | undefined;
    for (const { topicId, partitions } of assignment) {
      const topic = this.#names.get(topicId);
      if (topic === undefined) unknown = topicId;
      else
        for (const partition of partitions) {
          const each = { topic, partition, topicId };
          assigned.set(keyOf(each), each);
        }
    }
    // A topic that was deleted and created again has another id: its partitions are given back and assigned again.
    const surplus = this.#owner
      .owned()
      .filter((each) => assigned.get(keyOf(each))?.topicId !== this.#ids.get(each.topic));
    if (surplus.length > 0) {
      await this.#owner.revoke(surplus);
      // The member was removed, or has left, while records were being processed.
      if (signal.aborted) return;
      this.#report();
    }
    const owned = new Set(this.#owner.owned().map(keyOf));
    const fresh = [...assigned.values()].filter((each) => !owned.has(keyOf(each)));
    for (const { topic, topicId } of fresh) this.#ids.set(topic, topicId);
    if (fresh.length > 0) {
      await this.#owner.assign(
        fresh.map(({ topic, partition }) => ({ topic, partition })),
        signal,
      );
      if (signal.aborted) return;
      this.#report();
    }
    if (unknown !== undefined)
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_ID, {
        api: 'Metadata',
        detail: `the group has assigned partitions of a topic with the id ${unknown}, which is not known yet`,
        retriable: true,
      });
  }

  /** Partitions are assigned by topic id, and Metadata has the names. */
  async #loadNames(assignment: readonly AssignedTopic[]): Promise<void> {
    if (assignment.every(({ topicId }) => this.#names.has(topicId))) return;
    const { topics } = await this.#cluster.metadata({ topics: this.#owner.subscription() });
    for (const { name, topicId } of topics) if (name !== null) this.#names.set(topicId, name);
  }

  async #leave(): Promise<void> {
    await this.#owner.revoke(this.#owner.owned());
    this.#hasLeft = true;
    await this.#sending;
    const { memberId } = this.#identity;
    const { leavingEpoch: memberEpoch } = this.#api;
    if (this.hasJoined) await this.#api.send({ memberId, memberEpoch }, this.#connectionName);
  }

  #loseEverything(): void {
    this.#owner.lose(this.#owner.owned());
    this.#identity = { ...this.#identity, generation: NOT_JOINED };
    this.#reportedChanges = -1;
    this.#assignment = [];
    this.#ids.clear();
  }

  #createActor(): Actor<typeof groupMemberMachine> {
    const { host, retry } = this.#cluster;
    const step = (work: (signal: AbortSignalLike) => Promise<void>) =>
      fromPromise<void>(({ signal }) =>
        work(signal).catch((error: unknown) => {
          const refusal: Refusal = { kind: failureKind(error), error };
          throw refusal;
        }),
      );
    const pauseMs = (failures: number): number => backoffMs(host, retry, failures);
    const logic = sharingStates(groupMemberMachine).provide({
      delays: {
        retryPause: ({ context }) => pauseMs(context.failures - 1),
        // The first attempt is made at once.
        rejoinPause: ({ context }) => (context.failures < 2 ? 0 : pauseMs(context.failures - 2)),
      },
      actions: { loseEverything: () => this.#loseEverything() },
      actors: {
        heartbeat: sharingStates(heartbeatMachine).provide({
          delays: {
            heartbeatInterval: () => (this.#hasNews && !this.#hasLeft ? 0 : this.#intervalMs),
          },
          actors: { sendHeartbeat: step(() => this.#beat()) },
        }),
        reconcile: step((signal) => this.#reconcile(signal)),
        leave: step(() => this.#leave()),
      },
    });
    const input = { intervalMs: INTERVAL_MS, retryMs: retry.backoffMs };
    return createActor(logic, { clock: host.clock, input }).start();
  }
}

const isSame = (a: readonly AssignedTopic[], b: readonly AssignedTopic[]): boolean =>
  textOf(a) === textOf(b);

const textOf = (topics: readonly AssignedTopic[]): string =>
  topics
    .map(({ topicId, partitions }) => `${topicId}:${[...partitions].sort((a, b) => a - b).join()}`)
    .sort()
    .join(' ');
