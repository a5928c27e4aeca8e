/** Reads the values of rows. They come from users, so a field may have any name, also `__proto__`. */
import type { BrowsedRecord, RecordId, TableDescription } from '@odradek/rooms/operator';
import { indentJson } from '../messages/decoding.ts';

export type Fields = Readonly<Record<string, unknown>>;

export const hasFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const own = <T>(
  object: Readonly<Record<string, T>> | undefined,
  name: string,
): T | undefined =>
  object !== undefined && Object.hasOwn(object, name) ? object[name] : undefined;

export const fieldOf = (value: unknown, name: string): unknown =>
  hasFields(value) ? own(value, name) : undefined;

export const namesIn = (value: unknown): string[] => (hasFields(value) ? Object.keys(value) : []);

export const changedFields = (before: unknown, after: unknown): string[] =>
  [...new Set([...namesIn(after), ...namesIn(before)])].filter(
    (name) => JSON.stringify(fieldOf(before, name)) !== JSON.stringify(fieldOf(after, name)),
  );

/** A change to undefined removes the field. */
export const withFields = (value: unknown, changes: Iterable<readonly [string, unknown]>): Fields =>
  Object.fromEntries(
    [...new Map([...Object.entries(hasFields(value) ? value : {}), ...changes])].filter(
      ([, it]) => it !== undefined,
    ),
  );

export const cut = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;

export const indented = (value: unknown): string => indentJson(JSON.stringify(value ?? null));

/** `what` begins the sentence of the error. */
export function parseJson(text: string, what: string): unknown {
  try {
    return JSON.parse(text, (_, value: unknown) => {
      if (value === Infinity || value === -Infinity) throw new RangeError('a number is too large');
      return value;
    });
  } catch (error) {
    throw new Error(`${what} is not valid JSON: ${(error as Error).message}`, { cause: error });
  }
}

/** The events of a table have keys as rows do. Only those of a topic are known by their offsets. */
export const hasKeys = ({ holds, name }: TableDescription): boolean =>
  holds === 'rows' || name.includes('/');

export const nounOf = ({ holds }: TableDescription): string => (holds === 'rows' ? 'row' : 'event');

export const idOf = (table: TableDescription, { key, offset }: BrowsedRecord): RecordId =>
  hasKeys(table) ? { key: key ?? '' } : { offset };

/** A key is quoted if it would otherwise look like another one, as it does with a space at its end. */
export function labelOf(id: RecordId): string {
  if ('offset' in id) return String(id.offset);
  return /^$|^["\s]|\s$|\s\s|\p{Cc}/u.test(id.key) ? JSON.stringify(id.key) : id.key;
}
