/** A change that a database has committed, or the end of a mutation's call. */
export interface OutsideChange {
  /** Increases within a room and topic. At most 15 digits. */
  readonly position: number;
  readonly transaction: string;
  /** A stored key. That of a table's new event is empty within the table, until it is appended. */
  readonly key: string | null;
  readonly value: Uint8Array | null;
  readonly version: number;
  readonly author: string | null;
  /** Its record says so, which allows a reconciliation to delete it. Its value must be valid JSON. */
  readonly isOfTable: boolean;
  /** Pages show it together with the room's next change, also if that is of another transaction, or a later `write`. */
  readonly hasMore: boolean;
  /** The row takes the place of another one, whose deletion is no change of its own. */
  readonly isAnew?: boolean;
  /** It stands for a rejected change. It stores nothing, but ends what `hasMore` has begun. */
  readonly isVoid?: boolean;
  /** If this is set, it has no key and value. The changes of its transaction in front of it are those of the call. */
  readonly call?: {
    readonly writer: string;
    readonly sequence: number;
    readonly result: string | undefined;
    /** As in `GuardedOutsideCall`. */
    readonly follows?: number | undefined;
    /** The server adds it (shown-proofs.ts). */
    readonly proof?: string;
  };
}
