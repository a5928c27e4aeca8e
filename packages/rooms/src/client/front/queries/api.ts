import type { Groups } from '../../../queries/totals/api.ts';
import type { Related } from '../../../queries/relations/api.ts';
import type { LiveStore, Loading, RoomMessage } from '../../api.ts';

/** What the stores of `query` and `count` tell. */
export interface Completeness extends Loading {
  /** Whether the device has all that the answer depends on, as of `completeAtMs`. If not, or while the server is late with it, the answer is from what it has. */
  readonly isComplete: boolean;
}

/** What a row of a page gets from the relations `W`. */
export type RelatedMessages<W> = Related<W, Omit<RoomMessage<unknown>, 'key' | 'value'>>;

/** The answer to a query. `W` are its relations. */
export interface QuerySnapshot<V, W = never> extends Completeness {
  /** In the query's order, with the pending changes of this browser. */
  readonly rows: readonly (RoomMessage<V> & RelatedMessages<W>)[];
  /** Whether rows are known to follow. */
  readonly hasMore: boolean;
  /** With the option `start`: whether rows are known to lie in front. */
  readonly hasPrevious?: boolean;
}

/** A result of `query()`. */
export interface Query<V, W = never> extends LiveStore<QuerySnapshot<V, W>> {
  /** Raises the limit, by default by the first limit, and up to 10,000. That lasts until the store's present or next use ends. */
  readonly loadMore: (count?: number) => void;
  /** As `loadMore`, for the rows in front of the option `start`. Without that there are none. */
  readonly loadPrevious: (count?: number) => void;
  /** Whether a row has writes that have not come back from the server, also if they delete it. */
  readonly isPending: (key: string) => boolean;
}

/** The answer to a count. */
export interface CountSnapshot extends Completeness {
  /** With the pending changes of this browser. */
  readonly count: number;
}

/** The answer to `totals`. */
export interface TotalsSnapshot<Sum extends string = string> extends Completeness {
  /** With the pending changes of this browser. A group without rows is left out. */
  readonly groups: Groups<Sum>;
}
