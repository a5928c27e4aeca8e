/**
 * A digest of a room's rows. A page compares that of its copy with the server's after it has caught up. They differ if
 * it has missed a deletion, or if the cluster was restored from a backup.
 */

import { VIEW_HEADER } from './keys.ts';
import type { RoomRecord } from './room-record.ts';

export const EMPTY_DIGEST = 0;

/** Adds a row to a digest, or removes it again. The order does not matter. Only 32 bits of the timestamp count. */
export function toggleRow(digest: number, offset: number, timestampMs: number): number {
  const ofOffset = mix(mix(offset >>> 0) ^ Math.floor(offset / 2 ** 32) ^ 0x9e37_79b9);
  return (digest ^ mix(ofOffset ^ (timestampMs >>> 0))) >>> 0;
}

/** What a page's digest takes for the time of a row. It differs when a view shows other fields of the same record. */
export const digestTimeOf = ({
  timestampMs,
  headers,
}: Pick<RoomRecord, 'timestampMs' | 'headers'>): number =>
  headers
    .find(({ key }) => key === VIEW_HEADER)
    ?.value!.reduce((hash, byte) => mix(hash ^ byte), timestampMs) ?? timestampMs;

/** 32 bits. It is no protection against somebody who chooses the text. */
export function hashOfText(text: string, seed = 0): number {
  for (let at = 0; at < text.length; at++) seed = mix(seed + text.charCodeAt(at) + 1);
  return seed >>> 0;
}

function mix(word: number): number {
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35);
  return word ^ (word >>> 16);
}
