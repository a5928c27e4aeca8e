/** Reads the file of an import as records: an export, plain JSON or CSV. */
import { parseExactly } from '@odradek/client/filter';
import { messageOf } from '@odradek/ports/errors';
import { isEventTable, topicOrTable, type App } from '@odradek/rooms/app';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { UsageError } from '../../../host/world.ts';
import { isObject } from '../../../records/envelope.ts';
import { BadLine, quoted } from './bad-line.ts';
import { csvTableOf } from './csv-table.ts';
import type { ImportOptions } from './import-options.ts';
import type { InputText } from './input-text.ts';
import { jsonItemsOf } from './json-items.ts';
import { PlainValues } from './plain-values.ts';
import { FORMAT, isOfTail, recordOfLine } from './record-line.ts';

/** A title such as "[Draft] Tasks" is none. JSON behind a comment is, so that the message is about that line. */
const JSON_START = /^\s*((\/\/|#|```).*\s+)?(\{|\[\s*([-{["\]\d]|$))/;

export interface Place {
  readonly line: number;
  /** Among the JSON values of one line, from 1 on. */
  readonly item?: number;
}

export interface FileRecord extends Place {
  /** Throws `BadLine`. */
  read(): CarriedRecord | Promise<CarriedRecord>;
}

/** Throws an Error if the rest of the file cannot be read. `notes` gets what the user should know of the reading. */
export function fileRecordsOf(
  input: InputText,
  app: App,
  options: ImportOptions,
  notes: Set<string>,
): AsyncIterable<FileRecord> {
  if (input.start.trim() === '') throw new Error('the file is empty');
  const format = options.format ?? (JSON_START.test(input.start) ? 'json' : 'csv');
  if (options.topic === undefined) {
    if (format === 'csv')
      throw new UsageError('this is no export. For CSV, pass --room and --topic');
    return exported(input, app, options);
  }
  const topic = topicOrTable(app, options.topic)!;
  const values = new PlainValues(topic, topic.keep === 'latest' && !isEventTable(topic), options);
  return format === 'json' ? ofJson(input, values) : ofCsv(input, values, options, notes);
}

function parsed(text: string, parse: (text: string) => unknown): unknown {
  try {
    return parse(text);
  } catch (cause) {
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
): AsyncGenerator<FileRecord, void, undefined> {
  let openedAt: number | undefined;
  let firstRoom: string | undefined;
  const checkClosed = (): void => {
    if (openedAt !== undefined)
      throw new Error(
        `the export that begins in line ${openedAt} was cut short: its last line is missing`,
      );
  };
  const recordIn = (text: string): CarriedRecord => {
    const fields = parsed(text, JSON.parse);
    const record = recordOfLine(app, text, isObject(fields) ? fields : {});
    if (room === undefined) return record;
    if (record.room === (firstRoom ??= record.room)) return { ...record, room };
    throw new BadLine(`--room takes one room, and this is ${record.room} after ${firstRoom}`);
  };
  for await (const { text, line, item } of jsonItemsOf(input)) {
    const frame = frameIn(text);
    if (frame === undefined) yield { line, item, read: () => recordIn(text) };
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
): AsyncGenerator<FileRecord, void, undefined> {
  for await (const { text, line, item } of jsonItemsOf(input)) {
    const read = (): Promise<CarriedRecord> => {
      const json = parsed(text, parseExactly);
      if (frameIn(text) !== undefined || (isObject(json) && isOfTail(json)))
        throw new UsageError('this file names its own topics: leave out --topic');
      return values.recordOfJson(json);
    };
    yield { line, item, read };
  }
  values.checkOptionsUsed();
}

async function* ofCsv(
  input: InputText,
  values: PlainValues,
  options: ImportOptions,
  notes: Set<string>,
): AsyncGenerator<FileRecord, void, undefined> {
  const isKnown = (cell: string): boolean => values.knownFieldOf(cell) !== undefined;
  const { header, hasTitle, rows } = await csvTableOf(input, isKnown, options);
  if (hasTitle)
    notes.add(
      `line ${header.line} is the header, and what is above it is left out (--header-line)`,
    );
  if (!values.hasSchema) notes.add(`${options.topic} has no schema, so all cells stay text`);
  let columns: readonly string[];
  try {
    columns = values.columnsOf(header.cells);
  } catch (cause) {
    throw new Error(`line ${header.line}, the header: ${messageOf(cause)}`, { cause });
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
  for await (const { line, cells } of rows)
    yield { line, read: () => values.recordOfCells(fieldsIn(cells)) };
}
