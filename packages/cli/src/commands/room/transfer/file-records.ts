/** Reads the file of an import as records: an export, plain JSON or CSV. */
import { messageOf } from '@odradek/ports/errors';
import { isEventTable, topicOrTable, type App } from '@odradek/rooms/app';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { UsageError } from '../../../host/world.ts';
import { isObject } from '../../../records/envelope.ts';
import { BadLine, quoted } from './bad-line.ts';
import { isEmptyRow, type CsvRow } from './csv-rows.ts';
import { csvTableOf, type CsvTable } from './csv-table.ts';
import { REPEATED_FIELD, parseWhole } from './exact-json.ts';
import type { ImportOptions } from './import-options.ts';
import type { InputText } from './input-text.ts';
import { jsonItemsOf, type JsonItem } from './json-items.ts';
import { TOO_LARGE, type JsonLimits } from './json-value-scanner.ts';
import { PlainValues } from './plain-values.ts';
import { TICK, type Checkbox } from './readings.ts';
import { FORMAT, isOfTail, recordOfLine } from './record-line.ts';
import { Remarks } from './remarks.ts';
import { SheetDoubts } from './sheet-doubts.ts';

/** A title such as "[Draft] Tasks" is none. JSON behind a comment is, so that the message is about that line. */
const JSON_START = /^\s*((\/\/|#|```).*\s+)?(\{|\[\s*([-{["\]\d]|$))/;

/** An object whose first field is an object or a list, and no wrapper of Extended JSON. */
const OBJECT_OF_OBJECTS = /^\{\s*"[^"]*"\s*:\s*(\{\s*"[^$]|\[\s*(\{|null))/;
/** An object that begins with a key that Firebase has made, at its top or one level below. */
const FIREBASE_KEY = /^(\{\s*"[^"]*"\s*:\s*)?\{\s*"-[\w-]{19}"/;
const ROWS_AT_ADVICE =
  'if the fields of an object are the rows, as in an export of Firebase, pass its path: --rows-at / for the whole file, or --rows-at /tasks';
const NO_HEADER_ADVICE =
  'if the file has no header, name its columns, as in --columns id,title. For the text format of COPY, also pass --format postgres';

/** The values of an export are not walked before their depth has been checked, and those of a topic of texts have no limit. */
const EXPORTED_DEPTH_MAX = 100_000;
/** The most that an app can allow. A field that is left out may be that deep in any app. */
const IGNORED_DEPTH_MAX = 1000;
/** Of `{"$date": {"$numberLong": "0"}}`. */
const WRAPPER_DEPTH = 2;
const VALUES_MAX = 1_000_000;

export interface Place {
  readonly line: number;
  /** Among the JSON values of one line, from 1 on. */
  readonly item?: number;
}

export interface FileRecord extends Place {
  /** What may help if it is refused. With `isSuspect` the user gets that in any case. */
  readonly advice?: string | undefined;
  readonly isSuspect?: boolean;
  /** Throws `BadLine`. */
  read(): CarriedRecord | Promise<CarriedRecord>;
  /** As release 0.3.0 did, which took `""` and a cell of spaces for an empty cell. Set only for a row with one of them. */
  readonly readAsFormerly?: (() => Promise<CarriedRecord>) | undefined;
}

/** What the user should know of the reading: about the whole file, and about its lines. */
export interface Findings {
  readonly notes: Set<string>;
  readonly remarks: Remarks;
}

/** Throws an Error if the rest of the file cannot be read. */
export function fileRecordsOf(
  input: InputText,
  app: App,
  options: ImportOptions,
  findings: Findings,
): AsyncIterable<FileRecord> {
  if (input.start.trim() === '') throw new Error('the file is empty');
  const isJson = options.rowsAt !== undefined || (!options.columns && JSON_START.test(input.start));
  const format = options.format ?? (isJson ? 'json' : 'csv');
  const limits = limitsOf(app, options);
  if (options.topic === undefined) {
    if (format !== 'json')
      throw new UsageError('this is no export. For CSV, pass --room and --topic');
    return exported(input, app, options, limits);
  }
  const topic = topicOrTable(app, options.topic)!;
  const needsKey = topic.keep === 'latest' && !isEventTable(topic);
  const context = { conventions: options, limits, remarks: findings.remarks };
  const values = new PlainValues(topic, needsKey, options, context);
  if (format === 'json') return ofJson(input, values, options, limits);
  const quiet = new PlainValues(topic, needsKey, options, { ...context, remarks: new Remarks() });
  return ofCsv(input, values, quiet, options, findings);
}

/** These protect the memory and the stack. `ImportCheck` then applies the app's exact limits. */
function limitsOf({ limits }: App, { topic, ignore }: ImportOptions): JsonLimits {
  const ofPlainValue = ignore === undefined ? limits.jsonDepth : IGNORED_DEPTH_MAX;
  return {
    depth: topic === undefined ? EXPORTED_DEPTH_MAX : ofPlainValue + WRAPPER_DEPTH,
    values: Math.max(VALUES_MAX, limits.recordBytes / 2),
    tooDeep: `JSON may be nested ${limits.jsonDepth} levels deep (limits.jsonDepth)`,
  };
}

function parsed(text: string, parse: (text: string) => unknown): unknown {
  try {
    return parse(text);
  } catch (cause) {
    if (cause instanceof BadLine) throw cause;
    throw new BadLine(`it is not JSON: ${messageOf(cause)}`, { cause });
  }
}

/** The first or the last line of an export. */
const frameIn = (text: string): Readonly<Record<string, unknown>> | undefined =>
  /^\s*\{\s*("format":\s*\d+,\s*)?"odradek":\s*"(rooms|end)"(,\s*"\w+":\s*\w+)*\s*\}\s*$/.test(text)
    ? (parsed(text, JSON.parse) as Record<string, unknown>)
    : undefined;

async function* exported(
  input: InputText,
  app: App,
  { room }: ImportOptions,
  limits: JsonLimits,
): AsyncGenerator<FileRecord, void, undefined> {
  let openedAt: number | undefined;
  let firstRoom: string | undefined;
  const checkClosed = (): void => {
    if (openedAt !== undefined)
      throw new Error(
        `the export that begins in line ${openedAt} was cut short: its last line is missing`,
      );
  };
  const recordIn = ({ text, problem, ownFields }: JsonItem['value']): CarriedRecord => {
    if (problem !== undefined) throw new BadLine(problem);
    const fields = parsed(text, JSON.parse);
    if (isObject(fields) && Object.keys(fields).length < ownFields)
      throw new BadLine(REPEATED_FIELD);
    const record = recordOfLine(app, text, isObject(fields) ? fields : {});
    if (room === undefined) return record;
    if (record.room === (firstRoom ??= record.room)) return { ...record, room };
    throw new BadLine(`--room takes one room, and this is ${record.room} after ${firstRoom}`);
  };
  for await (const { value, line, item } of jsonItemsOf(input, limits)) {
    const frame = frameIn(value.text);
    if (frame === undefined) yield { line, item, read: () => recordIn(value) };
    else if (frame['odradek'] === 'end') openedAt = undefined;
    else {
      checkClosed();
      if (frame['format'] !== FORMAT)
        throw new Error(`line ${line}: this export needs a newer version of odradek`);
      openedAt = line;
    }
  }
  checkClosed();
}

async function* ofJson(
  input: InputText,
  values: PlainValues,
  { rowsAt }: ImportOptions,
  limits: JsonLimits,
): AsyncGenerator<FileRecord, void, undefined> {
  const path = rowsAt?.split('/').filter((name) => name !== '');
  for await (const { value, line, item, name } of jsonItemsOf(input, limits, path)) {
    const { text, problem, fields } = value;
    const read = (): Promise<CarriedRecord> => {
      if (problem !== undefined) throw new BadLine(problem);
      const json = parsed(text, () => parseWhole(text, fields));
      if (frameIn(text) !== undefined || (isObject(json) && isOfTail(json)))
        throw new UsageError('this file names its own topics: leave out --topic');
      return values.recordOfJson(json, name, text.includes('"$'));
    };
    const mayHoldRows = problem === TOO_LARGE || OBJECT_OF_OBJECTS.test(text);
    const advice = mayHoldRows ? ROWS_AT_ADVICE : undefined;
    yield { line, item, read, advice, isSuspect: mayHoldRows && FIREBASE_KEY.test(text) };
  }
  values.checkOptionsUsed();
}

/** `quiet` is like `values`, but nobody hears its remarks. */
async function* ofCsv(
  input: InputText,
  values: PlainValues,
  quiet: PlainValues,
  options: ImportOptions,
  { notes, remarks }: Findings,
): AsyncGenerator<FileRecord, void, undefined> {
  const isKnown = (cell: string): boolean => values.knownFieldOf(cell) !== undefined;
  const table = await csvTableOf(input, isKnown, options);
  const { header, hasTitle, rows } = table;
  if (hasTitle)
    notes.add(
      `line ${header.line} is the header, and what is above it is left out (--header-line)`,
    );
  if (!values.hasSchema) notes.add(`${options.topic} has no schema, so all cells stay text`);
  let columns: readonly string[];
  try {
    columns = values.columnsOf(header.cells);
    quiet.columnsOf(header.cells);
  } catch (cause) {
    if (header.line > 0 && !header.cells.some(isKnown)) notes.add(NO_HEADER_ADVICE);
    const place = header.line === 0 ? '--columns' : `line ${header.line}, the header`;
    throw new Error(`${place}: ${messageOf(cause)}`, { cause });
  }
  const width = columns.findLastIndex((name) => name !== '') + 1;
  // A file with its columns in another order must give equal values.
  const named = [...columns.entries()].filter(([, name]) => name !== '');
  named.sort(([, a], [, b]) => (a < b ? -1 : 1));
  const fieldsIn = (cells: readonly string[]): Map<string, string> => {
    if (cells.length < width)
      throw new BadLine(
        `it ends before ${quoted(columns[width - 1]!)}, with ${cells.length} of ${width} cells`,
      );
    if (header.cells.every((name, at) => name === cells[at]))
      throw new BadLine('it repeats the header');
    const stray = cells.findIndex((cell, at) => !columns[at] && cell.trim() !== '');
    if (stray >= 0)
      throw new BadLine(`cell ${stray + 1}, ${quoted(cells[stray]!)}, has no column in the header`);
    return new Map(named.map(([at, name]) => [name, cells[at]!]));
  };
  const used = columns.map((name) => (values.isUsed(name) ? name : ''));
  const doubts = new SheetDoubts(table, used, values.hasSchema, remarks);
  const checkboxes = checkboxesIn(table, columns);
  const recordIn = async (row: CsvRow): Promise<CarriedRecord> => {
    doubts.checkText(row);
    const texts = table.quotesAll ? [] : (row.emptyTexts?.map((at) => columns[at]!) ?? []);
    const empty = { texts, checkboxes };
    const [record, value] = await values.recordOfCells(fieldsIn(row.cells), empty);
    doubts.checkValue(row, value);
    return record;
  };
  const formerRecordIn = async ({ cells }: CsvRow): Promise<CarriedRecord> => {
    const fields = fieldsIn(cells.map((cell) => (isSpaces(cell) ? '' : cell)));
    const [record] = await quiet.recordOfCells(fields, { texts: [], checkboxes });
    return record;
  };
  for await (const row of rows) {
    if (!isRecord(table, row)) {
      doubts.checkEmptyRow(row);
      continue;
    }
    const hasEmptyText = !table.quotesAll && (row.emptyTexts?.length ?? 0) > 0;
    const readAsFormerly =
      hasEmptyText || row.cells.some(isSpaces) ? () => formerRecordIn(row) : undefined;
    yield { line: row.line, read: () => recordIn(row), readAsFormerly };
  }
  doubts.checkColumns(options.empty === 'false');
}

const isSpaces = (cell: string): boolean => cell !== '' && cell.trim() === '';

/** A spreadsheet has empty rows. But COPY writes none, and `""` in a file with one column is empty text. */
function isRecord({ delimiter, header, quotesAll }: CsvTable, row: CsvRow): boolean {
  if (delimiter === undefined || !isEmptyRow(row)) return true;
  return header.cells.length === 1 && row.isAllQuoted === true && !quotesAll;
}

/** Airtable writes "checked" or nothing. In any other column of booleans, an empty cell is not known to be false. */
function checkboxesIn({ sample }: CsvTable, columns: readonly string[]): Map<string, Checkbox> {
  const checkboxes = new Map<string, Checkbox>();
  for (const [at, name] of columns.entries()) {
    const filled = sample.map(({ cells }) => cells[at] ?? '').filter((cell) => cell !== '');
    if (sample.length > 0 && filled.every((cell) => cell === TICK))
      checkboxes.set(name, filled.length > 0 ? 'ticked' : 'empty');
  }
  return checkboxes;
}
