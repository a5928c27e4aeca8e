import { isWithin, needsValues, selectionOf } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import type { Loading } from '../../api.ts';
import type { CountSnapshot } from './api.ts';
import { commonSpan, covers, isEmptySpan, type Known } from './coverage.ts';
import { SelectionStore } from './selection-store.ts';

export abstract class CountingStore<Snapshot extends Loading> extends SelectionStore<
  never,
  Snapshot
> {
  protected counted(own: Known | undefined): Omit<CountSnapshot, keyof Loading> {
    const { held, table, selection } = this;
    const { ranges } = selection;
    const index = held.indexOf(table, selection);
    if (!own) {
      const rows = index.scan(ranges);
      return { count: rows.length, isComplete: this.isCovered(held.sinceOf(rows)) };
    }
    let [count, isCertain] = [own.count ?? 0, !own.isLate && !own.lacksRow];
    // A pending write corrects the number only if the tab has its row as the server has counted it.
    let { span } = own;
    const isOfThatTime = (it: Known): boolean => !isEmptySpan(commonSpan(span, it.span));
    for (const [key, [now, confirmed]] of index.pending) {
      count += +isWithin(ranges, now) - +isWithin(ranges, confirmed);
      if (!isCertain || tableOfKey(key) !== selection.table) continue;
      if (held.store.newer.has(key) && needsValues(selection)) {
        isCertain = false;
        continue;
      }
      const row = held.store.confirmed(key);
      if (row) span = commonSpan(span, held.answers.spanOf(row));
      isCertain = row
        ? !isEmptySpan(span)
        : covers(
            [...held.known.values()].filter(isOfThatTime),
            selectionOf(table, { key: keyInTable(key) }),
          );
    }
    return { count: Math.max(count, 0), isComplete: isCertain };
  }
}

export class CountStore extends CountingStore<CountSnapshot> {
  protected compose(own: Known | undefined): Omit<CountSnapshot, keyof Loading> {
    return this.counted(own);
  }
}
