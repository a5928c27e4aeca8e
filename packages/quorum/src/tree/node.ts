/**
 * Defines the nodes and sessions of the metadata tree, a store modelled on ZooKeeper. Both are immutable: every change
 * creates a new object, so callers can safely keep references to earlier versions.
 */
import type { Offset } from '@odradek/protocol';
import type { NodeAttributes } from './attributes.ts';

/** The offset of the record that opened the session. So the id is unique without a counter. */
export type SessionId = number & { readonly __brand: 'SessionId' };
export const sessionId = (value: number): SessionId => value as SessionId;

export interface TreeNode {
  /** Callers must not change these bytes. */
  readonly value: Uint8Array;
  /** ZooKeeper's clients distinguish null from an empty value. `value` is empty in both cases. */
  readonly isValueNull: boolean;
  /** Number of changes of the value since the creation of the node. */
  readonly version: number;
  /** Number of children that were created or deleted. Also the number of the next sequential child, as in ZooKeeper. */
  readonly childrenVersion: number;
  readonly childCount: number;
  /** Offsets of the records that created the node and that last changed its value. */
  readonly createdAt: Offset;
  readonly modifiedAt: Offset;
  /** Offset of the record that last created or deleted a child. Before the first child it is `createdAt`. */
  readonly childrenChangedAt: Offset;
  /** The leader's wall time at `createdAt` and at `modifiedAt`. It is 0 if it is unknown. */
  readonly createdMs: number;
  readonly modifiedMs: number;
  readonly attributes: NodeAttributes;
  /** The session whose end deletes the node. A node with an owner has no children. */
  readonly ephemeralOwner: SessionId | null;
}

/** The counters and times that a node keeps when it is imported from ZooKeeper. */
export type ImportedStat = Pick<
  TreeNode,
  'version' | 'childrenVersion' | 'createdMs' | 'modifiedMs'
>;

export interface Session {
  readonly id: SessionId;
  readonly timeoutMs: number;
  /** A ZooKeeper client needs the password to continue the session on another connection. Other sessions have none. */
  readonly password?: Uint8Array;
}

/** 'closed': the owner has closed the session. 'expired': the owner was silent for the session's timeout. */
export type SessionEnd = 'closed' | 'expired';

/**
 * The effects of a replayed record, for watches and for derived state. The changes of a batch are in the order of its
 * records.
 */
export type TreeChange =
  | { readonly kind: 'nodeCreated'; readonly path: string; readonly node: TreeNode }
  | {
      readonly kind: 'nodeChanged' | 'aclChanged';
      readonly path: string;
      readonly node: TreeNode;
      readonly previous: TreeNode;
    }
  /** `node` is the last state before the deletion. */
  | { readonly kind: 'nodeDeleted'; readonly path: string; readonly node: TreeNode }
  | { readonly kind: 'sessionOpened'; readonly session: Session }
  /** Comes after the deletions of the session's ephemeral nodes. */
  | { readonly kind: 'sessionClosed'; readonly session: Session; readonly end: SessionEnd };

/** What a decision reads: the committed tree, or the committed tree with uncommitted decisions on top. */
export interface TreeView {
  readonly nodeCount: number;
  readonly sessionCount: number;
  get(path: string): TreeNode | undefined;
  session(id: SessionId): Session | undefined;
  /** Paths of the session's ephemeral nodes, sorted. */
  ephemeralsOf(id: SessionId): readonly string[];
}

/**
 * What the replay of a record changes. `put` and `remove` store whole states: only `replay` computes versions and
 * counts.
 */
export interface TreeStore extends TreeView {
  put(path: string, node: TreeNode): void;
  remove(path: string): void;
  putSession(session: Session): void;
  removeSession(id: SessionId): void;
}

/** The committed tree, for readers. All sort orders are by UTF-16 code units, so they are the same on every member. */
export interface ReadonlyTree extends TreeView {
  has(path: string): boolean;
  /** Sorted names of the children. Undefined if the node is absent. */
  children(path: string): readonly string[] | undefined;
  /** The node and everything below it, parents first, children sorted. Empty if the node is absent. */
  descend(path: string): Iterable<readonly [path: string, node: TreeNode]>;
  /** Sorted by id. */
  sessions(): readonly Session[];
}
