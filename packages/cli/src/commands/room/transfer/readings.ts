/** Lists what the text of a cell can mean, with the most literal reading first. */
import { utf8Encode } from '@odradek/protocol';
import { shapeOf } from '@odradek/rooms/operator';
import { BadLine, quoted } from './bad-line.ts';
import { dateIn } from './dates.ts';
import { asReadersGetIt, parseWhole } from './exact-json.ts';
import type { Conventions } from './import-options.ts';
import { TOO_LARGE, type JsonLimits } from './json-value-scanner.ts';
import { TRUTHS } from './misread.ts';
import { numberIn } from './numbers.ts';
import { postgresArrayIn } from './postgres-text.ts';
import type { Remarks } from './remarks.ts';

const CURRENCY = /^([-+]?)\p{Sc} ?([\d.,].*)$|^(.*\d)\s?\p{Sc}$/u;
/** An item of a list as Airtable writes it. One with a comma is in quotation marks. */
const LIST_ITEM = / ?(?:"((?:[^"]|"")*)"|([^",]+))(?:,(?!$)|$)/y;
/** A longer text is no list of choices. */
const LIST_LENGTH_MAX = 64 * 1024;

/** A reading that counts only if the schema asks for its type. A schema that coerces would make a number of a list. */
export class Guess {
  readonly value: unknown;
  /** Whether the user should hear of it. */
  readonly isDoubtful: boolean;

  constructor(value: unknown, isDoubtful: boolean = false) {
    this.value = value;
    this.isDoubtful = isDoubtful;
  }
}

export interface ReadingContext {
  readonly conventions: Conventions;
  readonly limits: JsonLimits;
  readonly remarks: Remarks;
}

const EMPTY_READINGS = {
  missing: [undefined, null, ''],
  null: [null, undefined, ''],
  text: ['', undefined, null],
} as const;

export const TICK = 'checked';

/** What a column has in its first rows: "checked" and empty cells, as Airtable writes a checkbox, or only empty cells. */
export type Checkbox = 'ticked' | 'empty';

/** Undefined leaves the field out. An empty checkbox is false, and an empty list of choices has no items. */
export function* readingsOfEmpty(
  first: keyof typeof EMPTY_READINGS,
  checkbox: Checkbox | undefined,
): Generator<unknown> {
  if (checkbox === 'ticked') yield new Guess(false);
  yield* EMPTY_READINGS[first];
  if (checkbox === 'empty') yield new Guess(false);
  yield new Guess([], true);
}

/** A reading that is ambiguous throws only when its turn comes, so it does no harm in a field of text. */
export function* readingsOf(
  cell: string,
  field: string,
  context: ReadingContext,
): Generator<unknown> {
  const { conventions } = context;
  yield cell;
  const text = cell.trim();
  if (text === '') return yield* [undefined, null];
  if (text !== cell) yield text;
  const number = numberIn(text, conventions);
  if (number !== undefined) yield number;
  const truth = TRUTHS.get(text.toLowerCase());
  if (truth !== undefined) yield /^(true|false|yes|no|0|1)$/i.test(text) ? truth : new Guess(truth);
  if (/^[[{]|^null$/.test(text)) {
    yield* jsonIn(text, field, context);
    return yield* arraysIn(text, conventions);
  }
  const date = dateIn(text, conventions);
  if (date !== undefined) {
    if (date.local !== undefined) yield date.local;
    return yield new Date(date.instantMs()).toISOString();
  }
  yield* amountsIn(text, conventions);
  const items = listIn(text);
  if (items !== undefined) yield new Guess(items, /[;|\n]|, /.test(text));
}

/** Has the value that the text spells, or nothing if it is no JSON. Throws `BadLine`. */
export function jsonIn(
  text: string,
  field: string,
  { limits, remarks }: ReadingContext,
): unknown[] {
  const { depth, values, fields } = shapeOf(utf8Encode(text));
  if (depth > limits.depth) throw new BadLine(limits.tooDeep);
  if (values > limits.values) throw new BadLine(TOO_LARGE);
  try {
    return [asReadersGetIt(parseWhole(text, fields), remarks, field)];
  } catch (error) {
    if (error instanceof SyntaxError) return [];
    throw error;
  }
}

/** An array of Postgres does not tell the type of its items. */
function* arraysIn(text: string, conventions: Conventions): Generator<Guess> {
  const items = postgresArrayIn(text);
  if (items === undefined) return;
  yield new Guess(items);
  const readers: ((item: string) => unknown)[] = [
    (item) => numberIn(item, { decimal: 'point' }),
    (item) => TRUTHS.get(item),
    (item) => {
      const date = dateIn(item, conventions);
      return date && new Date(date.instantMs()).toISOString();
    },
  ];
  for (const read of readers) {
    const typed = items.map((item) => (item === null ? null : read(item)));
    if (!typed.includes(undefined)) yield new Guess(typed);
  }
}

/** A number with the sign of a currency, or a percentage. */
function amountsIn(text: string, conventions: Conventions): Guess[] {
  const [, sign, behind, inFront] = CURRENCY.exec(text) ?? [];
  if (behind !== undefined || inFront !== undefined) {
    const amount = numberIn(inFront ?? `${sign}${behind}`, conventions);
    return amount === undefined ? [] : [new Guess(amount, true)];
  }
  const percent = text.endsWith('%') ? numberIn(text.slice(0, -1), conventions) : undefined;
  if (percent === undefined) return [];
  // A division would make 0.011000000000000001 of 1.1.
  const [digits, exponent] = percent.toExponential().split('e');
  const fraction = Number(`${digits}e${Number(exponent) - 2}`);
  if (conventions.percent === undefined)
    throw new BadLine(
      `${quoted(text)} is ${fraction} with --percent fraction, and ${percent} with --percent number: pass one of them`,
    );
  return [new Guess(conventions.percent === 'fraction' ? fraction : percent)];
}

function listIn(text: string): string[] | undefined {
  if (text.length > LIST_LENGTH_MAX) return undefined;
  const items: string[] = [];
  for (LIST_ITEM.lastIndex = 0; LIST_ITEM.lastIndex < text.length;) {
    const [whole, inQuotes, bare] = LIST_ITEM.exec(text) ?? [];
    if (whole === undefined) return undefined;
    items.push(inQuotes?.replaceAll('""', '"') ?? bare!);
  }
  return items;
}
