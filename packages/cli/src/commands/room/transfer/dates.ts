/** Reads a date, perhaps with a time, as spreadsheets write it. */
import { BadLine, quoted } from './bad-line.ts';
import type { Conventions } from './import-options.ts';

const DAY_MS = 86_400_000;
const DATE = /^(\d{4}|\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4}|\d\d?)(?:(?:T|,? +)(.+))?$/;
/** As in "March 14, 2026" and "14 Mar 2026". */
const NAMED_DATE = /^(?:([a-z]{3,9}) (\d\d?),?|(\d\d?) ([a-z]{3,9})) (\d{4})(?=$|,? )/i;
const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );
const TIME =
  /^(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?\s?(?:([ap])m)? ?(z|utc|[-+]\d\d(?::?\d\d)?)?$/i;

export interface DateInCell {
  /** As 2026-03-01 or 2026-03-01T17:04:05, on the clock of whoever wrote it. Undefined if it names its zone. */
  readonly local: string | undefined;
  /** Throws `BadLine` if its time zone is not known. */
  instantMs(): number;
}

/** Undefined if it is no date. Throws `BadLine` if it could be two dates. */
export function dateIn(cell: string, conventions: Conventions): DateInCell | undefined {
  const [, first, mark, second, third, rest] = DATE.exec(withoutName(cell.trim())) ?? [];
  const time = TIME.exec(rest ?? '0:00');
  if (first === undefined || time === null) return undefined;
  const [year, month, day] =
    first.length === 4
      ? [first, second!, third!]
      : [third!, ...monthAndDay(cell, first, second!, mark!, conventions)];
  if (year.length !== 4) throw new BadLine(`${quoted(cell)} needs a year with four digits`);
  const [, hours, minutes, seconds = '00', fraction, half, zone] = time;
  if (half !== undefined && Number(hours) > 12) return undefined;
  const hour = half === undefined ? hours! : (Number(hours) % 12) + (/p/i.test(half) ? 12 : 0);
  const date = `${year}-${padded(month)}-${padded(day)}`;
  const whole = `${date}T${padded(hour)}:${minutes}:${seconds}`;
  const local = fraction === undefined ? whole : `${whole}.${fraction}`;
  const localMs = Date.parse(`${local}Z`);
  if (Number.isNaN(localMs) || !new Date(localMs).toISOString().startsWith(whole))
    throw new BadLine(`${quoted(cell)} is not in the calendar`);
  return {
    local: zone !== undefined ? undefined : rest === undefined ? date : local,
    instantMs: () =>
      zone === undefined ? inZone(cell, localMs, conventions) : localMs - offsetMsOf(zone),
  };
}

/** Writes a date with the English name of its month in numbers, with the year first. */
function withoutName(text: string): string {
  const [whole, monthFirst, daySecond, dayFirst, monthSecond, year] = NAMED_DATE.exec(text) ?? [];
  if (whole === undefined) return text;
  const name = (monthFirst ?? monthSecond!).toLowerCase();
  const month = MONTHS.findIndex((it) => it.startsWith(name)) + 1;
  return month === 0
    ? text
    : `${year}-${month}-${daySecond ?? dayFirst}${text.slice(whole.length)}`;
}

const padded = (number: string | number): string => String(number).padStart(2, '0');

function monthAndDay(
  cell: string,
  first: string,
  second: string,
  mark: string,
  { dateOrder }: Conventions,
): [month: string, day: string] {
  const [a, b] = [Number(first), Number(second)];
  const order = dateOrder ?? (mark === '.' || a > 12 || a === b ? 'dmy' : b > 12 ? 'mdy' : null);
  if (order === null)
    throw new BadLine(
      `${quoted(cell)} may begin with the day or the month: pass --date-order dmy or mdy`,
    );
  return order === 'dmy' ? [second, first] : [first, second];
}

/** Takes a text that ends as +01:00 does. Any other is UTC. */
function offsetMsOf(text: string): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /([-+])(\d\d):?(\d\d)?(?::(\d\d))?$/.exec(text) ?? [];
  const ms = (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)) * 1000;
  return sign === '-' ? -ms : ms;
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** Throws RangeError for an unknown zone. */
export function offsetMsAt(timeZone: string, instantMs: number): number {
  if (!formats.has(timeZone))
    formats.set(timeZone, new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' }));
  return offsetMsOf(formats.get(timeZone)!.format(instantMs));
}

function inZone(cell: string, localMs: number, { timeZone }: Conventions): number {
  if (timeZone === undefined)
    throw new BadLine(`${quoted(cell)} has no time zone: pass one, as in --time-zone UTC`);
  const offsets = new Set([-DAY_MS, DAY_MS].map((ms) => offsetMsAt(timeZone, localMs + ms)));
  const fitting = [...offsets].filter(
    (ms) => offsets.size === 1 || offsetMsAt(timeZone, localMs - ms) === ms,
  );
  if (fitting.length === 1) return localMs - fitting[0]!;
  throw new BadLine(
    `the clocks of ${timeZone} ${fitting.length === 0 ? 'skip' : 'repeat'} ${quoted(cell)}: add its offset, such as +01:00`,
  );
}
