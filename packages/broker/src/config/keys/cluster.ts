/** Settings of a cluster: the metadata quorum, failure detection, leader election, and replication between brokers. */
import { UNLIMITED, atLeast, boolean, int, list, listOf, long, string } from '../key.ts';
import type { Validator } from '../key.ts';

/** Apache Kafka's two selector classes. Any other class would be Java code. */
const SELECTORS = {
  'org.apache.kafka.common.replica.LeaderSelector': 'leader',
  'org.apache.kafka.common.replica.RackAwareReplicaSelector': 'rack',
} as const;

/** The replica that a leader directs clients to. */
export const replicaSelectorOf = (className: string | null): 'leader' | 'rack' =>
  className === null ? 'leader' : (SELECTORS[className as keyof typeof SELECTORS] ?? 'leader');

const knownSelector: Validator = {
  check: (value) =>
    Object.hasOwn(SELECTORS, value as string)
      ? undefined
      : `must be one of ${Object.keys(SELECTORS).join(', ')}`,
  text: Object.keys(SELECTORS).join(', '),
};

export const clusterKeys = {
  'controller.quorum.election.timeout.ms': int(1000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Minimum time that a voter without a leader waits before it stands for election, in milliseconds. Each wait is chosen at random between this value and twice this value.',
  }),
  'controller.quorum.fetch.timeout.ms': int(2000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time that a voter waits for a response from its current leader before it stands for election, in milliseconds. A voter with a slow disk extends its timeouts.',
  }),
  'broker.heartbeat.interval.ms': int(2000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Interval between the heartbeats that a broker sends to the controller, in milliseconds.',
  }),
  'broker.session.timeout.ms': int(9000, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Time without a heartbeat after which the controller fences a broker and elects other leaders for its partitions, in milliseconds.',
  }),
  'controlled.shutdown.enable': boolean(true, {
    doc: 'Whether a broker transfers its partition leaderships to other brokers before it stops. A single broker has no other broker to transfer them to.',
  }),
  'odradek.broker.link.loss.timeout.ms': int(300, {
    valid: atLeast(1),
    doc: 'Time after which the controller fences a broker whose connection to the controller broke, in milliseconds. A heartbeat within this time keeps the broker in the cluster. When a broker process exits or crashes, its connection closes, so this timeout lets the controller detect the failure quickly. A process that hangs keeps its connection and is fenced after broker.session.timeout.ms.',
  }),
  'odradek.peer.allowed.origins': list([], {
    importance: 'high',
    valid: listOf([], { mayBeEmpty: true }),
    doc: 'A broker can run in a web page. This key lists the origins of pages that may join the cluster. The format is that of odradek.websocket.allowed.origins. By default no page may join. A broker has access to all records and all metadata, so every script of a listed origin gets that access too. On a SASL_WSS listener with the mechanism OAUTHBEARER, a page also needs the token of a user who has the CLUSTER_ACTION permission.',
  }),
  'odradek.gateway.paused.topics': list([], {
    valid: listOf([], { mayBeEmpty: true }),
    doc: 'Applies only to `odradek gateway`. Lists the topics that the gateway pauses while you move them to another cluster. A `*` in a name stands for any characters. Clients cannot write to a paused topic. Members of consumer groups get a new assignment without that topic. They commit their offsets, stop reading it, and keep reading their other topics.',
  }),
  'replica.fetch.min.bytes': int(1, {
    importance: 'high',
    valid: atLeast(0),
    doc: "Minimum number of bytes that a leader collects before it answers a follower's fetch request. The leader answers with less after replica.fetch.wait.max.ms.",
  }),
  'replica.fetch.max.bytes': int(1024 ** 2, {
    valid: atLeast(0),
    doc: 'Maximum number of bytes per partition in a fetch request of a follower. A single batch larger than this limit is still sent.',
  }),
  'replica.fetch.response.max.bytes': int(10 * 1024 ** 2, {
    valid: atLeast(0),
    doc: 'Maximum number of bytes in the response to a fetch request of a follower, over all partitions.',
  }),
  'replica.fetch.backoff.ms': int(1000, {
    valid: atLeast(0),
    doc: 'Time that a follower waits after a failed fetch request before it tries again, in milliseconds.',
  }),
  'replica.selector.class': string(null, {
    valid: knownSelector,
    doc: "How a leader chooses the replica for a consumer that reports its rack (client.rack). LeaderSelector, the default, chooses the leader. RackAwareReplicaSelector chooses an in-sync replica in the consumer's rack, if there is one (KIP-392). Only these two class names are accepted, because the broker cannot load Java classes.",
  }),
  'leader.replication.throttled.rate': long(UNLIMITED, {
    updateMode: 'per-broker',
    valid: atLeast(0),
    doc: 'Maximum rate in bytes per second at which this broker, as the leader, sends records to throttled replicas. The topic key leader.replication.throttled.replicas lists these replicas. Replicas in the ISR are never throttled.',
  }),
  'follower.replication.throttled.rate': long(UNLIMITED, {
    updateMode: 'per-broker',
    valid: atLeast(0),
    doc: 'Maximum rate in bytes per second at which this broker, as a follower, fetches records for throttled replicas. The topic key follower.replication.throttled.replicas lists these replicas. Replicas in the ISR are never throttled.',
  }),
  'auto.leader.rebalance.enable': boolean(true, {
    importance: 'high',
    doc: 'Whether the controller returns partition leaderships to the preferred replicas (the first in each replica list) when these are in sync again.',
  }),
  'leader.imbalance.check.interval.seconds': long(300, {
    importance: 'high',
    valid: atLeast(1),
    doc: 'Interval at which the controller checks whether leaderships must return to the preferred replicas, in seconds.',
  }),
  'leader.imbalance.per.broker.percentage': int(10, {
    importance: 'high',
    valid: atLeast(0),
    doc: 'Leader imbalance that the controller tolerates for each broker, in percent. The controller looks at the partitions for which a broker is the preferred leader. If other brokers lead more than this percentage of them, it returns the leaderships to that broker. Apache Kafka ignores this key in KRaft mode.',
  }),
  'unclean.leader.election.enable': boolean(false, {
    importance: 'high',
    updateMode: 'cluster-wide',
    doc: 'Whether a replica outside the ISR may become the leader when no in-sync replica is available. Such an election can lose acknowledged records.',
  }),
} as const;
