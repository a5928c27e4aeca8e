/**
 * A broker in a browser keeps a list of its files, called the catalog (catalog.ts). This module defines the catalog's
 * binary format: a sequence of entries, each with a checksum.
 */

/** Where the bytes of a file are: in the data file with this number, or in the catalog itself. */
export type Placement =
  | { readonly kind: 'stored'; readonly id: number }
  | { readonly kind: 'inline'; readonly bytes: Uint8Array };

export const CATALOG_VERSION = 1;

export const EntryKind = { begin: 1, complete: 2, stored: 3, inline: 4, removed: 5 } as const;

export interface Entry {
  readonly kind: number;
  readonly name: string;
  readonly body: Uint8Array;
  /** How many bytes of the catalog were flushed when the entry was written. */
  readonly flushedBytes: number;
  /** Position after the entry. */
  readonly end: number;
}

const MAGIC = 0x4f445243; // ODRC
/** Magic number, checksum, length of the body, kind, length of the name, number of flushed bytes. */
const HEADER_BYTES = 24;
/** The checksum covers the entry from here on. */
const CHECKED_FROM = 8;

export function encodeEntry(
  kind: number,
  name: string,
  body: Uint8Array,
  flushedBytes: number,
): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + name.length + body.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint32(8, body.length);
  view.setUint16(12, kind);
  view.setUint16(14, name.length);
  view.setFloat64(16, flushedBytes);
  for (let i = 0; i < name.length; i++) bytes[HEADER_BYTES + i] = name.charCodeAt(i);
  bytes.set(body, HEADER_BYTES + name.length);
  view.setUint32(4, crc32c(bytes.subarray(CHECKED_FROM)));
  return bytes;
}

/** Returns the entry at this position, or undefined if there is no intact entry. */
export function decodeEntry(bytes: Uint8Array, at: number): Entry | undefined {
  if (at + HEADER_BYTES > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at);
  if (view.getUint32(0) !== MAGIC) return undefined;
  const nameEnd = at + HEADER_BYTES + view.getUint16(14);
  const end = nameEnd + view.getUint32(8);
  if (end > bytes.length) return undefined;
  if (view.getUint32(4) !== crc32c(bytes.subarray(at + CHECKED_FROM, end))) return undefined;
  return {
    kind: view.getUint16(12),
    flushedBytes: view.getFloat64(16),
    name: String.fromCharCode(...bytes.subarray(at + HEADER_BYTES, nameEnd)),
    body: bytes.slice(nameEnd, end),
    end,
  };
}

/** Returns true if an intact entry behind `position` proves that more than `position` bytes were flushed. */
export function hasFlushedEntryBehind(bytes: Uint8Array, position: number): boolean {
  for (let at = position + 1; at + HEADER_BYTES <= bytes.length; at++) {
    const later = decodeEntry(bytes, at);
    if (later !== undefined && later.flushedBytes > position) return true;
  }
  return false;
}

export function encodePlacement(
  name: string,
  placement: Placement,
  flushedBytes: number,
): Uint8Array {
  const kind = placement.kind === 'stored' ? EntryKind.stored : EntryKind.inline;
  return encodeEntry(kind, name, bodyOf(placement), flushedBytes);
}

export function decodePlacement({ kind, body }: Entry): Placement {
  return kind === EntryKind.inline
    ? { kind: 'inline', bytes: body }
    : { kind: 'stored', id: new DataView(body.buffer, body.byteOffset).getFloat64(0) };
}

/** The size of the entry for a placement. */
export const placementBytes = (name: string, placement: Placement): number =>
  HEADER_BYTES + name.length + (placement.kind === 'inline' ? placement.bytes.length : 8);

function bodyOf(placement: Placement): Uint8Array {
  if (placement.kind === 'inline') return placement.bytes;
  const body = new Uint8Array(8);
  new DataView(body.buffer).setFloat64(0, placement.id);
  return body;
}

let crcTable: Uint32Array | undefined;

/** Processes one byte at a time. This is fast enough, because entries are few and short. */
function crc32c(bytes: Uint8Array): number {
  crcTable ??= new Uint32Array(256).map((_, byte) => {
    let value = byte;
    for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0x82f63b78 : value >>> 1;
    return value;
  });
  let crc = ~0;
  for (const byte of bytes) crc = crcTable[(crc ^ byte) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}
