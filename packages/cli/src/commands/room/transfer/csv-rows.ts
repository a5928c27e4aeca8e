/** Splits CSV into rows, with the numbers of their lines. */
import { Parser } from 'csv-parse';

/** Twice the most that an app can allow for a record. */
const ROW_LENGTH_MAX = 16 * 1024 * 1024;
export const LINE_END = /\r\n|\n|\r/g;

export interface CsvRow {
  readonly line: number;
  readonly cells: readonly string[];
  /** The positions of the cells that are written as `""`. Databases write empty text like this, and null as nothing. */
  readonly emptyTexts?: readonly number[];
  /** Whether all cells are in quotation marks. */
  readonly isAllQuoted?: boolean;
}

export interface Dialect {
  readonly delimiter: string;
  /** Whether a space follows each delimiter, as people type it. Otherwise spaces belong to their cells. */
  readonly isSpaced: boolean;
}

export const isEmptyRow = ({ cells }: CsvRow): boolean => cells.every((cell) => cell.trim() === '');

/** Throws an Error that names the line with an open quotation mark. */
export async function* csvRowsOf(
  pieces: AsyncIterable<string> | Iterable<string>,
  { delimiter, isSpaced }: Dialect,
  firstLine = 1,
): AsyncGenerator<CsvRow, void, undefined> {
  const rows: CsvRow[] = [];
  // The parser's own count takes a CRLF within a cell for two lines.
  let line = firstLine;
  let waitingLength = 0;
  const parser = new Parser({
    delimiter,
    record_delimiter: ['\r\n', '\n', '\r'],
    ltrim: isSpaced,
    relax_column_count: true,
    relax_quotes: true,
    max_record_size: ROW_LENGTH_MAX,
    raw: true,
    on_record(parsed: unknown) {
      const { record: cells, raw } = parsed as { record: string[]; raw: string };
      const hasQuotes = raw.includes('"');
      const row = hasQuotes ? { line, cells, ...quotingOf(raw, cells, isSpaced) } : { line, cells };
      rows.push(row);
      line++;
      if (hasQuotes) for (const cell of cells) line += cell.match(LINE_END)?.length ?? 0;
      waitingLength = 0;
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
    for await (const piece of pieces) {
      // The parser's own limit does not count delimiters.
      if (waitingLength > ROW_LENGTH_MAX) throw new Error(`line ${line}: the row is too long`);
      waitingLength += piece.length;
      yield* after((done) => parser.write(piece, done));
    }
    yield* after((done) => parser.end(done));
  } finally {
    parser.destroy();
  }
}

/**
 * Compares the cells with the text of their row. The parser is lenient, so that `5" pipe` and `"best" pump` stay as they are.
 * But it would also take the first mark of a later cell for the end of one that was never closed. This throws an Error then.
 */
function quotingOf(
  raw: string,
  cells: readonly string[],
  isSpaced: boolean,
): Pick<CsvRow, 'emptyTexts' | 'isAllQuoted'> {
  const emptyTexts: number[] = [];
  let isAllQuoted = true;
  let at = 0;
  for (const [index, cell] of cells.entries()) {
    if (isSpaced) at = behindSpaces(raw, at);
    const inQuotes = raw[at] === '"' ? `"${cell.replaceAll('"', '""')}"` : undefined;
    const isQuoted = inQuotes !== undefined && raw.startsWith(inQuotes, at);
    if (inQuotes !== undefined && !isQuoted && (/[\r\n]/.test(cell) || !raw.startsWith(cell, at)))
      throw new Error(
        `a quotation mark is not closed in cell ${index + 1}, or one within that cell is not doubled`,
      );
    if (isQuoted && cell === '') emptyTexts.push(index);
    isAllQuoted &&= isQuoted;
    // The parser gives each delimiter one character in `raw`.
    at += (isQuoted ? inQuotes : cell).length + 1;
  }
  return { emptyTexts, isAllQuoted };
}

function behindSpaces(raw: string, from: number): number {
  let at = from;
  while (/[\s\ufffd]/.test(raw[at] ?? '')) at++;
  return at;
}
