interface Reference<V> {
  deref(): V | undefined;
}

const SWEPT_MIN = 64;

/**
 * A map that does not keep its values alive. It needs no `FinalizationRegistry`, which Hermes lacks. Where `WeakRef` is
 * missing too, nothing can tell whether the program still has a value, so all of them stay.
 */
export class WeakValues<V extends object> {
  readonly #references = new Map<string, Reference<V>>();
  /** At this size the keys of freed values are deleted. */
  #sweepSize = SWEPT_MIN;

  get(key: string): V | undefined {
    return this.#references.get(key)?.deref();
  }

  set(key: string, value: V): void {
    const references = this.#references;
    if (references.size >= this.#sweepSize) {
      for (const [other, reference] of references) if (!reference.deref()) references.delete(other);
      this.#sweepSize = Math.max(SWEPT_MIN, 2 * references.size);
    }
    references.set(
      key,
      typeof WeakRef === 'function' ? new WeakRef(value) : { deref: () => value },
    );
  }

  values(): V[] {
    return [...this.#references.values()].flatMap((reference) => reference.deref() ?? []);
  }
}
