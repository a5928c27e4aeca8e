/**
 * Gives the cells of a row the types that a schema accepts. Standard Schema cannot be asked for a field's type. So each
 * cell begins as text, and one that the schema refuses is tried with its next reading.
 */
import { inspect } from 'node:util';
import type { StandardSchema } from '@odradek/client';
import { BadLine, quoted } from './bad-line.ts';
import { dateIn } from './dates.ts';
import type { Conventions } from './import-options.ts';
import { TRUTHS, isMisread } from './misread.ts';
import { numberIn } from './numbers.ts';

/** What validation libraries say of a wrong type. Any other complaint is nearer to the cause. */
const WRONG_TYPE = /expected \w+, received|invalid type|must be an? \w+ \(was/i;

interface Cell {
  readonly text: string;
  readonly readings: Iterator<unknown>;
  /** Undefined leaves the field out. */
  value: unknown;
  complaint?: string;
}

/** Throws `BadLine`, which names the field. */
export function typedCells(
  texts: ReadonlyMap<string, string>,
  schema: StandardSchema | undefined,
  conventions: Conventions,
): Promise<Record<string, unknown>> {
  const cells = new Map<string, Cell>();
  for (const [name, text] of texts) cells.set(name, cellOf(text, readingsOf(text, conventions)));
  return accepted(cells, schema, conventions);
}

/**
 * As `typedCells`, for an object of JSON. Its fields have their types, so only a text that the schema would misread gets
 * another reading. An object that the schema refuses is returned as it is.
 */
export async function typedFields(
  fields: Record<string, unknown>,
  schema: StandardSchema,
  conventions: Conventions,
): Promise<Record<string, unknown>> {
  const result = await schema['~standard'].validate(fields);
  if (result.issues !== undefined) return fields;
  const output = Object(result.value) as Record<string, unknown>;
  const entries = Object.entries(fields);
  if (!entries.some(([name, it]) => inField(name, () => isMisread(it, output[name], conventions))))
    return fields;
  const cells = entries.map(([name, it]): [string, Cell] => [
    name,
    typeof it === 'string' && it.trim() !== ''
      ? cellOf(it, readingsOf(it, conventions))
      : cellOf(JSON.stringify(it), [it].values()),
  ]);
  return accepted(new Map(cells), schema, conventions);
}

const cellOf = (text: string, readings: Iterator<unknown>): Cell => ({
  text,
  readings,
  value: readings.next().value,
});

function inField<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw cause instanceof BadLine ? new BadLine(`${name}: ${cause.message}`, { cause }) : cause;
  }
}

async function accepted(
  cells: ReadonlyMap<string, Cell>,
  schema: StandardSchema | undefined,
  conventions: Conventions,
): Promise<Record<string, unknown>> {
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
        if (inField(name, () => isMisread(cell.value, output[name], conventions)))
          complaints.set(name, `the schema would misread it as ${inspect(output[name])}`);
      if (complaints.size === 0) return value;
    }
    for (const { path = [], message } of result.issues ?? []) {
      const names = path.map((step) => String(typeof step === 'object' ? step.key : step));
      const [name = '', ...inner] = names;
      if (!cells.has(name)) others.push(at(names, message));
      else if (!complaints.has(name)) complaints.set(name, at(inner, message));
    }
    if (complaints.size === 0) {
      const isOfWhole = result.issues!.some(({ path = [] }) => path.length === 0);
      const advice = `. The row has ${[...cells.keys()].join(', ')}: --ignore FIELD leaves one out`;
      throw new BadLine(others.join('; ') + (isOfWhole ? advice : ''));
    }
    for (const [name, complaint] of complaints) advance(name, cells.get(name)!, complaint);
  }
}

const at = (path: readonly string[], message: string): string =>
  path.length === 0 ? message : `${path.join('.')}: ${message}`;

function advance(name: string, cell: Cell, complaint: string): void {
  const isNearer = WRONG_TYPE.test(cell.complaint ?? '') && !WRONG_TYPE.test(complaint);
  if (cell.complaint === undefined || isNearer) cell.complaint = complaint;
  const next = inField(name, () => cell.readings.next());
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
