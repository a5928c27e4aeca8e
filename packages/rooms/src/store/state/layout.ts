/** What a partition's table holds, and what the parts of its state share. */
import type { Clock, WorkSlices } from '@odradek/ports';
import type { BufferedTable } from '../table/buffered-table.ts';
import type { Between } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import type { HashKey, Hashes } from './keyed-hash.ts';
import type { IndexWarnings } from './index-warnings.ts';
import type { StaleIndexes } from './stale-indexes.ts';

/** A table with another version is built again. */
export const FORMAT_VERSION = 1;
/** While it has entries of indexes. A version that does not know them would neither change nor erase them. */
export const FORMAT_WITH_INDEXES = 2;
/**
 * While an index has a `scheme`. A version that does not know these would misread their entries, and leave some behind.
 * The number 3 is a format of the files in Node.
 */
export const FORMAT_WITH_SCHEMES = 4;
/** While an index `hasLongTexts`. A version that does not know their entries would neither change nor erase them. */
export const FORMAT_WITH_LONG_TEXTS = 5;

/** The first letter of the keys in which a room's id follows. They go when the room is deleted. */
export const OF_ROOM = {
  /** A list (events.ts). */
  events: 'e',
  /** A list of edits, removals and erasures (events.ts). */
  changes: 'c',
  /** By author: the offset of the last erasure. */
  erasures: 'x',
  /** By key: where the row or its tombstone is (rows.ts). */
  keys: 'k',
  /** By offset: the record (row-format.ts). */
  rows: 'r',
  tombstones: 't',
  /** A list for each hash of a key (history.ts). */
  versions: 'v',
  /** A list (usage.ts). */
  results: 's',
  /** By the key of a file and an offset: a record that refers to it (files.ts). */
  references: 'f',
} as const;

/** The first letter of all other keys. */
export const SPACES = {
  /** The `Header`. */
  header: 'H',
  /** By name (rooms.ts). */
  rooms: 'N',
  /** By the hash of a name: what the index of an earlier version knew of a room. */
  inherited: 'I',
  /** The ids of deleted rooms, and of those whose entries are still there. */
  deleted: 'D',
  garbage: 'G',
  /** A list for each writer in a room (writes.ts). */
  writes: 'W',
  /** Lists of records, by their authors (history.ts). */
  authored: 'A',
  /** For each author: the bytes of rows, and a list of results (usage.ts). */
  rowBytes: 'B',
  results: 'S',
  /** By the id of an index, the id of a room, and a letter of `OF_INDEX` (index-entries.ts). */
  indexes: 'X',
  /** By the hash of a room's name and the key of a file: what is known of the file (files.ts). */
  files: 'F',
  /** The same pairs in the opposite order, which keeps an owner's files together. */
  fileOwners: 'O',
  /** By offset: the files of a row or an event. */
  referrers: 'R',
} as const;

export const OF_INDEX = {
  /** By index key: the rows whose stored values and whose schema's output give the same key. */
  entries: 'e',
  /** By index key: each other row is in the first by its output, and in the second by its stored values. */
  output: 'o',
  stored: 's',
  /** By index key: the hidden places of rows (queries/row-keys.ts). */
  hidden: 'h',
  /** By one of the letters above: the terms of an index over words (terms/block.ts). */
  blocks: 'b',
  /** By one of the first four letters, under which keys are cut: the whole keys with long texts (long-entries.ts). */
  long: 'l',
  /** By offset: the index keys of a row for which a migration or the schema has made them. */
  notes: 'm',
  /** The offsets of the rows of later versions, which have no entry. */
  newer: 'n',
} as const;

/** In place of the id of a room: the blocks of an index that still have removed entries (terms/block-writer.ts). */
export const REMAINS_OF_INDEX = '!';

/** The rows from the key `from` on are not entered yet, if their offsets are from `start` to below `end`. */
export interface IndexBuild {
  readonly from: string;
  readonly start?: number;
  readonly end: number;
}

