import type { OutsideCall } from './api.ts';
import type { DraftRefused, MutationRun } from './draft.ts';

/** A change of a row, with its stored key. The value is JSON, or null for a deletion. */
export interface RowChange {
  readonly key: string;
  readonly value: string | null;
  readonly version: number;
}

/** The rows that an open transaction has created in one room and topic. All keys are stored keys. */
export interface CreatedRows {
  readonly room: string;
  readonly topic: string;
  readonly keys: readonly string[];
  /** The children that the transaction itself writes. They are no orphans. */
  readonly written: readonly string[];
  /** The last change of each other child that the room may not have got yet. */
  readonly coming: readonly RowChange[];
}

/** Lets a database find out before a commit whether a new row would take over the children of a deleted parent. */
export interface OrphanCheck {
  /** The names of the tables that a `childOf` of any room links. */
  readonly parents: readonly string[];
  readonly children: readonly string[];
  canHaveChildren(row: {
    readonly room: string;
    readonly topic: string;
    readonly key: string;
  }): boolean;
  /** Those of `children` that can be below this row. A server of an earlier version of this package lacks it. */
  childrenOf?(row: Parameters<OrphanCheck['canHaveChildren']>[0]): readonly string[];
  /** Resolves with undefined if none of the keys has orphans. Rejects if the call has to wait. */
  refusalOf(created: CreatedRows): Promise<DraftRefused | undefined>;
}

/** A value that an open transaction would put into a room. It is JSON, and the key is a stored key. */
export interface ShownValue {
  readonly room: string;
  readonly topic: string;
  readonly key: string | null;
  readonly value: string;
  readonly version: number;
  /** False if it was published. */
  readonly isOfTable: boolean;
}

/** The terms on which a call may run if a restore may have taken back rows that its user had seen. */
export interface Confinement {
  /** Takes all new values of the call. Resolves with undefined if it may commit, or else with a reason that quotes none of them. */
  whyExceeded(values: readonly ShownValue[]): Promise<string | undefined>;
}

/** The value is null for a deletion, or if the database cannot evaluate it. The latter is only allowed for a row that has no parent. */
export type WrittenValue = Omit<ShownValue, 'value'> & { readonly value: string | null };

/** Lets a database find out before a commit whether a key that a page's call names has gone to a new row since the call was made. */
export interface ReuseCheck {
  /** The names of the tables that have a view or children in any room. */
  readonly tables: readonly string[];
  /** Whether a call that begins now has to be checked. */
  isLate(): boolean;
  hasParent(row: Pick<WrittenValue, 'room' | 'topic' | 'key'>): boolean;
  /** Takes new values of the call. It goes by the rooms as they are. Rejects if the call has to wait. */
  refusalOf(values: readonly WrittenValue[]): Promise<DraftRefused | undefined>;
}

/** A call of a mutation in a database, as a room server makes it. */
export interface GuardedOutsideCall<Args> extends OutsideCall<Args> {
  /**
   * Refuses the call if its function has called `refuse(…)` without `return`. It may repeat `run`, which has to undo the
   * previous run first. A server of an earlier version of this package does not pass it.
   */
  guarded?<T extends object>(run: MutationRun<T>): Promise<T | DraftRefused>;
  /** The sequence of the writer's last write that the log has in this room and topic. The bridge needs it after a restore. */
  readonly follows?: number | undefined;
  /**
   * Set if a page calls. The database asks it in the call's transaction, and a refusal takes the place of the function.
   * It checks a confinement before the commit. `incarnation` is as in `SourceLog.noteIncarnation`. Rejects if the call has to wait.
   */
  readonly whyUndone?:
    | ((incarnation: string) => Promise<DraftRefused | Confinement | undefined>)
    | undefined;
  /** Set if a user calls, and the app has a `childOf`. */
  readonly orphans?: OrphanCheck | undefined;
  /** Set for a page's pending call if the app has a view. It is the same object in all attempts of the call. */
  readonly reuses?: ReuseCheck | undefined;
}
