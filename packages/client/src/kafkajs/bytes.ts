/**
 * Converts the keys, values, headers and timestamps of records between the types of the KafkaJS API and the types that
 * Odradek's client uses. All conversions behave as in KafkaJS.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { HeaderInput, RecordHeader } from '@odradek/protocol';
import { bytesToBase64 } from '@odradek/protocol/base64';
import type { IHeaders } from './types.ts';

/** Converts a key, a value or a header value, which can be bytes, a string or null. Strings are encoded as UTF-8. */
export function toBytes(value: unknown): Uint8Array | null {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string') return utf8Encode(value);
  if (value instanceof Uint8Array) return value;
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  const kind = value instanceof Promise ? 'a promise: await it first' : `${typeof value}`;
  throw Object.assign(
    new TypeError(
      `Keys, values and headers must be strings or bytes, but received ${kind}${typeof value === 'object' && !(value instanceof Promise) ? ': JSON.stringify it first' : ''}`,
    ),
    // The code of the error that Node throws, which KafkaJS passes on.
    { code: 'ERR_INVALID_ARG_TYPE' },
  );
}

/** Accepts a number or its digits. Invalid values throw the same errors as in KafkaJS. */
export function toTimestampMs(timestamp: unknown): number {
  if (timestamp === '') throw new Error('empty string: omit `timestamp` to use the present time');
  return Number(BigInt(timestamp as string));
}

export function toHeaderInputs(headers: IHeaders<Uint8Array>): readonly HeaderInput[] {
  const inputs: HeaderInput[] = [];
  for (const key of Object.keys(headers)) {
    const value = headers[key];
    for (const each of Array.isArray(value) ? value : [value])
      inputs.push({ key, value: toBytes(each) });
  }
  return inputs;
}

/** A key that occurs several times has a list of values. */
export function toHeaders<B extends Uint8Array>(
  headers: readonly RecordHeader[],
  toBuffer: (bytes: Uint8Array) => B,
): IHeaders<B> {
  if (headers.length === 0) return {};
  const found = new Map<string, B | B[] | undefined>();
  for (const { key, value } of headers) {
    // KafkaJS returns a null header as null, although its types do not allow null.
    const bytes = (value === null ? null : toBuffer(value)) as B;
    const before = found.get(key);
    if (before === undefined) found.set(key, bytes);
    else if (Array.isArray(before)) before.push(bytes);
    else found.set(key, [before, bytes]);
  }
  return Object.fromEntries(found);
}

/**
 * Replaces Buffer where there is none (browsers). Of Buffer's additions to Uint8Array, this class has only `toJSON` and
 * `toString`, with the encodings utf8, hex, base64 and latin1.
 */
export class PortableBuffer extends Uint8Array {
  static view(bytes: Uint8Array): PortableBuffer {
    return new PortableBuffer(bytes.buffer as ArrayBuffer, bytes.byteOffset, bytes.length);
  }

  override toString(encoding = 'utf8'): string {
    switch (encoding.toLowerCase().replace('-', '')) {
      case 'utf8':
        return utf8Decode(this);
      case 'hex':
        return Array.from(this, (byte) => byte.toString(16).padStart(2, '0')).join('');
      case 'latin1':
      case 'binary':
        return Array.from(this, (byte) => String.fromCharCode(byte)).join('');
      case 'base64':
        return bytesToBase64(this);
      default:
        throw new RangeError(`Unknown encoding ${encoding}: use utf8, hex, latin1 or base64`);
    }
  }

  toJSON(): { readonly type: 'Buffer'; readonly data: readonly number[] } {
    return { type: 'Buffer', data: Array.from(this) };
  }
}
