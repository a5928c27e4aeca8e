/** Finds the delimiter and the header of CSV, which may have a title above it. */
import { LINE_END, csvRowsOf, isEmptyRow, type CsvRow } from './csv-rows.ts';
import type { ImportOptions } from './import-options.ts';
import { piecesOf, type InputText } from './input-text.ts';
import { copyRowsOf } from './postgres-text.ts';

const DELIMITERS = [',', ';', '\t', '|'];
const SAMPLE_ROWS = 50;
/** Excel's way to name the delimiter, in the first line. */
const SEPARATOR_LINE = /^"?sep=(.)"?[\r\n]/i;
/** The line below the header of a table that psql has printed for people. */
const PSQL_RULE = /^.*\|.*\r?\n-+(\+-+)+\r?\n/;

export interface CsvTable {
  /** Undefined for the text format of COPY. */
  readonly delimiter: string | undefined;
  /** Whether the file seems to put every cell in quotation marks. Then `""` says no more than an empty cell. */
  readonly quotesAll: boolean;
  /** The first rows below the header, without empty ones. */
  readonly sample: readonly CsvRow[];
  /** With --columns it has the line 0. */
  readonly header: CsvRow;
  /** Whether lines with text stand above the header. */
  readonly hasTitle: boolean;
  readonly rows: AsyncIterable<CsvRow>;
}

interface Layout {
  readonly delimiter: string;
  readonly sample: readonly CsvRow[];
  readonly header: CsvRow;
  readonly hasTitle: boolean;
  /** How many cells of the header are known fields, and how many are filled. */
  readonly known: number;
  readonly width: number;
}

/** `isKnown` says whether a cell names a field that the import expects. */
export async function csvTableOf(
  input: InputText,
  isKnown: (cell: string) => boolean,
  options: Pick<ImportOptions, 'delimiter' | 'headerLine' | 'columns' | 'format'>,
): Promise<CsvTable> {
  const { delimiter, headerLine, columns, format } = options;
  const named = columns === undefined ? undefined : { line: 0, cells: columns.split(',') };
  if (format === 'postgres') {
    const rows = copyRowsOf(piecesOf(input), named?.cells.length);
    const header = named ?? (await rows.next()).value ?? { line: 1, cells: [] };
    return { delimiter: undefined, quotesAll: false, sample: [], header, hasTitle: false, rows };
  }
  if (PSQL_RULE.test(input.start))
    throw new Error(
      'line 2: this is how psql prints a table for people, with padded values and no nulls: export it with \\copy TABLE to FILE csv header',
    );
  if (named !== undefined) return tableBelow(named, input, delimiter);
  const declared = SEPARATOR_LINE.exec(input.start)?.[1];
  const given = (delimiter === 'tab' ? '\t' : delimiter) ?? declared;
  const firstLine = headerLine ?? (declared === undefined ? 1 : 2);
  const layouts: Layout[] = [];
  for (const each of given === undefined ? DELIMITERS : [given]) {
    const rows = await sampleOf(fromLine(input.start, firstLine), each, firstLine);
    if (rows.length > 0) layouts.push(layoutOf(rows, each, isKnown, headerLine !== undefined));
  }
  const [layout] = layouts.sort((a, b) => b.known - a.known || b.width - a.width);
  if (layout === undefined) throw new Error(`there is no header from line ${firstLine} on`);
  const { line } = layout.header;
  const start = fromLine(input.start, line);
  const names = start.split(LINE_END, 1)[0]!.split(layout.delimiter).slice(1).filter(Boolean);
  const isSpaced = names.length > 0 && names.every((name) => name.startsWith(' '));
  const rows = csvRowsOf(piecesOf({ ...input, start }), { ...layout, isSpaced }, line);
  const header = (await rows.next()).value!;
  const quotesAll = [header, ...layout.sample].every((row) => row.isAllQuoted);
  return { ...layout, quotesAll, header, rows };
}

/** For a file without a header. Its delimiter is the one that gives the first row a cell for each column. */
async function tableBelow(
  header: CsvRow,
  input: InputText,
  given: string | undefined,
): Promise<CsvTable> {
  for (const delimiter of given === undefined ? DELIMITERS : [given === 'tab' ? '\t' : given]) {
    const sample = await sampleOf(input.start, delimiter, 1);
    if (given === undefined && sample[0]?.cells.length !== header.cells.length) continue;
    const rows = csvRowsOf(piecesOf(input), { delimiter, isSpaced: false });
    const quotesAll = sample.every((row) => row.isAllQuoted);
    return { delimiter, quotesAll, sample, header, hasTitle: false, rows };
  }
  throw new Error(`line 1 does not have the ${header.cells.length} cells that --columns names`);
}

function fromLine(text: string, line: number): string {
  if (line === 1) return text;
  const end = [...text.matchAll(LINE_END)][line - 2];
  return end === undefined ? '' : text.slice(end.index + end[0].length);
}

async function sampleOf(text: string, delimiter: string, firstLine: number): Promise<CsvRow[]> {
  const rows: CsvRow[] = [];
  try {
    const lines = text.split(/(?<=\n)/);
    for await (const row of csvRowsOf(
      lines,
      { delimiter, isSpaced: delimiter !== '\t' },
      firstLine,
    ))
      if (!isEmptyRow(row) && rows.push(row) === SAMPLE_ROWS) break;
  } catch {
    // The sample may end within a cell. A real fault is reported when the whole file is read.
  }
  return rows;
}

const filledIn = ({ cells }: CsvRow): number => cells.filter((cell) => cell.trim() !== '').length;

/** The header is the row with the most known fields. Without any, it is the first that is as full as most are. */
function layoutOf(
  rows: readonly CsvRow[],
  delimiter: string,
  isKnown: (cell: string) => boolean,
  isFirst: boolean,
): Layout {
  const counts = rows.map(({ cells }) => new Set(cells.filter(isKnown)).size);
  const most = Math.max(...counts);
  const width = rows.map(filledIn).sort((a, b) => a - b)[rows.length >> 1]!;
  const full = rows.findIndex((row) => filledIn(row) >= width);
  const at = isFirst ? 0 : most > 0 ? counts.indexOf(most) : full;
  const header = rows[at]!;
  const sample = rows.slice(at + 1);
  return {
    delimiter,
    sample,
    header,
    hasTitle: at > 0,
    known: counts[at]!,
    width: filledIn(header),
  };
}
