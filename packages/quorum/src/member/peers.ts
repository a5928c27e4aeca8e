/**
 * The interface through which a member of the metadata quorum sends Kafka protocol requests to the other members. The
 * broker provides the implementation.
 */
import type {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
  FetchRequest,
  FetchResponse,
  FetchSnapshotRequest,
  FetchSnapshotResponse,
  NodeId,
  VoteRequest,
  VoteResponse,
} from '@odradek/protocol';

/**
 * If a method rejects, no response has arrived, and it is unknown whether the other member has processed the request.
 * Implementations need no timeout, because `QuorumMember` already limits how long it waits for each response.
 */
export interface QuorumPeers {
  vote(to: NodeId, request: VoteRequest): Promise<VoteResponse>;
  beginQuorumEpoch(to: NodeId, request: BeginQuorumEpochRequest): Promise<BeginQuorumEpochResponse>;
  endQuorumEpoch(to: NodeId, request: EndQuorumEpochRequest): Promise<EndQuorumEpochResponse>;
  fetch(to: NodeId, request: FetchRequest): Promise<FetchResponse>;
  fetchSnapshot(to: NodeId, request: FetchSnapshotRequest): Promise<FetchSnapshotResponse>;
}

const unreachable = (to: NodeId): Promise<never> =>
  Promise.reject(
    new Error(`node ${to} cannot be reached, because this node was started without peers`),
  );

export const noPeers: QuorumPeers = {
  vote: unreachable,
  beginQuorumEpoch: unreachable,
  endQuorumEpoch: unreachable,
  fetch: unreachable,
  fetchSnapshot: unreachable,
};
