/**
 * Computes the changes that turn one state of the cluster's metadata (a ZooKeeper-like tree) into another state. A
 * member of the metadata quorum needs these changes when it replaces its tree with a snapshot. The snapshot contains
 * only the new state, but the callbacks that watch the tree expect a list of changes.
 */
import type { TreeChange, TreeNode } from './node.ts';
import { ROOT } from './path.ts';
import type { Tree } from './tree.ts';

/**
 * A node that was created and deleted between the two states leaves no trace, so it is not reported. If a node was
 * deleted and created again, its `createdAt` is different, and both changes are reported.
 *
 * The changes are in an order in which they could have happened:
 *
 * 1. deleted nodes, children before parents
 * 2. ended sessions
 * 3. new sessions
 * 4. created and changed nodes, parents before children
 */
export function treeDifference(before: Tree, after: Tree): TreeChange[] {
  const isSame = (node: TreeNode, other: TreeNode | undefined): boolean =>
    other !== undefined && other.createdAt === node.createdAt;
  const changes: TreeChange[] = [];
  for (const [path, node] of [...before.descend(ROOT)].reverse())
    if (!isSame(node, after.get(path))) changes.push({ kind: 'nodeDeleted', path, node });
  for (const session of before.sessions())
    if (after.session(session.id) === undefined)
      // A snapshot does not contain how a session has ended. For listeners it only matters that the session has ended.
      changes.push({ kind: 'sessionClosed', session, end: 'expired' });
  for (const session of after.sessions())
    if (before.session(session.id) === undefined) changes.push({ kind: 'sessionOpened', session });
  for (const [path, node] of after.descend(ROOT)) {
    const previous = before.get(path);
    if (previous === undefined || !isSame(node, previous))
      changes.push({ kind: 'nodeCreated', path, node });
    else if (previous.modifiedAt !== node.modifiedAt)
      changes.push({ kind: 'nodeChanged', path, node, previous });
    else if (previous.attributes.aclVersion !== node.attributes.aclVersion)
      changes.push({ kind: 'aclChanged', path, node, previous });
  }
  return changes;
}
