import { isWithin, selectionOf } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import type { Loading } from '../../api.ts';
import type { CountSnapshot } from './api.ts';
import { covers, type Known } from './coverage.ts';
import { SelectionStore } from './selection-store.ts';

export class CountStore extends SelectionStore<never, CountSnapshot> {
  protected compose(own: Known | undefined): Omit<CountSnapshot, keyof Loading> {
    const { held, table, selection } = this;
    const { ranges } = selection;
    const index = held.indexOf(table, selection);
    if (!own) return { count: index.scan(ranges).length, isComplete: this.isCovered() };
    let [count, isCertain] = [own.count ?? 0, !own.isLate];
    for (const [key, [now, confirmed]] of index.pending) {
      count += +isWithin(ranges, now) - +isWithin(ranges, confirmed);
      // The server may have counted a row that this page takes for new.
      isCertain &&=
        tableOfKey(key) !== selection.table ||
        held.has(key) ||
        covers(held.known.values(), selectionOf(table, { key: keyInTable(key) }));
    }
    return { count: Math.max(count, 0), isComplete: isCertain || this.isCovered() };
  }
}
