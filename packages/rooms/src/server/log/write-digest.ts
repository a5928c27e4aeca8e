import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { isOfPage, type LogRecord } from './log-record.ts';

const DIGEST_BYTES = 16;

/** The last part of a write's id (identity.ts). Undefined if the write is known by its position. */
export function digestOf(
  { isSealed, room, key, writer, sequence }: Partial<LogRecord>,
  hasRows: boolean,
): string | undefined {
  if (!isSealed || writer === undefined || !isOfPage(writer)) return undefined;
  // The rows of a mutation have one sequence number.
  const digest = sha256(utf8Encode(JSON.stringify([room, writer, sequence, hasRows ? key : null])));
  return bytesToHex(digest.subarray(0, DIGEST_BYTES));
}
