/**
 * A gateway is a proxy between WebSocket clients and a Kafka cluster. When several clients read the same partition, a
 * `SharedPartition` lets them share the gateway's fetches. Records fetched for one client are cached for a while and
 * served to the others. Clients that are waiting for new records share a single fetch request to the cluster (tail.ts).
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode, type Uuid } from '@odradek/protocol';
import { unavailableRead, type PartitionRead, type ReadWatcher } from '@odradek/replication';
import type { ReadablePartition } from '../../fetch/gather.ts';
import type { WaitingConnections } from '../connection-names.ts';
import { isLocalId } from '../known-cluster.ts';
import { chunkOf, epochBefore, partOf, type Chunk } from './chunk.ts';
import type {
  ClusterReader,
  FetchedPartition,
  Isolation,
  WantedRecords,
} from './cluster-reader.ts';
import type { RecordCache } from './record-cache.ts';
import type { Tails } from './tail.ts';
import { PeerError } from '../../membership/peer-requests.ts';

type ReadRequest = Parameters<ReadablePartition['read']>[0];

/** The offsets in the last response of the cluster. */
interface LogEnds {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
}

/** What all partitions of a gateway share. */
export interface SharedParts {
  readonly reader: ClusterReader;
  readonly tails: Tails;
  readonly cache: RecordCache;
  readonly waitingConnections: WaitingConnections;
  readonly clock: Clock;
}

/** The gateway requests at least this number of bytes, because clients usually need the following records next. */
const FETCH_BYTES_MIN = 1024 * 1024;
/** For this long, records are served without asking the cluster whether the log still has them. */
const FRESH_MS = 10_000;

export class SharedPartition implements ReadablePartition {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly isolation: Isolation;
  readonly #parts: SharedParts;
  /** In the order of their offsets. There may be gaps between the chunks. */
  #chunks: Chunk[] = [];
  #ends: LogEnds | undefined;
  /** When the cluster has last confirmed the state of the log. */
  #confirmedMs = -Infinity;
  /** The leader epoch in which the chunks were read. After an unclean election, the log may have other records. */
  #leaderEpoch = -1;
  /** The offset from which the gateway waits for records. Undefined while it does not wait. */
  #tailOffset: number | undefined;
  /** The cluster has confirmed that the last record before this offset has this leader epoch. */
  #checked = { offset: -1, epoch: -1 };
  readonly #watchers = new Set<ReadWatcher>();
  readonly #pending = new Map<string, Promise<FetchedPartition>>();

  constructor(
    parts: SharedParts,
    at: { readonly topic: string; readonly topicId: Uuid; readonly partition: number },
    isolation: Isolation,
  ) {
    this.#parts = parts;
    ({ topic: this.topic, topicId: this.topicId, partition: this.partition } = at);
    this.isolation = isolation;
  }

  /** Whether a client waits for records. */
  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  /** Whether this object can be removed, because it has no records and no client waits. */
  get isIdle(): boolean {
    return !this.isWatched && this.#tailOffset === undefined && this.#chunks.length === 0;
  }

  read(request: ReadRequest): PartitionRead | Promise<PartitionRead> {
    const refusal = this.#checkEpoch(request.currentLeaderEpoch);
    if (refusal !== ErrorCode.NONE) return unavailableRead(refusal);
    return this.#readShared(request) ?? this.#readFromCluster(request);
  }

  watch(watcher: ReadWatcher): void {
    this.#watchers.add(watcher);
    this.#follow();
  }

  unwatch(watcher: ReadWatcher): void {
    this.#watchers.delete(watcher);
  }

  /** Replicas do not read from a gateway. */
  isInSync(): boolean {
    return true;
  }

  preferredReadReplica(): undefined {
    return undefined;
  }

