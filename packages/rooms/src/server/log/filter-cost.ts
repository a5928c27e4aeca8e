/** The price of a filter beyond one row for each row that it tests. Words cost by the length of the text, and lists by their items. */
import { jsonOf } from '../../queries/index-key.ts';
import { isList, valuesAt } from '../../queries/paths.ts';
import { testsIn, type Predicate } from '../../queries/predicate.ts';
import type { RowsDescription } from '../../queries/row-keys.ts';
import { wordsTestIn } from '../../queries/search/words.ts';
import { SCAN_BYTES } from '../../store/engine/port.ts';
import type { StoredRow } from '../../store/state/row-format.ts';

/** To find the words in so many bytes of a row costs as much as to read one more. */
const SEARCHED_BYTES_PER_ROW = 1024;
/** So does it to test so many items of lists. */
const TESTED_ITEMS_PER_ROW = 100;
/** An item takes at least a digit and a comma. */
const ITEM_BYTES_MIN = 2;

export class FilterCost {
  /** A step reads rows of about so many bytes at most. */
  readonly stepBytes: number;
  readonly #table: RowsDescription;
  readonly #hasWords: boolean;
  /** The field of each test that goes through a list. */
  readonly #lists: readonly string[];

  constructor(table: RowsDescription, filter: Predicate) {
    this.#table = table;
    this.#hasWords = wordsTestIn(filter) !== undefined;
    this.#lists = testsIn(filter)
      .map(([, field]) => field)
      .filter(isList);
    this.stepBytes = SCAN_BYTES / Math.max(1, this.#lists.length);
  }

  /** In rows. */
  of(rows: readonly { readonly row: StoredRow }[]): number {
    let cost = 0;
    for (const { row } of rows) {
      if (this.#hasWords) cost += row.encoded.length / SEARCHED_BYTES_PER_ROW;
      cost += Math.floor(this.#testedItemsIn(row) / TESTED_ITEMS_PER_ROW);
    }
    return Math.floor(cost);
  }

  #testedItemsIn({ record }: StoredRow): number {
    const itemsMax = (this.#lists.length * record.value!.length) / ITEM_BYTES_MIN;
    if (itemsMax < TESTED_ITEMS_PER_ROW) return 0;
    const json = jsonOf(this.#table, record);
    const lengths = new Map<string, number>();
    for (const field of new Set(this.#lists)) lengths.set(field, valuesAt(json, field).length);
    return this.#lists.reduce((sum, field) => sum + lengths.get(field)!, 0);
  }
}
