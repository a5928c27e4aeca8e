import type { HeaderInput } from '@odradek/protocol';

/** What a write contains. */
export interface Content {
  /** The key within the room. */
  readonly key: string | null;
  /** Null deletes a row. */
  readonly value: Uint8Array | null;
  /** Without the headers of the servers. */
  readonly headers: readonly HeaderInput[];
}

/** Identifies a record. Offsets alone do not, because they repeat after a cluster was restored from a backup. */
export interface Position {
  readonly offset: number;
  /** When the server accepted the record, by its clock. */
  readonly timestampMs: number;
}

/** The time in the position of a copy under a view is at least this, which is later than the time of any record. */
export const STAMPED_MIN = 2 ** 48;

/** A record of a room, as a page gets it. */
export interface RoomRecord extends Content, Position {
  /** Null if the app's server or a Kafka program has written the record and named nobody. */
  readonly author: string | null;
}

/** The time in a stamped position is a multiple of this, which stands for a second, plus the stamp of the user. */
export const STAMPS = 0x10_0000;
