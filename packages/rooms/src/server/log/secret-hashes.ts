/** Hashes that only the servers of an app can compute. Every write of a page needs some, and an HMAC would take several microseconds. */
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import { hashText } from '../../store/state/keyed-hash.ts';
import type { RoomLogs } from './room-logs.ts';

const keys: WeakMap<RoomLogs, DataView> = /*@__PURE__*/ new WeakMap();

/** Returns that many words of 32 bits. */
export function secretHashOf(logs: RoomLogs, text: string, count: number): Uint32Array {
  let key = keys.get(logs);
  if (key === undefined) {
    key = new DataView(sha256(utf8Encode(`provenance ${logs.secret}`)).slice().buffer);
    keys.set(logs, key);
  }
  const words = new Uint32Array(count);
  hashText(key.getInt32(0), key.getInt32(4), text, words);
  return words;
}

export const hexOfWord = (word: number): string => (word >>> 0).toString(16).padStart(8, '0');

/** 16 hexadecimal digits that stand for an author. */
export function authorTagOf(logs: RoomLogs, author: string | null): string {
  const words = secretHashOf(logs, `author ${JSON.stringify(author)}`, 2);
  return hexOfWord(words[0]!) + hexOfWord(words[1]!);
}
