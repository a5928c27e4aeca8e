import { checkOptions } from '@odradek/ports/options';
import type {
  Indexes,
  PathOf,
  Queryable,
  Room,
  TotalsOptions,
  TotalsSnapshot,
} from '@odradek/rooms';
import { totals } from '@odradek/rooms/client/totals';
import { QUERY_OPTIONS } from '@odradek/rooms/query-options';
import { useStore } from './store.ts';

const NO_TOTALS: TotalsSnapshot = {
  groups: /*@__PURE__*/ new Map(),
  isComplete: false,
  isReady: false,
  error: undefined,
};

/** Live counts and sums by group. It takes `undefined` for a room, and its options may be a new object in each render. */
export function useTotals<
  In,
  I extends Indexes,
  Out = unknown,
  const Sum extends PathOf<Exclude<Out, null>> = never,
>(
  room: Room | undefined,
  of: Queryable<In, Out, I>,
  options?: TotalsOptions<NoInfer<Out>, NoInfer<I>, Sum>,
): TotalsSnapshot<Sum> {
  checkOptions('useTotals', options || undefined, { ...QUERY_OPTIONS, by: 'any', sum: 'any' });
  return useStore(room && totals<In, I, Out, Sum>(room, of, options), NO_TOTALS);
}
