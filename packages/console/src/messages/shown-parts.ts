/**
 * Decides how much of a record the page shows. Anybody who may write to a topic chooses the size of its records and
 * the number of their headers, and the browser needs time for every character, line and element.
 */
import type { ReadRecord } from '@odradek/client';
import { asLine, asText, decode } from './decoding.ts';
import type { Decoded, Format } from './decoding.ts';

export interface Limits {
  /** For a key, for a value, and for all headers together. */
  readonly bytes: number;
  readonly headers: number;
  /** Of text that has its own line breaks. */
  readonly lines: number;
}

export const AT_FIRST: Limits = { bytes: 64 * 1024, headers: 100, lines: 10_000 };
export const ON_REQUEST: Limits = { bytes: 1024 * 1024, headers: 2_000, lines: 100_000 };
/** For the fields of a form. */
export const EDITED: Limits = { bytes: 256 * 1024, headers: 1_000, lines: 10_000 };

const LINE_FEED = 0x0a;

export function shownText(
  bytes: Uint8Array,
  format: Format,
  limits: Limits,
): Decoded & { readonly isCut: boolean } {
  let end = Math.min(bytes.length, limits.bytes);
  for (let at = 0, lines = 0; at < end; at++)
    if (bytes[at] === LINE_FEED && ++lines === limits.lines) end = at + 1;
  const isCut = end < bytes.length;
  return { ...decode(bytes.subarray(0, end), format, isCut), isCut };
}

/** Large data is not formatted: text stays as it is, and other data becomes plain hexadecimal digits. */
export function copiedText(bytes: Uint8Array, format: Format): string {
  if (bytes.length <= ON_REQUEST.bytes) return decode(bytes, format).text;
  return (format === 'hex' ? undefined : asText(bytes)) ?? digitsOf(bytes);
}

function digitsOf(bytes: Uint8Array): string {
  const alphabet = new TextEncoder().encode('0123456789abcdef');
  const digits = new Uint8Array(2 * bytes.length);
  for (let at = 0; at < bytes.length; at++) {
    digits[2 * at] = alphabet[bytes[at]! >> 4]!;
    digits[2 * at + 1] = alphabet[bytes[at]! & 15]!;
  }
  return new TextDecoder().decode(digits);
}

export interface ShownHeaders {
  readonly lines: readonly { readonly key: string; readonly value: string }[];
  readonly isCut: boolean;
}

export function shownHeaders(headers: ReadRecord['headers'], limits: Limits): ShownHeaders {
  const lines: ShownHeaders['lines'][number][] = [];
  let left = limits.bytes;
  for (const { key, value } of headers.slice(0, limits.headers)) {
    const room = Math.max(0, left - key.length);
    lines.push({
      key: key.length > left ? `${key.slice(0, left)}…` : key,
      value: value === null ? 'null' : asLine(value.subarray(0, room), value.length > room),
    });
    left -= key.length + (value?.length ?? 0);
    if (left < 0) break;
  }
  return { lines, isCut: left < 0 || lines.length < headers.length };
}
