import type { Store } from '@odradek/rooms';
import { useSyncExternalStore } from 'react';

const subscribeToNothing = (): (() => void) => () => {};

/** Returns `initial` without a store, and `onServer` on a server and while React hydrates. */
export function useSelected<Snapshot, Value>(
  store: Store<Snapshot> | undefined,
  select: (snapshot: Snapshot) => Value,
  initial: Value,
  onServer: Value = initial,
): Value {
  return useSyncExternalStore(
    store?.subscribe ?? subscribeToNothing,
    () => (store === undefined ? initial : select(store.getSnapshot())),
    () => onServer,
  );
}

/**
 * The snapshot of any store, such as a Yjs provider. It is `initial` without a store, on a server, and while React
 * hydrates. `initial` must be the same object in each render.
 */
export function useStore<Snapshot, Initial = undefined>(
  store: Store<Snapshot> | undefined,
  initial?: Initial,
): Snapshot | Initial {
  return useSelected<Snapshot, Snapshot | Initial>(store, (it) => it, initial as Initial);
}
