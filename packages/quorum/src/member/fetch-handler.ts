/**
 * Answers Fetch and FetchSnapshot requests for the metadata log. Followers and observers send them to replicate the
 * log. A Fetch request can also be a probe, which asks only for the leader's id and high watermark (`probeOf` in
 * fetch-messages.ts).
 */
import { joined } from '@odradek/ports/joined';
import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  type FetchRequest,
  type FetchResponse,
  type FetchSnapshotRequest,
  type FetchSnapshotResponse,
  type Offset,
} from '@odradek/protocol';
import { FETCH_BYTES_MAX, SNAPSHOT_PART_BYTES } from '../limits.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import { alignmentOf, type Alignment } from './alignment.ts';
import type { LogEnd } from './election.ts';
import {
  fetchErrorOf,
  fetchPartitionOf,
  fetchResponseOf,
  fetchSnapshotErrorOf,
  fetchSnapshotResponseOf,
  PROBE_ID,
  replicaIdOf,
} from './fetch-messages.ts';
import type { LeaderRole } from './leader-role.ts';
import type { Leadership } from './leadership.ts';
import type { MemberCore } from './member-core.ts';
import { METADATA_TOPIC_NAME } from './messages.ts';
import type { ReplicaKey } from './replica-progress.ts';
import type { SnapshotFiles } from './snapshot-files.ts';

export interface FetchHandlerParts {
  readonly leaderRole: LeaderRole;
  readonly snapshots: SnapshotFiles;
  /** Called for each fetch of a replica, also while there is no leader. */
  readonly replicaFetched: (replica: ReplicaKey, end: LogEnd) => void;
}

export class FetchHandler {
  readonly #core: MemberCore;
  readonly #parts: FetchHandlerParts;

  constructor(core: MemberCore, parts: FetchHandlerParts) {
    this.#core = core;
    this.#parts = parts;
  }

