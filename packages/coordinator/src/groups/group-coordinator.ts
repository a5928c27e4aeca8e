/**
 * The group coordinator manages the members, assignments and committed offsets of groups. A group belongs to the broker
 * that leads the group's partition of __consumer_offsets. Classic groups are built in. Consumer groups that use the new
 * protocol (KIP-848) and share groups (KIP-932) are added with `addKind`.
 */
import { ErrorCode } from '@odradek/protocol';
import type { AnyActor } from 'xstate';
import type { GroupKind } from './group-kind.ts';
import { describeGroup, listedGroups, refuseDescription } from './group-listing.ts';
import type { GroupHost } from './host.ts';
import type {
  DeleteGroupsReply,
  DeleteGroupsRequest,
  DescribeGroupsReply,
  DescribeGroupsRequest,
  HeartbeatReply,
  HeartbeatRequest,
  JoinGroupReply,
  JoinGroupRequest,
  LeaveGroupReply,
  LeaveGroupRequest,
  ListGroupsReply,
  ListGroupsRequest,
  OffsetCommitReply,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  OffsetFetchReply,
  OffsetFetchRequest,
  RequestContext,
  SyncGroupReply,
  SyncGroupRequest,
  TxnOffsetCommitReply,
  TxnOffsetCommitRequest,
} from './messages.ts';
import type { GroupFamily } from './group-family.ts';
import { joinRefusal, NO_MEMBER_ID, syncRefusal } from '../classic-groups/replies.ts';
import { groupErrorOf } from '../shards/append-errors.ts';
import { OffsetRequests } from '../offsets/offset-requests.ts';
import type { TopicOffsets } from '../offsets/offsets-image.ts';
import { Shards } from './shards.ts';
import type { TransactionMarker } from '../transactions/host.ts';

/** From this SyncGroup version on, a member must name its protocol (KIP-559). */
const PROTOCOL_NAMED_SINCE = 5;
/** From this JoinGroup version on, a missing protocol is null. In earlier versions it is an empty string. */
const NULL_PROTOCOL_SINCE = 7;
/** From this LeaveGroup version on, one request can contain several members. */
const LEAVING_MEMBERS_SINCE = 3;

/**
 * The broker tells the coordinator which partitions of __consumer_offsets the broker leads (`load`, `unload`). The
 * broker also passes on the requests of clients. Requests and responses have the types of the protocol package. Errors
 * are returned as error codes, not thrown.
 */
export class GroupCoordinator {
  readonly #host: GroupHost;
  readonly #shards: Shards;
  readonly #offsets: OffsetRequests;

  constructor(host: GroupHost) {
    this.#host = host;
    this.#shards = new Shards(host);
    this.#offsets = new OffsetRequests(host, this.#shards);
  }