  /** What the gateway requests next while it waits for new records. */
  get wanted(): WantedRecords | undefined {
    const { topic, topicId, partition } = this;
    if (this.#tailOffset === undefined) return undefined;
    return {
      topic,
      topicId,
      partition,
      leaderEpoch: this.#leaderEpoch,
      fetchOffset: this.#tailOffset,
      lastFetchedEpoch: -1,
      maxBytes: FETCH_BYTES_MIN,
    };
  }

  /** Takes a response of the cluster for the end of the log, and wakes the clients that wait. */
  received(answer: FetchedPartition, fetchOffset: number): void {
    if (fetchOffset !== this.#tailOffset) return;
    if (answer.errorCode !== ErrorCode.NONE) {
      this.stopFollowing();
      return;
    }
    const before = this.#ends;
    const chunk = this.#store(answer, fetchOffset);
    if (chunk !== undefined) this.#tailOffset = chunk.nextOffset;
    if (chunk !== undefined || before?.logStartOffset !== answer.logStartOffset) this.#notify();
  }

  /** Call this after an error. The waiting clients then read again, and get the error. */
  stopFollowing(): void {
    this.#tailOffset = undefined;
    this.#confirmedMs = -Infinity;
    this.#notify();
  }

  /** Removes all records, and makes the waiting clients read from the cluster again. */
  forget(): void {
    this.#begin(this.#leaderEpoch);
  }

  /** Removes records that the log may no longer have. */
  forgetOld(): void {
    const { clock, cache } = this.#parts;
    // Without topic ids, only a fetch that waits at the leader notices that a topic is deleted and created again.
    const freshMs = isLocalId(this.topicId) ? 0 : FRESH_MS;
    if (this.#tailOffset !== undefined || clock.monotonicMs() - this.#confirmedMs < freshMs) return;
    for (const chunk of this.#chunks) cache.remove(chunk);
    this.#chunks = [];
  }

  /** Waits for records behind the last one that the cluster has reported. */
  #follow(): void {
    if (this.#tailOffset !== undefined || this.#ends === undefined || !this.isWatched) return;
    const { highWatermark, lastStableOffset } = this.#ends;
    this.#tailOffset = this.isolation === 'readCommitted' ? lastStableOffset : highWatermark;
    this.#parts.tails.follow(this);
  }

  #notify(): void {
    for (const watcher of [...this.#watchers]) watcher();
  }

  /** Compares the leader epoch of the client with that of the cluster (KIP-320). */
  #checkEpoch(askedEpoch: number): ErrorCode {
    const { reader } = this.#parts;
    const known = reader.leaderOf(this.topicId, this.partition);
    if (known === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (known.leader < 0) {
      reader.cluster.outdated();
      return ErrorCode.LEADER_NOT_AVAILABLE;
    }
    if (known.leaderEpoch !== this.#leaderEpoch) this.#begin(known.leaderEpoch);
    if (askedEpoch < 0 || askedEpoch === known.leaderEpoch) return ErrorCode.NONE;
    if (askedEpoch < known.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
    reader.cluster.outdated();
    return ErrorCode.UNKNOWN_LEADER_EPOCH;
  }

  #begin(leaderEpoch: number): void {
    for (const chunk of this.#chunks) this.#parts.cache.remove(chunk);
    this.#chunks = [];
    this.#checked = { offset: -1, epoch: -1 };
    this.#leaderEpoch = leaderEpoch;
    if (this.#tailOffset !== undefined) this.stopFollowing();
  }

  /** Reads from memory. Returns undefined if the gateway has to send a request to the cluster. */
  #readShared(request: ReadRequest): PartitionRead | undefined {
    this.forgetOld();
    const { fetchOffset, lastFetchedEpoch } = request;
    if (this.#ends === undefined || fetchOffset < this.#ends.logStartOffset) return undefined;
    if (lastFetchedEpoch >= 0 && this.#epochBefore(fetchOffset) !== lastFetchedEpoch)
      return undefined;
    const at = this.#chunks.findLastIndex((it) => it.baseOffset <= fetchOffset);
    const chunk = this.#chunks[at];
    if (chunk !== undefined && fetchOffset < chunk.nextOffset)
      return canBegin(chunk, fetchOffset) ? this.#collect(at, request) : undefined;
    return fetchOffset === this.#tailOffset ? this.#answer([], fetchOffset, []) : undefined;
  }

  #epochBefore(offset: number): number | undefined {
    if (this.#checked.offset === offset) return this.#checked.epoch;
    const chunk = this.#chunks.findLast((it) => it.baseOffset < offset);
    return chunk && offset <= chunk.nextOffset ? epochBefore(chunk, offset) : undefined;
  }

  /** Returns batches of consecutive chunks, up to the size that the client wants. */
  #collect(first: number, { fetchOffset, maxBytes, atLeastOneBatch }: ReadRequest): PartitionRead {
    const records: Uint8Array[] = [];
    const aborted: NonNullable<Chunk['abortedTransactions']>[number][] = [];
    let nextOffset: number = fetchOffset;
    let left = maxBytes;
    for (let at = first; at < this.#chunks.length; at++) {
      const chunk = this.#chunks[at]!;
      if (at > first && (chunk.baseOffset !== nextOffset || !canBegin(chunk, nextOffset))) break;
      const part = partOf(chunk, nextOffset, left, atLeastOneBatch && records.length === 0);
      if (part.bytes.length === 0) break;
      this.#parts.cache.used(chunk);
      records.push(part.bytes);
      aborted.push(...(chunk.abortedTransactions ?? []));
      left -= part.bytes.length;
      ({ nextOffset } = part);
      if (nextOffset < chunk.nextOffset) break;
    }
    return this.#answer(records, nextOffset, aborted);
  }

  #answer(
    records: readonly Uint8Array[],
    nextOffset: number,
    aborted: NonNullable<Chunk['abortedTransactions']>,
  ): PartitionRead {
    const ends = this.#ends!;
    const isCommitted = this.isolation === 'readCommitted';
    const end = isCommitted ? ends.lastStableOffset : ends.highWatermark;
    return {
      errorCode: ErrorCode.NONE,
      ...ends,
      records,
      sizeBytes: records.reduce((sum, { length }) => sum + length, 0),
      nextOffset,
      isCut: nextOffset < end && nextOffset !== this.#tailOffset,
      abortedTransactions: isCommitted ? aborted : null,
    };
  }

  async #readFromCluster(request: ReadRequest): Promise<PartitionRead> {
    const { fetchOffset, lastFetchedEpoch } = request;
    try {
      const answer = await this.#fetchOnce(request);
      if (answer.errorCode !== ErrorCode.NONE)
        return { ...unavailableRead(answer.errorCode), logStartOffset: answer.logStartOffset };
      const { divergingEpoch } = answer;
      if (divergingEpoch.epoch >= 0 || divergingEpoch.endOffset >= 0)
        return { ...this.#answer([], fetchOffset, []), isCut: false, divergingEpoch };
      if (lastFetchedEpoch >= 0) this.#checked = { offset: fetchOffset, epoch: lastFetchedEpoch };
      const at = this.#chunks.findLastIndex((it) => it.fetchOffset === fetchOffset);
      return at < 0
        ? { ...this.#answer([], fetchOffset, []), isCut: false }
        : this.#collect(at, request);
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      this.#parts.reader.cluster.outdated();
      return unavailableRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
  }

  /** Clients that need the same records at the same time share a request. */
  #fetchOnce(request: ReadRequest): Promise<FetchedPartition> {
    const { fetchOffset, lastFetchedEpoch } = request;
    const key = `${fetchOffset}/${lastFetchedEpoch}`;
    const known = this.#pending.get(key);
    if (known !== undefined) return known;
    const pending = this.#fetch(request).finally(() => this.#pending.delete(key));
    this.#pending.set(key, pending);
    return pending;
  }

  async #fetch({
    fetchOffset,
    lastFetchedEpoch,
    maxBytes,
  }: ReadRequest): Promise<FetchedPartition> {
    const { reader, waitingConnections } = this.#parts;
    const leader = reader.leaderOf(this.topicId, this.partition)!;
    const { topic, topicId, partition, isolation } = this;
    const epoch = this.#leaderEpoch;
    const wanted: WantedRecords = {
      topic,
      topicId,
      partition,
      leaderEpoch: epoch,
      fetchOffset,
      lastFetchedEpoch,
      maxBytes: Math.max(maxBytes, FETCH_BYTES_MIN),
    };
    const {
      partitions: [answer],
    } = await waitingConnections.use((connectionName) =>
      reader.fetch(leader.leader, [wanted], isolation, { connectionName, maxWaitMs: 0 }),
    );
    if (answer!.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.forget();
    if (answer!.errorCode === ErrorCode.NONE && epoch === this.#leaderEpoch) {
      this.#store(answer!, fetchOffset);
      this.#follow();
    }
    return answer!;
  }

  #store(answer: FetchedPartition, fetchOffset: number): Chunk | undefined {
    const { highWatermark, lastStableOffset, logStartOffset } = answer;
    const { clock, cache } = this.#parts;
    this.#ends = { highWatermark, lastStableOffset, logStartOffset };
    this.#confirmedMs = clock.monotonicMs();
    const chunk = chunkOf(answer, fetchOffset);
    if (chunk === undefined) return undefined;
    // A chunk that overlaps the new one has the same records. The searches begin at the end, where most chunks are added.
    const chunks = this.#chunks;
    const from = chunks.findLastIndex((it) => it.nextOffset <= chunk.baseOffset) + 1;
    const to = chunks.findLastIndex((it) => it.baseOffset < chunk.nextOffset) + 1;
    for (const overlapping of chunks.splice(from, to - from, chunk)) cache.remove(overlapping);
    cache.add(chunk, () => this.#chunks.splice(this.#chunks.indexOf(chunk), 1));
    return chunk;
  }
}

/**
 * Whether a response may begin at this offset of the chunk. The chunk's list of aborted transactions is only correct
 * from the offset that the gateway requested. For a later offset, the list could contain a transaction whose end the
 * client does not see.
 */
const canBegin = ({ fetchOffset, abortedTransactions }: Chunk, offset: number): boolean =>
  fetchOffset === offset || !abortedTransactions?.length;
