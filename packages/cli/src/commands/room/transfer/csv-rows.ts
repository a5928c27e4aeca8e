/** Splits CSV into rows, with the numbers of their lines. */
import { Parser } from 'csv-parse';

/** Twice the most that an app can allow for a record. */
const ROW_LENGTH_MAX = 16 * 1024 * 1024;
export const LINE_END = /\r\n|\n|\r/g;

export interface CsvRow {
  readonly line: number;
  readonly cells: readonly string[];
}

export interface Dialect {
  readonly delimiter: string;
  /** Whether a space follows each delimiter, as people type it. Otherwise spaces belong to their cells. */
  readonly isSpaced: boolean;
}

/** Leaves out rows whose cells are all empty. Throws an Error that names the line with an open quotation mark. */
export async function* csvRowsOf(
  pieces: AsyncIterable<string> | Iterable<string>,
  { delimiter, isSpaced }: Dialect,
  firstLine = 1,
): AsyncGenerator<CsvRow, void, undefined> {
  const rows: CsvRow[] = [];
  // The parser's own count takes a CRLF within a cell for two lines.
  let line = firstLine;
  const parser = new Parser({
    delimiter,
    record_delimiter: ['\r\n', '\n', '\r'],
    ltrim: isSpaced,
    relax_column_count: true,
    relax_quotes: true,
    max_record_size: ROW_LENGTH_MAX,
    on_record(cells: string[]) {
      if (cells.some((cell) => cell.trim() !== '')) rows.push({ line, cells });
      line += cells.reduce((sum, cell) => sum + (cell.match(LINE_END)?.length ?? 0), 1);
      return null;
    },
  });
  // The callbacks get the error.
  parser.on('error', () => {});
  async function* after(
    step: (done: (error?: Error | null) => void) => void,
  ): AsyncGenerator<CsvRow> {
    const cause = await new Promise<Error | null | undefined>(step);
    yield* rows.splice(0);
    if (!cause) return;
    const isOpen = /QUOTE_NOT_CLOSED|MAX_RECORD_SIZE/.test(
      String((cause as { code?: string }).code),
    );
    const problem = isOpen
      ? 'a quotation mark is not closed, or the file was cut short'
      : cause.message;
    throw new Error(`line ${line}: ${problem}`, { cause });
  }
  try {
    for await (const piece of pieces) yield* after((done) => parser.write(piece, done));
    yield* after((done) => parser.end(done));
  } finally {
    parser.destroy();
  }
}
