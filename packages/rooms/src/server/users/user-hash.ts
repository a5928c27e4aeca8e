import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/core';
import type { User } from '../../app/rules.ts';

const PLAIN: readonly unknown[] = [null, Object.prototype, Array.prototype];

/** Equal for users with equal data. Undefined for one with functions, or with classes that may hide a part of it. */
export function hashOfUser(user: User, secret = ''): string | undefined {
  try {
    return bytesToHex(sha256(utf8Encode(secret + JSON.stringify(user, asData))));
  } catch {
    return undefined;
  }
}

function asData(this: Record<string, unknown>, name: string): unknown {
  const value = this[name];
  if (value instanceof Set || value instanceof Map) return [...value];
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  if (value instanceof Date) return value.getTime();
  if (value !== Object(value)) return `${typeof value} ${String(value)}`;
  if (PLAIN.includes(Object.getPrototypeOf(value))) return value;
  throw new TypeError('it is not plain data');
}
