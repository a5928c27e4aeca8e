/**
 * Defines the records of the metadata log. Odradek uses ZooKeeper's data model for the cluster's metadata: a tree of
 * nodes (znodes) and a set of sessions. Each record describes a change to one node or one session.
 */
import type { NodeAttributes } from './attributes.ts';
import type { ImportedStat, SessionEnd, SessionId } from './node.ts';

/**
 * A record contains the new state of a node or session. It omits the conditions of the request, such as the expected
 * version of a node, because the leader checks them before it writes the record.
 *
 * A multi-operation combines several operations into one atomic change. Its records are written in one batch, so either
 * all or none of them survive a crash.
 */
export type TreeRecord =
  | {
      readonly type: 'nodeCreated';
      readonly path: string;
      readonly value: Uint8Array;
      readonly ephemeralOwner: SessionId | null;
      readonly isValueNull?: boolean;
      readonly attributes?: NodeAttributes;
      readonly imported?: ImportedStat;
    }
  | {
      readonly type: 'nodeChanged';
      readonly path: string;
      readonly value: Uint8Array;
      readonly isValueNull?: boolean;
    }
  | { readonly type: 'aclChanged'; readonly path: string; readonly attributes: NodeAttributes }
  | { readonly type: 'nodeDeleted'; readonly path: string }
  /** The id of the session is the offset of the record. */
  | { readonly type: 'sessionOpened'; readonly timeoutMs: number; readonly password?: Uint8Array }
  /**
   * Also deletes the session's ephemeral nodes. Separate records could leave nodes behind after a crash between two
   * batches.
   */
  | { readonly type: 'sessionClosed'; readonly sessionId: SessionId; readonly end: SessionEnd }
  /** A multi-operation that contains only checks. Its commit proves that the leader still led (similar to KIP-835). */
  | { readonly type: 'noOp' };
