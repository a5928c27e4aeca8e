/**
 * An answer keeps what one query selects for one user, and knows what the page lacks of it. It reads the store in steps, and
 * applies each change to the part that it has read. So it needs no snapshot, and ends also under steady writes.
 */
import type { AnyTopic } from '../../../app/rules.ts';
import type { LinkChecks } from '../../../queries/relations/steps.ts';
import { indexKeyOfRow } from '../../../queries/row-keys.ts';
import type { IndexRange, Selection } from '../../../queries/selection.ts';
import { keyInTable } from '../../../queries/tables.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { IndexCursor, type Viewer } from '../../log/index-cursor.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { ComparedRows } from '../copy-comparison.ts';
import type { QueryWishes, SavedAnswer } from '../saved-request.ts';
import type { LoopHistory } from './loop-history.ts';
import type { PastRows, PastRowsTools, ReadLog } from './past-rows.ts';
import type { Lending } from './shared-rows.ts';
import type { TimeShift } from './shifted-times.ts';
import type { ShownKeys } from './shown-keys.ts';

/** A change of a row, for one index. */
export interface RowChange {
  readonly key: string;
  readonly before: LogRecord | undefined;
  /** It may be a tombstone. Undefined if retention has taken the row. */
  readonly after: LogRecord | undefined;
  /** The results of `indexKeyOf` for the two as whole rows. */
  readonly from: string | undefined;
  readonly to: string | undefined;
  /** Set if only a parent has changed. `before` and `after` are then the same version of the row (family-batch.ts). */
  readonly isOfParent?: boolean;
}

/** For whom an answer is. */
export interface Outlet {
  readonly partition: FollowedPartition;
  readonly room: string;
  readonly wishes: QueryWishes;
  readonly isViewed: boolean;
  /** These two are as in `Query`. */
  readonly isPlain: boolean;
  readonly viewedTables?: readonly string[] | undefined;
  /** Only a relation that a page follows has them. */
  readonly links?: LinkChecks | undefined;
  readonly maySend: boolean;
  /** Only a loop under a view has it, and none of an earlier release. */
  readonly history?: LoopHistory | undefined;
  /** Only a loop of an earlier release under a view has them. */
  readonly shownKeys?: ShownKeys | undefined;
  /** Only a whole table under a view has it, for a page that does not know views (shifted-times.ts). */
  readonly timeShift?: TimeShift | undefined;
  /** To be called if the answer may lack rows because they have a later version than the app. */
  readonly onNewerRow?: (() => void) | undefined;
  /** As partial records, unless no rows of the topic belong together. `mayBeReplaced` is for a snapshot of a window. */
  send(records: readonly LogRecord[], mayBeReplaced?: boolean): void;
  /** Takes the versions that the page has of a window, by key. Undefined if no other answer may refer to them. */
  lend?(rows: ReadonlyMap<string, Position>): Lending | undefined;
  /** The number of the rows in a long first load. */
  announce?(total: number): void;
}

/** A state of an answer that the room has had, and that the page has been sent by now (table-snapshot.ts). */
export interface PastState {
  readonly position: Position;
  /** These two are as in `Answer`. */
  readonly digest: number;
  readonly summary?: Summary | undefined;
  readonly ownSequence: number | undefined;
  readonly deletedAt: number;
  /** Whether it leaves out rows that the user may see. */
  readonly hasGaps: boolean;
}

/** What the page has when an answer begins. Without any of these it has nothing. */
export interface Beginning {
  /** Its copy was right at this offset. */
  readonly after?: number | undefined;
  readonly differs?: boolean | undefined;
  /** The digest of its rows at `after`, if the server remembers it. */
  readonly digest?: number | undefined;
  /** It has everything so far. */
  readonly saved?: SavedAnswer | undefined;
}

/** Reads about `count` rows at most, and returns how many it has. */
export type Scan = (store: RoomStore, count: number) => number;

export interface SnapshotTools extends PastRowsTools {
  readonly read: ReadLog;
  /** The sequence number of the page's last write that the store has, if the page needs it. */
  ownSequenceIn(store: RoomStore): number | undefined;
  /** Lets the page show this state, while the answer goes on. To be called within a step. */
  show(state: PastState): void;
}

/** Its promises reject when the work is not wanted any more. */
export interface Tools {
  /**
   * Runs when the user's rate allows it, and the page may get records. A scan that sends all that it reads `isFree` of the
   * rate, because the connection slows it down.
   */
  step(scan: Scan, isFree?: boolean): Promise<void>;
  /** If the page cannot compare, a new answer takes this one's place. */
  compare(rows: ComparedRows): Promise<void>;
  /** Set if the page holds back its records until they are a state that the room has had. A loop does not. */
  readonly snapshots?: SnapshotTools | undefined;
  /** Takes the place of a snapshot for a loop that does not gain on the writes. */
  onLap?(): void;
}

export interface Answer {
  /** The index keys whose changes it needs. */
  readonly ranges: readonly IndexRange[];
  /** Whether `work` is needed until the page has been sent the present rows. */
  readonly hasWork: boolean;
  readonly bytes: number;
  /** Of the rows, without the summary. These two count only while it has no work. */
  readonly digest: number;
  readonly summary: Summary | undefined;
  /** Set if it has passed a limit, which ends the query. */
  readonly excess?: string | undefined;
  /** As in `IndexCursor`. */
  readonly isWasteful?: boolean;
  /** Set during a snapshot. They have to hear of each erasure, and of the changes of ancestors. */
  readonly pastRows?: PastRows | undefined;
  /** Comes before the first `work` and `apply`, and again after `doubt`. */
  open(view: View): void;
  /** Nothing more is sent by the present view. */
  doubt(): void;
  /** The view may say other things from now on, but the work goes on. `doubt` follows later (persistence.ts). */
  onViewChange?(): void;
  /** The page has been told to remove its rows at these offsets. `open` follows before the answer is complete. */
  forget?(offsets: readonly number[]): void;
  /** Gets at least the changes in its ranges, also after `doubt`. */
  apply(change: RowChange): void;
  /** Whether only a hidden value puts this row into its ranges. The user must not learn that it has changed. */
  hasOnlyHiddenPartOf?(row: LogRecord): boolean;
  /** As in `TableLender`. Only a whole table has it. */
  hasPresentRow?(row: LogRecord): boolean;
  /** Follows soon after changes. Sends the rows that it has at hand, or lets go of them. */
  flush?(): void;
  /** Called when the answer is not needed any more. */
  close?(): void;
  work(tools: Tools): Promise<void>;
  save(): SavedAnswer;
}

export const SHOW_ALL: View = (row) => (row.value === null ? undefined : row);

export const cursorOf = (
  { partition, room, onNewerRow }: Outlet,
  selection: Selection,
): IndexCursor =>
  new IndexCursor(
    room,
    selection,
    (selection.filter ?? selection.prefixes ?? selection.grouping) &&
      partition.tableOf(selection.table),
    onNewerRow,
  );

/** Undefined without a view. */
export const viewerOf = (
  { partition, isViewed }: Outlet,
  { table }: Selection,
  view: View,
): Viewer | undefined => (isViewed ? { table: partition.tableOf(table), view } : undefined);

/** For a user, a row whose first indexed field is hidden is not in the index. */
export function viewInIndex(view: View, table: AnyTopic, selection: Selection): View {
  const { fields, indexing } = selection;
  if (fields.length === 0) return view;
  return (row) => {
    const shown = view(row);
    if (shown === undefined || shown === row) return shown;
    return indexKeyOfRow(table, { fields, indexing }, keyInTable(row.key!), shown)
      ? shown
      : undefined;
  };
}
