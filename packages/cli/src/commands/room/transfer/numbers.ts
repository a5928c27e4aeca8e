/** Reads a number as spreadsheets write it. */
import { BadLine, quoted } from './bad-line.ts';
import type { Conventions } from './import-options.ts';

/** By the decimal mark. Digits may stand in groups of three, with one kind of mark between them. */
const FORMS = {
  point: /^([-+]?)(\d*|[1-9]\d{0,2}([, '’])\d{3}(?:\3\d{3})*)(?:\.(\d+))?(e[-+]?\d+)?$/i,
  comma: /^([-+]?)(\d*|[1-9]\d{0,2}([. '’])\d{3}(?:\3\d{3})*)(?:,(\d+))?(e[-+]?\d+)?$/i,
};

function read(text: string, form: RegExp): number | undefined {
  const [, sign = '', whole, , fraction, exponent = ''] = form.exec(text) ?? [];
  if (!whole && !fraction) return undefined;
  return Number(`${sign}${whole!.replace(/\D/g, '')}.${fraction ?? 0}${exponent}`);
}

/** Undefined if it is no number. Throws `BadLine` if it could be two numbers, or JavaScript would round it. */
export function numberIn(cell: string, { decimal }: Conventions): number | undefined {
  // Not NFKC, which would make 102 of 10².
  const text = cell
    .trim()
    .replace('\u2212', '-')
    .replace(/[\u00a0\u202f]/g, ' ');
  const point = decimal === 'comma' ? undefined : read(text, FORMS.point);
  const comma = decimal === 'point' ? undefined : read(text, FORMS.comma);
  if (point !== undefined && comma !== undefined && point !== comma)
    throw new BadLine(
      `${quoted(cell)} is ${point} with --decimal point, and ${comma} with --decimal comma: pass one of them`,
    );
  const number = point ?? comma;
  if (number !== undefined && Math.abs(number) > Number.MAX_SAFE_INTEGER && !/e/i.test(text))
    throw new BadLine(`${quoted(cell)} has more digits than a number can keep`);
  return Number.isFinite(number) ? number : undefined;
}

/** A double keeps any number with so many digits. */
const DIGITS_KEPT = 15;
const WRITTEN_LENGTH_MAX = 100;

const significantIn = (text: string): string =>
  text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '');

/** Whether `number` has all the digits of the text from which it was read. */
export function keepsDigits(text: string, number: number): boolean {
  if (text.length > WRITTEN_LENGTH_MAX) return false;
  const digits = significantIn(text);
  if (digits.length <= DIGITS_KEPT) return (digits === '') === (number === 0);
  // Some programs write 0.1 as 0.10000000000000001, which is the same double.
  return [String(number), number.toExponential(digits.length - 1)].some(
    (it) => significantIn(it) === digits,
  );
}
