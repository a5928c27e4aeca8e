/** What a record of a room keeps when it is exported and imported. */
import { versionOf } from '@odradek/client/versions';
import { joinName } from '../queries/tables.ts';
import { editOf, sharedIdOf } from '../records/changes.ts';
import { RESERVED_HEADERS } from '../records/keys.ts';
import type { Content } from '../records/room-record.ts';
import type { StoredRecord } from './stored-records.ts';

/** Its key is the one that the app knows, and its headers are the app's own. */
export interface CarriedRecord extends Content {
  readonly room: string;
  /** `TOPIC`, or `TOPIC/TABLE`. */
  readonly topic: string;
  readonly author: string | null;
  /** Without it, the record gets the time of its import. */
  readonly timestampMs?: number | undefined;
  readonly editedMs?: number | undefined;
  readonly version: number;
  /** Of an event in a topic of events, as pages know it. The id of a row, and of a table's event, is its key. */
  readonly id?: string | undefined;
}

type Stored = Content &
  Pick<StoredRecord, 'topic' | 'table' | 'author'> &
  Pick<CarriedRecord, 'timestampMs'>;

/** `offset` is that of an event whose id is carried, too. */
export function carriedOf(room: string, record: Stored, offset?: number): CarriedRecord {
  const { topic, table = '', key, author, timestampMs, value, headers } = record;
  const edit = editOf(record);
  return {
    room,
    topic: joinName(topic, table),
    key,
    author,
    // A Kafka program can write a record without a time.
    timestampMs: (timestampMs ?? -1) < 0 ? undefined : timestampMs,
    editedMs: edit === undefined ? undefined : Number.parseInt(edit),
    version: versionOf(record),
    id:
      offset === undefined
        ? undefined
        : sharedIdOf({ headers, offset, timestampMs: timestampMs ?? -1 }),
    value,
    headers: headers.filter((header) => !header.key.startsWith(RESERVED_HEADERS)),
  };
}
