/** Live queries. Only a page that imports them downloads them. */
import { subscribeOf } from '@odradek/ports';
import type { Filter, Indexes, Queryable, QueryOptions } from '../../../queries/api.ts';
import type { Relations, WithOption } from '../../../queries/relations/api.ts';
import { splitWith, type Planned } from '../../../queries/relations/option.ts';
import { PAGE_LIMIT, checkedSelectionOf } from '../../../queries/selection.ts';
import type { CheckedSelection, Selection } from '../../../queries/selection.ts';
import { nameOf } from '../../../queries/virtual-topic.ts';
import type { LiveStore, Loading, Room } from '../../api.ts';
import { RoomError } from '../../errors.ts';
import type { AnyTopic } from '../messages.ts';
import type { FrontRoom } from '../room.ts';
import type { CountSnapshot, Query, QuerySnapshot } from './api.ts';
import { CountStore } from './count-store.ts';
import { QueryStore } from './query-store.ts';
import type { SelectionStore } from './selection-store.ts';
import { withPrevious } from './with-previous.ts';

/** With more, the oldest that is not in use is forgotten. A search field asks anew with each key. */
const STORES_MAX = 1000;

/**
 * The first rows in a range of an index, or those with some keys. The page gets only these, and they stay live. Offline it
 * answers from what the device has. Equal arguments give the same store. If a value in `where` has a type that the field
 * cannot have, or if the index cannot work, the store has an `error`.
 *
 * @throws RangeError when the options do not fit the topic
 */
export function query<In, Out, I extends Indexes, W extends Relations<Out> = never>(
  room: Room,
  of: Queryable<In, Out, I>,
  options?: NoInfer<QueryOptions<In, I> | QueryOptions<Out, I>> & WithOption<W>,
): Query<Out, NoInfer<W>> {
  return queryWith<Out>(room, of, checkedQueryOf(of, options)) as Query<Out, W>;
}

export interface CheckedQuery extends CheckedSelection {
  /** Set if it has relations. */
  readonly plan: Planned | undefined;
}

export function checkedQueryOf(of: AnyTopic, options: unknown): CheckedQuery {
  const [own, planFor] = splitWith(of, options);
  const checked = fittingSelectionOf(of, own, PAGE_LIMIT);
  const plan = planFor(checked.selection);
  return { ...checked, plan, mismatch: checked.mismatch ?? plan?.mismatch };
}

/** A longer name tests long texts for equality by their hashes. That is slower, because the server cannot seek them. */
const WHOLE_NAME_LENGTH_MAX = 16 * 1024;

const fittingSelectionOf: typeof checkedSelectionOf = (of, options, usualLimit) => {
  const whole = checkedSelectionOf(of, options, usualLimit);
  const isShort = nameOf(of.name, whole.selection).length <= WHOLE_NAME_LENGTH_MAX;
  return isShort ? whole : checkedSelectionOf(of, options, usualLimit, true);
};

/** `wrap` gets the store of the rows from the start on. */
export function queryWith<V>(
  room: Room,
  of: AnyTopic,
  { selection, previous, mismatch, plan }: CheckedQuery,
  wrap = (store: Query<V>): Query<V> => store,
): Query<V> {
  const empty = { rows: [], hasMore: false, isComplete: false };
  if (mismatch !== undefined) return failedStoreOf<QuerySnapshot<V>>(room, of, mismatch, empty);
  const windowOf = (it: Selection, purpose = ''): Query<V> => {
    if (!plan) return storeOf(room, of, it, () => new QueryStore<V>(room, of, it, empty), purpose);
    const { RelatedStore } = plan.code;
    const create = (): QueryStore<V> => new RelatedStore<V>(room, of, it, empty, plan);
    return storeOf(room, of, it, create, purpose + RelatedStore.purposeOf(plan));
  };
  const store = wrap(windowOf(selection));
  return previous
    ? withPrevious(store, windowOf(previous, `${selection.limit}`), selection.limit)
    : store;
}

/**
 * The number of rows that a query without a limit would have. It stays live, and the page gets none of the rows.
 *
 * @throws RangeError when the filter does not fit the topic
 */
export function count<In, I extends Indexes, Out = unknown>(
  room: Room,
  of: Queryable<In, Out, I>,
  filter?: NoInfer<Filter<In, I> | Filter<Out, I>>,
): LiveStore<CountSnapshot> {
  const { selection, mismatch } = fittingSelectionOf(of, filter as Filter);
  const empty = { count: 0, isComplete: false };
  if (mismatch !== undefined) return failedStoreOf<CountSnapshot>(room, of, mismatch, empty);
  return storeOf(room, of, selection, () => new CountStore(room, of, selection, empty));
}

function frontOf(room: Room): FrontRoom['front'] {
  const { front } = (room ?? {}) as FrontRoom;
  if (!front) throw new RangeError('a query needs a room: use rooms.room(name)');
  return front;
}

/** A store that never changes, with the error that a server would answer. A reason quotes no value, so there are few. */
export function failedStoreOf<Snapshot extends Loading>(
  room: Room,
  of: AnyTopic,
  reason: string,
  empty: Omit<Snapshot, keyof Loading>,
): LiveStore<Snapshot> & Pick<Query<never>, 'loadMore' | 'loadPrevious' | 'isPending'> {
  const topic = frontOf(room).topicOf(of);
  const name = `failed ${Object.keys(empty).join()} ${reason}`;
  return (room as FrontRoom).storeOf(topic, name, () => {
    const error = new RoomError({ errorName: 'InvalidRequest', reason }, room.name);
    // Few components show the error of a store. This may be called during a render, so the report comes later.
    const { clock, report } = (room as FrontRoom).host;
    clock.setTimeout(() => report(error), 0);
    const snapshot = { ...empty, isReady: true, error } as unknown as Snapshot;
    const getSnapshot = (): Snapshot => snapshot;
    const subscribe = subscribeOf(getSnapshot, () => () => {});
    return { getSnapshot, subscribe, loadMore() {}, loadPrevious() {}, isPending: () => false };
  });
}

/** Stores with another `purpose` have windows of their own. */
export function storeOf<S extends SelectionStore<unknown, Loading>>(
  room: Room,
  of: AnyTopic,
  selection: Selection,
  create: () => S,
  purpose = '',
): S {
  const front = frontOf(room);
  const name = nameOf(of.name, selection) + purpose;
  const stores = (room as FrontRoom).storeOf(
    front.topicOf(of),
    'queries',
    () => new Map<string, S>(),
  );
  if (!stores.has(name)) {
    for (const [other, store] of stores) {
      if (stores.size < STORES_MAX) break;
      if (!store.held.readers.has(store)) stores.delete(other);
    }
    stores.set(name, create());
  }
  return stores.get(name)!;
}