  get #leadership(): Leadership | undefined {
    return this.#parts.leaderRole.leadership;
  }

  async fetch(request: FetchRequest): Promise<FetchResponse> {
    if (this.#core.isOtherCluster(request.clusterId))
      return fetchErrorOf(ErrorCode.INCONSISTENT_CLUSTER_ID);
    const requested = fetchPartitionOf(request);
    if (requested === undefined) return fetchErrorOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const id = replicaIdOf(request);
    if (id === PROBE_ID) return await this.#readIndex();
    const end = {
      endOffset: offset(requested.fetchOffset),
      lastEpoch: leaderEpoch(requested.lastFetchedEpoch),
    };
    if (end.endOffset < 0 || end.lastEpoch < 0) return this.#error(ErrorCode.INVALID_REQUEST);
    const replica = { id, directoryId: requested.replicaDirectoryId };
    this.#parts.replicaFetched(replica, end);
    const leadership = this.#leadership;
    const error = this.#epochError(requested.currentLeaderEpoch);
    if (leadership === undefined || error !== undefined)
      return this.#error(error ?? ErrorCode.NOT_LEADER_OR_FOLLOWER);

    const snapshots = await this.#parts.snapshots.kept();
    if (leadership !== this.#leadership) return this.#error(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const alignment = alignmentOf(this.#core.log, end, snapshots);
    if (alignment.status !== 'aligned') {
      leadership.progress.requestReceived(replica);
      return this.#mismatch(alignment, snapshots);
    }
    leadership.fetched(replica, end.endOffset);
    const knownHighWatermark = offset(requested.highWatermark);
    const { maxWaitMs } = request;
    if (maxWaitMs > 0 && !this.#hasNews(end.endOffset, knownHighWatermark)) {
      const until = { fetchOffset: end.endOffset, knownHighWatermark, maxWaitMs };
      await leadership.waiting.wait(`${id} ${replica.directoryId}`, until);
    }
    return await this.#read(leadership, end.endOffset, requested.partitionMaxBytes);
  }

  /**
   * The response for a replica whose log does not match: the replica must truncate it, or fetch the newest snapshot.
   */
  #mismatch(
    alignment: Exclude<Alignment, { readonly status: 'aligned' }>,
    [newest]: readonly SnapshotId[],
  ): FetchResponse {
    if (alignment.status === 'diverging') return this.#response({ divergingEpoch: alignment });
    if (newest === undefined) return this.#error(ErrorCode.OFFSET_OUT_OF_RANGE);
    return this.#response({ snapshotId: newest });
  }

  #hasNews(fetchOffset: Offset, knownHighWatermark: Offset): boolean {
    const { log, highWatermark } = this.#core;
    return log.logEndOffset > fetchOffset || highWatermark > knownHighWatermark;
  }

  /** Also returns records that the leader has not flushed yet, so that all members flush at the same time. */
  async #read(leadership: Leadership, from: Offset, maxBytes: number): Promise<FetchResponse> {
    const { log } = this.#core;
    if (leadership !== this.#leadership) return this.#error(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (from >= log.logEndOffset || maxBytes <= 0) return this.#response({});
    const read = await log.read(from, {
      maxBytes: Math.min(maxBytes, FETCH_BYTES_MAX),
      atLeastOneBatch: true,
      below: log.logEndOffset,
    });
    if (leadership !== this.#leadership) return this.#error(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    if (read.status === 'outOfRange') return this.#error(ErrorCode.OFFSET_OUT_OF_RANGE);
    // A copy, because the log may reuse these bytes before the response is sent.
    const records = joined(read.records);
    return this.#response({ records: records.slice() });
  }

  /** Returns the high watermark at the time of the request, if a majority confirms that this member still leads. */
  async #readIndex(): Promise<FetchResponse> {
    const leadership = this.#leadership;
    if (leadership === undefined || !leadership.isActive)
      return this.#error(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const { highWatermark, observation } = this.#core;
    const answered = observation.readIndexTaken(leadership.epoch, highWatermark);
    const isConfirmed = await this.#parts.leaderRole.confirm();
    if (!isConfirmed || leadership !== this.#leadership)
      return this.#error(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    answered();
    return this.#response({ highWatermark });
  }

  #response(fields: Partial<Parameters<typeof fetchResponseOf>[0]>): FetchResponse {
    const { leaderAndEpoch, log, highWatermark } = this.#core;
    const { logStartOffset } = log;
    return fetchResponseOf({ leaderAndEpoch, highWatermark, logStartOffset, ...fields });
  }

  #error(errorCode: ErrorCode): FetchResponse {
    return this.#response({ errorCode });
  }

  /** Checks the epoch of a follower's request, and whether this member leads. */
  #epochError(epoch: number): ErrorCode | undefined {
    const own = this.#core.election.epoch;
    if (epoch < own) return ErrorCode.FENCED_LEADER_EPOCH;
    if (epoch > own) return ErrorCode.UNKNOWN_LEADER_EPOCH;
    return this.#leadership === undefined ? ErrorCode.NOT_LEADER_OR_FOLLOWER : undefined;
  }

  async fetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    if (this.#core.isOtherCluster(request.clusterId))
      return fetchSnapshotErrorOf(ErrorCode.INCONSISTENT_CLUSTER_ID);
    const topic = request.topics[0];
    const requested = topic?.partitions[0];
    if (topic?.name !== METADATA_TOPIC_NAME || requested?.partition !== 0)
      return fetchSnapshotErrorOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const id = {
      nextOffset: offset(requested.snapshotId.endOffset),
      epoch: leaderEpoch(requested.snapshotId.epoch),
    };
    const refuse = (errorCode: ErrorCode): FetchSnapshotResponse =>
      fetchSnapshotResponseOf({ errorCode, leaderAndEpoch: this.#core.leaderAndEpoch, id });
    const error = this.#epochError(requested.currentLeaderEpoch);
    if (error !== undefined) return refuse(error);
    const bytes = await this.#parts.snapshots.bytesOf(id);
    if (bytes === undefined) return refuse(ErrorCode.SNAPSHOT_NOT_FOUND);
    const { position } = requested;
    if (position < 0 || position >= bytes.length) return refuse(ErrorCode.POSITION_OUT_OF_RANGE);
    const partBytes = Math.max(1, Math.min(request.maxBytes, SNAPSHOT_PART_BYTES));
    const replica = { id: nodeId(request.replicaId), directoryId: requested.replicaDirectoryId };
    this.#leadership?.progress.requestReceived(replica);
    return fetchSnapshotResponseOf({
      leaderAndEpoch: this.#core.leaderAndEpoch,
      id,
      sizeBytes: bytes.length,
      position,
      bytes: bytes.slice(position, position + partBytes),
    });
  }
}
