/**
 * Elects one leader among several candidates. All candidates request the same lock (lock.ts), and the holder of the
 * lock is the leader. The next candidate becomes the leader when the current leader releases the lock, or when the
 * current leader's session ends. Each candidate has a name, so that other programs can find out who leads.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol';
import { childPath } from '../tree-path.ts';
import { acquireLock, ticketsOf, type HeldLock } from './lock.ts';
import type { TreeClient, TreeReader } from './tree-client.ts';

export interface ElectedLeader {
  readonly name: string;
  /** Larger for each new leader. */
  readonly fence: number;
}

export interface ElectionOptions {
  /** The name that `leader` and `leaders` return for this candidate. */
  readonly name: string;
  /** Withdraws the candidate while it waits: the call rejects with ClientClosed. */
  readonly signal?: AbortSignalLike;
}

/**
 * Resolves when this candidate is the leader. It remains the leader until `lost` resolves or until it calls `release`.
 */
export const standForElection = (
  tree: TreeClient,
  path: string,
  { name, signal }: ElectionOptions,
): Promise<HeldLock> =>
  acquireLock(tree, path, { value: name, ...(signal !== undefined && { signal }) });

/** Resolves with undefined if there is no leader. */
export async function leaderOf(tree: TreeReader, path: string): Promise<ElectedLeader | undefined> {
  for (;;) {
    const [first] = await ticketsOf(tree, path);
    if (first === undefined) return undefined;
    const node = await tree.get(childPath(path, first));
    // If the node was deleted in the meantime, another candidate is the first one now.
    if (node !== undefined) return { name: utf8Decode(node.value), fence: node.createdAt };
  }
}
