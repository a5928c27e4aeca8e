/** Handles OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete. */
import { ErrorCode } from '@odradek/protocol';
import type { CheckedCommit } from '../groups/group-family.ts';
import type { Committer } from './committer.ts';
import type { GroupHost } from '../groups/host.ts';
import type {
  OffsetCommitReply,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  OffsetFetchReply,
  OffsetFetchRequest,
  RequestContext,
  TxnOffsetCommitReply,
  TxnOffsetCommitRequest,
} from '../groups/messages.ts';
import { asOffsetCommit, decideCommit, decideOffsetDelete } from './offset-decisions.ts';
import { fetchOffsets, requestedGroups, offsetFetchReply, refuseFetch } from './offset-fetch.ts';
import type { FetchedGroup, RequestedGroup } from './offset-fetch.ts';
import { groupErrorOf } from '../shards/append-errors.ts';
import type { Shard } from '../groups/shard.ts';
import type { Shards } from '../groups/shards.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../classic-groups/subscription.ts';

/**
 * From this OffsetCommit version on, a commit with a generation of an unknown group returns GROUP_ID_NOT_FOUND. In
 * earlier versions it returns ILLEGAL_GENERATION.
 */
const COMMIT_NOT_FOUND_SINCE = 9;

export class OffsetRequests {
  readonly #host: GroupHost;
  readonly #shards: Shards;

  constructor(host: GroupHost, shards: Shards) {
    this.#host = host;
    this.#shards = shards;
  }