export interface StoredIndex {
  readonly id: number;
  readonly table: string;
  readonly fields: readonly string[];
  /** Of the table. */
  readonly version: number;
  /** Set if it was built for an earlier one. */
  readonly firstVersion?: number | undefined;
  /** No row of a later version has a lower offset. */
  readonly newerFrom?: number | undefined;
  /** A hash of their code, once they have run for a row. */
  readonly migrations?: number | undefined;
  /** What its entries depend on besides rows and migrations (index-versions.ts). */
  readonly scheme?: string | undefined;
  /** A hash of the defaults of its fields, once a row has lacked one or the schema has changed the key of a row. */
  readonly defaults?: number | undefined;
  /** Set once a row has had one entry for its whole list (`ANY_ITEM` in queries/index-key.ts). */
  readonly hasAnyItems?: true | undefined;
  /** Set once it has had an entry under `OF_INDEX.long`. */
  readonly hasLongTexts?: true | undefined;
  readonly build?: IndexBuild | undefined;
}

/** What was imported from the index of an earlier version (upgrade/). */
export interface Inheritance {
  /** Of that index. */
  readonly checkpoint: { readonly nextOffset: number };
  /** How many of its parts are done, and whether one of them could not be read. */
  readonly parts: number;
  readonly isDamaged: boolean;
  /** The store has all writes that the index had below this offset. */
  readonly writesTo: number;
}

/** Is stored with each write, from a shallow copy. */
export interface Header {
  version: number;
  readonly hashKey: HashKey;
  /** Of the last call of `advance`. */
  checkpoint: unknown;
  /** The records below were applied. That can be more than the checkpoint says. */
  end: number;
  logStart: number;
  /** No row lies below. */
  rowsStart: number;
  /** See `History.prunedTo`. */
  prunedTo: number;
  /** Whether the bytes of each author's rows are summed up. Only quotas need that. */
  hasRowBytes: boolean;
  inheritance?: Inheritance | undefined;
  hasInherited: boolean;
  indexes?: readonly StoredIndex[] | undefined;
  /** The ids of those whose entries are still there. They are garbage. */
  droppedIndexes?: readonly number[] | undefined;
  /** Of the blocks of indexes over words. */
  lastBlockId?: number | undefined;
  /** Of the pieces of long index keys. */
  lastPieceId?: number | undefined;
  /** The index of files has the records below. It falls behind `end` while a server without files writes the store. */
  filesEnd?: number | undefined;
  /** If a row has taken the key of one that was deleted from this offset on, the store has noted that (server/log/reused-keys.ts). */
  reusesFrom?: number | undefined;
  /** It falls behind `end` while a version without these two fields writes the store. */
  reusesEnd?: number | undefined;
  hasGarbage: boolean;
  /** Whether the engine's files may have something that must be erased. */
  needsErasure: boolean;
  /** When the last expiry began, and the `end` from which the next one is worth its cost. */
  expiredMs: number;
  expireAt: number;
}

export interface Shared {
  readonly table: BufferedTable;
  readonly header: Header;
  readonly hashes: Hashes;
  readonly hasRows: boolean;
  /** As in the app's limits. Undefined if the store has no index of files. */
  readonly unusedFileMs?: number | undefined;
  readonly clock: Clock;
  readonly slices: WorkSlices;
  /** For when a change may have been made in part. */
  readonly fail: (error: unknown) => void;
  readonly staleIndexes: StaleIndexes;
  readonly indexWarnings: IndexWarnings;
  /** An index has passed its check in a room (index-checks.ts). */
  readonly onIndexChecked: () => void;
  /** Does the first step at once. */
  readonly run: <Result>(steps: Steps<Result>) => Promise<Result>;
}

/** The part of the range that the log has at this moment. */
export const inLog = ({ logStart, end }: Header, { after, before }: Between): Between => ({
  after: Math.max(after, logStart - 1),
  before: Math.min(before, end),
});

/** A Kafka program can write any timestamp. This keeps real ones, and the 32 bits by which all are compared. */
export const stampOf = (timestampMs: number): number => Math.trunc(timestampMs) % 2 ** 48;
