/**
 * Checks whether this node can reach a majority of the voters in the metadata quorum. Also describes failed connections
 * to voters, for use in log messages.
 */
import { nodeId, type NodeId } from '@odradek/protocol';
import type { Voter } from '../../config/voters.ts';
import type { Peers } from './peers/peers.ts';

/** A refusal is final after this time. A member that has moved may answer at its old address for a moment. */
const REFUSAL_FINAL_MS = 2_000;

/**
 * Why this node cannot join its cluster: at least half of the voters refuse it, or are refused by it. Undefined if it
 * can.
 */
export const refusalByVoters = (peers: Peers, voters: readonly Voter[]): string | undefined => {
  const ids = new Set(voters.map((it) => it.id));
  const refused = peers.refused(REFUSAL_FINAL_MS).filter((it) => ids.has(it.nodeId));
  return ids.size - refused.length <= ids.size / 2 ? refused[0]?.reason : undefined;
};

/** The other voters and what is known about the connections to them, for a log message. */
export const describeMissingVoters = (
  peers: Peers,
  voters: readonly Voter[],
  self: NodeId,
): string => {
  const reasons = new Map(peers.states().map((it) => [it.nodeId, it.reason]));
  return voters
    .filter(({ id }) => id !== self)
    .map(({ id, host, port }) => {
      const reason = reasons.has(nodeId(id))
        ? `: ${reasons.get(nodeId(id)) ?? 'no answer yet'}`
        : '';
      return `${host}:${port} (node ${id})${reason}`;
    })
    .join('; ');
};

/** Whether this node can reach at most half of the voters. */
export const isWithoutMajority = (peers: Peers, voters: readonly NodeId[]): boolean => {
  const unreachable = new Set(peers.unreachable());
  const reached = voters.filter((it) => !unreachable.has(it));
  return reached.length <= voters.length / 2;
};
