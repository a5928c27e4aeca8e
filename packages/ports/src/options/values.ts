/** Decides whether a value is of the kind that an option expects, and puts both into words. */
import type { AnyTable, ValueKind } from './table.ts';

const TRUTHY: readonly unknown[] = [0, 1, '', '1', 'true'];
const WORD_FOR_NO = /^\s*(false|0|no?|off|none|never|disabled?|null|undefined)\s*$/i;

const WORDS: Readonly<Record<ValueKind, string>> = {
  string: 'a string',
  choice: 'a string',
  number: 'a number',
  numeric: 'a number',
  boolean: 'true or false',
  truthy: 'true or false',
  function: 'a function',
  list: 'a list',
  array: 'a list',
  object: 'an object',
  record: 'a plain object',
  bytes: 'a Uint8Array',
  url: 'a string',
  any: 'any value',
};

/**
 * `value` is neither undefined nor null. Programs write `debug: isDev && debugLog()`, so the usual results of a failed
 * condition pass for a function, a list and an object. Only 0 is no object, because `retry: 0` means something else.
 */
export function isOfKind(value: unknown, kind: ValueKind | AnyTable): boolean {
  switch (kind) {
    case 'any':
      return true;
    case 'string':
      return typeof value === 'string';
    case 'choice':
      return typeof value === 'string' || value === false;
    case 'number':
      return typeof value === 'number';
    case 'numeric':
      return typeof value === 'number' || (typeof value === 'string' && isNumeral(value));
    case 'boolean':
      return typeof value === 'boolean';
    case 'truthy':
      return typeof value === 'boolean' || TRUTHY.includes(value);
    case 'function':
      return typeof value === 'function' || !value;
    case 'list':
      return typeof value === 'object' ? Symbol.iterator in value! : !value;
    case 'array':
      return Array.isArray(value) || !value;
    case 'bytes':
      return ArrayBuffer.isView(value) || typeof value === 'string' || Array.isArray(value);
    case 'url':
      return typeof value === 'string' || typeof (value as { href?: unknown }).href === 'string';
    case 'object':
      return typeof value === 'object' ? !Array.isArray(value) : isFailedCondition(value);
    default:
      return typeof value === 'object' ? isRecord(value!) : isFailedCondition(value);
  }
}

export const isFailedCondition = (value: unknown): boolean => value === false || value === '';

/** An empty array has the same keys as an empty object. */
function isRecord(value: object): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return !(Symbol.iterator in value || value instanceof Promise);
}

/** Whether a value that is no boolean can have been meant as true, as `user` is in `markRead: isVisible && user`. */
export function mayMeanTrue(value: unknown): boolean {
  if (typeof value === 'string') return !WORD_FOR_NO.test(value);
  return Boolean(value) && typeof value !== 'function' && !(value instanceof Promise);
}

const isNumeral = (text: string): boolean => text.trim() !== '' && !Number.isNaN(Number(text));

export const describeKind = (kind: ValueKind | AnyTable): string =>
  WORDS[typeof kind === 'string' ? kind : 'object'];

/** Names only the type, because the value may be a secret. */
export function describeValue(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'a list';
  if (Symbol.iterator in value) return `an instance of ${value.constructor?.name}`;
  return typeof (value as { then?: unknown }).then === 'function' ? 'a promise' : 'an object';
}
