/**
 * Makes one pass over the partitions of a fetch request, reading them in order and within the request's size limits. If
 * the request has to wait for new records, gather.ts does the waiting and then starts another pass.
 */
import { ErrorCode, offset, type NodeId } from '@odradek/protocol';
import type { PartitionRead, PartitionReplica } from '@odradek/replication';
import type { FetchTarget } from './fetch-target.ts';

export interface ReadRequest {
  readonly targets: readonly FetchTarget[];
  readonly maxBytes: number;
  readonly isolation: 'readUncommitted' | 'readCommitted';
  /**
   * Set if a follower fetches. A follower also reads records that are not committed yet, and the leader stores how far
   * it has read.
   */
  readonly replica?: { readonly nodeId: NodeId; readonly brokerEpoch: number };
  /** The client accepts responses from followers, up to the high watermark that they have (KIP-392). */
  readonly mayReadFollower?: boolean;
}

/**
 * The result for one partition. With `preferredReadReplica` it has no records, and the client should fetch from that
 * replica.
 */
export interface GatheredRead extends PartitionRead {
  readonly preferredReadReplica?: NodeId;
}

/** A replica on this broker, or a partition whose leader clients cannot reach (cluster/relayed-partition.ts). */
export type ReadablePartition = Pick<
  PartitionReplica,
  'topic' | 'partition' | 'read' | 'watch' | 'unwatch' | 'isInSync' | 'preferredReadReplica'
>;

export interface ReadHost {
  replicaOf(target: FetchTarget): ReadablePartition | ErrorCode;
  /**
   * Reserves up to `bytes` for the response and returns the number of reserved bytes. Release them with
   * `releaseResponse`.
   */
  reserveResponse(bytes: number): number;
  releaseResponse(bytes: number): void;
  /** A replica that is nearer to the client and has the requested offset. */
  nearerReplica?(target: FetchTarget, replica: ReadablePartition): NodeId | undefined;
  /** Whether replication throttling forbids more records of this partition for the follower at the moment (KIP-73). */
  isThrottled?(replica: ReadablePartition): boolean;
}

export interface ReadPass {
  readonly reads: readonly GatheredRead[];
  /**
   * Bytes of the records. A partition whose records did not all fit counts with its whole limit, because a client must
   * not wait for more than it can receive.
   */
  readonly countedBytes: number;
}

/** The limits that remain for the partitions that are not read yet. */
interface Allowance {
  bytes: number;
  /** No partition has returned a batch yet. */
  isFirst: boolean;
  countedBytes: number;
}

/**
 * Reads the partitions once. `isRepeat` is true if the same request has read them before. Then the read does not count
 * as progress of a follower.
 */
export const readPartitions = (
  request: ReadRequest,
  host: ReadHost,
  isRepeat: boolean,
): ReadPass | Promise<ReadPass> => {
  const taken = host.reserveResponse(request.maxBytes);
  const reads: GatheredRead[] = [];
  const remaining: Allowance = { bytes: taken, isFirst: true, countedBytes: 0 };
  for (let i = 0; i < request.targets.length; i++) {
    const limit = Math.min(request.targets[i]!.maxBytes, remaining.bytes);
    const read = readOne(request.targets[i]!, limit, request, host, remaining, isRepeat);
    if (read instanceof Promise) {
      return readFromDisk(reads, read, i, remaining, request, host, isRepeat).finally(() =>
        host.releaseResponse(taken),
      );
    }
    subtract(remaining, read, limit);
    reads.push(read);
  }
  host.releaseResponse(taken);
  return { reads, countedBytes: remaining.countedBytes };
};

/** Continues the read asynchronously from the first partition with records on disk. */
const readFromDisk = async (
  reads: GatheredRead[],
  pending: Promise<GatheredRead>,
  index: number,
  remaining: Allowance,
  request: ReadRequest,
  host: ReadHost,
  isRepeat: boolean,
): Promise<ReadPass> => {
  let read = await pending;
  for (let i = index; ; i++) {
    subtract(remaining, read, Math.min(request.targets[i]!.maxBytes, remaining.bytes));
    reads.push(read);
    const next = request.targets[i + 1];
    if (next === undefined) return { reads, countedBytes: remaining.countedBytes };
    read = await readOne(
      next,
      Math.min(next.maxBytes, remaining.bytes),
      request,
      host,
      remaining,
      isRepeat,
    );
  }
};

const subtract = (remaining: Allowance, read: PartitionRead, limit: number): void => {
  remaining.countedBytes += read.isCut ? Math.max(read.sizeBytes, limit) : read.sizeBytes;
  if (read.sizeBytes === 0) return;
  remaining.bytes = Math.max(0, remaining.bytes - read.sizeBytes);
  remaining.isFirst = false;
};

const readOne = (
  target: FetchTarget,
  limit: number,
  request: ReadRequest,
  host: ReadHost,
  remaining: Allowance,
  isRepeat: boolean,
): GatheredRead | Promise<GatheredRead> => {
  const replica = host.replicaOf(target);
  if (typeof replica === 'number') return unreadable(replica);
  const isClient = request.replica === undefined;
  const nearer = isClient ? host.nearerReplica?.(target, replica) : undefined;
  const isWithheld = nearer !== undefined || (!isClient && host.isThrottled?.(replica) === true);
  const read = replica.read({
    fetchOffset: offset(target.fetchOffset),
    currentLeaderEpoch: target.currentLeaderEpoch,
    lastFetchedEpoch: target.lastFetchedEpoch,
    maxBytes: isWithheld ? 0 : limit,
    atLeastOneBatch: remaining.isFirst && !isWithheld,
    isolation: request.isolation,
    mayReadFollower: request.mayReadFollower === true,
    // All these objects have the same shape, which keeps the reads fast.
    replica: request.replica && {
      nodeId: request.replica.nodeId,
      brokerEpoch: request.replica.brokerEpoch,
      logStartOffset: offset(Math.max(0, target.logStartOffset)),
      isRepeat,
    },
  });
  if (!isWithheld) return read;
  // The client does not receive these records here. So they must not end its wait for new records.
  const withheld = (it: PartitionRead): GatheredRead => ({
    ...it,
    isCut: false,
    ...(nearer !== undefined &&
      it.errorCode === ErrorCode.NONE && { preferredReadReplica: nearer }),
  });
  return read instanceof Promise ? read.then(withheld) : withheld(read);
};

export const unreadable = (errorCode: ErrorCode): PartitionRead => ({
  errorCode,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  records: [],
  sizeBytes: 0,
  isCut: false,
  abortedTransactions: null,
});
