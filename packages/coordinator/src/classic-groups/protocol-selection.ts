/**
 * Selects the protocol of a classic group from those that its members offer in their JoinGroup requests. For consumers,
 * each of these protocols is an assignor, such as `range`.
 */
import type { Protocol } from './member.ts';

/** Returns the metadata of a member for a protocol. Throws if the member does not support the protocol. */
export function metadataFor(protocols: readonly Protocol[], name: string | null): Uint8Array {
  const protocol = protocols.find((each) => each.name === name);
  if (protocol === undefined)
    throw new Error(`a member does not support the protocol ${name} of its group`);
  return protocol.metadata;
}

/**
 * Each member votes for its preferred protocol among those that all members support. The first protocol with the most
 * votes wins.
 */
export function selectProtocol(lists: readonly (readonly Protocol[])[]): string | null {
  const shared = sharedNames(lists);
  const votes = new Map<string, number>();
  for (const protocols of lists) {
    const vote = protocols.find(({ name }) => shared.has(name));
    if (vote !== undefined) votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1);
  }
  let winner: string | null = null;
  let most = 0;
  for (const [name, count] of votes) {
    if (count > most) [winner, most] = [name, count];
  }
  return winner;
}

function sharedNames(lists: readonly (readonly Protocol[])[]): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const protocols of lists) {
    for (const { name } of protocols) counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return new Set([...counts].filter(([, count]) => count === lists.length).map(([name]) => name));
}
