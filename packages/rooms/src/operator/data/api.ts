/**
 * What the console's data browser asks a server of the app, and what it gets. The requests travel in InspectRooms, so that the
 * broker knows who asks, and no row is copied into another topic. docs/internals/console.md explains the rights.
 */
import type { FileRef } from '../../files/reference.ts';

export const ROWS_PER_PAGE_MAX = 200;

export type FieldKind = 'string' | 'number' | 'boolean' | 'date' | 'list' | 'object' | 'unknown';

export interface FieldDescription {
  readonly name: string;
  readonly kind: FieldKind;
  readonly isOptional: boolean;
  /** The values of an enumeration. */
  readonly choices?: readonly (string | number)[];
}

/** A field whose value is the key of a row in another table. */
export interface RelationDescription {
  readonly field: string;
  readonly parentTable: string;
  /** An index that begins with the field, and so finds the children of a parent. */
  readonly index: string | undefined;
}

/** A topic of the app, or one of its tables. */
export interface TableDescription {
  /** `TOPIC` or `TOPIC/TABLE`. */
  readonly name: string;
  readonly holds: 'rows' | 'events';
  /** Empty if the schema does not tell. Rows may have further fields. */
  readonly fields: readonly FieldDescription[];
  /** As the app declares them. */
  readonly indexes: Readonly<Record<string, readonly string[]>>;
  /** The paths of the fields that hold files. */
  readonly files: readonly string[];
  /** Undefined if this operator may change its records. */
  readonly whyReadOnly: string | undefined;
}

export interface InTable {
  readonly room: string;
  readonly table: string;
}

/** The object that the app's rules get, as `authenticate` would return it. */
export interface ViewedUser {
  readonly id: string;
  readonly [field: string]: unknown;
}

/** What one of the app's rules says about a user. */
export interface RuleVerdict {
  /** Where it stands in the app, such as `rooms['team/:id'].view.issues`. */
  readonly rule: string;
  readonly outcome: 'allowed' | 'refused' | 'failed' | 'missing';
  readonly reason?: string | undefined;
}

export interface BrowsedRecord {
  readonly key: string | null;
  /** Identifies an event, or this version of a row. */
  readonly offset: number;
  readonly timestampMs: number;
  readonly editedMs?: number | undefined;
  /** For an edited event: the offset of the edit that has given it this value. */
  readonly editOffset?: number | undefined;
  readonly author: string | null;
  /** Whether this version was written in the console, which keeps a row's author. */
  readonly isOfOperator?: boolean;
  /** The stored JSON, migrated to the server's version. Null in a history where the row was deleted. */
  readonly value: unknown;
  /** The server's version of the table. */
  readonly version: number;
  /** Whether long texts and lists in `value` were cut. Such a value must not be written back. */
  readonly isShortened?: boolean;
  /** Why the record does not fit the schema, or is not JSON. */
  readonly problem?: string | undefined;
  /** Only with `user`, and only if that user does not see the record as it is. Without `fields`, all of it is hidden. */
  readonly hidden?: {
    readonly verdict: RuleVerdict;
    readonly fields?: readonly string[];
    /** With `fields`: what the user gets in place of `value`, which is always the whole record. */
    readonly seen?: unknown;
  };
}

/** A row has a key, and an event of a topic has an offset. */
export type RecordId = { readonly key: string } | { readonly offset: number };

/** As in a query of the app. A topic of events has only `order` and `contains`. */
export interface RowSelection {
  readonly index?: string | undefined;
  readonly where?: Readonly<Record<string, unknown>> | undefined;
  readonly key?: unknown;
  readonly filter?: Readonly<Record<string, unknown>> | undefined;
  readonly order?: 'asc' | 'desc' | undefined;
  /** A text that the key or a value contains, in any case. It needs no index, so the server scans for it. */
  readonly contains?: string | undefined;
}

export interface RowsRequest extends InTable, RowSelection {
  /** The `next` of the page before. */
  readonly after?: string | undefined;
  readonly count: number;
  readonly user?: ViewedUser | undefined;
  /** With `user`: also the records that are hidden from that user. */
  readonly withHidden?: boolean | undefined;
}

export interface RowsPage {
  /** One request scans a limited number of rows. So a page can be short or empty, and still have a `next`. */
  readonly records: readonly BrowsedRecord[];
  readonly next: string | undefined;
  readonly scanned: number;
  /** A sentence for the operator, if the chosen index may lack rows. */
  readonly notice?: string | undefined;
  readonly revision: string;
}

/** Null as a value deletes the row, or removes the event. */
export interface Edit extends InTable {
  /** Undefined adds an event. */
  readonly id: RecordId | undefined;
  readonly value: unknown;
  /** `editOffset ?? offset` of the record as the operator saw it, or null for a new one. If the record has changed since, the edit is refused. */
  readonly expectedOffset: number | null;
  /** The `version` of that record. After a deploy with a migration, its fields may mean something else, so the edit is refused. */
  readonly expectedVersion?: number | undefined;
}

export interface RoomAccess {
  readonly read: RuleVerdict;
  /** For each table, the names of the rules that apply to it in this room. */
  readonly tables: readonly {
    readonly table: string;
    readonly view: string | undefined;
    readonly write: string | undefined;
  }[];
}

export type BrowseProblem =
  | 'NoServer'
  | 'NotAllowed'
  | 'InvalidRequest'
  | 'SchemaMismatch'
  | 'Conflict'
  | 'Unavailable';

/** Its message is a sentence for the operator. */
export class BrowseError extends Error {
  override readonly name = 'BrowseError';
  readonly problem: BrowseProblem;

  constructor(problem: BrowseProblem, message: string) {
    super(message);
    this.problem = problem;
  }
}

/** Every call rejects with `BrowseError`, or with an error of the connection. */
export interface RoomData {
  /** The tables that the operator may read. */
  tables(): Promise<readonly TableDescription[]>;
  /** The number of records in each of them, except where the server would have to count more than 10,000. */
  counts(request: { readonly room: string }): Promise<Readonly<Record<string, number>>>;
  /** By the table of the children, for all tables of this table's topic. Apps declare few relations, so most are inferred from rows. */
  relations(request: InTable): Promise<Readonly<Record<string, readonly RelationDescription[]>>>;
  rows(request: RowsRequest): Promise<RowsPage>;
  /** A text that changes with each write to the room in this table's topic. It is cheap enough to poll. */
  revision(request: InTable): Promise<string>;
  /** The whole record, or null if there is none. */
  record(
    request: InTable & { readonly id: RecordId; readonly user?: ViewedUser | undefined },
  ): Promise<BrowsedRecord | null>;
  /** The versions that the log still has, newest first. Pass `older` as `before` to search further back. */
  history(
    request: InTable & { readonly id: RecordId; readonly before?: number | undefined },
  ): Promise<{ readonly versions: readonly BrowsedRecord[]; readonly older: number | undefined }>;
  edit(request: Edit): Promise<{ readonly offset: number }>;
  /** Up to 1 MiB of a file to which the record refers. */
  fileBytes(
    request: InTable & { readonly id: RecordId; readonly file: FileRef; readonly start: number },
  ): Promise<Uint8Array>;
  /** What `authenticate` has returned for this user, or null if the server has no connection of the user. */
  user(request: { readonly id: string }): Promise<ViewedUser | null>;
  access(request: { readonly room: string; readonly user: ViewedUser }): Promise<RoomAccess>;
  /** Asks the rules whether this user could make the edit. It stores nothing. */
  tryWrite(request: Edit & { readonly user: ViewedUser }): Promise<RuleVerdict>;
}
