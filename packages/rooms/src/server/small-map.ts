const DELETIONS_MIN = 64;

/**
 * A map for places that mostly have one entry or none, such as the rooms of a page. A `Map` needs 200 bytes even when it
 * is empty. And once it has lived long, each change may leave garbage that only a full collection removes. So one
 * whose entries come and go is replaced by a copy before it has lived long.
 */
export class SmallMap<Key, Value extends object> {
  /** The oldest entry, unless that is in `#others`. */
  #key: Key | undefined;
  #value: Value | undefined;
  #others: Map<Key, Value> | undefined;
  /** Since `#others` was last copied. */
  #deletedCount = 0;

  get size(): number {
    return Number(this.#value !== undefined) + (this.#others?.size ?? 0);
  }

  get(key: Key): Value | undefined {
    return key === this.#key ? this.#value : this.#others?.get(key);
  }

  set(key: Key, value: Value): void {
    if (key !== this.#key && this.size > 0) (this.#others ??= new Map()).set(key, value);
    else {
      this.#key = key;
      this.#value = value;
    }
  }

  delete(key: Key): void {
    if (key === this.#key) this.#key = this.#value = undefined;
    else if (!this.#others?.delete(key)) return;
    else if (this.#others.size === 0) this.#others = undefined;
    else if (++this.#deletedCount > DELETIONS_MIN + this.#others.size) {
      this.#others = new Map(this.#others);
      this.#deletedCount = 0;
    }
  }

  /** A copy, in the order in which the keys were added. */
  values(): Value[] {
    const others = this.#others?.values() ?? [];
    return this.#value === undefined ? [...others] : [this.#value, ...others];
  }
}
