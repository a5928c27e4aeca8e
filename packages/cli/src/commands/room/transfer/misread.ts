/** A schema that coerces takes "false" for true, nothing for 0, "1.234" for a little over one, and 01/02/2026 for a day in January. */
import type { Conventions } from './import-options.ts';
import { numberIn } from './numbers.ts';

/** Each JavaScript reads these as the same moment. */
const EXACT_DATE = /^(\d{4}-\d\d-\d\d)(T[\d:.]+(Z|[-+]\d\d:\d\d))?$/;
/** A smaller number could be seconds, or the days of a spreadsheet. */
const TIME_MS_MIN = 1e11;

export const TRUTHS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'no', '0'].map((word) => [word, false] as const),
]);

/** Takes a value and what the schema has made of it. Throws `BadLine` for a text that could be two numbers. */
export function isMisread(given: unknown, output: unknown, conventions: Conventions): boolean {
  if (given === null || given === '') return output === 0 || output instanceof Date;
  if (output instanceof Date) return isMisreadAsDate(given, output);
  if (typeof given === 'object')
    return Object.entries(given).some(([name, part]) =>
      isMisread(part, (Object(output) as Record<string, unknown>)[name], conventions),
    );
  if (typeof given !== 'string') return false;
  if (typeof output === 'number') {
    const [coerced, meant] = [Number(given), numberIn(given, conventions)];
    return meant === undefined ? coerced === output : !Number.isNaN(coerced) && coerced !== meant;
  }
  return output === true && TRUTHS.get(given.trim().toLowerCase()) === false;
}

function isMisreadAsDate(given: unknown, output: Date): boolean {
  // Otherwise the schema has a conversion of its own.
  if (new Date(given as string).getTime() !== output.getTime()) return false;
  if (typeof given === 'number') return Math.abs(given) < TIME_MS_MIN;
  const [, day] = EXACT_DATE.exec(String(given)) ?? [];
  // JavaScript takes 30 February for a day in March.
  return day === undefined || !new Date(day).toISOString().startsWith(day);
}
