/**
 * The *provenance* of a write is what a restore takes from the log and a page cannot prove by itself: the id of an event,
 * or the version that a row has replaced. The server appends it to the `proof` of its answer, as `ORIGIN~PROVENANCE`, and
 * the page returns both with a lost write. It has no colon, because pages take a proof with one for that of an edit.
 */
import type { LogRecord } from '../log/log-record.ts';
import type { VersionName } from '../log/lost-versions.ts';
import { authorTagOf, hexOfWord, secretHashOf } from '../log/secret-hashes.ts';
import { isSameSignature, type Prover } from './proofs.ts';
import type { FormerEvent, SentWrite } from './validate-form.ts';

type Name = Pick<SentWrite, 'topic' | 'room' | 'sequence' | 'key'>;

/** It takes a restore, a refusal and a call of `resend` to add one. */
const SEQUENCES_MAX = 8;
const DIGITS = 16;
const NOTHING: string = '0'.repeat(2 * DIGITS);

function signatureOf({ services, writer }: Prover, write: Name, text: string): string {
  const all = JSON.stringify([
    write.topic,
    write.room,
    writer.key,
    write.sequence,
    write.key,
    text,
  ]);
  const words = secretHashOf(services.logs, all, 2);
  return `${words[0]!.toString(36).padStart(7, '0')}-${words[1]!.toString(36).padStart(7, '0')}`;
}

const signed = (prover: Prover, write: Name, text: string): string =>
  `${text}_${signatureOf(prover, write, text)}`;

/** Undefined unless a server of this app has signed it for this write. */
function signedText(
  prover: Prover,
  write: Name & Pick<SentWrite, 'provenance'>,
): string | undefined {
  const { provenance = '' } = write;
  const text = provenance.slice(0, provenance.lastIndexOf('_'));
  return isSameSignature(signed(prover, write, text), provenance) ? text : undefined;
}

/** Takes the `origin` of a lost write that is neither a call nor a change of an event. */
export function splitProvenance(given: string): [origin: string | number, provenance?: string] {
  const [, origin, provenance] = /^([\w+/=]+)~(.*)$/s.exec(given) ?? [];
  if (origin === undefined) return [given];
  return [/^\d{1,15}$/.test(origin) ? Number(origin) : origin, provenance!];
}

/** The signed text is the event's id, followed by its former sequence numbers. */
export function proofOfEvent(
  prover: Prover,
  write: Name,
  { offset, timestampMs, sequences }: FormerEvent,
): string {
  const text = [`${offset}@${timestampMs}`, ...sequences.slice(0, SEQUENCES_MAX)].join('-');
  return `${offset}~${signed(prover, write, text)}`;
}

function eventIn(text: string): FormerEvent {
  const [offset, timestampMs, ...sequences] = text.split(/[@-]/).map(Number);
  return { offset: offset!, timestampMs: timestampMs!, sequences };
}

/**
 * The position that a lost event had at first. Only a repeated write is looked up in the log before it is decided, so any other
 * could be the copy of an event that is there.
 */
export function provenEventOf(prover: Prover, write: SentWrite): FormerEvent | undefined {
  const text = write.isRepeated ? signedText(prover, write) : undefined;
  return text?.includes('@') ? eventIn(text) : undefined;
}

/** Takes the `origin` of a new write, which is then `ORIGIN~PROVENANCE~SEQUENCE`. */
export const namesFormerEvent = (origin: string): boolean => /^\d+~\d+@/.test(origin);

/** Undefined unless the origin is signed for the same page. */
export function formerEventOf(
  prover: Prover,
  { topic, room, key }: Name,
  origin: string,
): FormerEvent | undefined {
  const [, provenance, digits] = /^\d+~([^~]+)~(\d{1,15})$/.exec(origin) ?? [];
  if (provenance === undefined) return undefined;
  const sequence = Number(digits);
  const text = signedText(prover, { topic, room, key, sequence, provenance });
  if (text === undefined) return undefined;
  const event = eventIn(text);
  return { ...event, sequences: [sequence, ...event.sequences] };
}

/** Encrypts and decrypts 32 hexadecimal digits. */
function ciphered({ services }: Prover, nonce: string, digits: string): string {
  const stream = secretHashOf(services.logs, `cipher ${nonce}`, 4);
  let result = '';
  for (let at = 0; at < stream.length; at++)
    result += hexOfWord(Number.parseInt(digits.slice(8 * at, 8 * at + 8), 16) ^ stream[at]!);
  return result;
}

/** It is encrypted and always has the same length, because a view may hide who has last changed the row, and when. */
export function provenanceOfRow(
  prover: Prover,
  write: Name,
  replaced: Pick<LogRecord, 'acceptedMs' | 'author'> | null,
): string {
  const time = Math.min(
    Math.max(Math.floor(replaced?.acceptedMs ?? 0), 0),
    Number.MAX_SAFE_INTEGER,
  );
  const plain = replaced
    ? time.toString(16).padStart(DIGITS, '0') + authorTagOf(prover.services.logs, replaced.author)
    : NOTHING;
  const signature = signatureOf(prover, write, plain);
  return `${ciphered(prover, signature, plain)}_${signature}`;
}

/** What a lost write of a row has replaced when it was first accepted. Undefined without a valid provenance. */
export function replacedBy(
  prover: Prover,
  write: SentWrite,
): Pick<VersionName, 'acceptedMs' | 'tag'> | 'nothing' | undefined {
  const [digits = '', signature = ''] = write.provenance?.split('_') ?? [];
  const plain = ciphered(prover, signature, digits);
  if (!isSameSignature(signatureOf(prover, write, plain), signature)) return undefined;
  if (plain === NOTHING) return 'nothing';
  return { acceptedMs: Number.parseInt(plain.slice(0, DIGITS), 16), tag: plain.slice(DIGITS) };
}
