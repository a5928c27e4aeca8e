/**
 * The price of testing a row, beyond that of reading it. Words cost by the length of the text, and each condition by the
 * items or the text of its field.
 */
import { isList } from '../../queries/paths.ts';
import { testsIn } from '../../queries/predicate.ts';
import type { RowsDescription } from '../../queries/row-keys.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import { SCAN_BYTES } from '../../store/engine/port.ts';
import type { Scanned } from '../../store/state/indexes.ts';
import type { StoredRow } from '../../store/state/row-format.ts';
import type { LogRecord } from './log-record.ts';
import { CHARACTERS_PER_ITEM, ParsedRow } from './parsed-row.ts';

/** To find the words in so many bytes of a row costs as much as to read one more. */
const SEARCHED_BYTES_PER_ROW = 1024;
/** So does it to test so many values. */
const TESTED_ITEMS_PER_ROW = 100;
/** An item takes at least a digit and a comma. */
const ITEM_BYTES_MIN = 2;

export class FilterCost {
  /** A step reads rows of about so many bytes at most. */
  readonly stepBytes: number;
  readonly #table: RowsDescription;
  readonly #hasWords: boolean;
  /** Each field as often as a test of a row goes through it. */
  readonly #fields: readonly string[];
  readonly #itemsPerByteMax: number;

  constructor(table: RowsDescription, selection: Scanned) {
    const { filter } = selection;
    this.#table = table;
    this.#hasWords = wordsTestIn(filter) !== undefined;
    this.#fields = [...(filter ? testsIn(filter) : []).map((it) => it[1]), ...listsOf(selection)];
    const lists = this.#fields.filter(isList).length;
    const others = this.#fields.length - lists;
    this.#itemsPerByteMax = lists / ITEM_BYTES_MIN + others / CHARACTERS_PER_ITEM;
    this.stepBytes = SCAN_BYTES / Math.max(1, this.#itemsPerByteMax * ITEM_BYTES_MIN);
  }

  /** Undefined if the selection tests nothing of a row. */
  static of(table: RowsDescription, selection: Scanned): FilterCost | undefined {
    const hasTests = selection.filter !== undefined || listsOf(selection).length > 0;
    return hasTests ? new FilterCost(table, selection) : undefined;
  }

  /** In rows. */
  ofStep(rows: readonly { readonly row: StoredRow }[]): number {
    let cost = 0;
    for (const { row } of rows) {
      const { record, encoded } = row;
      const mayCost = this.#itemsMaxIn(record.value!) >= TESTED_ITEMS_PER_ROW;
      const items = mayCost ? this.#itemsIn(new ParsedRow(this.#table, record)) : 0;
      cost += this.#ofWords(encoded) + Math.floor(items / TESTED_ITEMS_PER_ROW);
    }
    return Math.floor(cost);
  }

  /** In rows, with fractions, for one version of a row that is changing. */
  ofChange(row: LogRecord | undefined): number {
    if (!row?.value) return 0;
    const items = this.#itemsIn(ParsedRow.ofChange(this.#table, row));
    return this.#ofWords(row.value) + items / TESTED_ITEMS_PER_ROW;
  }

  #ofWords({ length }: Uint8Array): number {
    return this.#hasWords ? length / SEARCHED_BYTES_PER_ROW : 0;
  }

  #itemsMaxIn({ length }: Uint8Array): number {
    return this.#fields.length + this.#itemsPerByteMax * length;
  }

  #itemsIn(row: ParsedRow): number {
    return this.#fields.reduce((sum, field) => sum + Math.max(1, row.itemsAt(field)), 0);
  }
}

/** Those that it takes to place a row, and to add it to totals. */
const listsOf = ({ fields, grouping }: Scanned): string[] =>
  [...fields, grouping?.by ?? '', ...(grouping?.sums ?? [])].filter(isList);
