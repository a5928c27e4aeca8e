/** How a Kafka record names its room, its author and its origin. Kafka programs rely on this format. */
import { utf8Decode, utf8Encode, utf8Length } from '@odradek/protocol/utf8';

/** Stands between the name of the room and the key within the room. */
export const SEPARATOR = '|';
export const ROOM_BYTES_MAX = 255;
export const KEY_BYTES_MAX = 1024;

/** Pages cannot write headers that begin with this, except the version of a value. */
export const RESERVED_HEADERS = 'odradek.';
/** The id of the user who has written the record. */
export const AUTHOR_HEADER = 'odradek.author';
/** `WRITER:SEQUENCE`, by which a repeated write is recognised. */
export const WRITE_HEADER = 'odradek.write';
/** In a record that a page has sent again after a restore: when it was first accepted, in milliseconds. */
export const RESTORED_HEADER = 'odradek.restored';
/** In an event that a page has sent again: the offset that it had at first. */
export const FIRST_OFFSET_HEADER = 'odradek.first';
/**
 * `SIGNATURE:SEQUENCE:AUTHOR|WRITER` in a page's edit or removal. It names the write that has made the event. In a page's
 * write of rows under a view it is opaque and has no colon (server/admission/sealed-basis.ts). Nor has that of a
 * call that appends events (server/admission/event-key-proofs.ts), or that runs in a database (server/admission/shown-proofs.ts).
 * In a row that an erasure has written, it names the version that this replaces (server/log/row-versions.ts).
 */
export const PROOF_HEADER = 'odradek.proof';
/** Makes the record a note of the servers. In a room its key is `ROOM|`, and only an edit has a value. */
export const MARK_HEADER = 'odradek.mark';
/** The state of the room's stream from this record on, as JSON. */
export const STREAM_HEADER = 'odradek.stream';
/** `EPOCH:SEQUENCE:ID` of the stream's producer whose request ends with this record. */
export const PRODUCER_HEADER = 'odradek.producer';
/** `NAME:VERSION` in a page's write that calls a mutation. It never reaches the log. */
export const MUTATION_HEADER = 'odradek.mutation';
/** The next record of its mutation or bridge in the room is shown together with this one. It has no value. */
export const MORE_HEADER = 'odradek.more';
/** What the mutation that ends with this record has returned, as JSON. */
export const RESULT_HEADER = 'odradek.result';
/** A mutation or a synced table has deleted this key before it has set this row, which has a view or children. It has no value. */
export const ANEW_HEADER = 'odradek.anew';
/** `ID:POSITION` up to which a bridge has brought the changes of a database to this room and topic. */
export const SOURCE_HEADER = 'odradek.source';
/** A checksum of the id of the database from whose table a bridge has written the row. */
export const TABLE_HEADER = 'odradek.table';
/** In a row of which a view shows only some fields: a checksum of the value as it is shown. It never reaches the log. */
export const VIEW_HEADER = 'odradek.view';
/** In such a row: the hidden fields that the schema would fill in, as a JSON list. It never reaches the log either. */
export const HIDDEN_HEADER = 'odradek.hidden';

/**
 * - deleted: all earlier records of the room are deleted.
 * - refused: the write in `WRITE_HEADER` was refused, so no other server may accept it later.
 * - called: the mutation in `WRITE_HEADER` has changed nothing. Without that header: a bridge's changes were rejected.
 * - sequence: only tells the servers their next sequence number, or where the log ends.
 * - progress: a note of the hosts of durable actors. It has a value, and belongs to no room.
 * - stream: only carries `STREAM_HEADER`.
 * - closed: the same, and the room takes no more writes of users.
 * - edited: has the new value of an earlier event (records/changes.ts).
 * - removed: an earlier event is removed.
 * - early: a lost edit or removal that waits for its lost event.
 * - gap: a move has filled an offset without a record.
 * - erased: the earlier records of its author in the room are erased.
 * - purged: one event that was removed before, or one of its edits, is erased.
 */
export type Mark =
  | 'deleted'
  | 'refused'
  | 'called'
  | 'sequence'
  | 'progress'
  | 'stream'
  | 'closed'
  | 'edited'
  | 'removed'
  | 'early'
  | 'gap'
  | 'purged'
  | 'erased';

/** Control characters, and halves of surrogate pairs, which UTF-8 cannot keep apart. */
const UNSAFE_CHARACTER = /[\p{Cc}\p{Cs}]/u;
const HALF_PAIR = /\p{Cs}/u;

/** Says what is wrong with the name of a room. Undefined if it is valid. */
export function problemOfRoom(room: string): string | undefined {
  if (room === '' || utf8Length(room) > ROOM_BYTES_MAX)
    return `the name of a room must have 1 to ${ROOM_BYTES_MAX} bytes`;
  if (room.includes(SEPARATOR) || UNSAFE_CHARACTER.test(room))
    return `the name of a room cannot contain "${SEPARATOR}" or control characters`;
  return undefined;
}

/** Says what is wrong with a key within a room. Undefined if it is valid. */
export const problemOfKey = (key: string): string | undefined =>
  key === '' || utf8Length(key) > KEY_BYTES_MAX || HALF_PAIR.test(key)
    ? `a key must be a text of 1 to ${KEY_BYTES_MAX} bytes`
    : undefined;

export const keyTextOf = (room: string, key: string | null): string =>
  key === null ? room : room + SEPARATOR + key;

export const recordKeyOf = (room: string, key: string | null): Uint8Array =>
  utf8Encode(keyTextOf(room, key));

export function parseRecordKey(bytes: Uint8Array): { room: string; key: string | null } {
  const text = utf8Decode(bytes);
  const at = text.indexOf(SEPARATOR);
  return at < 0 ? { room: text, key: null } : { room: text.slice(0, at), key: text.slice(at + 1) };
}
