/**
 * Decides whether one operation on the metadata tree is allowed. This tree contains the cluster's metadata and has
 * ZooKeeper's data model. If the operation is allowed and changes the tree, the result contains the record to append to
 * the metadata log. If the operation is refused, the result gives the reason.
 */
import type { TreeLimits } from '../limits.ts';
import type { SessionId, TreeView } from './node.ts';
import type { SessionOp, TreeErrorCode, TreeOp } from './operation.ts';
import { parentOf, pathFault, ROOT, SEQUENCE_MAX, sequentialPath } from './path.ts';
import type { TreeRecord } from './record.ts';

const NO_BYTES = new Uint8Array(0);

/** The path that an operation concerns, and the record that it writes. A check writes no record. */
interface Step {
  readonly path: string;
  readonly record?: TreeRecord;
}

export interface Refusal {
  readonly code: TreeErrorCode;
  readonly message: string;
}

export const refusal = (code: TreeErrorCode, message: string): Refusal => ({ code, message });

export function stepOf(
  tree: TreeView,
  op: TreeOp | SessionOp,
  session: SessionId | undefined,
  limits: TreeLimits,
): Step | Refusal {
  switch (op.op) {
    case 'create':
      return created(tree, op, session, limits);
    case 'set':
      return nodeRefusal(tree, op, limits) ?? changed(op, limits);
    case 'setAcl':
      return nodeRefusal(tree, op, limits) ?? aclChanged(tree, op);
    case 'delete':
      return deleted(tree, op, limits);
    case 'check':
      return nodeRefusal(tree, op, limits) ?? { path: op.path };
    case 'openSession': {
      if (tree.sessionCount >= limits.sessionsMax)
        return refusal('tooLarge', `${limits.sessionsMax} sessions are open, which is the limit`);
      const wanted = Math.ceil(op.timeoutMs);
      const timeoutMs = Math.min(
        Math.max(wanted, limits.sessionTimeoutMsMin),
        limits.sessionTimeoutMsMax,
      );
      const password = op.password && { password: op.password };
      return { path: ROOT, record: { type: 'sessionOpened', timeoutMs, ...password } };
    }
    case 'closeSession':
      if (tree.session(op.sessionId) === undefined)
        return refusal('sessionExpired', `session ${op.sessionId} is not open`);
      return {
        path: ROOT,
        record: { type: 'sessionClosed', sessionId: op.sessionId, end: op.end },
      };
  }
}

function created(
  tree: TreeView,
  op: TreeOp & { op: 'create' },
  session: SessionId | undefined,
  limits: TreeLimits,
): Step | Refusal {
  // The parent of a sequential node is the parent of its prefix, whatever digits follow. "/locks/" is a valid prefix,
  // too.
  const parentPath = op.path.includes('/') ? parentOf(op.path) : op.path;
  const parent = tree.get(parentPath);
  const sequence = parent?.childrenVersion ?? 0;
  if (op.sequential === true && sequence > SEQUENCE_MAX) {
    return refusal('tooLarge', `${parentPath} has no sequence number left`);
  }
  const path = op.sequential === true ? sequentialPath(op.path, sequence) : op.path;
  const fault = pathFault(path, limits);
  if (fault !== undefined) return refusal('invalidPath', fault);
  if (path === ROOT) return refusal('nodeExists', 'the root always exists');
  if (parent === undefined) return refusal('noParent', `${parentPath} does not exist`);
  if (parent.ephemeralOwner !== null)
    return refusal('ephemeralParent', `${parentPath} is ephemeral and cannot have children`);
  if (tree.get(path) !== undefined) return refusal('nodeExists', `${path} exists`);
  if (op.ephemeral === true && session === undefined) {
    return refusal(
      'sessionExpired',
      `${path} is to be ephemeral, but the proposal names no session`,
    );
  }
  if (parent.childCount >= limits.childrenMax)
    return refusal(
      'tooLarge',
      `${parentPath} has ${parent.childCount} children, which is the limit`,
    );
  if (tree.nodeCount >= limits.nodesMax)
    return refusal('tooLarge', `the tree has ${tree.nodeCount} nodes, which is the limit`);
  const value = op.value ?? NO_BYTES;
  const ephemeralOwner = op.ephemeral === true ? session! : null;
  return (
    valueRefusal(value, limits) ?? {
      path,
      record: {
        type: 'nodeCreated',
        path,
        value,
        ephemeralOwner,
        ...(op.value === null && { isValueNull: true }),
        ...(op.attributes && { attributes: op.attributes }),
        ...(op.imported && { imported: op.imported }),
      },
    }
  );
}

function changed(op: TreeOp & { op: 'set' }, limits: TreeLimits): Step | Refusal {
  const { path, value } = op;
  if (value === null)
    return { path, record: { type: 'nodeChanged', path, value: NO_BYTES, isValueNull: true } };
  return valueRefusal(value, limits) ?? { path, record: { type: 'nodeChanged', path, value } };
}

function aclChanged(tree: TreeView, op: TreeOp & { op: 'setAcl' }): Step | Refusal {
  const { path, acl, expectedAclVersion: expected } = op;
  const before = tree.get(path)!.attributes;
  if (expected !== undefined && expected !== before.aclVersion)
    return refusal(
      'badVersion',
      `the ACL of ${path} has version ${before.aclVersion}, not ${expected}`,
    );
  const attributes = { ...before, acl, aclVersion: (before.aclVersion + 1) | 0 };
  return { path, record: { type: 'aclChanged', path, attributes } };
}

function deleted(
  tree: TreeView,
  op: TreeOp & { op: 'delete' },
  limits: TreeLimits,
): Step | Refusal {
  const refused = nodeRefusal(tree, op, limits);
  if (refused !== undefined) return refused;
  if (op.path === ROOT) return refusal('invalidPath', 'the root cannot be deleted');
  if (tree.get(op.path)!.childCount > 0) return refusal('notEmpty', `${op.path} has children`);
  return { path: op.path, record: { type: 'nodeDeleted', path: op.path } };
}

/** Returns why the operation is not possible on the node that it names, or undefined. */
function nodeRefusal(
  tree: TreeView,
  op: { readonly path: string; readonly expectedVersion?: number },
  limits: TreeLimits,
): Refusal | undefined {
  const fault = pathFault(op.path, limits);
  if (fault !== undefined) return refusal('invalidPath', fault);
  const node = tree.get(op.path);
  if (node === undefined) return refusal('noNode', `${op.path} does not exist`);
  if (op.expectedVersion !== undefined && op.expectedVersion !== node.version) {
    return refusal(
      'badVersion',
      `${op.path} has version ${node.version}, not ${op.expectedVersion}`,
    );
  }
  return undefined;
}

function valueRefusal(value: Uint8Array, limits: TreeLimits): Refusal | undefined {
  if (value.length <= limits.valueBytesMax) return undefined;
  return refusal(
    'tooLarge',
    `the value has ${value.length} bytes, and ${limits.valueBytesMax} are allowed`,
  );
}
