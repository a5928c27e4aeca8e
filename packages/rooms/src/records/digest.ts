/**
 * A digest of a room's rows. A page compares that of its copy with the server's after it has caught up. They differ if
 * it has missed a deletion, or if the cluster was restored from a backup.
 */

export const EMPTY_DIGEST = 0;

/** Adds a row to a digest, or removes it again. The order does not matter. Only 32 bits of the timestamp count. */
export function toggleRow(digest: number, offset: number, timestampMs: number): number {
  const ofOffset = mix(mix(offset >>> 0) ^ Math.floor(offset / 2 ** 32) ^ 0x9e37_79b9);
  return (digest ^ mix(ofOffset ^ (timestampMs >>> 0))) >>> 0;
}

function mix(word: number): number {
  word = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  word = Math.imul(word ^ (word >>> 13), 0xc2b2_ae35);
  return word ^ (word >>> 16);
}
