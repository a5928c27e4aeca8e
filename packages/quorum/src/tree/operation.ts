/**
 * The cluster's metadata is stored in a tree of nodes, as in ZooKeeper (tree.ts). This file defines the operations on
 * that tree, such as create, set and delete, and their results. A refused operation changes nothing, and returns a
 * `TreeError` instead of throwing.
 */
import type { TreeLimits } from '../limits.ts';
import type { AclEntry, NodeAttributes } from './attributes.ts';
import type { ImportedStat, Session, SessionEnd, SessionId, TreeNode, TreeView } from './node.ts';

export type TreeOp =
  | {
      readonly op: 'create';
      /** With `sequential`, the prefix of the path. Ten digits are appended. */
      readonly path: string;
      readonly value?: Uint8Array | null;
      /** Binds the node to the session of the proposal. */
      readonly ephemeral?: boolean;
      readonly sequential?: boolean;
      readonly attributes?: NodeAttributes;
      readonly imported?: ImportedStat;
    }
  | {
      readonly op: 'set';
      readonly path: string;
      readonly value: Uint8Array | null;
      readonly expectedVersion?: number;
    }
  | {
      readonly op: 'setAcl';
      readonly path: string;
      readonly acl: readonly AclEntry[];
      readonly expectedAclVersion?: number;
    }
  | { readonly op: 'delete'; readonly path: string; readonly expectedVersion?: number }
  /** Requires that the node is there, in the expected version if one is given. */
  | { readonly op: 'check'; readonly path: string; readonly expectedVersion?: number };

export interface ProposalOptions {
  readonly sessionId?: SessionId | undefined;
  /** Replaces the member's limits for this proposal. */
  readonly limits?: TreeLimits | undefined;
  /**
   * The caller's own check, for example of ACLs. It runs before each operation, and sees the tree with all earlier
   * operations, including those that are not committed yet. If it returns a reason, the proposal is refused as `denied`.
   */
  readonly guard?: ((tree: TreeView, index: number) => string | undefined) | undefined;
}

export type SessionOp =
  /** A timeout outside the limits is replaced by the nearest allowed one. */
  | { readonly op: 'openSession'; readonly timeoutMs: number; readonly password?: Uint8Array }
  | { readonly op: 'closeSession'; readonly sessionId: SessionId; readonly end: SessionEnd };

/** The results of a multi-operation, one for each operation, in order. */
export type OpResult =
  | { readonly op: 'create'; readonly path: string; readonly node: TreeNode }
  | { readonly op: 'set' | 'setAcl'; readonly path: string; readonly node: TreeNode }
  | { readonly op: 'delete'; readonly path: string }
  | { readonly op: 'check'; readonly path: string; readonly node: TreeNode }
  | { readonly op: 'openSession'; readonly session: Session }
  | { readonly op: 'closeSession'; readonly sessionId: SessionId };

export type TreeErrorCode =
  | 'nodeExists'
  | 'noNode'
  | 'badVersion'
  | 'notEmpty'
  | 'noParent'
  /** An ephemeral node has no children. */
  | 'ephemeralParent'
  | 'invalidPath'
  /** The proposal's session is not open, or the proposal creates an ephemeral node and names no session. */
  | 'sessionExpired'
  /** A limit of TreeLimits is exceeded. The message names the limit. */
  | 'tooLarge'
  /** The guard of the proposal has refused the operation. */
  | 'denied'
  /** Too many proposals wait for their commit. The caller may try again. */
  | 'overloaded';

export interface TreeError {
  readonly code: TreeErrorCode;
  readonly message: string;
  /** Index of the refused operation. */
  readonly opIndex: number;
}
