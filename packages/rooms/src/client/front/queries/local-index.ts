import { placeIn } from '../../../queries/selected-rows.ts';
import type { IndexRange, Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { OrderedMap } from '../../store/ordered-map.ts';
import type { Entry, Table } from '../../store/table.ts';
import { isNewer, type AnyTopic } from '../messages.ts';

type Placed = readonly [indexKey: string, row: CopiedRecord];

/** One index over the rows that a tab has, with their pending changes. */
export class LocalIndex {
  /** By stored key: where the rows with pending changes are now, and where the server has them. */
  readonly pending = new Map<string, readonly [now?: string, confirmed?: string]>();
  readonly selection: Selection;
  /** The stored keys of the table's rows that have a later version than this page. */
  readonly newer = new Set<string>();
  readonly #table: AnyTopic;
  /** The index keys at which the last change of the table has changed rows. */
  touched: string[] = [];
  /** The number of those changes so far. */
  version = 0;
  readonly #rows = new OrderedMap<string, Placed>();
  /** By stored key. A schema may give another value when the row has to go. */
  readonly #places = new Map<string, string>();
  readonly #placeOf: (key: string, row: CopiedRecord | undefined) => string | undefined;
  #entries = new OrderedMap<string, Entry>();

  constructor(table: AnyTopic, selection: Selection) {
    this.selection = selection;
    this.#table = table;
    this.#placeOf = (key, row) => placeIn(table, selection, key, row);
  }

  update({ entries }: Table): void {
    if (entries === this.#entries) return;
    this.touched = [];
    this.version++;
    for (const [key, now] of entries.diff(this.#entries)) {
      const place = this.#placeOf(key, now?.record);
      this.#set(this.#places.get(key), undefined);
      if (place === undefined) this.#places.delete(key);
      else this.#places.set(key, place);
      this.#set(place, now?.record);
      const isOfTable = tableOfKey(key) === this.selection.table;
      if (isOfTable && now?.record && isNewer(this.#table, now.record)) this.newer.add(key);
      else this.newer.delete(key);
      if (now?.isPending) this.pending.set(key, [place, this.#placeOf(key, now.confirmed)]);
      else this.pending.delete(key);
    }
    this.#entries = entries;
  }

  placeOf(storedKey: string): string | undefined {
    return this.#places.get(storedKey);
  }

  scan(ranges: readonly IndexRange[], isReversed = false, count = Infinity): Placed[] {
    let rows: Placed[] = [];
    for (const [from, before] of isReversed ? [...ranges].reverse() : ranges) {
      // A scan leaves out its bounds, and the keys have a suffix for that.
      rows = rows.concat(this.#rows.scan({ after: from, before, isReversed }, count - rows.length));
    }
    return rows;
  }

  #set(place: string | undefined, row: CopiedRecord | undefined): void {
    if (place === undefined) return;
    this.#rows.set(`${place} `, row && [place, row]);
    this.touched.push(place);
  }
}
