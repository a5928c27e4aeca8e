/** What an app sees of a bridge. */

export interface BridgeOptions {
  /** The pause between two looks at an idle database. 20 by default. */
  readonly pollMs?: number;
  /**
   * The topics whose rows your rules or `authenticate` read, or their names. An `odradek.recheck` waits for the earlier changes
   * of these, and all later changes wait for it. After a restore and during a first copy, pages wait until these are reconciled.
   * By default all topics. Give `[]` if your rules only ask Postgres.
   */
  readonly rulesRead?: readonly ({ readonly name: string } | string)[];
}

/** What a reconciliation of one topic has found so far. */
export interface Reconciliation {
  readonly topic: string;
  /** First it reads the tables, and then looks in the rooms for rows that those lack. */
  readonly phase: 'tables' | 'rooms' | 'done';
  /** The rows of tables that it has read. */
  readonly rows: number;
  readonly added: number;
  readonly changed: number;
  readonly deleted: number;
  readonly rejected: number;
  /** Rows that no table has, and that stay because they did not come from one. */
  readonly foreign: number;
  /** Keys that several rows of tables share in one room. */
  readonly duplicates: number;
}

export interface ReconcileOptions {
  /** By default all topics that tables go to. A topic is always reconciled together with its own tables. */
  readonly topic?: { readonly name: string } | string;
  /** Only compares, and counts what it would do. */
  readonly dryRun?: boolean;
  readonly onProgress?: (progress: Reconciliation) => void;
}

export interface FollowedTable {
  readonly table: string;
  readonly topic: string;
  readonly name: string;
  /** Why its rooms are not kept up to date. */
  readonly problem: string | null;
}

export interface BridgeStatus {
  /** The age of the oldest change that this log does not have. A reconciliation counts from when this bridge saw that it was due. */
  readonly lagSeconds: number;
  /** How many such changes there are, counted up to 100,000. */
  readonly backlog: number;
  readonly tables: readonly FollowedTable[];
  /** Those that are running or due. */
  readonly reconciliations: readonly Reconciliation[];
}

/** Counts the other logs of the database. */
export interface RetiredLogs {
  /** Those that this call has retired. */
  readonly retired: number;
  /** Those that Postgres has heard from in the last 150 s. Their changes still wait. */
  readonly running: number;
}

/** A running bridge. Its methods answer for the whole log, on any server, and reject while Postgres cannot be reached. */
export interface Bridge extends AsyncDisposable {
  status(): Promise<BridgeStatus>;
  /** Resolves when the rooms have all that committed before the call, with first copies. Rejects if a problem keeps them from following a table. */
  caughtUp(): Promise<void>;
  /** Makes the rooms equal their tables. Rejects if a table has a problem. */
  reconcile(options?: ReconcileOptions): Promise<Reconciliation[]>;
  /**
   * Makes Postgres keep no changes for the other logs that have been silent for 150 s, such as one that a restore has replaced.
   * If one of them returns, it reconciles its tables, and logs an error because it lacks what was published.
   */
  retireSilentLogs(): Promise<RetiredLogs>;
  /** Gives its connection back. Call it before the broker stops and the pool ends. */
  stop(): Promise<void>;
}
