/** What the servers of an app tell an operator about its open queries, and about the writes that wait or were refused. */
import type { Refusal, WaitingWrite } from './user-report.ts';

/** The length of each list in a report. */
export const ACTIVITY_ITEMS_MAX = 100;

export interface ActivityScope {
  readonly room?: string | undefined;
  readonly user?: string | undefined;
}

/** How a server reads one table for a query. The conditions are texts for people, such as `status = "open"`. */
export interface TableRead {
  /** `TOPIC` or `TOPIC/TABLE`. */
  readonly table: string;
  /** What is read, such as "first 50 rows", "count" or "parent by assignee". */
  readonly result: string;
  /** Undefined if the rows are read by their keys. */
  readonly index?: string | undefined;
  /** The part of the index that is read. */
  readonly where?: string | undefined;
  /** What each row in that part is tested for. */
  readonly filter?: string | undefined;
}

export interface OpenQuery {
  readonly room: string;
  readonly user: string;
  /** A page opens a query for each of its relations. Such a query has several reads, and returns the rows of the last one. */
  readonly reads: readonly TableRead[];
  /** Since the query was opened, counted as for the limit `scannedRowsPerSecond`. */
  readonly rowsScanned: number;
  /** The rows of the first answer, and all changes since. */
  readonly rowsReturned: number;
  /** Whether a view decides which rows the user gets. */
  readonly isViewed: boolean;
  readonly isLive: boolean;
  /** Set if another index would spare most of the scan. */
  readonly advice?: string | undefined;
}

/** The counts include the items for which the lists have no space. */
export interface Activity {
  readonly queryCount: number;
  readonly waitingCount: number;
  readonly refusalCount: number;
  /** The most expensive first. */
  readonly queries: readonly OpenQuery[];
  /** The oldest first. */
  readonly waitingWrites: readonly (WaitingWrite & { readonly user: string })[];
  /** The newest first. */
  readonly refusals: readonly (Refusal & { readonly user: string })[];
}

export interface ActivityReport extends Activity {
  /** As in `UserReport`. */
  readonly servers: readonly string[];
  readonly silentServers: readonly string[];
}

type Cost = Pick<OpenQuery, 'rowsScanned' | 'rowsReturned'>;

export const mostExpensive = <Query extends Cost>(queries: readonly Query[]): Query[] =>
  queries
    .toSorted((a, b) => b.rowsScanned - a.rowsScanned || b.rowsReturned - a.rowsReturned)
    .slice(0, ACTIVITY_ITEMS_MAX);

export const longestWaiting = <Write extends WaitingWrite>(writes: readonly Write[]): Write[] =>
  writes.toSorted((a, b) => b.waitedMs - a.waitedMs).slice(0, ACTIVITY_ITEMS_MAX);

export const newestRefusals = (refusals: Activity['refusals']): Activity['refusals'] =>
  refusals.toSorted((a, b) => b.atMs - a.atMs).slice(0, ACTIVITY_ITEMS_MAX);

export function mergeActivities(all: readonly Activity[]): Activity {
  const sum = (name: 'queryCount' | 'waitingCount' | 'refusalCount'): number =>
    all.reduce((total, it) => total + it[name], 0);
  return {
    queryCount: sum('queryCount'),
    waitingCount: sum('waitingCount'),
    refusalCount: sum('refusalCount'),
    queries: mostExpensive(all.flatMap((it) => it.queries)),
    waitingWrites: longestWaiting(all.flatMap((it) => it.waitingWrites)),
    refusals: newestRefusals(all.flatMap((it) => it.refusals)),
  };
}
