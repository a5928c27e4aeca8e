/** How stores tell of their changes. */

/** Calls each listener, whatever the others throw. */
export function notify<Arguments extends unknown[]>(
  listeners: Iterable<(...values: Arguments) => unknown>,
  report: (error: unknown) => void,
  ...values: Arguments
): void {
  for (const listener of [...listeners])
    try {
      const result = listener(...values);
      if (result instanceof Promise) result.catch(report);
    } catch (error) {
      report(error);
    }
}

/** Returns a function that removes the listener. One that is added twice is called twice. */
export function listen(listeners: Set<() => void>, listener: () => void): () => void {
  const own = (): void => listener();
  listeners.add(own);
  return () => void listeners.delete(own);
}

// As methods, and with the union, these also accept a program's own store that has only the first form.
interface Subscribing<Snapshot> {
  /** Calls the listener after each change. Returns a function that removes it. */
  subscribe(this: void, listener: () => void): () => void;
  /** The form that Svelte 5 calls: `run` gets the snapshot at once, and after each change. */
  subscribe(
    this: void,
    run: ((snapshot: Snapshot) => void) | (() => void),
    invalidate: (() => void) | undefined,
  ): () => void;
}

/** The function `subscribe` of a store. */
export type Subscribe<Snapshot> = Subscribing<Snapshot>['subscribe'];

/** Makes the `subscribe` of a store. Svelte is known by its second argument, which it passes even if that is undefined. */
export const subscribeOf =
  <Snapshot>(
    getSnapshot: () => Snapshot,
    add: (listener: () => void) => () => void,
  ): Subscribe<Snapshot> =>
  (listener: (snapshot: Snapshot) => void, ...others: unknown[]) => {
    if (others.length !== 1) return add(listener as () => void);
    const run = (): void => listener(getSnapshot());
    const remove = add(run);
    run();
    return remove;
  };
