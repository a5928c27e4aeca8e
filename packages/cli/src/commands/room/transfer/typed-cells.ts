/**
 * Gives the cells of a row the types that a schema accepts. Standard Schema cannot be asked for a field's type. So each
 * cell begins as text, and one that the schema refuses is tried with its next reading.
 */
import type { StandardSchema } from '@odradek/client';
import { BadLine, quoted } from './bad-line.ts';
import { dateIn } from './dates.ts';
import type { Conventions } from './import-options.ts';
import { numberIn } from './numbers.ts';

/** What validation libraries say of a wrong type. Any other complaint is nearer to the cause. */
const WRONG_TYPE = /expected \w+, received|invalid type|must be an? \w+ \(was/i;
/** Each JavaScript reads these as the same moment. */
const EXACT_DATE = /^\d{4}-\d\d-\d\d(T[\d:.]+(Z|[-+]\d\d:\d\d))?$/;
const TRUTHS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'no', '0'].map((word) => [word, false] as const),
]);

interface Cell {
  readonly text: string;
  readonly readings: Iterator<unknown>;
  /** Undefined leaves the field out. */
  value: unknown;
  complaint?: string;
}

/** Throws `BadLine`, which names the field. */
export async function typedCells(
  texts: ReadonlyMap<string, string>,
  schema: StandardSchema | undefined,
  conventions: Conventions,
): Promise<Record<string, unknown>> {
  const cells = new Map<string, Cell>();
  for (const [name, text] of texts) {
    const readings = readingsOf(text, conventions);
    cells.set(name, { text, readings, value: readings.next().value });
  }
  for (;;) {
    const value = Object.fromEntries(
      [...cells].flatMap(([name, it]) => (it.value === undefined ? [] : [[name, it.value]])),
    );
    const result = await schema?.['~standard'].validate(value);
    if (result === undefined) return value;
    const complaints = new Map<string, string>();
    const others: string[] = [];
    if (result.issues === undefined) {
      const output = Object(result.value) as Record<string, unknown>;
      for (const [name, cell] of cells)
        if (isMisread(cell.value, output[name]))
          complaints.set(name, 'the schema would misread it');
      if (complaints.size === 0) return value;
    }
    for (const { path = [], message } of result.issues ?? []) {
      const names = path.map((step) => String(typeof step === 'object' ? step.key : step));
      const [name = '', ...inner] = names;
      if (!cells.has(name)) others.push(at(names, message));
      else if (!complaints.has(name)) complaints.set(name, at(inner, message));
    }
    if (complaints.size === 0) throw new BadLine(others.join('; '));
    for (const [name, complaint] of complaints) advance(name, cells.get(name)!, complaint);
  }
}

const at = (path: readonly string[], message: string): string =>
  path.length === 0 ? message : `${path.join('.')}: ${message}`;

/** A schema that coerces takes "false" for true, nothing for 0, and 01/02/2026 for a day in January. */
function isMisread(given: unknown, output: unknown): boolean {
  if (given === null || given === '') return output === 0 || output instanceof Date;
  if (output instanceof Date) return !(typeof given === 'string' && EXACT_DATE.test(given));
  if (typeof output !== 'boolean' || typeof given !== 'string') return false;
  return output && TRUTHS.get(given.trim().toLowerCase()) === false;
}

function advance(name: string, cell: Cell, complaint: string): void {
  const isNearer = WRONG_TYPE.test(cell.complaint ?? '') && !WRONG_TYPE.test(complaint);
  if (cell.complaint === undefined || isNearer) cell.complaint = complaint;
  let next: IteratorResult<unknown>;
  try {
    next = cell.readings.next();
  } catch (cause) {
    if (!(cause instanceof BadLine)) throw cause;
    throw new BadLine(`${name}: ${cause.message}`, { cause });
  }
  if (next.done)
    throw new BadLine(
      `${name}: ${cell.text.trim() === '' ? 'an empty cell' : quoted(cell.text)} does not fit: ${cell.complaint}`,
    );
  cell.value = next.value;
}

/** A reading that is ambiguous throws only when its turn comes, so it does no harm in a field of text. */
function* readingsOf(cell: string, conventions: Conventions): Generator<unknown> {
  const text = cell.trim();
  if (text === '') return yield* [undefined, null, cell];
  yield cell;
  if (text !== cell) yield text;
  const number = numberIn(text, conventions);
  if (number !== undefined) yield number;
  const truth = TRUTHS.get(text.toLowerCase());
  if (truth !== undefined) yield truth;
  if (/^[[{]|^null$/.test(text)) yield* jsonIn(text);
  const date = dateIn(text, conventions);
  if (date === undefined) return;
  if (date.local !== undefined) yield date.local;
  yield new Date(date.instantMs()).toISOString();
}

function jsonIn(text: string): unknown[] {
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}