  commit(request: OffsetCommitRequest, context: RequestContext): Promise<OffsetCommitReply> {
    return new Promise((resolve) => {
      const decision = decideCommit(
        request,
        this.#host,
        this.#host.config,
        this.#host.clock.wallTimeMs(),
      );
      // Without valid offsets the group is not checked.
      if (decision.records.length === 0) return resolve(decision.replyAfter(ErrorCode.NONE));
      const { errorCode, shard } = this.#shards.of(request.groupId, 'allowEmptyId');
      if (shard === undefined) return resolve(decision.replyAfter(errorCode));
      const { memberId, groupInstanceId, generationIdOrMemberEpoch: generation } = request;
      const committer = { memberId, groupInstanceId, generation, isTransactional: false };
      const { apiVersion } = context;
      const refusal = this.#refuseCommit(shard, request.groupId, committer, {
        apiVersion,
        records: decision.records,
      });
      if (refusal !== ErrorCode.NONE) return resolve(decision.replyAfter(refusal));
      shard.append(decision.records, (appendError) =>
        resolve(decision.replyAfter(groupErrorOf(appendError))),
      );
    });
  }

  commitInTransaction(request: TxnOffsetCommitRequest): Promise<TxnOffsetCommitReply> {
    return new Promise((resolve) => {
      const { groupId, producerId, producerEpoch, memberId, groupInstanceId } = request;
      const producer = { producerId, producerEpoch };
      const decision = decideCommit(
        asOffsetCommit(request),
        this.#host,
        this.#host.config,
        this.#host.clock.wallTimeMs(),
      );
      const answer = (errorCode: ErrorCode): void => {
        const { topics } = decision.replyAfter(errorCode);
        resolve({
          topics: topics.map(({ name, partitions }) => ({ name: name ?? '', partitions })),
        });
      };
      if (decision.records.length === 0) return answer(ErrorCode.NONE);
      const { errorCode, shard } = this.#shards.of(groupId);
      if (shard === undefined) return answer(errorCode);
      const committer = {
        memberId,
        groupInstanceId,
        generation: request.generationId,
        isTransactional: true,
      };
      const refusal = this.#refuseCommit(shard, groupId, committer, {
        apiVersion: 0,
        records: decision.records,
      });
      if (refusal !== ErrorCode.NONE) return answer(refusal);
      const records = decision.records.map((record) => ({ ...record, producer }));
      shard.append(records, (appendError) => answer(groupErrorOf(appendError)));
    });
  }

  async fetch(request: OffsetFetchRequest, context: RequestContext): Promise<OffsetFetchReply> {
    const groups = await Promise.all(
      requestedGroups(request, context).map((asked) =>
        this.#fetchGroup(asked, request.requireStable, context),
      ),
    );
    return offsetFetchReply(groups, context);
  }

  delete(request: OffsetDeleteRequest): Promise<OffsetDeleteReply> {
    return new Promise((resolve) => {
      const { groupId } = request;
      const refuse = (errorCode: ErrorCode): void => resolve({ errorCode, topics: [] });
      const { errorCode, shard } = this.#shards.of(groupId);
      if (shard === undefined) return refuse(errorCode);
      if (!shard.has(groupId)) return refuse(ErrorCode.GROUP_ID_NOT_FOUND);
      const roster = shard.groups.get(groupId)?.roster;
      const family = shard.familyOf(groupId);
      const protocolType = family?.protocolType ?? roster?.protocolType;
      // The topics of other protocols are unknown, so the group must be empty.
      if (!shard.isEmpty(groupId) && protocolType !== CONSUMER_PROTOCOL_TYPE)
        return refuse(ErrorCode.NON_EMPTY_GROUP);
      const isSubscribedTo = (topic: string): boolean =>
        family?.isSubscribedTo(groupId, topic) ?? roster?.isSubscribedTo(topic) ?? false;
      const decision = decideOffsetDelete(request, this.#host, isSubscribedTo, (topic, partition) =>
        shard.hasOffset(groupId, topic, partition),
      );
      if (decision.records.length === 0) return resolve(decision.replyAfter(ErrorCode.NONE));
      shard.append(decision.records, (appendError) =>
        resolve(decision.replyAfter(groupErrorOf(appendError))),
      );
    });
  }

  #refuseCommit(
    shard: Shard,
    groupId: string,
    committer: Committer,
    commit: CheckedCommit,
  ): ErrorCode {
    const { generation } = committer;
    const family = shard.familyOf(groupId);
    if (family !== undefined) return family.refuseCommit(groupId, committer, commit);
    const group = shard.groups.get(groupId);
    if (group !== undefined) return group.acceptCommit(committer);
    if (generation >= 0) {
      if (shard.has(groupId)) return ErrorCode.UNKNOWN_MEMBER_ID;
      return commit.apiVersion >= COMMIT_NOT_FOUND_SINCE
        ? ErrorCode.GROUP_ID_NOT_FOUND
        : ErrorCode.ILLEGAL_GENERATION;
    }
    if (
      shard.has(groupId) ||
      this.#shards.count((each) => each.image.groups.size) < this.#host.config.limits.groupsMax
    )
      return ErrorCode.NONE;
    this.#host.logger.warn(
      'refused offsets of a new group because the limit for groups on this broker is reached',
      {
        groupId,
      },
    );
    return ErrorCode.GROUP_MAX_SIZE_REACHED;
  }

  #fetchGroup(
    asked: RequestedGroup,
    requireStable: boolean,
    context: RequestContext,
  ): Promise<FetchedGroup> {
    return new Promise((resolve) => {
      const { groupId } = asked;
      const { errorCode, shard } = this.#shards.of(groupId, 'allowEmptyId');
      if (shard === undefined) return resolve(refuseFetch(asked, errorCode, context));
      const refusal = shard
        .familyOf(groupId)
        ?.refuseFetch?.(groupId, asked.memberId, asked.memberEpoch);
      if (refusal) return resolve(refuseFetch(asked, refusal, context));
      if (!requireStable)
        return resolve(fetchOffsets(asked, shard.image.offsets(groupId), this.#host, context));
      // KIP-447: waits for pending commits, and includes them.
      shard.whenSettled((barrierError) => {
        const { pending } = shard.image;
        const isUnstable = (topic: string, partition: number): boolean =>
          pending.has(groupId, topic, partition);
        if (barrierError === ErrorCode.NONE) {
          const offsets = shard.image.offsets(groupId);
          return resolve(fetchOffsets(asked, offsets, this.#host, context, isUnstable));
        }
        // Consumers do not expect a timeout here. With this error code they look up the coordinator again.
        resolve(
          refuseFetch(
            asked,
            barrierError === ErrorCode.REQUEST_TIMED_OUT
              ? ErrorCode.NOT_COORDINATOR
              : groupErrorOf(barrierError),
            context,
          ),
        );
      });
    });
  }
}
