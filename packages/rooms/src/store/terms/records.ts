/**
 * The bytes of tails and chunks (block.ts). Both are a series of records, of which a search decodes only what it needs.
 *
 *     record: the length of the key, `keyAt`, the length of the terms (4 bytes each), the key, and in a tail the terms
 *
 * Keys and terms are in UTF-8. A record without terms is a removal.
 */
import { utf8Decode, utf8Length, utf8Write } from '@odradek/protocol/utf8';

const HEAD_BYTES = 12;

export interface PackedEntry {
  readonly key: string;
  /** Where the row's key begins in the index key. */
  readonly keyAt: number;
  readonly termsLength: number;
}

export interface TailEntry {
  readonly keyAt: number;
  /** With a space on both sides of each. */
  readonly terms: Uint8Array;
}

/** The last change of each key. Undefined is a removal. */
export type Tail = Map<string, TailEntry | undefined>;

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns the end of the key. */
function write(bytes: Uint8Array, at: number, { key, keyAt, termsLength }: PackedEntry): number {
  const end = utf8Write(key, bytes, at + HEAD_BYTES);
  const numbers = [end - at - HEAD_BYTES, keyAt, termsLength];
  for (let byte = 0; byte < HEAD_BYTES; byte++)
    bytes[at + byte] = numbers[byte >> 2]! >>> (24 - 8 * (byte & 3));
  return end;
}

const endOfKey = (view: DataView, at: number): number => at + HEAD_BYTES + view.getUint32(at);

const read = (bytes: Uint8Array, view: DataView, at: number): PackedEntry => ({
  key: utf8Decode(bytes, at + HEAD_BYTES, endOfKey(view, at)),
  keyAt: view.getUint32(at + 4),
  termsLength: view.getUint32(at + 8),
});

export function encodeChange(key: string, entry: TailEntry | undefined): Uint8Array {
  const termsLength = entry?.terms.length ?? 0;
  const bytes = new Uint8Array(HEAD_BYTES + utf8Length(key) + termsLength);
  const end = write(bytes, 0, { key, keyAt: entry?.keyAt ?? 0, termsLength });
  if (entry) bytes.set(entry.terms, end);
  return bytes;
}

export function decodeTail(bytes: Uint8Array): Tail {
  const tail: Tail = new Map();
  const view = viewOf(bytes);
  for (let at = 0; at < bytes.length;) {
    const { key, keyAt, termsLength } = read(bytes, view, at);
    const start = endOfKey(view, at);
    at = start + termsLength;
    tail.set(key, termsLength > 0 ? { keyAt, terms: bytes.subarray(start, at) } : undefined);
  }
  return tail;
}

export function encodeChunk(entries: readonly PackedEntry[]): Uint8Array {
  const size = entries.reduce((sum, { key }) => sum + HEAD_BYTES + utf8Length(key), 0);
  const bytes = new Uint8Array(size);
  let end = 0;
  for (const entry of entries) end = write(bytes, end, entry);
  return bytes;
}

export function decodeChunk(bytes: Uint8Array): PackedEntry[] {
  const entries: PackedEntry[] = [];
  const view = viewOf(bytes);
  for (let at = 0; at < bytes.length; at = endOfKey(view, at)) entries.push(read(bytes, view, at));
  return entries;
}

export function entryInChunk(bytes: Uint8Array, index: number): PackedEntry {
  const view = viewOf(bytes);
  let at = 0;
  for (let passed = 0; passed < index; passed++) at = endOfKey(view, at);
  return read(bytes, view, at);
}
