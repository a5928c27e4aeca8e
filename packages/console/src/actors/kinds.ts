/**
 * The web console shows the state machines (actors) that run in a broker, grouped by kind, such as partition replicas
 * or consumer groups. This file defines the title of each kind and the order in which the kinds appear.
 */
interface Kind {
  readonly kind: string;
  readonly one: string;
  readonly many: string;
}

/** The console lists the actors of one broker at a time. So "Broker" and "Quorum member" need no plural. */
export const KINDS: readonly Kind[] = [
  { kind: 'broker', one: 'Broker', many: 'Broker' },
  { kind: 'quorumMember', one: 'Quorum member', many: 'Quorum member' },
  { kind: 'peerLink', one: 'Connection to another broker', many: 'Connections to other brokers' },
  { kind: 'partitionReplica', one: 'Partition replica', many: 'Partition replicas' },
  { kind: 'group', one: 'Classic group', many: 'Classic groups' },
  { kind: 'consumerGroup', one: 'Consumer group', many: 'Consumer groups' },
  { kind: 'shareGroup', one: 'Share group', many: 'Share groups' },
  {
    kind: 'sharePartition',
    one: 'Partition of a share group',
    many: 'Partitions of share groups',
  },
  { kind: 'clientConnection', one: 'Client connection', many: 'Client connections' },
];

const named = (kind: string): Kind =>
  KINDS.find((each) => each.kind === kind) ?? { kind, one: kind, many: kind };

export const titleOfOne = (kind: string): string => named(kind).one;
export const titleOfMany = (kind: string): string => named(kind).many;
