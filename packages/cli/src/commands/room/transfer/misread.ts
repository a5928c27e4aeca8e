/** A schema that coerces takes "false" for true, nothing for 0, "1.234" for a little over one, and 01/02/2026 for a day in January. */
import type { Conventions } from './import-options.ts';
import { keepsDigits, numberIn } from './numbers.ts';

/** Each JavaScript reads these as the same moment. */
const EXACT_DATE = /^(\d{4}-\d\d-\d\d)(T[\d:.]+(Z|[-+]\d\d:\d\d))?$/;
/** A smaller number could be seconds, or the days of a spreadsheet. */
const TIME_MS_MIN = 1e11;

export const TRUTHS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', '1', 't', 'y', 'on', 'x', 'checked'].map((word) => [word, true] as const),
  ...['false', 'no', '0', 'f', 'n', 'off', 'unchecked'].map((word) => [word, false] as const),
]);

/** Takes a value and what the schema has made of it. Throws `BadLine` for a text that could be two numbers. */
export function isMisread(given: unknown, output: unknown, conventions: Conventions): boolean {
  if (given === output) return false;
  // This is how `String` spells what is no text.
  if (
    typeof output === 'string' &&
    typeof given !== 'string' &&
    /^(undefined|null|\[object Object\])$/.test(output)
  )
    return true;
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

/** Says what the text of a cell has and its value lacks, as the end of a sentence about the text. */
export function lossIn(text: string, output: unknown): string | undefined {
  if (typeof output === 'number') {
    if (/^\s*[-+]?0\d+\s*$/.test(text)) return 'loses its leading zeros as a number';
    const mayRound =
      (text.length > 15 || output === 0) && /^[-+\d\s.,'’]+(e[-+]?\d+)?$/i.test(text);
    return mayRound && !keepsDigits(text, output) ? 'is rounded' : undefined;
  }
  const isInstant =
    output instanceof Date || (typeof output === 'string' && /\.\d{3}Z$/.test(output));
  return isInstant && /:\d\d[.,]\d{3}0*[1-9]/.test(text) ? 'is cut to milliseconds' : undefined;
}
