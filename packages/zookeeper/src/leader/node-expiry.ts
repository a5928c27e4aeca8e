/**
 * Deletes expired ZooKeeper nodes: container nodes that have lost their last child, and nodes whose time to live has
 * passed. Only the server that leads the metadata quorum performs this cleanup. But any server may become the leader,
 * so every server keeps a list of the nodes that can expire.
 */
import type { TreeChange, TreeNode } from '@odradek/quorum';
import type { ZooKeeperOptions } from '../options.ts';
import { toTree } from '../paths.ts';

/** The remaining nodes are deleted at the next check. */
const DELETIONS_PER_CHECK_MAX = 10_000;

const canExpire = ({ attributes }: TreeNode): boolean =>
  attributes.isContainer || attributes.ttlMs > 0;

export function hasExpired(node: TreeNode | undefined, nowMs: number): boolean {
  if (node === undefined || node.childCount > 0) return false;
  const { isContainer, ttlMs } = node.attributes;
  return isContainer ? node.childrenVersion > 0 : ttlMs > 0 && nowMs - node.modifiedMs > ttlMs;
}

export class NodeExpiry {
  readonly #options: Pick<ZooKeeperOptions, 'quorum' | 'clock'>;
  readonly #paths = new Set<string>();

  constructor(options: Pick<ZooKeeperOptions, 'quorum' | 'clock'>) {
    this.#options = options;
    for (const [path, node] of options.quorum.tree.descend(toTree('/')))
      if (canExpire(node)) this.#paths.add(path);
  }

  apply(changes: readonly TreeChange[]): void {
    for (const change of changes) {
      if (change.kind === 'nodeCreated' && canExpire(change.node)) this.#paths.add(change.path);
      else if (change.kind === 'nodeDeleted') this.#paths.delete(change.path);
    }
  }

  check(): void {
    const { quorum, clock } = this.#options;
    if (!quorum.acceptsProposals) return;
    const nowMs = clock.wallTimeMs();
    const expired = [...this.#paths].filter((path) => hasExpired(quorum.tree.get(path), nowMs));
    for (const path of expired.slice(0, DELETIONS_PER_CHECK_MAX)) {
      // A write that is not committed yet may have changed or replaced the node. After a failure, the next check tries
      // again.
      quorum
        .propose([{ op: 'delete', path }], {
          guard: (tree) => (hasExpired(tree.get(path), nowMs) ? undefined : 'the node is in use'),
        })
        .catch(() => {});
    }
  }
}
