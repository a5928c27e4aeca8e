/** Reads, searches and shortens stored values. A Kafka program may have written anything, so nothing here throws. */
import { bytesToHex } from '@noble/hashes/utils.js';
import { lifted, type Valued } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { isUtf8, utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../../app/rules.ts';
import { jsonIn } from '../../../files/find-references.ts';
import { isFileRef } from '../../../files/reference.ts';

const SHORT = { characters: 8192, text: 500, items: 50, depth: 8 };

export interface StoredValue {
  readonly value: unknown;
  /** In the server's version, unless the migration has failed. */
  readonly bytes: Uint8Array | null;
  readonly problem: string | undefined;
}

export function storedValueOf(table: AnyTopic, record: Valued): StoredValue {
  let bytes = record.value;
  let problem: string | undefined;
  try {
    bytes = lifted(table, record).value;
  } catch (error) {
    problem = messageOf(error);
  }
  if (bytes === null) return { value: null, bytes, problem };
  if (!isUtf8(bytes))
    return {
      value: bytesToHex(bytes),
      bytes,
      problem: 'The value is not JSON. Its bytes are shown as hexadecimal digits.',
    };
  const value = table.value.format?.serde === 'string' ? utf8Decode(bytes) : jsonIn(bytes);
  return value === undefined
    ? { value: utf8Decode(bytes), bytes, problem: 'The value is not JSON.' }
    : { value, bytes, problem };
}

/** `text` is in lower case. The names of fields do not count. */
export function containsText(whole: unknown, text: string): boolean {
  for (const open = [whole]; open.length > 0;) {
    const value = open.pop();
    if (value === null) continue;
    if (typeof value === 'object') for (const part of Object.values(value)) open.push(part);
    else if (String(value).toLowerCase().includes(text)) return true;
  }
  return false;
}

/** Each top-level field gets an equal share of the space, so that a long one does not empty the other columns. */
export function shortened(whole: unknown): {
  readonly value: unknown;
  readonly isShortened: boolean;
} {
  let isShortened = false;
  let left = SHORT.characters;
  const cutText = (text: string): string => {
    left -= Math.min(text.length, SHORT.text);
    if (text.length <= SHORT.text) return text;
    isShortened = true;
    return `${text.slice(0, SHORT.text)}…`;
  };
  const cut = (value: unknown, depth: number): unknown => {
    left -= 8;
    if (typeof value === 'string') return cutText(value);
    if (typeof value !== 'object' || value === null) return value;
    const names = Object.keys(value);
    const isFile = isFileRef(value) && names.length <= 5;
    const kept: [string, unknown][] = [];
    for (const name of names.slice(0, depth === 0 ? 4 * SHORT.items : SHORT.items)) {
      if (depth === 0) left = SHORT.characters / names.length;
      if (!isFile && (left <= 0 || depth >= SHORT.depth)) break;
      kept.push([cutText(name), cut((value as Record<string, unknown>)[name], depth + 1)]);
    }
    isShortened ||= kept.length < names.length;
    return Array.isArray(value) ? kept.map(([, item]) => item) : Object.fromEntries(kept);
  };
  const value = cut(whole, 0);
  return { value, isShortened };
}
