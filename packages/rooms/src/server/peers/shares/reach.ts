/** Judges whether a server reaches enough owners to be given pages. */
import type { LinkedPeer } from '../link/linked-peer.ts';

/** By then the group has dropped a server that has died: that takes its session and a rebalance. */
const OUTAGE_MS_MAX = 15_000;

/** By share. */
type Owners = readonly (LinkedPeer | 'self')[];

export const unreachableAmong = (owners: Owners): LinkedPeer[] =>
  [...new Set(owners)]
    .filter((owner) => owner !== 'self')
    .filter(({ outage }) => outage !== undefined && outage.durationMs >= OUTAGE_MS_MAX);

/**
 * Dials the owners to which there is no link, for the next call. A minority of unreachable owners is no problem of this
 * server: the others probably miss them too, and all would leave the load balancer.
 */
export function checkReach(owners: Owners): string[] {
  const distinct = new Set(owners);
  for (const owner of distinct) if (owner !== 'self') owner.connect();
  const unreachable = unreachableAmong(owners);
  if (2 * unreachable.length < distinct.size) return [];
  return unreachable.map(
    ({ address, outage }) =>
      `the server cannot reach its peer ${address}: check that one's odradek.rooms.peers.host, and the firewall (${outage!.cause.message})`,
  );
}
