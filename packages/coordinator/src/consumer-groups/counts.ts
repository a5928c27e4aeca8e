/**
 * A map from names to counts, for example from each topic name to the number of members that subscribe to the topic. An
 * entry is removed when its count reaches 0.
 */
export class Counts {
  readonly #counts = new Map<string, number>();

  of(name: string): number {
    return this.#counts.get(name) ?? 0;
  }

  has(name: string): boolean {
    return this.#counts.has(name);
  }

  names(): IterableIterator<string> {
    return this.#counts.keys();
  }

  add(name: string, change: 1 | -1): void {
    const count = this.of(name) + change;
    if (count === 0) this.#counts.delete(name);
    else this.#counts.set(name, count);
  }

  /** The name with the highest count. Among equal ones it is the name that was added first. */
  highest(): string | undefined {
    let highest: string | undefined;
    let most = 0;
    for (const [name, count] of this.#counts) if (count > most) [highest, most] = [name, count];
    return highest;
  }
}
