/** Stores the most recent samples of the values that a chart plots over time. */
export interface Sample {
  readonly atMs: number;
  /** The values by the name of their line. */
  readonly figures: ReadonlyMap<string, number>;
}

/** The oldest samples are removed, so that a page that stays open does not grow. */
const SAMPLES_MAX = 600;

export class History {
  #samples: readonly Sample[] = [];

  get samples(): readonly Sample[] {
    return this.#samples;
  }

  add(sample: Sample): void {
    this.#samples = [...this.#samples, sample].slice(-SAMPLES_MAX);
  }

  clear(): void {
    this.#samples = [];
  }
}
