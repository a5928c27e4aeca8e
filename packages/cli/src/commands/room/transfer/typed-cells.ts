/**
 * Gives the cells of a row the types that a schema accepts. Standard Schema cannot be asked for a field's type. So each
 * cell begins as text, and one that the schema refuses, misreads or replaces is tried with its next reading.
 */
import type { StandardSchema } from '@odradek/client';
import { mayDeclareFallback } from '@odradek/rooms/operator';
import { BadLine, quoted, shown } from './bad-line.ts';
import { Fallbacks } from './fallbacks.ts';
import { JsonCells } from './json-cells.ts';
import { isMisread, lossIn } from './misread.ts';
import {
  Guess,
  TICK,
  readingsOf,
  readingsOfEmpty,
  type Checkbox,
  type ReadingContext,
} from './readings.ts';
import { SchemaChanges } from './schema-changes.ts';

/** What validation libraries say of a wrong type. Any other complaint is nearer to the cause. */
const WRONG_TYPE = /expected \w+, received|invalid type|must be an? \w+ \(was/i;

const MAY_BE_JSON = /^(\s*[[{]|[-\d"]|true$|false$|null$)/;

type Row = Record<string, unknown>;

/** What a file tells about its empty cells, by the names of their fields. */
export interface EmptyCells {
  /** Those of this row that are written as empty text, unlike null. */
  readonly texts: readonly string[];
  readonly checkboxes: ReadonlyMap<string, Checkbox>;
}

interface Cell {
  readonly text: string;
  readonly readings: Iterator<unknown>;
  /** Undefined leaves the field out. */
  value: unknown;
  guess?: Guess | undefined;
  complaint?: string;
  /** The first reading that the schema has replaced. It is taken if no other fits, and fallbacks are allowed. */
  replaced?: { readonly value: unknown; isTaken: boolean };
}

/** The methods throw `BadLine`, which names the field. */
export class TypedCells {
  readonly #schema: StandardSchema;
  readonly #context: ReadingContext;
  readonly #fallbacks: Fallbacks;
  readonly #jsonCells: JsonCells;
  readonly #allowsFallbacks: boolean;
  readonly #changes: SchemaChanges;

  constructor(schema: StandardSchema, context: ReadingContext) {
    this.#schema = schema;
    this.#context = context;
    this.#fallbacks = new Fallbacks(schema);
    this.#jsonCells = new JsonCells(this.#fallbacks, context);
    this.#changes = new SchemaChanges(this.#fallbacks, context);
    // A conversion such as `(text) => text === 'done'` looks like a fallback, and deserves only a warning.
    this.#allowsFallbacks = context.conventions.allowFallbacks ?? !mayDeclareFallback(schema);
  }

  async ofCells(texts: ReadonlyMap<string, string>, empty: EmptyCells): Promise<Row> {
    const { empty: meaning = 'missing' } = this.#context.conventions;
    const usual = meaning === 'false' ? 'missing' : meaning;
    const cells = new Map<string, Cell>();
    for (const [name, text] of texts) {
      const checkbox = meaning === 'false' ? 'ticked' : empty.checkboxes.get(name);
      const readings =
        text === ''
          ? readingsOfEmpty(empty.texts.includes(name) ? 'text' : usual, checkbox)
          : readingsOf(text, name, this.#context);
      cells.set(name, cellOf(text, readings));
    }
    const row = await this.#accepted(cells);
    for (const [name, text] of texts)
      if (row[name] === text && MAY_BE_JSON.test(text))
        row[name] = await this.#jsonCells.valueIn(row, name, text).catch((cause: unknown) => {
          throw withField(name, cause);
        });
    return row;
  }

  /**
   * For an object of JSON. Its fields have their types, so only a text that the schema would misread or replace gets another
   * reading. An object that the schema refuses is returned as it is.
   */
  async ofFields(fields: Row): Promise<Row> {
    const result = await this.#schema['~standard'].validate(fields);
    if (result.issues !== undefined) return fields;
    if (!(await this.#wouldChange(fields, result.value))) {
      this.#changes.checkRow(fields, result.value);
      return fields;
    }
    const cells = Object.entries(fields).map(([name, it]): [string, Cell] => [
      name,
      typeof it === 'string' && it.trim() !== ''
        ? cellOf(it, readingsOf(it, name, this.#context))
        : cellOf(JSON.stringify(it), [it].values()),
    ]);
    return this.#accepted(new Map(cells));
  }

  /** Whether the schema accepts the object, and would neither misread nor replace a part of it. */
  async takesAsItIs(fields: Row): Promise<boolean> {
    const result = await this.#schema['~standard'].validate(fields);
    return result.issues === undefined && !(await this.#wouldChange(fields, result.value));
  }

  async #wouldChange(fields: Row, whole: unknown): Promise<boolean> {
    const output = Object(whole) as Row;
    for (const [name, given] of Object.entries(fields)) {
      if (given === output[name]) continue;
      if (this.#isMisread(name, given, output)) return true;
      if (await this.#fallbacks.isInField(name, fields, whole)) return true;
      if (typeof given === 'string') this.#remarkOnLoss(name, given, output[name]);
    }
    return false;
  }

  async #accepted(cells: ReadonlyMap<string, Cell>): Promise<Row> {
    for (;;) {
      const value = Object.fromEntries(
        [...cells].flatMap(([name, it]) => (it.value === undefined ? [] : [[name, it.value]])),
      );
      const result = await this.#schema['~standard'].validate(value);
      const complaints =
        result.issues === undefined
          ? await this.#changesIn(cells, value, result.value)
          : complaintsIn(result.issues, cells);
      if (result.issues === undefined && complaints.size === 0) {
        await this.#remarkOnRow(cells, value, result.value);
        return value;
      }
      for (const [name, complaint] of complaints) this.#advance(name, cells.get(name)!, complaint);
    }
  }

  /** The complaints about a row that the schema has accepted. */
  async #changesIn(
    cells: ReadonlyMap<string, Cell>,
    value: Row,
    whole: unknown,
  ): Promise<Map<string, string>> {
    const output = Object(whole) as Row;
    const complaints = new Map<string, string>();
    for (const [name, cell] of cells) {
      const result = output[name];
      if (cell.text === '' && cell.guess?.value === false && (await this.#keepsTick(name, value))) {
        complaints.set(name, 'the field is no checkbox');
        continue;
      }
      if (cell.value === result || cell.replaced?.isTaken) continue;
      const isOfOtherType = cell.guess && name in output && typeOf(cell.value) !== typeOf(result);
      if (isOfOtherType || this.#isMisread(name, cell.value, output))
        complaints.set(name, `the schema would misread it as ${shown(result)}`);
      if (!isOfOtherType && (await this.#fallbacks.isInField(name, value, whole))) {
        cell.replaced ??= { value: cell.value, isTaken: false };
        const advice = 'mend it, or pass --allow-fallbacks';
        complaints.set(name, `the schema would replace it with ${shown(result)}: ${advice}`);
      }
    }
    return complaints;
  }

  #isMisread(name: string, given: unknown, output: Row): boolean {
    return inField(name, () => isMisread(given, output[name], this.#context.conventions));
  }

  /** Whether "checked" stays text in this field. Its empty cells are not false then. */
  async #keepsTick(name: string, row: Row): Promise<boolean> {
    return (await this.#fallbacks.outputWith(row, [name], TICK))?.value === TICK;
  }

  #advance(name: string, cell: Cell, complaint: string): void {
    const isNearer = WRONG_TYPE.test(cell.complaint ?? '') && !WRONG_TYPE.test(complaint);
    if (cell.complaint === undefined || (isNearer && !cell.guess)) cell.complaint = complaint;
    const next = inField(name, () => cell.readings.next());
    if (!next.done) Object.assign(cell, partsOf(next.value));
    else if (this.#allowsFallbacks && cell.replaced?.isTaken === false) {
      cell.guess = undefined;
      cell.value = cell.replaced.value;
      cell.replaced.isTaken = true;
    } else throw new BadLine(`${name}: ${described(cell)} does not fit: ${cell.complaint}`);
  }

  async #remarkOnRow(cells: ReadonlyMap<string, Cell>, value: Row, whole: unknown): Promise<void> {
    const output = Object(whole) as Row;
    const settled: string[] = [];
    for (const [name, cell] of cells) {
      if (cell.value === undefined) await this.#changes.checkEmptyCell(name, value, output[name]);
      else this.#remarkOn(name, cell, output[name]);
      if (cell.value === undefined || cell.replaced?.isTaken) settled.push(name);
    }
    this.#changes.checkRow(value, whole, settled);
  }

  #remarkOn(name: string, cell: Cell, output: unknown): void {
    const { remarks } = this.#context;
    if (cell.replaced?.isTaken)
      remarks.add('fallback', name, `the schema replaces ${described(cell)} with ${shown(output)}`);
    else if (cell.guess?.isDoubtful)
      remarks.add('guess', name, `${described(cell)} is read as ${shown(output)}`);
    else if (output !== cell.text) this.#remarkOnLoss(name, cell.text, output);
  }

  #remarkOnLoss(name: string, text: string, output: unknown): void {
    const loss = lossIn(text, output);
    if (loss !== undefined) this.#context.remarks.add(loss, name, `${quoted(text)} ${loss}`);
  }
}

const cellOf = (text: string, readings: Iterator<unknown>): Cell => ({
  text,
  readings,
  ...partsOf(readings.next().value),
});

const partsOf = (reading: unknown): Pick<Cell, 'value' | 'guess'> =>
  reading instanceof Guess
    ? { value: reading.value, guess: reading }
    : { value: reading, guess: undefined };

const described = ({ text }: Cell): string => (text.trim() === '' ? 'an empty cell' : quoted(text));

const typeOf = (value: unknown): string =>
  Array.isArray(value) || value instanceof Set ? 'list' : typeof value;

function inField<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw withField(name, cause);
  }
}

const withField = (name: string, cause: unknown): unknown =>
  cause instanceof BadLine ? new BadLine(`${name}: ${cause.message}`, { cause }) : cause;

type Issues = NonNullable<Awaited<ReturnType<StandardSchema['~standard']['validate']>>['issues']>;

/** By field. Throws `BadLine` if no issue is about a cell. */
function complaintsIn(issues: Issues, cells: ReadonlyMap<string, Cell>): Map<string, string> {
  const complaints = new Map<string, string>();
  const others: string[] = [];
  for (const { path = [], message } of issues) {
    const names = path.map((step) => String(typeof step === 'object' ? step.key : step));
    const [name = '', ...inner] = names;
    if (!cells.has(name)) others.push(at(names, message));
    else if (!complaints.has(name)) complaints.set(name, at(inner, message));
  }
  if (complaints.size > 0) return complaints;
  const isOfWhole = issues.some(({ path = [] }) => path.length === 0);
  const advice = `. The row has ${[...cells.keys()].join(', ')}: --ignore FIELD leaves one out`;
  throw new BadLine(others.join('; ') + (isOfWhole ? advice : ''));
}

const at = (path: readonly string[], message: string): string =>
  path.length === 0 ? message : `${path.join('.')}: ${message}`;
