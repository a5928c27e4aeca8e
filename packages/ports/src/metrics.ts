/** Counters that allocate nothing while they count. They get names and labels only when they are read. */
import type { HistogramSample, MetricFamily, MetricLabels, ScalarSample } from './metric-types.ts';

/** A number stands for one sample without labels. */
type Samples = readonly ScalarSample[] | number;

const scalar = (
  type: 'counter' | 'gauge',
  name: string,
  help: string,
  samples: Samples,
): MetricFamily => ({
  name,
  help,
  type,
  samples: typeof samples === 'number' ? [{ labels: {}, value: samples }] : samples,
});

export const gauge = (name: string, help: string, samples: Samples): MetricFamily =>
  scalar('gauge', name, help, samples);

export const counter = (name: string, help: string, samples: Samples): MetricFamily =>
  scalar('counter', name, help, samples);

export const histogram = (
  name: string,
  help: string,
  samples: readonly HistogramSample[],
): MetricFamily => ({ name, help, type: 'histogram', samples });

/** Counts by the value of one label. The values must be constants of the code, so that there are few. */
export class Tally<Value extends string> {
  readonly #counts = new Map<Value, { count: number }>();

  /** @param usual - reported from the start, because Prometheus misses the first increase of a new series */
  constructor(usual: readonly Value[]) {
    for (const value of usual) this.add(value, 0);
  }

  add(value: Value, count: number = 1): void {
    const known = this.#counts.get(value);
    if (known === undefined) this.#counts.set(value, { count });
    else known.count += count;
  }

  samples(label: string, others: MetricLabels = {}): ScalarSample[] {
    return Array.from(this.#counts, ([value, { count }]) => ({
      labels: { ...others, [label]: value },
      value: count,
    }));
  }
}

const BOUNDS_MS: readonly number[] = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

/** A histogram of times. */
export class Durations {
  readonly #counts = new Float64Array(BOUNDS_MS.length + 1);
  #totalMs = 0;

  add(durationMs: number, count: number = 1): void {
    let bucket = 0;
    while (bucket < BOUNDS_MS.length && durationMs > BOUNDS_MS[bucket]!) bucket++;
    this.#counts[bucket]! += count;
    this.#totalMs += durationMs * count;
  }

  sample(labels: MetricLabels = {}): HistogramSample {
    return {
      labels,
      upperBounds: BOUNDS_MS.map((ms) => ms / 1000),
      counts: [...this.#counts],
      sum: this.#totalMs / 1000,
    };
  }
}
