/** Points out what was probably damaged before the import, or is no data: cut digits, a row of sums, rows within a cell. */
import { quoted } from './bad-line.ts';
import { LINE_END, type CsvRow } from './csv-rows.ts';
import type { CsvTable } from './csv-table.ts';
import { TICK } from './readings.ts';
import type { Remarks } from './remarks.ts';

const SUM_WORDS = '(grand |sub-?)?total[es]?|sum|summe|gesamt(summe|ergebnis)?|totaal|suma|celkem';
const SUM_LABEL = new RegExp(`^\\s*(${SUM_WORDS}|合计|合計|итого)\\s*(\\(.*\\))?:?\\s*$`, 'i');
/** "North Total" and "Total 2026" could be titles, so they count only in a row that has nothing else but numbers. */
const LONGER_SUM_LABEL = /^total\s|\stotal:?$/i;
/** A spreadsheet shows a number with 12 or more digits like this, and saves what it shows. */
const SCIENTIFIC = /^-?\d(?:[.,](\d+))?E\+(\d\d)$/i;
/** A spreadsheet keeps 15 digits of a number. */
const ZEROED = /^-?[1-9]\d{14}0+$/;
const NAME_OF_CODE = /zip|post(al|_?code)|plz/i;
const NAME_OF_ID = /(id|key|number|nr|no)$/i;
const CODE_LENGTH_MAX = 20;

/** A column of text that has had only digits so far. */
interface Digits {
  /** By their length: how many cells there are, the first of them, and whether one begins with a zero. */
  readonly lengths: Map<number, { count: number; line: number; cell: string; hasZero: boolean }>;
}

interface Column {
  readonly at: number;
  readonly name: string;
  digits: Digits | undefined;
  /** The first lines in which an empty cell has become empty text, and false. */
  emptyAsText?: number;
  emptyAsFalse?: number;
  ticks: 'none' | 'only' | 'among other words';
}

export class SheetDoubts {
  readonly #table: CsvTable;
  readonly #remarks: Remarks;
  readonly #columns: readonly Column[];
  readonly #hasSchema: boolean;
  /** Whether the file has shown that it writes empty text and null differently. */
  #marksEmptyText: boolean;

