/**
 * Types for the metrics that brokers, room servers and hosts of actors report. They are plain data, which prometheus.ts
 * formats as text. Metric names follow Prometheus's conventions: they match `[a-zA-Z_:][a-zA-Z0-9_:]*`, they use
 * base units (`_seconds`, `_bytes`), and the names of counters end in `_total`.
 */
export type MetricFamily = ScalarFamily | HistogramFamily;

export type MetricLabels = Readonly<Record<string, string>>;

export interface ScalarFamily {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge';
  readonly samples: readonly ScalarSample[];
}

export interface ScalarSample {
  readonly labels: MetricLabels;
  readonly value: number;
}

export interface HistogramFamily {
  readonly name: string;
  readonly help: string;
  readonly type: 'histogram';
  readonly samples: readonly HistogramSample[];
}

export interface HistogramSample {
  readonly labels: MetricLabels;
  /** In ascending order, without infinity. */
  readonly upperBounds: readonly number[];
  /** Observations in each bucket, not cumulative. The last element counts observations above all bounds. */
  readonly counts: readonly number[];
  readonly sum: number;
}
