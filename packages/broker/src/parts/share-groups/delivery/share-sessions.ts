/**
 * The share sessions of this broker. A session lists the partitions that one member of a share group reads from this
 * broker. When the member's connection closes, the session ends. The broker then releases the records that this member
 * still holds, so that other members can get them.
 */
import { ErrorCode } from '@odradek/protocol';
import { EPOCH_FINAL, EPOCH_INITIAL, epochAfter } from '../../../fetch/fetch-session.ts';
import { FETCH_SESSIONS_PARTITIONS_MAX, FETCH_SESSION_PARTITIONS_MAX } from '../../../limits.ts';
import type { ServedPartition } from './served-partition.ts';
import { partitionKey, type PartitionId } from './share-partitions.ts';

export class ShareSession {
  readonly groupId: string;
  readonly memberId: string;
  /** The epoch of the next request. */
  nextEpoch = 1;
  /** Whether the member has asked that only the records that it starts use up an attempt. */
  reportsStarts = false;
  /** In the order in which they are read. Partitions that returned records move to the end. */
  readonly partitions = new Map<string, PartitionId>();
  /** The share partitions from which the member has got records. */
  readonly sources: Set<ServedPartition>;
  /** Ends the fetch that waits for records, because a later request of the session has arrived. */
  endWait: (() => void) | undefined;
  stopListening: () => void = () => {};

  constructor(groupId: string, memberId: string, sources: Set<ServedPartition>) {
    this.groupId = groupId;
    this.memberId = memberId;
    this.sources = sources;
  }

  /** Adds and removes partitions. A partition in both lists is removed. */
  update(added: readonly PartitionId[], forgotten: readonly PartitionId[]): void {
    for (const id of added) {
      const key = partitionKey(id);
      if (!this.partitions.has(key)) this.partitions.set(key, id);
    }
    for (const id of forgotten) this.partitions.delete(partitionKey(id));
  }

  /** The partition has returned records, so the next fetch reads the others first. */
  noteRecords(id: PartitionId, source: ServedPartition): void {
    const key = partitionKey(id);
    if (this.partitions.delete(key)) this.partitions.set(key, id);
    if (this.sources.has(source)) return;
    if (this.sources.size >= this.partitions.size)
      for (const it of this.sources) if (it.hasEnded) this.sources.delete(it);
    this.sources.add(source);
  }
}

export interface SessionRequest {
  readonly groupId: string;
  readonly memberId: string;
  readonly epoch: number;
}

export interface OpeningRequest extends SessionRequest {
  readonly partitions: readonly PartitionId[];
  /** Calls the listener when the connection ends. Returns a function that removes the listener. */
  readonly onClosed: (listener: () => void) => () => void;
}

export interface ShareSessionsOptions {
  readonly sessionsMax: () => number;
  /** The last session of a group has ended, and the records of its member are released. */
  readonly onGroupEmpty: (groupId: string) => void;
}

export class ShareSessions {
  readonly #options: ShareSessionsOptions;
  readonly #byGroup = new Map<string, Map<string, ShareSession>>();
  #size = 0;
  #partitionCount = 0;

  constructor(options: ShareSessionsOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#size;
  }

  get partitionCount(): number {
    return this.#partitionCount;
  }

  hasMembers(groupId: string): boolean {
    return this.#byGroup.has(groupId);
  }

  /** Opens a session. An earlier session of the member ends, and the member keeps its records. */
  open({ groupId, memberId, partitions, onClosed }: OpeningRequest): ShareSession | ErrorCode {
    const earlier = this.#find(groupId, memberId);
    if (earlier !== undefined) this.#remove(earlier);
    const session = new ShareSession(groupId, memberId, earlier?.sources ?? new Set());
    session.update(partitions, []);
    if (this.#size >= this.#options.sessionsMax() || !this.#hasRoomFor(session)) {
      this.#release(session);
      return ErrorCode.SHARE_SESSION_LIMIT_REACHED;
    }
    let ofGroup = this.#byGroup.get(groupId);
    if (ofGroup === undefined) this.#byGroup.set(groupId, (ofGroup = new Map()));
    ofGroup.set(memberId, session);
    this.#size += 1;
    this.#partitionCount += session.partitions.size;
    session.stopListening = onClosed(() => this.close(session));
    return session;
  }

  /** The session of a later request, or why the request is refused. */
  resume({ groupId, memberId, epoch }: SessionRequest): ShareSession | ErrorCode {
    if (epoch === EPOCH_INITIAL) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    const session = this.#find(groupId, memberId);
    if (session === undefined) return ErrorCode.SHARE_SESSION_NOT_FOUND;
    if (epoch === EPOCH_FINAL) return session;
    if (epoch !== session.nextEpoch) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    session.nextEpoch = epochAfter(epoch);
    session.endWait?.();
    return session;
  }

  update(
    session: ShareSession,
    added: readonly PartitionId[],
    forgotten: readonly PartitionId[],
  ): ErrorCode {
    this.#partitionCount -= session.partitions.size;
    session.update(added, forgotten);
    this.#partitionCount += session.partitions.size;
    if (this.#partitionCount <= FETCH_SESSIONS_PARTITIONS_MAX && this.#hasRoomFor(session, 0))
      return ErrorCode.NONE;
    this.close(session);
    return ErrorCode.SHARE_SESSION_LIMIT_REACHED;
  }

  /** The member of the session has got records from a partition. */
  noteRecords({ groupId, memberId }: ShareSession, id: PartitionId, source: ServedPartition): void {
    const session = this.#find(groupId, memberId);
    if (session !== undefined) session.noteRecords(id, source);
    // The session has ended while the records were read from disk, so nobody will get them.
    else void source.share.release(memberId);
  }

  /** Ends a session and releases the records of its member. */
  close(session: ShareSession): void {
    if (this.#find(session.groupId, session.memberId) !== session) return;
    this.#remove(session);
    this.#release(session);
  }

  #hasRoomFor({ partitions }: ShareSession, more = partitions.size): boolean {
    return (
      partitions.size <= FETCH_SESSION_PARTITIONS_MAX &&
      this.#partitionCount + more <= FETCH_SESSIONS_PARTITIONS_MAX
    );
  }

  #find(groupId: string, memberId: string): ShareSession | undefined {
    return this.#byGroup.get(groupId)?.get(memberId);
  }

  #remove(session: ShareSession): void {
    const { groupId, memberId } = session;
    const ofGroup = this.#byGroup.get(groupId);
    if (ofGroup?.delete(memberId) !== true) return;
    if (ofGroup.size === 0) this.#byGroup.delete(groupId);
    this.#size -= 1;
    this.#partitionCount -= session.partitions.size;
    session.stopListening();
    session.endWait?.();
  }

  #release({ groupId, memberId, sources }: ShareSession): void {
    const released = [...sources].map(({ share }) => share.release(memberId));
    void Promise.all(released).then(() => {
      if (!this.hasMembers(groupId)) this.#options.onGroupEmpty(groupId);
    });
  }
}
