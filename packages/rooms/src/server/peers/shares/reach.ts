/** What a server has found out about its links to the others, in the form in which it tells the group. */
import type { LinkedPeer } from '../link/linked-peer.ts';
import type { Claim, OutageReport } from './share-map.ts';

/** A shorter outage moves no shares. A server that has died leaves the group by itself. */
const LASTING_MS = 4000;
const CAUSE_LENGTH_MAX = 200;

export type Reach = Pick<Claim, 'reached' | 'outages'>;

/** `peers` are by the id of the server. */
export function reachOf(peers: ReadonlyMap<string, LinkedPeer>): Reach {
  const reached: string[] = [];
  const outages: Record<string, OutageReport> = {};
  for (const [serverId, { outage, wasReached }] of peers)
    if (outage !== undefined)
      outages[serverId] = {
        isLasting: outage.durationMs >= LASTING_MS,
        cause: outage.cause.message.slice(0, CAUSE_LENGTH_MAX),
      };
    else if (wasReached) reached.push(serverId);
  return { reached, outages };
}

/** The ids of the servers whose outage has lasted, in order. */
export const unreachableIn = ({ outages }: Reach): string[] =>
  Object.keys(outages)
    .filter((serverId) => outages[serverId]!.isLasting)
    .sort();
