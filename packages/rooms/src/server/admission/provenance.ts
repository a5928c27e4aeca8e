/**
 * The *provenance* of a write is what a restore takes from the log and a page cannot prove by itself: the id of an event.
 * The server appends it to the `proof` of its answer, as `ORIGIN~PROVENANCE`, and the page returns both with a lost write.
 * It has no colon, because pages take a proof with one for that of an edit.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { hashText } from '../../store/state/keyed-hash.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { isSameSignature, type Prover } from './proofs.ts';
import type { SentWrite } from './validate-form.ts';

type Name = Pick<SentWrite, 'topic' | 'room' | 'sequence' | 'key'>;

const keys: WeakMap<RoomLogs, DataView> = /*@__PURE__*/ new WeakMap();
const words: Uint32Array = /*@__PURE__*/ new Uint32Array(2);

/** Every event needs a signature, and an HMAC would take several microseconds. */
function signed({ services: { logs }, writer }: Prover, write: Name, text: string): string {
  let key = keys.get(logs);
  if (key === undefined) {
    key = new DataView(sha256(utf8Encode(`provenance ${logs.secret}`)).slice().buffer);
    keys.set(logs, key);
  }
  const all = JSON.stringify([
    write.topic,
    write.room,
    writer.key,
    write.sequence,
    write.key,
    text,
  ]);
  hashText(key.getInt32(0), key.getInt32(4), all, words);
  return `${text}_${words[0]!.toString(36)}-${words[1]!.toString(36)}`;
}

/** Undefined unless a server of this app has signed it for this write. */
function signedText(prover: Prover, write: SentWrite): string | undefined {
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

export const proofOfEvent = (
  prover: Prover,
  write: Name,
  offset: number,
  acceptedMs: number,
): string => `${offset}~${signed(prover, write, `${offset}@${acceptedMs}`)}`;

/**
 * The shared id that a lost event had. Only a repeated write is looked up in the log before it is decided, so any other
 * could be the copy of an event that is there.
 */
export const provenIdOf = (prover: Prover, write: SentWrite): string | undefined =>
  write.isRepeated ? signedText(prover, write) : undefined;