  /** Adds a kind of group, at any time. Throws if the coordinator already has this kind. */
  addKind<Kind extends GroupKind>(create: (host: GroupHost, shards: Shards) => Kind): Kind {
    const kind = create(this.#host, this.#shards);
    this.#shards.addKind(kind);
    return kind;
  }

  /** Says why groups wait, if the host has failed to add a kind. */
  problems(): readonly string[] {
    return this.#shards.problems();
  }

  /** The partition of __consumer_offsets whose leader coordinates the group. */
  partitionFor(groupId: string): number {
    return this.#shards.partitionFor(groupId);
  }

  /**
   * Call this when the broker becomes the leader of the partition with this epoch. Until the log is read, requests for
   * its groups receive COORDINATOR_LOAD_IN_PROGRESS; only heartbeats succeed. `batches` has the whole log, with one or
   * more complete record batches in each element. At a record of a missing kind of group, reading waits
   * until the host has added the kind. Throws CoordinatorLoadError if the log cannot be read.
   */
  load(partition: number, leaderEpoch: number, batches: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#shards.load(partition, leaderEpoch, batches);
  }

  /** Call this when the broker no longer leads the partition. Waiting clients receive NOT_COORDINATOR. */
  unload(partition: number): void {
    this.#shards.unload(partition);
  }

  /** Runs the periodic checks now. Returns false, and runs none, while a partition is being loaded. */
  runChecks(): boolean {
    return this.#shards.runChecks();
  }

  /** Stops the coordinator permanently. */
  close(): void {
    this.#shards.close();
  }

  /** Resolves when the join phase ends. This can take as long as the longest rebalance timeout of the members. */
  async joinGroup(request: JoinGroupRequest, context: RequestContext): Promise<JoinGroupReply> {
    const reply = await new Promise<JoinGroupReply>((resolve) =>
      this.#join(request, context, resolve),
    );
    const { protocolName } = reply;
    return {
      ...reply,
      protocolName:
        context.apiVersion >= NULL_PROTOCOL_SINCE ? protocolName || null : (protocolName ?? ''),
    };
  }

  /** Resolves when the assignment of the leader is committed. */
  syncGroup(request: SyncGroupRequest, context: RequestContext): Promise<SyncGroupReply> {
    return new Promise((resolve) => {
      const { errorCode, shard } = this.#shards.of(request.groupId);
      if (shard === undefined) return resolve(syncRefusal(errorCode));
      const isNamed = request.protocolType !== null && request.protocolName !== null;
      if (context.apiVersion >= PROTOCOL_NAMED_SINCE && !isNamed)
        return resolve(syncRefusal(ErrorCode.INCONSISTENT_GROUP_PROTOCOL));
      const group = shard.classicRequestsOf(request.groupId);
      if (group === undefined) return resolve(syncRefusal(ErrorCode.UNKNOWN_MEMBER_ID));
      group.sync(request, resolve);
    });
  }

  /** Answers at once. */
  heartbeat(request: HeartbeatRequest): HeartbeatReply {
    const { errorCode, shard } = this.#shards.of(request.groupId);
    if (shard === undefined) {
      // The sessions restart after the log is read. Until then heartbeats always succeed.
      return {
        errorCode:
          errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : errorCode,
      };
    }
    const group = shard.classicRequestsOf(request.groupId);
    return { errorCode: group?.heartbeat(request) ?? ErrorCode.UNKNOWN_MEMBER_ID };
  }

  leaveGroup(request: LeaveGroupRequest, context: RequestContext): LeaveGroupReply {
    const isBatch = context.apiVersion >= LEAVING_MEMBERS_SINCE;
    const leaving = isBatch
      ? request.members
      : [{ memberId: request.memberId, groupInstanceId: null, reason: null }];
    const { errorCode, shard } = this.#shards.of(request.groupId);
    if (shard === undefined) return { errorCode, members: [] };
    const unknown = leaving.map(({ memberId, groupInstanceId }) => ({
      memberId,
      groupInstanceId,
      errorCode: ErrorCode.UNKNOWN_MEMBER_ID,
    }));
    const group = shard.classicRequestsOf(request.groupId);
    const members = group?.leave(leaving) ?? unknown;
    return isBatch
      ? { errorCode: ErrorCode.NONE, members }
      : { errorCode: members[0]?.errorCode ?? ErrorCode.NONE, members: [] };
  }

  /** Resolves when the offsets are committed. */
  offsetCommit(request: OffsetCommitRequest, context: RequestContext): Promise<OffsetCommitReply> {
    return this.#offsets.commit(request, context);
  }

  /**
   * Commits offsets in a transaction. The group's partition of __consumer_offsets must already be part of the
   * transaction. Resolves when the offsets are in the log. They take effect when the transaction is committed.
   */
  txnOffsetCommit(request: TxnOffsetCommitRequest): Promise<TxnOffsetCommitReply> {
    return this.#offsets.commitInTransaction(request);
  }

  /**
   * Ends a transaction that has committed offsets in this partition of __consumer_offsets. Resolves when the marker is
   * committed.
   */
  endTransaction(partition: number, marker: TransactionMarker): Promise<ErrorCode> {
    const { errorCode, shard } = this.#shards.find(partition);
    // The marker must pass through the coordinator, whose state depends on the marker.
    if (shard === undefined) return Promise.resolve(errorCode);
    return new Promise((resolve) => shard.endTransaction(marker, resolve));
  }

  offsetFetch(request: OffsetFetchRequest, context: RequestContext): Promise<OffsetFetchReply> {
    return this.#offsets.fetch(request, context);
  }

  offsetDelete(request: OffsetDeleteRequest): Promise<OffsetDeleteReply> {
    return this.#offsets.delete(request);
  }

  describeGroups(request: DescribeGroupsRequest, context: RequestContext): DescribeGroupsReply {
    const groups = request.groups.map((groupId) => {
      const { errorCode, shard } = this.#shards.of(groupId, 'allowEmptyId');
      return shard === undefined
        ? refuseDescription(groupId, errorCode)
        : describeGroup(shard, groupId, context.apiVersion);
    });
    return { groups };
  }

  /** The state machines of all groups of a type, for inspection. */
  *actors(
    type: GroupFamily['type'] | 'classic',
  ): Iterable<{ readonly name: string; readonly actor: AnyActor }> {
    for (const { groups, families } of this.#shards) {
      if (type === 'classic') for (const [name, { actor }] of groups) yield { name, actor };
      for (const family of families.all)
        if (family.type === type)
          for (const [name, actor] of family.actors()) yield { name, actor };
    }
  }

  /** The committed offsets of this broker's groups, for metrics. */
  *committedOffsets(): Iterable<readonly [groupId: string, offsets: TopicOffsets]> {
    for (const { errorCode, image } of this.#shards)
      if (errorCode === ErrorCode.NONE)
        for (const [groupId, { offsets }] of image.groups) yield [groupId, offsets];
  }

  /** The groups of this broker. Clients query all brokers. */
  listGroups(request: ListGroupsRequest): ListGroupsReply {
    if (this.#shards.isClosed)
      return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, groups: [] };
    const shards = [...this.#shards];
    // A client could not see that the list is incomplete.
    if (shards.some((shard) => shard.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS))
      return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, groups: [] };
    return {
      errorCode: ErrorCode.NONE,
      groups: shards.flatMap((shard) => [...listedGroups(shard, request)]),
    };
  }

  async deleteGroups(request: DeleteGroupsRequest): Promise<DeleteGroupsReply> {
    const groupIds = [...new Set(request.groupsNames)];
    const errorCodes = await Promise.all(groupIds.map((groupId) => this.#deleteGroup(groupId)));
    return {
      results: groupIds.map((groupId, index) => ({ groupId, errorCode: errorCodes[index]! })),
    };
  }

  /** Call this when topics were created, or have more partitions. */
  onTopicsChanged(topics: Iterable<string>): void {
    this.#shards.topicsChanged(topics);
  }

  /** Call this when the configuration of topics has changed. */
  onTopicConfigsChanged(topics: Iterable<string>): void {
    this.#shards.topicConfigsChanged(topics);
  }

  /** Removes the offsets of deleted topics. Otherwise they would apply to new topics with the same names. */
  onTopicsDeleted(topics: Iterable<string>): void {
    this.#shards.topicsDeleted(new Set(topics));
  }

  #join(
    request: JoinGroupRequest,
    context: RequestContext,
    answer: (reply: JoinGroupReply) => void,
  ): void {
    const { groupId, memberId } = request;
    const { errorCode, shard } = this.#shards.of(groupId);
    const refusal =
      errorCode === ErrorCode.INVALID_GROUP_ID ? errorCode : this.#refuseJoin(request);
    if (refusal !== ErrorCode.NONE) return answer(joinRefusal(memberId, refusal));
    if (shard === undefined) return answer(joinRefusal(memberId, errorCode));
    const family = shard.familyOf(groupId);
    if (family !== undefined) return this.#joinFamily(family, request, context, answer);
    if (!shard.groups.has(groupId)) {
      // The member id is unknown: its group no longer exists, or was on another broker.
      if (memberId !== NO_MEMBER_ID)
        return answer(joinRefusal(memberId, ErrorCode.UNKNOWN_MEMBER_ID));
      if (this.#shards.count((each) => each.size) >= this.#host.config.limits.groupsMax) {
        this.#host.logger.warn(
          'refused a new group because the limit for groups on this broker is reached',
          {
            groupId,
          },
        );
        return answer(joinRefusal(NO_MEMBER_ID, ErrorCode.GROUP_MAX_SIZE_REACHED));
      }
    }
    shard.group(groupId).join(request, context, answer);
  }

  /** A member with the classic protocol joins a consumer group. An empty one becomes a classic group. */
  #joinFamily(
    family: GroupFamily,
    request: JoinGroupRequest,
    context: RequestContext,
    answer: (reply: JoinGroupReply) => void,
  ): void {
    const { groupId, memberId } = request;
    const { upgrade, downgrade } = this.#host.config.migration;
    const members = family.classicMembers?.(groupId);
    const isAllowed = members === undefined ? family.type === 'consumer' : upgrade || downgrade;
    if (!isAllowed) return answer(joinRefusal(memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL));
    if (members !== undefined) return members.join(request, context, answer);
    void family.delete(groupId).then((errorCode) => {
      // Members with the consumer protocol may have joined meanwhile.
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.NON_EMPTY_GROUP)
        this.#join(request, context, answer);
      else answer(joinRefusal(memberId, errorCode));
    });
  }

  #refuseJoin({ sessionTimeoutMs, protocols }: JoinGroupRequest): ErrorCode {
    const { minSessionTimeoutMs, maxSessionTimeoutMs, limits } = this.#host.config;
    if (this.#shards.isClosed) return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs)
      return ErrorCode.INVALID_SESSION_TIMEOUT;
    const metadataBytes = protocols.reduce(
      (sum, { name, metadata }) => sum + name.length + metadata.length,
      0,
    );
    return metadataBytes > limits.memberMetadataBytesMax
      ? ErrorCode.INVALID_REQUEST
      : ErrorCode.NONE;
  }

  #deleteGroup(groupId: string): Promise<ErrorCode> {
    return new Promise((resolve) => {
      const { errorCode, shard } = this.#shards.of(groupId, 'allowEmptyId');
      if (shard === undefined) return resolve(errorCode);
      if (!shard.has(groupId)) return resolve(ErrorCode.GROUP_ID_NOT_FOUND);
      if (!shard.isEmpty(groupId)) return resolve(ErrorCode.NON_EMPTY_GROUP);
      shard.deleteGroup(groupId, (appendError) => resolve(groupErrorOf(appendError)));
    });
  }
}
