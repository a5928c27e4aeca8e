/**
 * Defines the records of the metadata log. They describe the metadata tree, which has nodes and sessions like
 * ZooKeeper's. A record contains the new state of one tree node or session. A request to change the tree can have
 * conditions, such as the expected version of a node. The record does not contain these conditions, because the leader
 * checks them before it writes the record. A multi-operation combines several operations into one atomic change. The
 * records of a multi-operation are in one batch, so either all or none of them survive a crash.
 */
import type { NodeAttributes } from './attributes.ts';
import type { ImportedStat, SessionEnd, SessionId } from './node.ts';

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
