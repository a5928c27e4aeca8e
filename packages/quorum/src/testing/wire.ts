/**
 * A test helper that encodes and then decodes every request and response between members of the metadata quorum, as a
 * real connection would. This makes a test fail if the encoding omits a field.
 */
import {
  beginQuorumEpochRequest,
  beginQuorumEpochResponse,
  decode,
  encode,
  endQuorumEpochRequest,
  endQuorumEpochResponse,
  fetchRequest,
  fetchResponse,
  fetchSnapshotRequest,
  fetchSnapshotResponse,
  Reader,
  voteRequest,
  voteResponse,
} from '@odradek/protocol';
import type { Message } from '@odradek/protocol/schema';
import type { QuorumPeers } from '../member/peers.ts';

function reencoded<Out, In>(of: Message<Out, In>, body: In): Out {
  const version = of.info.versions[1];
  return decode(of, version, new Reader(Buffer.concat(encode(of, version, body))));
}

export const overTheWire = (peers: QuorumPeers): QuorumPeers => ({
  vote: async (to, request) =>
    reencoded(voteResponse, await peers.vote(to, reencoded(voteRequest, request))),
  beginQuorumEpoch: async (to, request) =>
    reencoded(
      beginQuorumEpochResponse,
      await peers.beginQuorumEpoch(to, reencoded(beginQuorumEpochRequest, request)),
    ),
  endQuorumEpoch: async (to, request) =>
    reencoded(
      endQuorumEpochResponse,
      await peers.endQuorumEpoch(to, reencoded(endQuorumEpochRequest, request)),
    ),
  fetch: async (to, request) =>
    reencoded(fetchResponse, await peers.fetch(to, reencoded(fetchRequest, request))),
  fetchSnapshot: async (to, request) =>
    reencoded(
      fetchSnapshotResponse,
      await peers.fetchSnapshot(to, reencoded(fetchSnapshotRequest, request)),
    ),
});
