import { isSameValue } from '@odradek/client/same-value';
import { wholeTable } from '../../../queries/selection.ts';
import { keyInTable, splitName, tableOfKey } from '../../../queries/tables.ts';
import { SUMMARY_KEY, nameOf } from '../../../queries/virtual-topic.ts';
import type { Loading, Room, RoomMessage, Rows, RowsSnapshot } from '../../api.ts';
import { isSameRecord } from '../../store/same-record.ts';
import { Table } from '../../store/table.ts';
import { NOT_READY } from '../loading.ts';
import type { AnyTopic } from '../messages.ts';
import { lazyRowsOf, rowsSnapshotOf } from '../row-map.ts';
import type { Known, Span } from './coverage.ts';
import { SelectionStore } from './selection-store.ts';

interface Shown<V> extends RowsSnapshot<V> {
  /** Whether the room may never have had these rows together, or the page cannot read one. The app then gets no `completeAtMs`. */
  readonly isTorn?: boolean;
}

/** `room.rows` for a table, and for a topic that has tables. */
class TableRows<V> extends SelectionStore<V, Shown<V>> implements Rows<V> {
  /** The rows of all tables from which `#rows` has come. */
  #source = new Table();
  #rows = new Table<V>();
  #loading = NOT_READY;
  /** How many rows of its table `#source` has without the pending writes. */
  #confirmedRows = 0;
  /** Whether it has had other rows than its own answer since that has last changed, and so has got this span. */
  #compared: { readonly span: Span; readonly differs: boolean } | undefined;
  /** `shown` has `LazyRows`, and the app gets the second. */
  #snapshots: readonly [shown: object, forApp: RowsSnapshot<V>] | undefined;

  readonly get = (key: string): RoomMessage<V> | undefined => {
    this.held.refreshReaders();
    return this.#rows.entries.get(key)?.message;
  };

  readonly deletedAt = (): number => -1;

  readonly getLoading = (): Loading => {
    const { rows: _, isTorn, ...loading } = this.shown;
    if (isTorn) loading.completeAtMs = undefined;
    return isSameValue(loading, this.#loading) ? this.#loading : (this.#loading = loading);
  };

  readonly onChange = (listener: (keys: readonly string[]) => void): (() => void) => {
    let told: Table<V> | undefined = this.#rows;
    const tell = (before = told): void =>
      before && listener((told = this.#rows).changedSince(before));
    // As in `RowsStore`.
    const end = this.subscribe(() =>
      this.held.writesInRow > 0 ? Promise.resolve().then(() => tell()) : tell(),
    );
    return () => {
      told = undefined;
      end();
    };
  };

  protected compose(own: Known | undefined): Omit<Shown<V>, keyof Loading> | undefined {
    const { table } = this.held;
    const changes = table.entries
      .diff(this.#source.entries)
      .filter(([key]) => tableOfKey(key) === this.selection.table);
    const messages = this.messagesOf(changes.map(([, entry]) => entry?.record));
    if (!messages) return undefined;
    const before = this.#rows;
    const rows = (this.#rows = before.snapshot());
    for (const [at, [key, entry]] of changes.entries())
      rows.set(keyInTable(key), { ...entry!, message: messages[at] });
    for (const [key, entry] of changes)
      this.#confirmedRows += +!!entry?.confirmed - +!!this.#source.entries.get(key)?.confirmed;
    this.#source = table;
    // Beside a live answer, another live one can still have a row that a view has just hidden.
    const differs =
      !!own && (this.isLive ? this.#confirmedRows > own.size! : this.#differsFrom(own, changes));
    const hasChanged = rows.changedSince(before).length > 0;
    return {
      rows: hasChanged ? (lazyRowsOf(rows) as RowsSnapshot<V>['rows']) : this.shown.rows,
      isTorn: differs || !!(own?.lacksRow || own?.hasNewer),
    };
  }

  /** Whether the tab has a row in another version than this answer has had at its own time. Other answers may have brought it. */
  #differsFrom({ span }: Known, changes: readonly (readonly [string, ...unknown[]])[]): boolean {
    const { held, selection } = this;
    const { rows, hasWithheld } = held.answers.all.get(nameOf(held.described.name, selection))!;
    const isOther = (key: string): boolean => {
      if (key === SUMMARY_KEY || tableOfKey(key) !== selection.table) return false;
      const row = held.table.entries.get(key)?.confirmed;
      return !isSameRecord(row, rows.get(key)) || (row?.offset ?? -1) > span[1];
    };
    const differs =
      this.#compared?.span === span
        ? this.#compared.differs || changes.some(([key]) => isOther(key))
        : [...held.table.ids(), ...rows.keys()].some(isOther);
    this.#compared = { span, differs };
    return differs || hasWithheld;
  }

  protected override snapshot(): RowsSnapshot<V> {
    const shown = super.snapshot();
    if (this.#snapshots?.[0] !== shown)
      this.#snapshots = [shown, rowsSnapshotOf(shown.rows, this.getLoading())];
    return this.#snapshots[1];
  }

  protected override deactivate(): void {
    super.deactivate();
    this.#snapshots = undefined;
    this.#compared = undefined;
    this.#confirmedRows = 0;
    this.#source = this.#rows = new Table();
  }
}

export const rowsIn = (room: Room, of: AnyTopic): Rows<unknown> =>
  new TableRows(room, of, wholeTable(splitName(of.name)[1]), { rows: new Map() });
