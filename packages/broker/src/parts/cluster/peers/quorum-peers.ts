/**
 * Sends requests to the other members of the metadata quorum. The requests are Kafka's Vote, BeginQuorumEpoch,
 * EndQuorumEpoch, Fetch and FetchSnapshot.
 */
import {
  beginQuorumEpochRequest,
  beginQuorumEpochResponse,
  endQuorumEpochRequest,
  endQuorumEpochResponse,
  fetchRequest,
  fetchResponse,
  fetchSnapshotRequest,
  fetchSnapshotResponse,
  voteRequest,
  voteResponse,
  type NodeId,
} from '@odradek/protocol';
import type { QuorumPeers } from '@odradek/quorum';
import type { Peers } from './peers.ts';
import { RequestNotSentError } from '../../../membership/peer-requests.ts';

export const VOTE = { request: voteRequest, response: voteResponse, version: 2 };
export const BEGIN_QUORUM_EPOCH = {
  request: beginQuorumEpochRequest,
  response: beginQuorumEpochResponse,
  version: 1,
};
export const END_QUORUM_EPOCH = {
  request: endQuorumEpochRequest,
  response: endQuorumEpochResponse,
  version: 1,
};
/** This version has topics by id, the replica's directory id and its high watermark (KIP-853, KIP-1166). */
export const QUORUM_FETCH = { request: fetchRequest, response: fetchResponse, version: 18 };
export const FETCH_SNAPSHOT = {
  request: fetchSnapshotRequest,
  response: fetchSnapshotResponse,
  version: 1,
};

/** The quorum member has its own timeouts. This timeout only ends requests that would never be answered. */
const ANSWER_TIMEOUT_MS = 10_000;

/** `whyNoLeader` says why this member must not follow another one. It then elects a new leader. */
export const quorumPeers = (
  peers: Peers,
  whyNoLeader: (id: NodeId) => string | undefined,
): QuorumPeers => ({
  vote: (to, body) => peers.ask(to, VOTE, body, ANSWER_TIMEOUT_MS),
  beginQuorumEpoch: (to, body) => peers.ask(to, BEGIN_QUORUM_EPOCH, body, ANSWER_TIMEOUT_MS),
  endQuorumEpoch: (to, body) => peers.ask(to, END_QUORUM_EPOCH, body, ANSWER_TIMEOUT_MS),
  fetch(to, body) {
    const reason = whyNoLeader(to);
    return reason === undefined
      ? peers.ask(to, QUORUM_FETCH, body, ANSWER_TIMEOUT_MS)
      : Promise.reject(new RequestNotSentError(reason));
  },
  fetchSnapshot: (to, body) => peers.ask(to, FETCH_SNAPSHOT, body, ANSWER_TIMEOUT_MS),
});
