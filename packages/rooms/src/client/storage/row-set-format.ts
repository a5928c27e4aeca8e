/**
 * How a storage keeps the *row set* of one topic in one room: each row once, in its latest known version, with the copies that
 * hold it. Such a copy is a *holder*. Browsers keep this across versions of Odradek.
 *
 * The set and each holder have a head in the table `COPIES`, and a table of the name that `recordsTableOf` gives for it. These
 * heads have no position. So an earlier version never reads them, but evicts them, and erases them with their room.
 */
import type { CopiedRecord, CopyHead, CopyName } from './format.ts';

/** The kind in the head of a row set. Its table has `SharedRow` by key. */
export const ROW_SET = 'row set';
/** In the kind of a holder's head, its id follows this. The table of a window has its keys, and that of a whole table nothing. */
export const HOLDER = 'holder ';

/** When a server has vouched for some rows. Offsets can be compared only within one connection, because a restore repeats them. */
export interface Stamp {
  /** Increases over the life of the storage. It is 0 for preloaded rows. */
  readonly connection: number;
  readonly offset: number;
  /** As in `CopyHead`. */
  readonly ownSequence: number;
}

export interface SharedRow extends Stamp {
  readonly key: string;
  /** Undefined if the row has changed or gone since its holders have got it, and the device does not know how. */
  readonly row: CopiedRecord | undefined;
  /** Their ids. A row without any is deleted. */
  readonly holders: readonly number[];
}

interface SetPart extends Omit<CopyName, 'kind'> {
  readonly kind: string;
  readonly bytes: number;
  readonly usedAtMs: number;
}

export interface RowSetHead extends SetPart {
  /** How many holders have a head. Any other number shows that an earlier version has evicted a part of the set. */
  readonly holders: number;
}

/** A copy as its last step has stored it. */
export interface HolderState<Head extends CopyHead = CopyHead> {
  readonly head: Head;
  readonly stamp: Stamp;
  /** The record under `SUMMARY_KEY`, which belongs to this window alone. */
  readonly summary: CopiedRecord | undefined;
  /** Of all its rows, including those that it shares. */
  readonly rowBytes: number;
}

export interface HolderHead extends SetPart {
  readonly id: number;
  readonly state: HolderState;
  /** Whether the set has other versions of its rows than its digest stands for. */
  readonly isMixed: boolean;
  /** The copy does not count, and its rows have yet to be let go. */
  readonly isVoid: boolean;
}

/** Whether rows with the stamp `next` replace another version. Preloaded rows replace only those of an earlier offset. */
export const isLater = (next: Stamp, stored: Stamp): boolean =>
  next.connection === 0
    ? next.offset > stored.offset
    : next.connection > stored.connection ||
      (next.connection === stored.connection && next.offset >= stored.offset);
