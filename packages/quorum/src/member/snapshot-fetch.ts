/**
 * Fetches a snapshot of the metadata from the quorum's leader, one part at a time. A member of the quorum needs the
 * snapshot if the leader has already deleted records that the member has not fetched yet. The parts stay in memory
 * until all have arrived, because the checksum covers the whole snapshot.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode, type LeaderEpoch, type NodeId, type Uuid } from '@odradek/protocol';
import { SNAPSHOT_BYTES_MAX, SNAPSHOT_PART_BYTES } from '../limits.ts';
import type { SnapshotId } from '../tree/snapshot.ts';
import { fetchSnapshotRequestOf } from './fetch-messages.ts';
import type { QuorumPeers } from './peers.ts';
import { withTimeout } from './waiting.ts';

export interface SnapshotFetch {
  readonly clusterId: string | null;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly peers: QuorumPeers;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly epoch: LeaderEpoch;
  readonly leaderId: NodeId;
  readonly id: SnapshotId;
  readonly isWanted: () => boolean;
}

/** Returns undefined if the leader does not send the complete snapshot. */
export async function fetchSnapshot(fetch: SnapshotFetch): Promise<Uint8Array | undefined> {
  const { id, peers, clock, requestTimeoutMs, leaderId } = fetch;
  let whole: Uint8Array | undefined;
  for (let position = 0; whole === undefined || position < whole.length;) {
    const request = fetchSnapshotRequestOf({
      clusterId: fetch.clusterId,
      replicaId: fetch.nodeId,
      directoryId: fetch.directoryId,
      epoch: fetch.epoch,
      id,
      position,
      maxBytes: SNAPSHOT_PART_BYTES,
    });
    let partition;
    try {
      const answer = await withTimeout(
        clock,
        peers.fetchSnapshot(leaderId, request),
        requestTimeoutMs,
      );
      partition = answer.topics[0]?.partitions[0];
    } catch {
      return undefined;
    }
    if (partition === undefined || partition.errorCode !== ErrorCode.NONE || !fetch.isWanted())
      return undefined;
    const { size, unalignedRecords: part } = partition;
    whole ??= size > 0 && size <= SNAPSHOT_BYTES_MAX ? new Uint8Array(size) : undefined;
    const isValidPart =
      whole?.length === size &&
      partition.position === position &&
      part.length > 0 &&
      position + part.length <= size;
    if (!isValidPart) return undefined;
    whole!.set(part, position);
    position += part.length;
  }
  return whole;
}
