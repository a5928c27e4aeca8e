/** The metrics of a host. Their only label is the kind of the actors. */
import type { ScalarSample } from '@odradek/ports/metric-types';
import { counter, gauge } from '@odradek/ports/metrics';
import { renderPrometheus } from '@odradek/ports/prometheus';
import type { HostedPartition } from './api.ts';
import type { KindHost } from './kind-host.ts';

export function hostMetrics(kinds: readonly KindHost[]): string {
  const each = (valueOf: (host: KindHost) => number): ScalarSample[] =>
    kinds.map((host) => ({ labels: { kind: host.name }, value: valueOf(host) }));
  const sum = (valueOf: (partition: HostedPartition) => number): ScalarSample[] =>
    each(({ runners }) => runners.reduce((total, runner) => total + valueOf(runner.describe()), 0));
  return renderPrometheus([
    gauge(
      'odradek_actors',
      'Actors in the partitions of this host',
      sum((it) => it.actors),
    ),
    gauge(
      'odradek_actors_in_memory',
      'Actors that are loaded',
      sum((it) => it.actorsInMemory),
    ),
    gauge(
      'odradek_actors_partitions',
      'Partitions that this host has been given',
      sum(() => 1),
    ),
    gauge(
      'odradek_actors_partitions_waiting',
      'Partitions that are being taken over, or wait for the cluster',
      sum((it) => Number(!it.isRunning)),
    ),
    gauge(
      'odradek_actors_timer_delay_seconds',
      'Time for which the earliest timer has been due without its step',
      each(({ overdueMs }) => overdueMs / 1000),
    ),
    counter(
      'odradek_actors_steps_total',
      'Steps that were stored',
      each(({ counts }) => counts.steps),
    ),
    counter(
      'odradek_actors_set_aside_total',
      'Events whose step has failed, and that were set aside',
      each(({ counts }) => counts.setAside),
    ),
  ]);
}
