/**
 * The record of a call in a database has a digest of the values that the call has put into its room and topic. Its page keeps that
 * as the call's proof. If a restore loses the call, the proof tells whether a second run shows the same (undone-calls.ts).
 */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { Services } from '../services.ts';
import type { OutsideChange } from './outside-change.ts';

const PROOF_BYTES = 12;
/** A time that is this near to the present stands for that of the run, which differs in each run and reveals nothing. */
const PRESENT_MS = 60_000;
/** A JSON string with a `timestamptz`, or with a `timestamp`, which counts as UTC. */
const TIME = /"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.\d+)?(Z|[+-]\d\d:\d\d)?"/g;

export interface CallName {
  readonly room: string;
  readonly topic: string;
  readonly writer: string;
  readonly sequence: number;
}

function textOf(value: Uint8Array, nowMs: number): string {
  const text = utf8Decode(value);
  // Decoding loses the differences between bytes that are not UTF-8.
  if (text.includes('\uFFFD')) return `bytes ${bytesToHex(value)}`;
  return text.replace(TIME, (whole, time: string, zone = 'Z') =>
    // oxlint-disable-next-line no-restricted-globals -- parsing reads no clock
    Math.abs(Date.parse(time + zone) - nowMs) < PRESENT_MS ? 'now' : whole,
  );
}

/** The changes have been validated. The digest has a key, because a view may hide their values from the caller. */
export function proofOfShown(
  { logs, clock }: Services,
  { room, topic, writer, sequence }: CallName,
  changes: readonly OutsideChange[],
): string {
  const nowMs = clock.wallTimeMs();
  const values = changes.flatMap(({ key, value, version }) =>
    value === null ? [] : JSON.stringify([key, version, textOf(value, nowMs)]),
  );
  const name = JSON.stringify(['shown', room, topic, writer, sequence]);
  // Several notes of a transaction can lead to the same row.
  const text = [name, ...new Set(values.toSorted())].join('\n');
  const digest = hmac(sha256, utf8Encode(logs.secret), utf8Encode(text));
  return bytesToHex(digest.subarray(0, PROOF_BYTES));
}
