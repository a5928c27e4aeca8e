/** The parts of keys. Each keeps the order of what it stands for. */

export interface KeyRange {
  readonly from: string;
  readonly to: string;
  readonly isBackward?: boolean | undefined;
}

const DIGIT_ZERO = 0x30;
const BASE = 64;
/** By the number of digits. They are used again, because adding digits to a string would make a new one for each. */
const UNITS: number[][] = [];

/** Its length, and its digits. Takes a safe integer that is not negative. */
export function numberKey(value: number): string {
  let length = 0;
  for (let rest = value; rest > 0; rest = Math.floor(rest / BASE)) length++;
  const units = (UNITS[length] ??= Array.from({ length: length + 1 }, () => DIGIT_ZERO + length));
  for (let at = length, rest = value; at > 0; at--, rest = Math.floor(rest / BASE))
    units[at] = DIGIT_ZERO + (rest & (BASE - 1));
  return String.fromCharCode.apply(null, units);
}

/** Takes a result of `numberKey`. */
export function numberIn(key: string): number {
  let value = 0;
  for (let at = 1; at < key.length; at++) value = value * BASE + key.charCodeAt(at) - DIGIT_ZERO;
  return value;
}

/** The index behind the `numberKey` that begins at `at`. */
export const endOfNumber = (key: string, at: number): number =>
  at + 1 + key.charCodeAt(at) - DIGIT_ZERO;

// oxlint-disable-next-line no-control-regex
const [UNFIT, ESCAPED] = [/[^\u0002-\ud7fd]/g, /[\u0001\ud7fe](.{4})/g];

/** Only the last part of a key can be a text. */
export const textKey = (text: string): string =>
  text.search(UNFIT) < 0 ? text : text.replace(UNFIT, escaped);

const escaped = (unit: string): string =>
  (unit < ' ' ? '\u0001' : '\ud7fe') + unit.charCodeAt(0).toString(16).padStart(4, '0');

export const textIn = (part: string): string =>
  part.replace(ESCAPED, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));

/** The lowest key above this one. */
export const keyAfter = (key: string): string => `${key}\u0001`;

export const keysUnder = (prefix: string): KeyRange => ({ from: prefix, to: `${prefix}\ud7ff` });

/** Numbers between two that are not included. */
export interface Between {
  readonly after: number;
  readonly before: number;
}

export const EVERYTHING: Between = { after: -1, before: Infinity };

export const keysBetween = (prefix: string, { after, before }: Between): KeyRange => ({
  from: prefix + numberKey(Math.min(Math.floor(after) + 1, 2 ** 53)),
  to: prefix + numberKey(Math.min(Math.ceil(before), 2 ** 53)),
});
