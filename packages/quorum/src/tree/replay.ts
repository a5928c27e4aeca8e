/**
 * Applies the records of the metadata log to the metadata tree, which contains the state of the cluster. The quorum's
 * leader validates every change before writing it to the log. A record that cannot be applied therefore indicates a
 * bug, and `replay` throws an error.
 */
import type { Offset } from '@odradek/protocol';
import { invariant, violated } from '../errors.ts';
import { DEFAULT_ATTRIBUTES } from './attributes.ts';
import { sessionId, type Session, type TreeChange, type TreeNode, type TreeStore } from './node.ts';
import { parentOf, ROOT } from './path.ts';
import type { TreeRecord } from './record.ts';

const NO_BYTES = new Uint8Array(0);

/** The tree before its first record. */
export const ROOT_NODE: TreeNode = {
  value: NO_BYTES,
  isValueNull: false,
  version: 0,
  childrenVersion: 0,
  childCount: 0,
  createdAt: 0 as Offset,
  modifiedAt: 0 as Offset,
  childrenChangedAt: 0 as Offset,
  createdMs: 0,
  modifiedMs: 0,
  attributes: DEFAULT_ATTRIBUTES,
  ephemeralOwner: null,
};

/** `timeMs` is the timestamp of the record. */
export function replay(store: TreeStore, record: TreeRecord, at: Offset, timeMs = 0): TreeChange[] {
  switch (record.type) {
    case 'nodeCreated': {
      const { path, value, ephemeralOwner, imported } = record;
      if (store.get(path) !== undefined) violated(`${path} is created twice, at offset ${at}`);
      if (ephemeralOwner !== null && store.session(ephemeralOwner) === undefined)
        violated(`${path} has an owner whose session is not open, at offset ${at}`);
      const node: TreeNode = {
        value,
        isValueNull: record.isValueNull ?? false,
        version: imported?.version ?? 0,
        childrenVersion: imported?.childrenVersion ?? 0,
        childCount: 0,
        createdAt: at,
        modifiedAt: at,
        childrenChangedAt: at,
        createdMs: imported?.createdMs ?? timeMs,
        modifiedMs: imported?.modifiedMs ?? timeMs,
        attributes: record.attributes ?? DEFAULT_ATTRIBUTES,
        ephemeralOwner,
      };
      countChild(store, path, 1, at);
      store.put(path, node);
      return [{ kind: 'nodeCreated', path, node }];
    }
    case 'nodeChanged': {
      const { path, value, isValueNull = false } = record;
      const previous = present(store, path, at);
      const version = previous.version + 1;
      const node = changed(previous, {
        value,
        isValueNull,
        version,
        modifiedAt: at,
        modifiedMs: timeMs,
      });
      store.put(path, node);
      return [{ kind: 'nodeChanged', path, node, previous }];
    }
    case 'aclChanged': {
      const { path, attributes } = record;
      const previous = present(store, path, at);
      const node = changed(previous, { attributes });
      store.put(path, node);
      return [{ kind: 'aclChanged', path, node, previous }];
    }
    case 'nodeDeleted':
      return [deleteNode(store, record.path, at)];
    case 'sessionOpened': {
      const { timeoutMs, password } = record;
      const session: Session = { id: sessionId(at), timeoutMs, ...(password && { password }) };
      store.putSession(session);
      return [{ kind: 'sessionOpened', session }];
    }
    case 'sessionClosed': {
      const session = store.session(record.sessionId);
      invariant(
        session !== undefined,
        `session ${record.sessionId} is closed but not open, at offset ${at}`,
      );
      const changes: TreeChange[] = store
        .ephemeralsOf(session.id)
        .map((path) => deleteNode(store, path, at));
      store.removeSession(session.id);
      changes.push({ kind: 'sessionClosed', session, end: record.end });
      return changes;
    }
    case 'noOp':
      return [];
  }
}

function deleteNode(store: TreeStore, path: string, at: Offset): TreeChange {
  const node = present(store, path, at);
  if (path === ROOT) violated(`the root is deleted, at offset ${at}`);
  if (node.childCount !== 0) violated(`${path} is deleted but has children, at offset ${at}`);
  store.remove(path);
  countChild(store, path, -1, at);
  return { kind: 'nodeDeleted', path, node };
}

function countChild(store: TreeStore, path: string, difference: 1 | -1, at: Offset): void {
  const parentPath = parentOf(path);
  const parent = present(store, parentPath, at);
  store.put(
    parentPath,
    changed(parent, {
      childrenVersion: parent.childrenVersion + 1,
      childCount: parent.childCount + difference,
      childrenChangedAt: at,
    }),
  );
}

function present(store: TreeStore, path: string, at: Offset): TreeNode {
  return store.get(path) ?? violated(`${path} does not exist, at offset ${at}`);
}

/** A spread of the node would be many times slower in Node 20. */
const changed = (node: TreeNode, changes: Partial<TreeNode>): TreeNode => ({
  value: changes.value ?? node.value,
  isValueNull: changes.isValueNull ?? node.isValueNull,
  version: changes.version ?? node.version,
  childrenVersion: changes.childrenVersion ?? node.childrenVersion,
  childCount: changes.childCount ?? node.childCount,
  createdAt: node.createdAt,
  modifiedAt: changes.modifiedAt ?? node.modifiedAt,
  childrenChangedAt: changes.childrenChangedAt ?? node.childrenChangedAt,
  createdMs: node.createdMs,
  modifiedMs: changes.modifiedMs ?? node.modifiedMs,
  attributes: changes.attributes ?? node.attributes,
  ephemeralOwner: node.ephemeralOwner,
});
