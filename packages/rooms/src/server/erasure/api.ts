/** What `eraseAuthor` takes and returns. */
import type { Topic } from '@odradek/client';

/** An existing row that the erased user has written, last or earlier. */
export interface AuthoredRow {
  /** `TOPIC/TABLE` for the row of a table. */
  readonly topic: string;
  readonly room: string;
  readonly key: string;
  /** Undefined if it fits no schema of this app. If the row has a newer version, reading this makes `eraseAuthor` reject. */
  readonly value: unknown;
  /** Who has written it last. */
  readonly author: string | null;
  /** All who have written it, as far as the log still knows, the first one first. Null stands for a write without an author. */
  readonly authors: readonly (string | null)[];
  /**
   * Why it may not be the user's alone: it is part of a Yjs document, others have written it too, a mutation has, or
   * compaction may have removed its first versions.
   */
  readonly doubt: 'sets' | 'shared' | 'mutated' | 'compacted' | undefined;
}

/** What becomes of a row: it is deleted, or it stays without the user as its author, or it gets another value. */
export type RowErasure = 'erase' | 'keep' | { readonly value: unknown };

/** The options of `eraseAuthor`. */
export interface EraseOptions {
  /** Topics to leave alone, with their tables. */
  readonly except?: readonly (Topic<never, never, unknown, unknown> | string)[];
  /** By the name of a topic, or by `TOPIC/TABLE`: what becomes of each row that the user has written. A function may be asked again for a row. */
  readonly rows?: Readonly<
    Record<string, 'erase' | 'keep' | ((row: AuthoredRow) => RowErasure | PromiseLike<RowErasure>)>
  >;
  /** Changes nothing, and lists in `rows` what would happen. */
  readonly dryRun?: boolean;
}

/** What `eraseAuthor` has done. */
export interface AuthorErasure {
  /** Whether the cluster removes all the records from its files, with results of mutations and errors of handlers. False in a dry run. */
  readonly isErased: boolean;
  /** How many records it has found, with replaced rows and edits. */
  readonly records: number;
  /** What stays in the cluster's files, where Kafka programs can read it, in the tables of a bridge, or on a server that has not answered. */
  readonly remaining: readonly {
    readonly topic: string;
    readonly records: number;
    /** In words, such as "compaction removes them". */
    readonly until: string;
  }[];
  /** The folders with replaced or damaged logs, which you have to delete yourself. `remaining` has them, too. */
  readonly copies?: readonly string[];
  /**
   * The topics whose rows are old enough for compaction. If somebody else has rewritten one of the user's rows there, the user's
   * version may be gone, and the call has then not seen that row. Search these topics by your own fields, such as an owner.
   */
  readonly compacted?: readonly string[];
  /** Only in a dry run. If any action is 'unclear', a real run rejects. */
  readonly rows?: readonly (Omit<AuthoredRow, 'value'> & {
    readonly action: 'erase' | 'keep' | 'replace' | 'unclear';
  })[];
}
