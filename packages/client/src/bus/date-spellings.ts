/** JSON has no dates, but a schema may make them of texts or numbers. This finds the inputs that may give a value's dates. */
import { isPlainObject, isSameValue } from './same-value.ts';

interface DateValue {
  toISOString(): string;
  getTime(): number;
}

const SPELLINGS: readonly ((date: DateValue) => string | number)[] = [
  (date) => date.toISOString(),
  (date) => date.toISOString().slice(0, 'YYYY-MM-DD'.length),
  (date) => date.getTime(),
];

const isDate = (value: unknown): value is DateValue =>
  Object.prototype.toString.call(value) === '[object Date]';

const hasParts = (value: unknown): value is object => Array.isArray(value) || isPlainObject(value);

const hasDate = (value: unknown): boolean =>
  hasParts(value) ? Object.values(value).some(hasDate) : isDate(value);

function spelt(value: unknown, spell: (date: DateValue) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => spelt(item, spell));
  if (!isPlainObject(value)) return isDate(value) ? spell(value) : value;
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, spelt(it, spell)]));
}

/** Copies of the value with its dates as ISO texts, as days and as milliseconds. None if it has no date. */
export function spellingsOf(value: unknown): unknown[] {
  try {
    return hasDate(value) ? SPELLINGS.map((spell) => spelt(value, spell)) : [];
  } catch {
    // It has a cycle or an invalid date, which the caller reports as it does without dates.
    return [];
  }
}

/** Whether `read` has each date of `given` in the same place. */
export function hasDatesOf(given: unknown, read: unknown): boolean {
  if (!hasParts(given)) return !isDate(given) || isSameValue(given, read);
  return Object.entries(given).every(([name, part]) => hasDatesOf(part, Object(read)[name]));
}
