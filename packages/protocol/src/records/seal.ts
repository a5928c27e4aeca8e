/**
 * Stream processors pass a record's headers on to the records that they derive from it. So room servers add a *seal*: a
 * checksum of the topic, and one of the key and the value. Their other headers count only where it fits. It guards
 * against accidents, and not against forgery.
 */
export const SEAL_HEADER = 'odradek.seal';

/** What a seal was made for. 'topic': another record of the same topic. */
export type SealScope = 'record' | 'topic' | 'other';

/** The checksum takes at most so many bytes of a value, at equal distances. */
const SAMPLES = 128;
/** A checksum has 30 bits, in characters of 6 bits from '0' on. */
const DIGITS = 5;
const ZERO = 0x30;
const FNV_BASIS = 0x811c_9dc5 | 0;
const FNV_PRIME = 0x0100_0193;

export class TopicSeals {
  readonly #ofTopic: number;
  readonly #topicDigits: string;

  constructor(topic: string) {
    this.#ofTopic = withText(FNV_BASIS, topic);
    this.#topicDigits = digitsOf(this.#ofTopic);
  }

  /** `key` is the key within the room. */
  sealOf(room: string, key: string | null, value: Uint8Array | null): string {
    return this.#topicDigits + digitsOf(checksumOf(room, key, value));
  }

  scopeOf(seal: Uint8Array, room: string, key: string | null, value: Uint8Array | null): SealScope {
    if (!hasAt(seal, 0, this.#ofTopic)) return 'other';
    return hasAt(seal, DIGITS, checksumOf(room, key, value)) ? 'record' : 'topic';
  }
}

const digit = (sum: number, at: number): number => ZERO + ((sum >>> (6 * at)) & 63);

const digitsOf = (sum: number): string =>
  String.fromCharCode(digit(sum, 0), digit(sum, 1), digit(sum, 2), digit(sum, 3), digit(sum, 4));

function hasAt(seal: Uint8Array, start: number, sum: number): boolean {
  for (let at = 0; at < DIGITS; at++) if (seal[start + at] !== digit(sum, at)) return false;
  return true;
}

function withText(sum: number, text: string): number {
  for (let at = 0; at < text.length; at++) sum = Math.imul(sum ^ text.charCodeAt(at), FNV_PRIME);
  return Math.imul(sum ^ text.length, FNV_PRIME);
}

function checksumOf(room: string, key: string | null, value: Uint8Array | null): number {
  let sum = withText(withText(FNV_BASIS, room), key ?? '');
  if (value === null) return sum;
  const step = Math.ceil(value.length / SAMPLES);
  for (let at = 0; at < value.length; at += step) sum = Math.imul(sum ^ value[at]!, FNV_PRIME);
  return Math.imul(sum ^ value.length, FNV_PRIME);
}
