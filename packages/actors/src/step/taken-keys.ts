/** The idempotency keys that an actor has seen. They are one text, so a step costs no more than a search and a copy. */
import { utf8Encode } from '@odradek/protocol/core';
import { hashOf } from '../records/hash.ts';

export const KEYS_MAX = 10_000;
const [HASH_LENGTH, MINUTE_LENGTH] = [11, 6];
/** A space, the hash, and the minute after which it may be forgotten, both in base 36. */
const ENTRY_LENGTH = 1 + HASH_LENGTH + MINUTE_LENGTH;
const MINUTE_MS = 60_000;
const MINUTE_MAX = 36 ** MINUTE_LENGTH - 1;

/** Each user has keys of their own, so that none can suppress the event of another. */
export const entryOf = (key: string, author: string | undefined): string =>
  ` ${hashOf(utf8Encode(JSON.stringify([author, key])))
    .toString(36)
    .padStart(HASH_LENGTH, '0')}`;

export function withoutExpired(keys: string, nowMs: number): string {
  let at = 0;
  const minuteAt = (): number => parseInt(keys.slice(at + 1 + HASH_LENGTH, at + ENTRY_LENGTH), 36);
  while (at < keys.length && minuteAt() * MINUTE_MS < nowMs) at += ENTRY_LENGTH;
  return keys.slice(at);
}

export const isFull = (keys: string): boolean => keys.length >= KEYS_MAX * ENTRY_LENGTH;

export function withEntry(keys: string, entry: string, untilMs: number): string {
  const minute = Math.min(MINUTE_MAX, Math.ceil(untilMs / MINUTE_MS));
  const kept = isFull(keys) ? keys.slice(ENTRY_LENGTH) : keys;
  return kept + entry + minute.toString(36).padStart(MINUTE_LENGTH, '0');
}
