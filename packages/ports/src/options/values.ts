/** Decides whether a value is of the kind that an option expects, and puts both into words. */
import type { AnyTable, ValueKind } from './table.ts';

const TRUTHY: readonly unknown[] = [0, 1, '', '1', 'true'];

const WORDS: Readonly<Record<ValueKind, string>> = {
  string: 'a string',
  number: 'a number',
  numeric: 'a number',
  boolean: 'true or false',
  truthy: 'true or false',
  function: 'a function',
  list: 'a list',
  object: 'an object',
  bytes: 'a Uint8Array',
  url: 'a string',
  any: 'any value',
};

/**
 * `value` is neither undefined nor null. Programs write `debug: isDev && debugLog()`, so the usual results of a failed
 * condition pass for an object, and `false` also for a function or a list.
 */
export function isOfKind(value: unknown, kind: ValueKind | AnyTable): boolean {
  switch (kind) {
    case 'any':
      return true;
    case 'string':
      return typeof value === 'string';
    case 'number':
      return typeof value === 'number';
    case 'numeric':
      return typeof value === 'number' || (typeof value === 'string' && isNumeral(value));
    case 'boolean':
      return typeof value === 'boolean';
    case 'truthy':
      return typeof value === 'boolean' || TRUTHY.includes(value);
    case 'function':
      return typeof value === 'function' || value === false;
    case 'list':
      return typeof value === 'object' ? Symbol.iterator in value! : value === false;
    case 'bytes':
      return typeof value === 'object' || value === '';
    case 'url':
      return typeof value === 'string' || typeof (value as { href?: unknown }).href === 'string';
    default:
      return typeof value === 'object' ? !Array.isArray(value) : value === false || value === '';
  }
}

const isNumeral = (text: string): boolean => text.trim() !== '' && !Number.isNaN(Number(text));

export const describeKind = (kind: ValueKind | AnyTable): string =>
  WORDS[typeof kind === 'string' ? kind : 'object'];

/** Names only the type, because the value may be a secret. */
export function describeValue(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'a list';
  return typeof (value as { then?: unknown }).then === 'function' ? 'a promise' : 'an object';
}
