/** Names the counters of a room server, and looks at its pages, each time the metrics are requested. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { counter, gauge, histogram } from '@odradek/ports/metrics';
import type { Pages } from '../connections/pages.ts';

export function roomMetrics(pages: Pages): readonly MetricFamily[] {
  const { counters } = pages.services;
  const rules = Object.entries(counters.rules);
  let [open, slow, waiting, longestWaitMs] = [0, 0, 0, 0];
  for (const { output, rooms, isRelayed } of pages.welcomed()) {
    const writes = rooms?.writes;
    if (!isRelayed) open++;
    if (output.isBlocked && !isRelayed) slow++;
    if (writes === undefined || writes.isEmpty) continue;
    waiting += writes.size;
    longestWaitMs = Math.max(longestWaitMs, writes.longestWaitMs);
  }
  return [
    gauge('odradek_rooms_connections', 'Connections of pages', [
      { labels: { state: 'open' }, value: open },
      { labels: { state: 'signing-in' }, value: pages.strangerCount },
    ]),
    gauge('odradek_rooms_users', 'Users who have a connection', pages.userCount),
    counter(
      'odradek_rooms_connections_ended_total',
      'Connections of pages that have ended, by reason',
      counters.endings.samples('reason'),
    ),
    counter(
      'odradek_rooms_writes_total',
      'Writes of users that have ended, by outcome',
      counters.writeSamples(),
    ),
    histogram(
      'odradek_rooms_write_duration_seconds',
      "Time from the arrival of a page's write until it is stored and confirmed",
      [counters.writeDurations.sample()],
    ),
    counter(
      'odradek_rooms_write_delays_total',
      'Times that a page was told that a write waits, by reason',
      counters.delays.samples('reason'),
    ),
    gauge('odradek_rooms_writes_waiting', 'Writes of pages that have no answer yet', waiting),
    gauge(
      'odradek_rooms_longest_wait_seconds',
      'Age of the oldest write that has no answer yet',
      longestWaitMs / 1000,
    ),
    counter(
      'odradek_rooms_refusals_total',
      'Refusals of all kinds, by what the user has tried',
      counters.refusals.samples('action'),
    ),
    histogram(
      'odradek_rooms_rule_duration_seconds',
      'Time until a rule of the app answers; includes the wait for its turn',
      rules.map(([rule, { durations }]) => durations.sample({ rule })),
    ),
    counter(
      'odradek_rooms_rule_failures_total',
      'Times that a rule of the app has thrown, or has not answered in time',
      rules.flatMap(([rule, { failures }]) => failures.samples('reason', { rule })),
    ),
    histogram(
      'odradek_rooms_delivery_duration_seconds',
      'Time from when any server appends a record until this one passes it to its readers',
      [counters.deliveries.sample()],
    ),
    counter(
      'odradek_rooms_followed_bytes_total',
      'Bytes of the log that this server has read into its stores',
      counters.followedBytes,
    ),
    gauge('odradek_rooms_slow_pages', 'Pages that do not read as fast as they are sent to', slow),
    counter(
      'odradek_rooms_fallen_behind_total',
      'Times that a slow page had to catch up from the log',
      counters.subscriptionsFallenBehind,
    ),
  ];
}
