/**
 * Each broker can run a ZooKeeper server. This module registers that server's addresses in the znode /zookeeper/config,
 * where ZooKeeper clients such as Curator look up the addresses of all servers.
 */
import { utf8Encode } from '@odradek/protocol';
import { callOf, CallKind } from '../leader/calls.ts';
import { serverIdOf, serverLines } from '../leader/system-nodes.ts';
import type { ServerParts } from './server-parts.ts';

/** Resolves when the leader has answered, or at once if the node is up to date. Call it again until it is. */
export function registerIfNeeded(parts: ServerParts): Promise<void> {
  const { quorum, nodeId, isMember, writeLink } = parts;
  const addresses = parts.addresses;
  if (addresses === undefined || !isMember(nodeId)) return Promise.resolve();
  const role = quorum.snapshot.voters.some((id) => id === nodeId) ? 'participant' : 'observer';
  // ZooKeeper's format has a second port, for elections. It must differ from the first, and Odradek has none.
  const line = `server.${nodeId}=${addresses.peer}:0:${role};${addresses.client}`;
  const lines = serverLines(quorum.tree);
  if (lines.includes(line) && lines.every((it) => isMember(serverIdOf(it))))
    return Promise.resolve();
  return new Promise((resolve) =>
    writeLink.call(callOf(CallKind.register, { bytes: utf8Encode(line) }), () => resolve()),
  );
}
