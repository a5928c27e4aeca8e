/** The listeners of one kind of change. */
export class Listeners {
  readonly #all = new Set<() => void>();

  /** Returns a function that removes the listener. */
  readonly add = (listener: () => void): (() => void) => {
    const own = (): void => listener();
    this.#all.add(own);
    return () => void this.#all.delete(own);
  };

  /** One that throws must not keep the others from learning, for example, that the bus is closed. */
  readonly call = (): void => {
    for (const listener of [...this.#all])
      try {
        listener();
      } catch (error) {
        reportError(error);
      }
  };
}

/** A value that `compose` makes of others, as `useSyncExternalStore` of React expects it. */
export class Composed<Snapshot> {
  readonly #compose: () => Snapshot;
  readonly #listeners = new Listeners();
  readonly subscribe = this.#listeners.add;
  #snapshot: Snapshot | undefined;

  constructor(compose: () => Snapshot) {
    this.#compose = compose;
  }

  readonly getSnapshot = (): Snapshot => (this.#snapshot ??= this.#compose());

  /** Calls the listeners only if the new snapshot differs. */
  readonly changed = (): void => {
    const next = this.#snapshot && this.#compose();
    if (next && JSON.stringify(next) === JSON.stringify(this.#snapshot)) return;
    this.#snapshot = next;
    this.#listeners.call();
  };
}
