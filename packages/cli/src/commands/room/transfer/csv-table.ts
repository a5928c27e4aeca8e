/** Finds the delimiter and the header of CSV, which may have a title above it. */
import { LINE_END, csvRowsOf, type CsvRow } from './csv-rows.ts';
import type { ImportOptions } from './import-options.ts';
import { piecesOf, type InputText } from './input-text.ts';

const DELIMITERS = [',', ';', '\t', '|'];
const SAMPLE_ROWS = 50;
/** Excel's way to name the delimiter, in the first line. */
const SEPARATOR_LINE = /^"?sep=(.)"?[\r\n]/i;

export interface CsvTable {
  readonly header: CsvRow;
  /** Whether lines with text stand above the header. */
  readonly hasTitle: boolean;
  readonly rows: AsyncIterable<CsvRow>;
}

interface Layout {
  readonly delimiter: string;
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
  { delimiter, headerLine }: Pick<ImportOptions, 'delimiter' | 'headerLine'>,
): Promise<CsvTable> {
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
  return { header: (await rows.next()).value!, hasTitle: layout.hasTitle, rows };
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
    for await (const row of csvRowsOf(lines, { delimiter, isSpaced: true }, firstLine))
      if (rows.push(row) === SAMPLE_ROWS) break;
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
  return { delimiter, header, hasTitle: at > 0, known: counts[at]!, width: filledIn(header) };
}
