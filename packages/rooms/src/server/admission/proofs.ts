/**
 * A page gets a *proof* for each edit or removal of a page's event: the server's signature, and the name of the write that
 * has made the event. After a restore the change may return before its event, which a rule would need. Then the proof
 * shows that the rule has allowed it.
 */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { HeaderInput } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import { PROOF_HEADER } from '../../records/keys.ts';
import { encodeContent } from '../../wire/records.ts';
import { SERVER_WRITER, parseProof, textHeader } from '../log/log-record.ts';
import type { LogRecord, WriteName } from '../log/log-record.ts';
import type { Writer } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { SentWrite } from './validate-form.ts';

const SIGNATURE_BYTES = 16;

export interface Prover {
  readonly services: Services;
  readonly writer: Writer;
}

function proofOf({ services, writer }: Prover, change: SentWrite, event: WriteName): string {
  const { topic, room, sequence, value, headers } = change;
  const name = `${event.sequence}:${event.writer}`;
  const key = JSON.stringify([topic, room, writer.key, sequence, name]);
  const signed = encodeContent({ key, value, headers });
  const signature = hmac(sha256, utf8Encode(services.logs.secret), signed);
  return `${bytesToHex(signature.subarray(0, SIGNATURE_BYTES))}:${name}`;
}

/** Empty for an event that no page would send again. */
export function proofHeaders(prover: Prover, change: SentWrite, event: LogRecord): HeaderInput[] {
  const { writer, sequence, author } = event;
  if (author === SERVER_WRITER || !writer?.startsWith(`${author}|`)) return [];
  return [textHeader(PROOF_HEADER, proofOf(prover, change, { writer, sequence }))];
}

/** The write that a lost change was allowed to change. Undefined without a valid proof. */
export function provenTarget(prover: Prover, change: SentWrite): WriteName | undefined {
  const given = String(change.origin);
  const event = parseProof(given);
  if (event === undefined) return undefined;
  return isSameSignature(proofOf(prover, change, event), given) ? event : undefined;
}

/** Its duration does not tell where they differ. */
export function isSameSignature(expected: string, given: string): boolean {
  let difference = expected.length ^ given.length;
  for (let at = 0; at < expected.length; at++)
    difference |= expected.charCodeAt(at) ^ given.charCodeAt(at);
  return difference === 0;
}
