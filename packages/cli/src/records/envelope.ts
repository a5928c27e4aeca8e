/**
 * Converts records to JSON objects and back. `tail --format json` prints these objects, and `produce --format json`
 * reads them. Bytes that are not valid UTF-8 are encoded as base64, in a field with the suffix Base64, such as
 * `valueBase64`.
 */
import type { ProducerRecord, ReadRecord } from '@odradek/client';
import { ExactNumber, parseExactly, stringifyExactly } from '@odradek/client/filter';
import { utf8Encode } from '@odradek/protocol';
import type { HeaderInput } from '@odradek/protocol';

const decoder = () => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export interface Envelope {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly [field: string]: unknown;
}

export const envelopeOf = (
  topic: string,
  { partition, offset, timestampMs, key, value, headers }: ReadRecord,
): Envelope => ({
  topic,
  partition,
  offset,
  timestamp: timestampMs,
  ...field('key', key),
  ...field('value', value),
  ...(headers.length > 0 && {
    headers: headers.map((header) => ({ name: header.key, ...field('value', header.value) })),
  }),
});

/** Undefined if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return decoder().decode(bytes);
  } catch {
    return undefined;
  }
}

/** As text, or else in base64. */
export function field(
  name: string,
  bytes: Uint8Array | null,
): Readonly<Record<string, string | null>> {
  if (bytes === null) return { [name]: null };
  const text = textOf(bytes);
  return text === undefined
    ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') }
    : { [name]: text };
}

/**
 * Converts an envelope to a record. The timestamp is kept; topic, partition and offset are ignored. Throws an Error
 * that names the problem.
 */
export function recordOf(json: string): ProducerRecord {
  let envelope: unknown;
  try {
    envelope = parseExactly(json);
  } catch (cause) {
    throw new Error('invalid JSON', { cause });
  }
  if (!isObject(envelope)) throw new Error('expected a JSON object with key and value');
  if (typeof envelope['room'] === 'string' && typeof envelope['topic'] === 'string')
    throw new Error(
      'this is a record of a room, which would not arrive there: use `odradek room import`',
    );
  if (envelope['odradek'] === 'rooms')
    throw new Error('this is an export of rooms: use `odradek room import`');
  if (!('value' in envelope || 'valueBase64' in envelope))
    throw new Error('value and valueBase64 are missing; a tombstone has "value": null');
  const { headers } = envelope;
  const given = envelope['timestamp'];
  const timestamp = given instanceof ExactNumber ? Number(given.digits) : given;
  if (timestamp !== undefined && !Number.isSafeInteger(timestamp))
    throw new Error('timestamp is not a number of milliseconds');
  return {
    key: bytesOf(envelope, 'key'),
    value: bytesOf(envelope, 'value'),
    ...(headers !== undefined && { headers: headersOf(headers) }),
    ...(timestamp !== undefined && { timestampMs: timestamp as number }),
  };
}

/**
 * The output of `tail` has a list of headers, each with a name and a value. The input of `produce` may also have an
 * object instead of this list, such as `{"source": "web"}`.
 */
export function headersOf(headers: unknown): readonly HeaderInput[] {
  if (Array.isArray(headers))
    return headers.map((header: unknown) => {
      if (!isObject(header) || typeof header['name'] !== 'string')
        throw new Error('a header needs a name');
      return { key: header['name'], value: bytesOf(header, 'value') };
    });
  if (!isObject(headers)) throw new Error('headers must be a list or an object');
  return Object.keys(headers).map((key) => ({ key, value: bytesOf(headers, key) }));
}

/** The input may contain any JSON as the value of a record or header. */
export function bytesOf(of: Readonly<Record<string, unknown>>, name: string): Uint8Array | null {
  const base64 = of[`${name}Base64`];
  if (typeof base64 === 'string') return Buffer.from(base64, 'base64');
  const value = of[name];
  if (value === undefined || value === null) return null;
  return utf8Encode(typeof value === 'string' ? value : stringifyExactly(value));
}

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' &&
  value !== null &&
  !Array.isArray(value) &&
  !(value instanceof ExactNumber);
