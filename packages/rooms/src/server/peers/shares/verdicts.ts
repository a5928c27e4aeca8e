/**
 * Decides from the claims which servers are unwell, and so get no shares. The leader of the group does this for all, so
 * the servers agree on which of them is the broken one.
 */
import type { Claim, Problem } from './share-map.ts';

/** So that the reason fits into a line of a log. */
const NAMED_MAX = 3;

/** By the id of the server. At least one of `servers` has no problem, because somebody has to serve the rooms. */
export function findProblems(servers: readonly Claim[]): Map<string, Problem> {
  const problems = new Map<string, Problem>();
  if (servers.some(({ storeProblem }) => storeProblem === undefined))
    for (const { serverId, storeProblem } of servers)
      if (storeProblem !== undefined) problems.set(serverId, { kind: 'store', text: storeProblem });
  for (;;) {
    const well = servers.filter(({ serverId }) => !problems.has(serverId));
    const culprit = mostSuspect(well);
    if (culprit === undefined) return problems;
    problems.set(culprit.serverId, { kind: 'network', text: describeOutages(culprit, well) });
  }
}

/** Whether the server owns shares already, or has had a link in both directions with each of `well` that does. */
export const isProven = (server: Claim, well: readonly Claim[]): boolean =>
  server.owned.length > 0 ||
  well.every(
    (other) =>
      other.owned.length === 0 ||
      (other.reached.includes(server.serverId) && server.reached.includes(other.serverId)),
  );

const failsToReach = (from: Claim, to: Claim): boolean => to.serverId in from.outages;

const hasLongFailedToReach = (from: Claim, to: Claim): boolean =>
  from.outages[to.serverId]?.isLasting === true;

/**
 * Undefined if no outage between the servers has lasted. A failed connection has two ends, and the suspect is the server
 * that is an end of most. Recent outages count for that too, because the servers do not notice a fault at the same moment.
 * Among equals it is the one that cannot be reached, and then the one with fewer shares, such as a newcomer.
 */
function mostSuspect(servers: readonly Claim[]): Claim | undefined {
  const suspects = servers
    .filter((one) =>
      servers.some((other) => hasLongFailedToReach(one, other) || hasLongFailedToReach(other, one)),
    )
    .map((server) => ({
      server,
      inward: servers.filter((other) => failsToReach(other, server)).length,
      outward: servers.filter((other) => failsToReach(server, other)).length,
    }));
  suspects.sort(
    (a, b) =>
      b.inward + b.outward - (a.inward + a.outward) ||
      b.inward - a.inward ||
      a.server.owned.length - b.server.owned.length,
  );
  return suspects[0]?.server;
}

function describeOutages(server: Claim, others: readonly Claim[]): string {
  const inward = others
    .filter((other) => failsToReach(other, server))
    .map(
      ({ address, outages }) =>
        `its peer ${address} cannot reach it at ${server.address} (${outages[server.serverId]!.cause})`,
    );
  const outward = others
    .filter((other) => failsToReach(server, other))
    .map(
      ({ address, serverId }) =>
        `it cannot reach its peer ${address} (${server.outages[serverId]!.cause})`,
    );
  const named = [...inward.slice(0, NAMED_MAX), ...outward.slice(0, NAMED_MAX)];
  return `${named.join(', and ')}: check odradek.rooms.peers.host, odradek.rooms.peers.advertised.address and the firewall`;
}
