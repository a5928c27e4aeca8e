/**
 * A call that a restore has lost gives its events the keys that they had, because other writes may name them. For that, the
 * call's proof ends with the numbers at which these keys start (event-keys.ts). The server signs them, so that no page can
 * choose a key.
 */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { Refused } from '../log/writes/write.ts';
import type { EventKeyStarts } from './event-keys.ts';
import { isSameSignature, type Prover } from './proofs.ts';
import type { SentWrite } from './validate-form.ts';

const SIGNATURE_BYTES = 12;
/** So much fits into an `origin`, beside the proof of a basis. */
const LIST_LENGTH_MAX = 1500;
/** No other proof of a call has this character. None may have a colon, by which pages know the proof of an edit. */
const MARK = '!';

/** In a proof, this takes the place of a table's name if the events may have had other keys before (repeated-events.ts). */
export const MAYBE_RENAMED = '*';

export const KEYS_UNPROVEN: Refused = {
  errorName: 'Superseded',
  reason: 'the server has lost this write, and cannot give its events their former keys',
};

type Name = Pick<SentWrite, 'topic' | 'room' | 'sequence'>;

function signed(
  { services, writer }: Prover,
  { topic, room, sequence }: Name,
  list: string,
): string {
  const text = JSON.stringify(['event keys', topic, room, writer.key, sequence, list]);
  const signature = hmac(sha256, utf8Encode(services.logs.secret), utf8Encode(text));
  return `${MARK}${list}${MARK}${bytesToHex(signature.subarray(0, SIGNATURE_BYTES))}`;
}

/** For example `!comments=2s,audit=2s!…`. A call with events in dozens of tables gets one that proves nothing. */
export function proofOfKeys(prover: Prover, call: Name, starts: EventKeyStarts): string {
  const list = [...starts].map(([table, start]) => `${table}=${start.toString(36)}`).join();
  return list.length > LIST_LENGTH_MAX ? MARK : signed(prover, call, list);
}

/** Undefined unless a server of this app has made the proof for this call. */
export function provenKeys(prover: Prover, call: Name, proof: string): EventKeyStarts | undefined {
  const list = proof.split(MARK, 2)[1] ?? '';
  if (!isSameSignature(signed(prover, call, list), proof)) return undefined;
  const entries = list.split(',').map((entry) => entry.split('='));
  return new Map(entries.map(([table, start]) => [table!, Number.parseInt(start!, 36)]));
}

/** Takes the proof of the keys off the `origin` of a lost call. */
export function splitOrigin(origin: string): [rest: string | undefined, keys: string | undefined] {
  const at = origin.indexOf(MARK);
  return at < 0 ? [origin, undefined] : [origin.slice(0, at) || undefined, origin.slice(at)];
}
