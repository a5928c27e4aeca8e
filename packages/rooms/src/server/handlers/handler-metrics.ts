/** Names the metrics of handlers. The gauges come from the state topic, so servers without peers report about the same. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { counter, gauge } from '@odradek/ports/metrics';
import type { HandlerParts } from './open-writes.ts';
import type { Lag, PartitionHandler } from './partition-handler.ts';

export function handlerMetrics(
  all: readonly HandlerParts[],
  running: readonly PartitionHandler[],
  abandoned: number,
): MetricFamily[] {
  if (all.length === 0 && abandoned === 0) return [];
  const ofLags = (
    name: string,
    help: string,
    add: (total: number, lag: Lag) => number,
  ): MetricFamily =>
    gauge(
      name,
      help,
      all.map((parts) => ({
        labels: { handler: parts.calls.handler.name },
        value: running.flatMap((it) => (it.parts === parts ? it.lag : [])).reduce(add, 0),
      })),
    );
  return [
    ofLags(
      'odradek_rooms_handler_lag_records',
      'Records that a handler has not finished',
      (sum, { records }) => sum + records,
    ),
    ofLags(
      'odradek_rooms_handler_lag_seconds',
      'Age of the oldest write that a handler has not finished',
      (max, { ageMs }) => Math.max(max, ageMs / 1000),
    ),
    ofLags(
      'odradek_rooms_handler_outdated_rooms',
      'Rooms in which a handler waits for a newer version of the app',
      (sum, { parkedRooms }) => sum + parkedRooms,
    ),
    gauge(
      'odradek_rooms_handler_failures',
      'Writes that a handler has given up, until they are retried or discarded',
      all.map(({ calls, failures }) => ({
        labels: { handler: calls.handler.name },
        value: failures.count,
      })),
    ),
    gauge(
      'odradek_rooms_handler_deferred_writes',
      'Writes for which a handler waits until a file has been uploaded',
      all.map(({ calls, deferred }) => ({
        labels: { handler: calls.handler.name },
        value: deferred?.count ?? 0,
      })),
    ),
    counter(
      'odradek_rooms_handler_calls_total',
      'Calls of a handler on this server, by outcome',
      all.flatMap(({ calls }) =>
        calls.outcomes.samples('outcome', { handler: calls.handler.name }),
      ),
    ),
    gauge(
      'odradek_rooms_handler_abandoned_records',
      'Records and failures that renamed or dropped handlers had left when this server started',
      abandoned,
    ),
  ];
}
