/**
 * Compares two states of the cluster and describes what has happened between them: elections, brokers that have failed
 * or returned, and replicas that have left or joined the ISR.
 */
import type { ClusterFacts, PartitionPlacement } from './cluster-facts.ts';

export interface ClusterEvent {
  readonly kind: 'quorum' | 'broker' | 'leader' | 'replica';
  readonly isGood: boolean;
  readonly text: string;
}

/** If more partitions than this have changed, only their number is shown. */
const NAMED_MAX = 3;

export const eventsBetween = (before: ClusterFacts, now: ClusterFacts): readonly ClusterEvent[] => [
  ...quorumEvents(before, now),
  ...brokerEvents(before, now),
  ...partitionEvents(before, now),
];

function quorumEvents(before: ClusterFacts, now: ClusterFacts): readonly ClusterEvent[] {
  const [was, is] = [before.quorum, now.quorum];
  if (was === undefined || is === undefined || is.leaderEpoch === was.leaderEpoch) return [];
  const text =
    is.leaderId < 0
      ? `The quorum elects a leader in epoch ${is.leaderEpoch}`
      : `Node ${is.leaderId} is elected leader of the quorum, in epoch ${is.leaderEpoch}`;
  return [{ kind: 'quorum', isGood: is.leaderId >= 0, text }];
}

function brokerEvents(before: ClusterFacts, now: ClusterFacts): readonly ClusterEvent[] {
  return now.brokers.flatMap(({ nodeId, isOffline }): readonly ClusterEvent[] => {
    const was = before.brokers.find((it) => it.nodeId === nodeId);
    if (was?.isOffline === isOffline) return [];
    if (isOffline)
      return [
        {
          kind: 'broker',
          isGood: false,
          text: `Broker ${nodeId} is fenced: it sends no heartbeats`,
        },
      ];
    const text = was === undefined ? `Broker ${nodeId} has joined` : `Broker ${nodeId} is back`;
    return [{ kind: 'broker', isGood: true, text }];
  });
}

function partitionEvents(before: ClusterFacts, now: ClusterFacts): readonly ClusterEvent[] {
  const known = new Map(before.partitions.map((each) => [nameOf(each), each]));
  const led = new Map<number | undefined, string[]>();
  const left: string[] = [];
  const joined: string[] = [];
  for (const partition of now.partitions) {
    const name = nameOf(partition);
    const was = known.get(name);
    if (was === undefined) continue;
    const { leaderId, isr } = partition;
    if (was.leaderId !== leaderId) led.set(leaderId, [...(led.get(leaderId) ?? []), name]);
    if (isr.length < was.isr.length) left.push(name);
    if (isr.length > was.isr.length) joined.push(name);
  }
  return [
    ...[...led].map(([leaderId, names]): ClusterEvent => {
      const isGood = leaderId !== undefined;
      const text = isGood
        ? `Broker ${leaderId} now leads ${listed(names)}`
        : names.length === 1
          ? `${listed(names)} has no leader`
          : `${listed(names)} have no leader`;
      return { kind: 'leader', isGood, text };
    }),
    ...(left.length === 0
      ? []
      : ([
          { kind: 'replica', isGood: false, text: `A replica is out of sync: ${listed(left)}` },
        ] as const)),
    ...(joined.length === 0
      ? []
      : ([
          { kind: 'replica', isGood: true, text: `A replica is in sync again: ${listed(joined)}` },
        ] as const)),
  ];
}

const nameOf = ({ topic, partition }: PartitionPlacement): string => `${topic}-${partition}`;

const listed = (names: readonly string[]): string =>
  names.length > NAMED_MAX ? `${names.length} partitions` : names.join(', ');
