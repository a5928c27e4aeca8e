/**
 * Defines the types for the coordination tree: nodes, operations, watches and changes. The coordination tree works like
 * ZooKeeper's tree of znodes.
 */

/** The properties of a node, without its value. */
export interface TreeStat {
  /** Starts at 0 and grows by one with each change of the value. */
  readonly version: number;
  /** Grows by one when a child is created or deleted. Sequential children take their numbers from it. */
  readonly childrenVersion: number;
  readonly childCount: number;
  /**
   * All changes to the tree are written to one log, so a later change has a larger offset, even if it concerns another
   * node. `createdAt` and `modifiedAt` are offsets in that log, not timestamps.
   */
  readonly createdAt: number;
  readonly modifiedAt: number;
  /** The session of an ephemeral node. Null for other nodes. */
  readonly ephemeralOwner: number | null;
}

export interface TreeNode extends TreeStat {
  readonly value: Uint8Array;
}

/** Several nodes from the same state of the tree. */
export interface TreeState {
  /** An offset in the log of all changes to the tree. This state includes exactly the changes before that offset. */
  readonly offset: number;
  /** The nodes that exist, by path. */
  readonly nodes: ReadonlyMap<string, TreeNode>;
}

/** An operation of `multi`. */
export type TreeOp =
  | {
      readonly op: 'create';
      /** With `sequential` ten digits are appended to the path. */
      readonly path: string;
      /** Text is stored as UTF-8. */
      readonly value?: Uint8Array | string;
      /** The node is deleted when the session ends. */
      readonly ephemeral?: boolean;
      readonly sequential?: boolean;
    }
  | {
      readonly op: 'set';
      readonly path: string;
      readonly value: Uint8Array | string;
      /** Sets the value only if the node has this version. */
      readonly expectedVersion?: number;
    }
  | { readonly op: 'delete'; readonly path: string; readonly expectedVersion?: number }
  /** Fails unless the node exists and has `expectedVersion`, if set. */
  | { readonly op: 'check'; readonly path: string; readonly expectedVersion?: number };

/** The result of one operation. `Written.results` has one for each operation, in the order of the operations. */
export interface OpDone {
  /** The path of the node. For a sequential node, it includes the ten digits that were appended. */
  readonly path: string;
  /** Undefined after a deletion. */
  readonly stat: TreeStat | undefined;
}

/** The result of a write, and its position in the log of changes. */
export interface Written {
  readonly offset: number;
  readonly results: readonly OpDone[];
}

export interface TreeWatch {
  readonly path: string;
  /** `node`: the node itself; `children`: which children it has; `subtree`: the node and everything below it. */
  readonly scope: 'node' | 'children' | 'subtree';
}

export interface TreeChange {
  /** `unknown` means that changes were missed: read everything again. */
  readonly kind: 'created' | 'changed' | 'deleted' | 'unknown';
  readonly path: string;
  readonly offset: number;
}
