/** Shows the preloaded answer to a query, or the rows of a table, until the page's own store has something better. */
import { subscribeOf } from '@odradek/ports';
import type { LiveStore, Loading, Room } from '../client/api.ts';
import type { SelectionStore } from '../client/front/queries/selection-store.ts';
import { unescaped, unpacked, type Preloaded } from './format.ts';

/** By the room's ordinary store. */
const stores = /*@__PURE__*/ new WeakMap<object, readonly [Preloaded, LiveStore<unknown>]>();

export function withBeginning<Snapshot extends Loading>(
  room: Room,
  ordinary: LiveStore<Snapshot>,
  preloaded: Preloaded,
  first: () => Snapshot | undefined,
): LiveStore<Snapshot> {
  const store = ordinary as SelectionStore<unknown, Snapshot>;
  const known = stores.get(store);
  if (known && (known[0] === preloaded || store.held.readers.has(store)))
    return known[1] as LiveStore<Snapshot>;
  const user = unescaped(preloaded.user);
  const records = preloaded.records.map(unpacked);
  const lastOffset = records.at(-1)?.offset ?? -1;
  let beginning = first();
  const getSnapshot = (): Snapshot => {
    const snapshot = store.getSnapshot();
    // An older stored answer takes over only to show pending writes.
    const isBetter =
      store.isLive || store.seenOffset >= lastOffset || store.held.store.layers.size > 0;
    const isAnswered = snapshot.isReady && snapshot.completeAtMs !== undefined && isBetter;
    const isOutdated =
      beginning !== undefined &&
      (store.seenOffset > lastOffset ||
        store.hasRowsAfter(lastOffset) ||
        store.held.hasLaterThan(records, lastOffset));
    const { state } = room.getSnapshot();
    if (
      isAnswered ||
      isOutdated ||
      snapshot.error ||
      state === 'left' ||
      (store.room.user()?.id ?? user) !== user
    )
      beginning = undefined;
    return beginning ?? snapshot;
  };
  const subscribe = subscribeOf(getSnapshot, (listener) => {
    if (getSnapshot() === beginning && records.length > 0)
      store.seed = { user, records, hasOlder: false };
    const end = store.subscribe(listener);
    store.seed = undefined;
    return end;
  });
  const result = { getSnapshot, subscribe };
  stores.set(store, [preloaded, result]);
  return result;
}
