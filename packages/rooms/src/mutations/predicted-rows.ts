import type { Valued } from '@odradek/client/versions';

/** The confirmed rows with predicted changes on top. Only `all` costs more in a larger room. */
export class PredictedRows {
  size: number;
  readonly #confirmed: ReadonlyMap<string, Valued>;
  readonly #changes = new Map<string, Valued | undefined>();

  constructor(confirmed: ReadonlyMap<string, Valued>) {
    this.#confirmed = confirmed;
    this.size = confirmed.size;
  }

  get(key: string): Valued | undefined {
    return (this.#changes.has(key) ? this.#changes : this.#confirmed).get(key);
  }

  /** A row without a value is deleted. */
  put(key: string, row: Valued | undefined): void {
    this.size += (row?.value ? 1 : 0) - (this.get(key) ? 1 : 0);
    this.#changes.set(key, row?.value ? row : undefined);
  }

  all(): Map<string, Valued> {
    const all = new Map(this.#confirmed);
    for (const [key, row] of this.#changes)
      if (row) all.set(key, row);
      else all.delete(key);
    return all;
  }
}
