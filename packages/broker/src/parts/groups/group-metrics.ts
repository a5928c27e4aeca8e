/**
 * The metrics about the progress of groups. Each group is reported by one broker: its coordinator. That one knows the
 * end of a partition only if it has a replica in sync, so for other partitions Prometheus has to subtract.
 */
import type { GroupCoordinator } from '@odradek/coordinator/groups';
import type { MetricFamily, ScalarSample } from '@odradek/ports/metric-types';
import type { BrokerServices } from '../../services.ts';

/** Clients choose the names of groups, and can make any number. */
const OFFSETS_MAX = 10_000;

export function groupFamilies(
  groups: Pick<GroupCoordinator, 'committedOffsets'>,
  { replicas, nodeId }: Pick<BrokerServices, 'replicas' | 'nodeId'>,
): MetricFamily[] {
  const committed: ScalarSample[] = [];
  const lags: ScalarSample[] = [];
  let leftOut = 0;
  for (const [group, topics] of groups.committedOffsets())
    for (const [topic, partitions] of topics)
      for (const [partition, { offset }] of partitions) {
        if (offset < 0) continue;
        if (committed.length === OFFSETS_MAX) {
          leftOut++;
          continue;
        }
        const labels = { group, topic, partition: String(partition) };
        committed.push({ labels, value: offset });
        const { log, assignment } = replicas.get(topic, partition) ?? {};
        if (log === undefined || !assignment?.isr.includes(nodeId)) continue;
        const next = Math.max(offset, log.logStartOffset);
        lags.push({ labels, value: Math.max(0, log.highWatermark - next) });
      }
  return [
    {
      name: 'kafka_group_committed_offset',
      help: 'Offset at which a group continues',
      type: 'gauge',
      samples: committed,
    },
    {
      name: 'kafka_group_lag',
      help: "Offsets that a group has not committed yet, in partitions that the group's coordinator has in sync",
      type: 'gauge',
      samples: lags,
    },
    {
      name: 'kafka_group_offsets_left_out',
      help: `Committed offsets that are not reported, because the broker has more than ${OFFSETS_MAX}`,
      type: 'gauge',
      samples: [{ labels: {}, value: leftOut }],
    },
  ];
}
