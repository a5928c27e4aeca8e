/**
 * Enforces the ACLs that ZooKeeper clients have set on nodes of the coordination tree, Odradek's counterpart of
 * ZooKeeper's tree of znodes. A Kafka client has no ZooKeeper identity, so it gets only the permissions that the ACL of
 * a node gives to everybody.
 */
import { ErrorCode } from '@odradek/protocol';
import {
  allowsAnyone,
  NodePermission,
  parentOf,
  type TreeChange,
  type TreeOp,
  type TreeView,
} from '@odradek/quorum';
import { toApp } from './app-paths.ts';
import type { Refusal } from './leader-proxy.ts';

const PERMISSIONS = {
  create: NodePermission.create,
  delete: NodePermission.delete,
  set: NodePermission.write,
  setAcl: NodePermission.admin,
  check: NodePermission.read,
} as const;

export const refusedByAcl = (errorMessage: string): Refusal => ({
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage,
});

/** Returns the reason if the ACL of the node does not give the permission to everybody. */
export function aclError(tree: TreeView, treePath: string, permission: number): string | undefined {
  const node = tree.get(treePath);
  if (node === undefined || allowsAnyone(node.attributes, permission)) return undefined;
  return `the ZooKeeper ACL of ${toApp(treePath)} does not allow this: use a ZooKeeper client that logs in`;
}

export const aclErrorOfOp = (tree: TreeView, { op, path }: TreeOp): string | undefined =>
  aclError(tree, op === 'create' || op === 'delete' ? parentOf(path) : path, PERMISSIONS[op]);

/** The change of a protected node is visible only as a change of the children of a readable parent. */
export function isVisible(tree: TreeView, change: TreeChange): boolean {
  if (!('node' in change) || allowsAnyone(change.node.attributes, NodePermission.read)) return true;
  const parent = 'previous' in change ? undefined : tree.get(parentOf(change.path));
  return parent !== undefined && allowsAnyone(parent.attributes, NodePermission.read);
}
