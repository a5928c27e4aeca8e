import { listen, notify, subscribeOf } from '@odradek/ports';

// oxlint-disable-next-line no-console -- the application has named no other place
export const toConsole = (error: unknown): void => console.error(error);

/** The listeners of one kind of change. */
export class Listeners {
  readonly #all = new Set<() => void>();

  /** Returns a function that removes the listener. */
  readonly add = (listener: () => void): (() => void) => listen(this.#all, listener);

  /** One that throws must not keep the others from learning, for example, that the bus is closed. */
  readonly call = (): void => notify(this.#all, globalThis.reportError ?? toConsole);
}

/** A value that `compose` makes of others, as `useSyncExternalStore` of React expects it. */
export class Composed<Snapshot> {
  readonly #compose: () => Snapshot;
  readonly #listeners = new Listeners();
  #snapshot: Snapshot | undefined;

  constructor(compose: () => Snapshot) {
    this.#compose = compose;
  }

  readonly getSnapshot = (): Snapshot => (this.#snapshot ??= this.#compose());
  readonly subscribe = subscribeOf(this.getSnapshot, this.#listeners.add);

  /** Calls the listeners only if the new snapshot differs. */
  readonly changed = (): void => {
    const next = this.#snapshot && this.#compose();
    if (next && JSON.stringify(next) === JSON.stringify(this.#snapshot)) return;
    this.#snapshot = next;
    this.#listeners.call();
  };
}
