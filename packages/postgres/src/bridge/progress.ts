/** How far a reconciliation has come. It is stored with the cursor, so any bridge of the log can go on. */
import type { Reconciliation } from './api.ts';

export interface Progress {
  /** Tells this run from all others. */
  readonly run: number;
  readonly steps: number;
  readonly goal: number;
  readonly revision: number;
  /** The id of the audience that is read. 0 before the first. */
  readonly audience: number;
  /** The second walk finds the rows that have left the table. */
  readonly walk: 'table' | 'shown';
  readonly after: string | null;
  readonly idsAtOnce: number;
  /** Of the fastest step of this walk. */
  readonly leastMs?: number;
  /** Set if `odradek.shown` was right when the run began. Then no second walk is needed. */
  readonly skipsShown?: boolean;
  /** Set while the rooms can have no row that the tables lack or repeat. Then they need not be read. */
  readonly skipsRooms?: boolean;
  readonly report: Reconciliation;
}

export const emptyReport = (topic: string): Reconciliation => ({
  topic,
  phase: 'tables',
  rows: 0,
  added: 0,
  changed: 0,
  deleted: 0,
  rejected: 0,
  foreign: 0,
  duplicates: 0,
});
