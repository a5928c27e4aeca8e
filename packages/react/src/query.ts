/** As the other hooks, these take `undefined` for a room. Their options may be a new object in each render. */
import { checkOptions } from '@odradek/ports/options';
import type {
  CountSnapshot,
  Filter,
  Indexes,
  Query,
  Queryable,
  QueryOptions,
  QuerySnapshot,
  Relations,
  Room,
  WithOption,
} from '@odradek/rooms';
import { QUERY_OPTIONS } from '@odradek/rooms/query-options';
import { count, query } from '@odradek/rooms/client/query';
import { preloadedQuery } from '@odradek/rooms/preload/query';
import { useMemo } from 'react';
import { ROWS_OPTIONS, usePreloaded, type RowsOptions } from './room.ts';
import { useStore } from './store.ts';

const NO_ROWS: QuerySnapshot<never> = {
  rows: [],
  hasMore: false,
  isComplete: false,
  isReady: false,
  error: undefined,
};
const NO_COUNT: CountSnapshot = { count: 0, isComplete: false, isReady: false, error: undefined };

/** The result of `useQuery`. */
export interface QueryView<V, W = never>
  extends QuerySnapshot<V, W>, Pick<Query<V>, 'loadMore' | 'loadPrevious'> {}

/** The live answer to a query, with this browser's pending changes. */
export function useQuery<In, Out, I extends Indexes, W extends Relations<Out> = never>(
  room: Room | undefined,
  of: Queryable<In, Out, I>,
  options?: NoInfer<QueryOptions<In, I> | QueryOptions<Out, I>> & RowsOptions & WithOption<W>,
): QueryView<Out, NoInfer<W>> {
  // Components write `user && { where }`, and pass no room until there is a user.
  checkOptions('useQuery', options || undefined, {
    ...QUERY_OPTIONS,
    ...ROWS_OPTIONS,
    with: 'any',
  });
  const { preloaded, ...rest }: RowsOptions = options ?? {};
  const asked = rest as never;
  const store =
    room && (preloaded ? preloadedQuery(room, of, preloaded, asked) : query(room, of, asked));
  const text = JSON.stringify(rest);
  const first = useMemo(
    () => preloaded && preloadedQuery(undefined, of, preloaded, asked).getSnapshot(),
    // The text stands for the options, which may be a new object in each render.
    [of, preloaded, text],
  );
  const snapshot = usePreloaded(store, preloaded, first, NO_ROWS);
  return useMemo(
    () => ({
      ...(snapshot as QuerySnapshot<Out, W>),
      loadMore: store?.loadMore ?? (() => {}),
      loadPrevious: store?.loadPrevious ?? (() => {}),
    }),
    [snapshot, store],
  );
}

/** The live number of the rows that a filter selects. */
export function useCount<In, I extends Indexes, Out = unknown>(
  room: Room | undefined,
  of: Queryable<In, Out, I>,
  filter?: NoInfer<Filter<In, I> | Filter<Out, I>>,
): CountSnapshot {
  checkOptions('useCount', filter || undefined, QUERY_OPTIONS);
  return useStore(room && count<In, I, Out>(room, of, filter), NO_COUNT);
}
