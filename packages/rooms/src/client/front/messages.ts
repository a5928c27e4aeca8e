/** Converts between the application's messages and the bytes of records. */
import type { OutgoingMessage, Topic, WaitOptions } from '@odradek/client';
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { orElse, whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { toRecord } from '@odradek/client/outgoing';
import { serdes } from '@odradek/client/serdes';
import { VERSION_HEADER, lifted, versionOf, withVersion } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import {
  EDITED_HEADER,
  ID_HEADER,
  REPLACES_HEADER,
  editOf,
  headerText,
  sharedIdOf,
  withoutReceived,
} from '../../records/changes.ts';
import { withoutHidden } from '../../records/hidden-fields.ts';
import { RESERVED_HEADERS, problemOfKey } from '../../records/keys.ts';
import { joinFields } from '../../records/patch.ts';
import type { Content, RoomRecord } from '../../records/room-record.ts';
import { decodeRecords, encodeContent } from '../../wire/records.ts';
import type { Prediction, Room, RoomMessage, RoomWrite, Rows } from '../api.ts';
import type { CopiedRecord, NewWrite, StoredWrite } from '../storage/format.ts';
import type { OrderedMap } from '../store/ordered-map.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { defaultsOf } from './defaults.ts';
import type { RoomContext } from './lazy-store.ts';
import type { Selection } from '../../queries/selection.ts';
import { keyInTable, splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';

export interface AnyTopic extends Topic<string, unknown, unknown, unknown> {
  /** Set by collections and views, which encode values themselves. Each field of an `update` is then JSON text. */
  readonly isRaw?: boolean;
  /** Set by them, too. Their codec returns its failures. */
  isUnfit?(value: unknown): boolean;
  /** Set by them, too. Their codec wraps the schema's output, so they take the hidden fields out of it themselves. */
  withoutHidden?(value: unknown, record: RoomRecord): unknown;
  /** Set by `mutation`. */
  readonly mutations?: ReadonlyMap<string, unknown>;
  readonly predictorFor?: (room: RoomContext) => Predictor;
  readonly predicted?: (
    room: Room,
    topic: AnyTopic,
    call: RoomWrite,
    options?: WaitOptions,
  ) => Promise<Prediction<unknown>>;
  /** Set by `table` in its topic. */
  readonly tables?: ReadonlyMap<string, AnyTopic>;
  /** Set by `table`, in both. It makes the store for `room.rows`. */
  readonly rowsIn?: (room: Room, of: AnyTopic) => Rows<unknown>;
  /** Set by `table`, for a table of events. */
  readonly events?: boolean;
  /** The virtual topic with all rows of a table. */
  readonly followedAs?: string;
}

/** Names the store in which a tab has the rows of all its queries of a topic. */
export const HELD = 'held';

/** What a store with only some of the rows can tell a prediction. */
export interface Holdings {
  /** Set if the store shows only the topic's own rows. */
  readonly lacksTables?: boolean;
  /** Whether the server has sent this row. */
  has(storedKey: string): boolean;
  /** Whether it has all rows of a selection, or those up to an index key. If not, it looks for them, and runs the call again. */
  need(selection: Selection, last?: string): boolean;
}

export interface Predictor {
  /** The rows that a call would change. */
  run(layer: Layer, call: CopiedRecord, below: Below, held?: Holdings): Promise<Records>;
  /** Once for each of these calls whose function has thrown. */
  reportFailures(layers: OrderedMap<number, Layer>): void;
}

export type Encoded = Pick<NewWrite, 'key' | 'body' | 'removed' | 'defaults'>;

export type Changed = Pick<RoomMessage<unknown>, 'id' | 'offset' | 'timestampMs'> &
  Partial<Pick<RoomMessage<unknown>, 'headers'>>;

/** A server closes the connection at a larger message, and would do so at each attempt. */
const REMOVED_MAX = 256;
const REMOVED_LENGTH_MAX = 1024;

export const idOf = (writer: string, sequence: number): string => `${writer}:${sequence}`;

export const eventIdOf = (writer: string, record: CopiedRecord): string =>
  record.sequence === undefined ? sharedIdOf(record) : idOf(writer, record.sequence);

export const contentOf = ({ body }: Pick<StoredWrite, 'body'>): Content => decodeRecords(body!)[0]!;

export function encodeMessage(
  topic: AnyTopic,
  {
    key = null,
    value,
    headers: given,
  }: Pick<OutgoingMessage<string, unknown>, 'key' | 'value' | 'headers'>,
): MaybePromise<Encoded> {
  if (key !== null) key = checkedKey(topic, key);
  const encoding = toRecord(topic, { key, value, headers: given }, true);
  return whenKnown(encoding, (record) => {
    const headers = withoutReceived(record.headers ?? []);
    if (headers.some((it) => it.key.startsWith(RESERVED_HEADERS) && it.key !== VERSION_HEADER))
      throw new RangeError(`the names of headers cannot begin with "${RESERVED_HEADERS}"`);
    const body = encodeContent({
      key,
      value: record.value ?? null,
      headers: withVersion(headers, topic.version ?? 1),
    });
    const defaults = record.value
      ? defaultsIn(topic, record.value, value, record === encoding)
      : undefined;
    return { key, body: body.slice(), removed: undefined, defaults };
  });
}

/**
 * A row also says that it has no defaults, because the server then knows that the value of a hidden field is chosen. An
 * asynchronous schema may ask a service, so it is not run again.
 */
function defaultsIn(
  { value: codec, keep, isRaw }: AnyTopic,
  bytes: Uint8Array,
  given: unknown,
  isSynchronous: boolean,
): string[] | undefined {
  const mayBeRow = keep === undefined || keep === 'latest';
  if (codec.schema === undefined || codec.format?.serde !== 'json')
    return mayBeRow ? [] : undefined;
  const known = defaultsOf(codec.schema);
  if (!mayBeRow && known.hasAny === false) return undefined;
  const paths = known.pathsIn(bytes, isRaw ? serdes.json.deserialize(bytes) : given, isSynchronous);
  return mayBeRow || paths.length > 0 ? paths : undefined;
}

/** The server checks the merged row with the schema. Only it knows the row that the fields are merged into. */
export function encodePatch(topic: AnyTopic, key: string, fields: unknown): Encoded {
  key = checkedKey(topic, key);
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    throw new SchemaMismatch(`${topic.name}: the changed fields must be an object`);
  if (topic.value.format?.serde !== 'json')
    throw new SchemaMismatch(`${topic.name}: only rows in JSON have fields: use \`publish\``);
  const removed = Object.entries(fields).flatMap(([name, it]) => (it === undefined ? name : []));
  if (removed.length > REMOVED_MAX || removed.join().length > REMOVED_LENGTH_MAX)
    throw new RangeError(`${topic.name}: too many fields are removed at once: use \`publish\``);
  try {
    const value = topic.isRaw
      ? joinFields(Object.entries<string>(fields as never).filter(([, it]) => it !== undefined))
      : serdes.json.serialize(fields);
    const headers = withVersion([], topic.version ?? 1);
    // Without `defaults`, the server would leave out an unknown field instead of refusing it.
    return { key, body: encodeContent({ key, value, headers }).slice(), removed, defaults: [] };
  } catch (cause) {
    throw new SchemaMismatch(`${topic.name}'s value cannot be sent: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Without `edit` it removes the event. */
export function encodeChange(message: Changed, nowMs: number, edit?: Encoded): Encoded {
  const { value, headers } = edit ? contentOf(edit) : { value: null, headers: [] };
  const { id, offset, timestampMs } = message ?? {};
  if (offset === undefined || timestampMs === undefined)
    throw new RangeError('`edit` and `remove` need a message, not a write or an id');
  const { headers: received = [] } = message;
  const sharedId = headerText({ headers: received }, ID_HEADER) ?? id;
  // Only the first position of a resent event outlasts a further restore, and the id of an own event lacks it.
  const position = sharedId === id ? `${offset}@${timestampMs}` : sharedId;
  const all = [
    { key: REPLACES_HEADER, value: utf8Encode(`${position} ${id}`) },
    { key: EDITED_HEADER, value: utf8Encode(`${nowMs}`) },
    ...headers,
  ];
  const body = encodeContent({ key: null, value, headers: all });
  return { key: null, body, removed: undefined, defaults: edit?.defaults };
}

/** Returns the stored key. */
function checkedKey(topic: AnyTopic, key: string): string {
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  const [, table] = splitName(topic.name);
  if (problem || (!table && tableOfKey(key)))
    throw new RangeError(problem ?? 'the key is that of a table');
  return storedKeyOf(table, key);
}

/** Fails if the value does not fit the topic. A pending record has the offset -1. */
export function decodeMessage<V>(
  topic: AnyTopic,
  id: string,
  record: RoomRecord,
): MaybePromise<RoomMessage<V>> {
  const { offset, timestampMs, author, key, value: bytes, headers } = lifted(topic, record);
  if (bytes === null && !topic.tombstones) throw new SchemaMismatch('the value is null');

  const edit = editOf(record)?.split('@');
  const isPending = offset < 0 || edit?.length === 1;
  return whenKnown((bytes && topic.value.decode(bytes, true)) as MaybePromise<V>, (value) => ({
    id,
    offset,
    timestampMs,
    author,
    key: topic.followedAs ? keyInTable(key!) : key,
    value: headers.length === 0 ? value : shownValue(topic, value, record),
    headers,
    isPending,
    ...(edit && { editedMs: +edit[0]! }),
  }));
}

const shownValue = <V>(topic: AnyTopic, value: V, record: RoomRecord): V =>
  topic.withoutHidden
    ? (topic.withoutHidden(value, record) as V)
    : withoutHidden(value, record, topic);

/** Undefined if the value does not fit the topic, which is reported. */
export const decodeOrSkip = <V>(
  room: RoomContext,
  topic: AnyTopic,
  id: string,
  record: RoomRecord,
): MaybePromise<RoomMessage<V> | undefined> =>
  orElse<RoomMessage<V> | undefined>(
    () => decodeMessage<V>(topic, id, record),
    (error) => void skip(room, topic, record, error),
  );

export const isNewer = (topic: AnyTopic, record: RoomRecord): boolean =>
  record.value !== null && versionOf(record) > (topic.version ?? 1);

/** Tells the app that a record is not shown: as `noteNewer` does if it has a later version, otherwise by an error. */
export function skip(
  room: RoomContext,
  topic: AnyTopic,
  record: RoomRecord,
  cause?: unknown,
): void {
  const { offset, key } = record;
  if (isNewer(topic, record)) return void room.noteNewer(topic);
  const subject = offset < 0 ? 'a pending write' : `the record at offset ${offset}`;
  const text = `${room.name}: ${subject} of ${topic.name} is skipped: ${messageOf(cause)}`;
  const place = { room: room.name, topic: topic.name, key, offset };
  room.report(Object.assign(new SchemaMismatch(text, { cause }), place));
}
