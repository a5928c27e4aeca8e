/** The readiness and the metrics of a broker or a gateway together with its rooms, for `/readyz`, `/metrics` and programs. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { gauge } from '@odradek/ports/metrics';
import { renderPrometheus } from '@odradek/ports/prometheus';

/** Whether a write could be stored now. */
export interface Readiness {
  readonly isReady: boolean;
  /** Why not, as sentences. They name topics, so do not show them to users. */
  readonly problems: readonly string[];
}

/** What a supervisor, a load balancer and Prometheus ask. */
export interface Monitored {
  /**
   * What `/readyz` tells. A write cannot be stored during the start and the stop, on a full disk, with too few replicas,
   * or without the cluster. Resolves within two seconds, with a result that can be a second old.
   */
  readiness(): Promise<Readiness>;
  /** What `/metrics` serves, in Prometheus' text format. */
  metrics(): Promise<string>;
}

export interface MonitorSource {
  /** Never rejects. */
  writeProblems(): Promise<readonly string[]> | readonly string[];
  metrics(): readonly MetricFamily[];
}

export function monitorOf(...given: readonly (MonitorSource | undefined)[]): Monitored {
  const sources = given.filter((source) => source !== undefined);
  const readiness = async (): Promise<Readiness> => {
    const problems = (await Promise.all(sources.map(async (it) => it.writeProblems()))).flat();
    return { isReady: problems.length === 0, problems };
  };
  return {
    readiness,
    async metrics() {
      const { isReady } = await readiness();
      return renderPrometheus([
        ...sources.flatMap((source) => source.metrics()),
        gauge(
          'odradek_ready',
          'Whether a write could be stored, as /readyz tells',
          Number(isReady),
        ),
      ]);
    },
  };
}
