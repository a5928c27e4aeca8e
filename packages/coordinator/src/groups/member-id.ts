/** Creates the id of a new group member: a readable prefix followed by a random UUID (RFC 9562, version 4). */
import type { Random } from '@odradek/ports';

/** Client ids and instance ids can be long, and every request contains the member id. */
const PREFIX_CHARS_MAX = 255;

export const newMemberId = (prefix: string, random: Random): string =>
  `${prefix.slice(0, PREFIX_CHARS_MAX)}-${newUuid(random)}`;

export function newUuid(random: Random): string {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  let hex = '';
  for (const byte of bytes) hex += byte.toString(16).padStart(2, '0');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
