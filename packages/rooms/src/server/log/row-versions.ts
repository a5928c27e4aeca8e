/** Names one version of a row, also beyond a restore. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { hashOfText } from '../../records/digest.ts';
import { isOfPage, type LogRecord } from './log-record.ts';

export const TAG_BYTES = 6;

export interface RowVersion {
  readonly offset: number;
  /** A result of `tagOf`. */
  readonly tag: string;
}

export const isResendable = ({ writer, author }: LogRecord): boolean =>
  writer !== undefined && isOfPage(writer) && writer.startsWith(`${author}|`);

/** It stays the same if a page sends the write again, or if an erasure that has kept the row is repeated after a restore. */
export function versionNameOf(row: LogRecord): string {
  if (isResendable(row)) return JSON.stringify([row.key, row.writer, row.sequence]);
  const isKept = row.author === null && row.acceptedMs < row.timestampMs;
  return JSON.stringify(
    isKept
      ? [row.key, row.acceptedMs, row.value && bytesToHex(sha256(row.value))]
      : [row.offset, row.timestampMs],
  );
}

export const tagOf = (row: LogRecord): string =>
  bytesToHex(sha256(utf8Encode(versionNameOf(row))).subarray(0, TAG_BYTES));

/** The proof of the record that an erasure writes in the place of this version, which leaves the log. */
export const successionProofOf = (row: LogRecord): string => `#${tagOf(row)}`;

/** Undefined unless the record has such a proof. */
export const succeededTagIn = ({ proof }: LogRecord): string | undefined =>
  proof?.startsWith('#') ? proof.slice(1) : undefined;

/** Under this key the store's writes have a version that was sent again, or its successor by an erasure. No page's writer has one. */
export const resentVersionKeyOf = (tag: string): string => `\n#${tag}`;

/** The sequence number under that key if the successor is a deletion. Otherwise it is 0. */
export const ERASED_VERSION = 1;

/** And under this one by what a page knows of it. */
export const resentTimeKeyOf = (keyHash: number, acceptedMs: number): string =>
  `\n#${keyHash}@${acceptedMs}`;

export const resentTimeKeyOfRow = ({ key, acceptedMs }: LogRecord): string =>
  resentTimeKeyOf(hashOfText(key!), acceptedMs);