  /** `names` are the fields of the columns, or '' for those that are not imported. */
  constructor(table: CsvTable, names: readonly string[], hasSchema: boolean, remarks: Remarks) {
    this.#table = table;
    this.#remarks = remarks;
    this.#hasSchema = hasSchema;
    this.#marksEmptyText = table.delimiter === undefined;
    this.#columns = names.flatMap((name, at) =>
      name === '' ? [] : { at, name, digits: { lengths: new Map() }, ticks: 'none' },
    );
  }

  /** Call it for each row, also for one that is refused. */
  checkText({ cells }: CsvRow): void {
    const label = sumLabelIn(cells);
    if (label !== undefined)
      this.#remarks.add(
        'sum',
        '',
        `${quoted(label)} looks like a row of sums, which would become a record: delete it if it is one`,
      );
    for (const { at, name } of this.#columns) {
      const cell = cells[at] ?? '';
      if (cell.length > 4 && isCut(cell))
        this.#remarks.add(
          'cut',
          name,
          `a spreadsheet may have cut the last digits of ${quoted(cell)}: if so, export the column as text`,
        );
      if (this.#table.delimiter !== undefined) this.#checkSyntax(name, cell, this.#table.delimiter);
    }
  }

  /** `value` is what the row has become. It may lack the key. */
  checkValue({ cells, emptyTexts, line }: CsvRow, value: Readonly<Record<string, unknown>>): void {
    for (const column of this.#columns) {
      const cell = cells[column.at]!;
      const typed = value[column.name];
      if (cell !== '') {
        const isTick = cell === TICK && column.ticks !== 'among other words';
        column.ticks = isTick ? 'only' : 'among other words';
        if (column.digits !== undefined) countDigits(column, cell, typed, line);
      } else if (typed === false) column.emptyAsFalse ??= line;
      else if (emptyTexts?.includes(column.at)) this.#checkEmptyText(column.name, typed);
      else if (typed === '') column.emptyAsText ??= line;
    }
  }

  /** Call it for a row that is left out because its cells are empty. A database may have meant it as a record. */
  checkEmptyRow({ line, emptyTexts = [] }: CsvRow): void {
    const { header, quotesAll } = this.#table;
    if (header.cells.length === 1 || (emptyTexts.length > 0 && !quotesAll))
      this.#remarks.add('skipped', '', 'the empty row is left out', line);
  }

  /** Call it after the last row. `isEmptyFalse` says that the user has asked for false in empty cells. */
  checkColumns(isEmptyFalse: boolean): void {
    for (const { name, digits, emptyAsText, emptyAsFalse, ticks } of this.#columns) {
      if (emptyAsText !== undefined && this.#marksEmptyText) {
        const text = 'null becomes empty text, here and in later lines';
        this.#remarks.add('null', name, text, emptyAsText);
      }
      if (emptyAsFalse !== undefined && ticks !== 'only' && !isEmptyFalse) {
        const text = 'an empty cell is read as false, here and in later lines';
        this.#remarks.add('false', name, text, emptyAsFalse);
      }
      if (digits !== undefined) this.#checkZeros(name, digits);
    }
  }

  #checkEmptyText(name: string, typed: unknown): void {
    const { quotesAll } = this.#table;
    this.#marksEmptyText ||= !quotesAll;
    if (quotesAll && typed === null)
      this.#remarks.add('empty', name, '"" is read as null. For empty text, pass --empty text');
    else if (!quotesAll && typed !== '')
      this.#remarks.add(
        'empty',
        name,
        `empty text ${typed === null ? 'becomes null' : 'is left out'}`,
      );
  }

  #checkSyntax(name: string, cell: string, delimiter: string): void {
    if (cell === '\\N' || (delimiter === '\t' && /\\[\\nrt]/.test(cell)))
      this.#remarks.add(
        'backslash',
        name,
        `the backslash in ${quoted(cell)} is taken as it is. For the text format of COPY, pass --format postgres`,
      );
    if (!cell.includes(delimiter)) return;
    // Two stray quotation marks in one column make valid CSV. The cell then has the delimiters of whole rows.
    const breaks = cell.match(LINE_END)?.length ?? 0;
    const perRow = this.#table.header.cells.length - 1;
    if (breaks > 0 && cell.split(delimiter).length - 1 === breaks * perRow)
      this.#remarks.add(
        'rows',
        name,
        `the cell goes on for ${breaks + 1} lines that look like rows: is a quotation mark not closed?`,
      );
  }

  /** Codes such as postal codes have one length, so a shorter one has probably begun with zeros. */
  #checkZeros(name: string, { lengths }: Digits): void {
    if (lengths.size < 2) return;
    const length = Math.max(...lengths.keys());
    const longest = lengths.get(length)!;
    const count = [...lengths.values()].reduce((sum, it) => sum + it.count, 0);
    const isUsualLength =
      length >= 5 && Math.min(...lengths.keys()) >= length - 2 && longest.count * 3 >= count * 2;
    const isCode =
      longest.hasZero ||
      NAME_OF_CODE.test(name) ||
      (isUsualLength && this.#hasSchema && !NAME_OF_ID.test(name));
    if (!isCode) return;
    for (const { cell, line } of lengths.values())
      if (cell.length < length)
        this.#remarks.add(
          'zeros',
          name,
          `${quoted(cell)} may have lost leading zeros in a spreadsheet, because other cells have ${length} digits`,
          line,
        );
  }
}

function sumLabelIn(cells: readonly string[]): string | undefined {
  const at = cells.findIndex((cell) => cell !== '' && !isNumeric(cell));
  const label = cells[at];
  if (label === undefined || label.length > 60) return undefined;
  if (SUM_LABEL.test(label)) return label;
  const isAlone = (): boolean => cells.slice(at + 1).every(isNumeric);
  return LONGER_SUM_LABEL.test(label) && isAlone() ? label : undefined;
}

const isNumeric = (cell: string): boolean => /^[-+\d\s.,%$€£]*$/.test(cell);

function isCut(cell: string): boolean {
  if (cell.charCodeAt(0) > 0x39) return false;
  const [whole, fraction = '', exponent] = SCIENTIFIC.exec(cell) ?? [];
  if (whole === undefined) return ZEROED.test(cell);
  return Number(exponent) >= 11 && fraction.length < Number(exponent);
}

function countDigits(column: Column, cell: string, typed: unknown, line: number): void {
  const isText = typed === undefined || typeof typed === 'string';
  if (!isText || cell.length > CODE_LENGTH_MAX || !/^\d+$/.test(cell)) {
    column.digits = undefined;
    return;
  }
  const { lengths } = column.digits!;
  const entry = lengths.get(cell.length) ?? { count: 0, line, cell, hasZero: false };
  entry.count++;
  entry.hasZero ||= cell.startsWith('0');
  lengths.set(cell.length, entry);
}
