/** Live counts and sums by group. Only a page that imports them downloads them. */
import type { Indexes, PathOf, Queryable } from '../../../queries/api.ts';
import { isWithin } from '../../../queries/selection.ts';
import type { TotalsOptions } from '../../../queries/totals/api.ts';
import { checkedTotalsOf } from '../../../queries/totals/selection.ts';
import { Tally, groupsOf } from '../../../queries/totals/tally.ts';
import type { LiveStore, Loading, Room } from '../../api.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { TotalsSnapshot } from './api.ts';
import { CountingStore } from './count-store.ts';
import type { Known } from './coverage.ts';
import { placeOf } from './proofs.ts';
import { failedStoreOf, storeOf } from './query.ts';

class TotalsStore extends CountingStore<TotalsSnapshot> {
  /** The groups that it has last made, and the same in JSON. */
  #last: readonly [TotalsSnapshot['groups'], string] | undefined;

  protected compose(own: Known | undefined): Omit<TotalsSnapshot, keyof Loading> {
    const { held, table, selection } = this;
    const tally = new Tally(table, selection.grouping!, own?.groups);
    const add = (row: CopiedRecord | undefined, sign: 1 | -1): void => {
      if (isWithin(selection.ranges, placeOf(held.described, selection, row)))
        tally.add(row!, sign);
    };
    const index = held.indexOf(table, selection);
    const pending = [...index.pending.keys()].map((key) => held.table.entries.get(key)!);
    if (!own) for (const [, row] of index.scan(selection.ranges)) tally.add(row, 1);
    for (const { confirmed, record } of own ? [...(own.accepted ?? []), ...pending] : []) {
      add(confirmed, -1);
      add(record, 1);
    }
    const text = JSON.stringify(tally.packed);
    if (text !== this.#last?.[1]) this.#last = [groupsOf(selection.grouping!, tally.packed), text];
    return {
      groups: this.#last[0],
      isComplete: this.counted(own).isComplete && !own?.loading.error,
    };
  }
}

/**
 * The number of the rows and the sums of some fields, for each value of a field. It stays live, and the page gets none of the rows.
 * With more than 1,000 groups the store has an `error`.
 *
 * @throws RangeError when the options do not fit the topic
 */
export function totals<
  In,
  I extends Indexes,
  Out = unknown,
  const Sum extends PathOf<Exclude<Out, null>> = never,
>(
  room: Room,
  of: Queryable<In, Out, I>,
  options?: TotalsOptions<NoInfer<Out>, NoInfer<I>, Sum>,
): LiveStore<TotalsSnapshot<Sum>> {
  const { selection, mismatch } = checkedTotalsOf(of, options as TotalsOptions);
  const empty = { groups: new Map(), isComplete: false };
  if (mismatch !== undefined) return failedStoreOf<TotalsSnapshot>(room, of, mismatch, empty);
  return storeOf(room, of, selection, () => new TotalsStore(room, of, selection, empty));
}
