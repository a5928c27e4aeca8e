/** Reads the text forms of Postgres: the default format of COPY, and arrays such as `{a,"b c",NULL}`. */
import type { CsvRow } from './csv-rows.ts';

const ROW_LENGTH_MAX = 16 * 1024 * 1024;
const NULL = '\\N';
const END_OF_DATA = '\\.';
const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * Null becomes an empty cell, and empty text is marked as such. Without `columnCount`, the first row has the number of columns.
 * Throws an Error that names the line.
 */
export async function* copyRowsOf(
  pieces: AsyncIterable<string>,
  columnCount: number | undefined,
): AsyncGenerator<CsvRow, void, undefined> {
  let line = 0;
  let rest = '';
  let width = columnCount;
  for await (const piece of pieces) {
    const lines = piece.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const text of lines) {
      const rows = rowsIn(text, ++line, width);
      width ??= rows[0]?.cells.length;
      yield* rows;
    }
    if (rest.length > ROW_LENGTH_MAX) throw new Error(`line ${line + 1}: the row is too long`);
  }
  if (rest !== '') yield* rowsIn(rest, line + 1, width);
}

function rowsIn(text: string, line: number, width: number | undefined): CsvRow[] {
  const written = text.replace(/\r$/, '').split('\t');
  // In a table with one column, an empty line is empty text.
  const isBlank = written[0] === '' && width !== 1;
  if (written.length === 1 && (isBlank || written[0] === END_OF_DATA)) return [];
  const unescape = (escape: string, letter: string): string => {
    if (Object.hasOwn(ESCAPES, letter)) return ESCAPES[letter]!;
    throw new Error(`line ${line}: COPY does not write ${escape}. Is this its text format?`);
  };
  const cells = written.map((cell) => (cell === NULL ? '' : cell.replace(/\\(.?)/g, unescape)));
  const emptyTexts = written.flatMap((cell, at) => (cell === '' ? at : []));
  return [{ line, cells, emptyTexts }];
}

const ITEM = /(?:"([^"\\]*(?:\\.[^"\\]*)*)"|([^\s"\\{},]+))(?:,(?!$)|$)/sy;

/** The items of an array with one dimension. Undefined for any other text. */
export function postgresArrayIn(text: string): (string | null)[] | undefined {
  if (!text.startsWith('{') || !text.endsWith('}')) return undefined;
  const inner = text.slice(1, -1);
  const items: (string | null)[] = [];
  for (ITEM.lastIndex = 0; ITEM.lastIndex < inner.length;) {
    const [whole, inQuotes, bare] = ITEM.exec(inner) ?? [];
    if (whole === undefined) return undefined;
    items.push(inQuotes?.replace(/\\(.)/gs, '$1') ?? (bare === 'NULL' ? null : bare!));
  }
  return items;
}
