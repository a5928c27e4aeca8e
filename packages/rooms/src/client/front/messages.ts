/** Converts between the application's messages and the bytes of records. */
import type { OutgoingMessage, Topic } from '@odradek/client';
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { toRecord } from '@odradek/client/outgoing';
import { serdes } from '@odradek/client/serdes';
import { RESERVED_HEADERS, problemOfKey } from '../../records/keys.ts';
import type { Content, RoomRecord } from '../../records/room-record.ts';
import { decodeRecords, encodeContent } from '../../wire/records.ts';
import type { RoomMessage } from '../api.ts';
import type { CopiedRecord, NewWrite, StoredWrite } from '../storage/format.ts';

export interface AnyTopic extends Topic<string, unknown, unknown, unknown> {
  /** Set by collections and views, which encode values themselves. Each field of an `update` is then JSON text. */
  readonly isRaw?: boolean;
}
export type Encoded = Pick<NewWrite, 'key' | 'body' | 'removed'>;

/** A server closes the connection at a larger message, and would do so at each attempt. */
const REMOVED_MAX = 256;
const REMOVED_LENGTH_MAX = 1024;

export const idOf = (writer: string, sequence: number): string => `${writer}:${sequence}`;

export const eventIdOf = (
  writer: string,
  { sequence, offset, timestampMs }: CopiedRecord,
): string => (sequence === undefined ? `${offset}@${timestampMs}` : idOf(writer, sequence));

export const contentOf = ({ body }: StoredWrite): Content => decodeRecords(body!)[0]!;

export async function encodeMessage(
  topic: AnyTopic,
  {
    key = null,
    value,
    headers: given,
  }: Pick<OutgoingMessage<string, unknown>, 'key' | 'value' | 'headers'>,
): Promise<Encoded> {
  if (key !== null) checkKey(key);
  const record = await toRecord(topic, { key, value, headers: given });
  const { headers = [] } = record;
  if (headers.some((header) => header.key.startsWith(RESERVED_HEADERS)))
    throw new RangeError(`the names of headers cannot begin with "${RESERVED_HEADERS}"`);
  const body = encodeContent({ key, value: record.value ?? null, headers });
  return { key, body: body.slice(), removed: undefined };
}

/** The server checks the merged row with the schema. Only it knows the row that the fields are merged into. */
export async function encodePatch(topic: AnyTopic, key: string, fields: unknown): Promise<Encoded> {
  checkKey(key);
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    throw new SchemaMismatch(`${topic.name}: the changed fields must be an object`);
  if (topic.value.format?.serde !== 'json')
    throw new SchemaMismatch(`${topic.name}: only rows in JSON have fields: use \`publish\``);
  const removed = Object.entries(fields).flatMap(([name, it]) => (it === undefined ? name : []));
  if (removed.length > REMOVED_MAX || removed.join().length > REMOVED_LENGTH_MAX)
    throw new RangeError(`${topic.name}: too many fields are removed at once: use \`publish\``);
  try {
    const value = topic.isRaw ? joinFields(fields) : serdes.json.serialize(fields);
    return { key, body: encodeContent({ key, value, headers: [] }).slice(), removed };
  } catch (cause) {
    throw new SchemaMismatch(`${topic.name}'s value cannot be sent: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function joinFields(fields: object): Uint8Array {
  const texts = Object.entries(fields).flatMap(([name, text]) =>
    text === undefined ? [] : `${JSON.stringify(name)}:${text}`,
  );
  return serdes.string.serialize(`{${texts.join()}}`);
}

function checkKey(key: unknown): void {
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw new RangeError(problem);
}

/** Rejects if the value does not fit the topic. A pending record has the offset -1. */
export async function decodeMessage<V>(
  topic: AnyTopic,
  id: string,
  { offset, timestampMs, author, key, value: bytes, headers }: RoomRecord,
): Promise<RoomMessage<V>> {
  if (bytes === null && !topic.tombstones) throw new SchemaMismatch('the value is null');
  const value = (bytes === null ? null : await topic.value.decode(bytes)) as V;
  return { id, offset, timestampMs, author, key, value, headers, isPending: offset < 0 };
}

export const skipped = (room: string, topic: string, offset: number, cause: unknown): Error =>
  new SchemaMismatch(
    `${room}: ${offset < 0 ? 'a pending write' : `the record at offset ${offset}`} of ${topic} is skipped: ${messageOf(cause)}`,
    { cause },
  );
