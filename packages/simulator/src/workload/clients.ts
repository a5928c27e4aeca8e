/** Creates the clients of one simulated cluster, and the checkers that verify the clients' results. */
import { GroupCheck } from '../checkers/group.ts';
import type { History, PartitionHistory } from '../checkers/history.ts';
import { OwnershipCheck } from '../checkers/ownership.ts';
import { TopicsCheck } from '../checkers/topics.ts';
import { TreeCheck } from '../checkers/tree.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { ClientEnvironment } from './client-host.ts';
import { GroupMember, type GroupProtocol } from './group-member.ts';
import { OperatorClient } from './operator-client.ts';
import { ProducerClient } from './producer-client.ts';
import { rackOf } from './racks.ts';
import { QueueWorkload, type LeaderEpoch } from './queue-workload.ts';
import { ReaderClient } from './reader-client.ts';
import { TransactionWorkload } from './transaction-workload.ts';
import { TreeClient } from './tree-client.ts';
import { TrimmingClient } from './trimming-client.ts';

export interface ClientsOptions {
  /** The name of the cluster. */
  readonly name: string;
  readonly environment: ClientEnvironment;
  readonly history: History;
  readonly randomness: SeededRandom;
  /** The node ids of all brokers. */
  readonly brokers: readonly number[];
  readonly partitions: readonly PartitionHistory[];
  readonly replicationFactor: number;
  /** How many times longer than usual the clients pause. */
  readonly slowdown: number;
  /** Undefined: random. */
  readonly transactions: boolean | undefined;
  /** Undefined: random. */
  readonly queues: boolean | undefined;
  /** Undefined: random. */
  readonly groupProtocol: GroupProtocol | undefined;
  readonly leaderEpoch: LeaderEpoch;
  readonly takeNumber: () => number;
}

export interface Clients {
  readonly producers: readonly ProducerClient[];
  readonly reader: ReaderClient;
  readonly members: readonly GroupMember[];
  readonly group: { readonly id: string; readonly check: GroupCheck };
  readonly operator: OperatorClient;
  readonly topicsCheck: TopicsCheck;
  readonly treeClients: readonly TreeClient[];
  readonly transactions: TransactionWorkload | undefined;
  readonly queue: QueueWorkload | undefined;
  readonly trimmer: TrimmingClient | undefined;
}

/** The average interval between the bursts of all producers together. */
const BURST_INTERVAL_MS = 300;
/** The average interval between the operations of an operator. */
const OPERATOR_INTERVAL_MS = 6_000;
/** The average interval between the operations of one tree client. */
const TREE_INTERVAL_MS = 2_000;
const PRODUCERS = 2;
const MEMBERS = 2;
const TREE_CLIENTS = 2;
const GROUP_PROTOCOLS = ['classic', 'consumer'] as const;
/** The probability that clients use transactions. */
const TRANSACTIONS_PROBABILITY = 0.25;
/** The probability that clients process a topic as a queue. */
const QUEUES_PROBABILITY = 0.25;
/** The probability that a client of a cluster with several brokers deletes records. */
const TRIMMING_PROBABILITY = 0.5;
const TRIMMING_INTERVAL_MS = 2_000;

export function createClients(options: ClientsOptions): Clients {
  const { name, environment, history, randomness, brokers, partitions, slowdown } = options;
  const maxWaitMs = randomness.pick([500, 2_000, 5_000]);
  const producers = createProducers(options);
  const reader = new ReaderClient(environment, {
    machine: `${name}-r1`,
    name: `${name} reader`,
    partitions,
    history,
    maxWaitMs,
    rackId: rackOf(randomness.pick(brokers)),
  });
  const group = { id: `${name}-group`, check: new GroupCheck(history, `${name}-group`) };
  const members = createMembers(options, group, maxWaitMs);
  const topicsCheck = new TopicsCheck(history, name);
  const operator = new OperatorClient(environment, {
    machine: `${name}-o1`,
    name: `${name} operator`,
    history,
    check: topicsCheck,
    replicationFactor: options.replicationFactor,
    brokers,
    partitions,
    intervalMs: OPERATOR_INTERVAL_MS * slowdown,
  });
  return {
    producers,
    reader,
    members,
    group,
    operator,
    topicsCheck,
    treeClients: createTreeClients(options),
    transactions: createTransactions(options),
    queue: createQueue(options),
    trimmer: createTrimmer(options),
  };
}

function createProducers(options: ClientsOptions): readonly ProducerClient[] {
  const { name, environment, history, randomness, partitions, slowdown, takeNumber } = options;
  const deliveryTimeoutMs = randomness.pick([10_000, 30_000, 120_000]);
  return Array.from(
    { length: PRODUCERS },
    (_, index) =>
      new ProducerClient(environment, {
        machine: `${name}-p${index + 1}`,
        partitions,
        history,
        intervalMs: BURST_INTERVAL_MS * PRODUCERS * slowdown,
        deliveryTimeoutMs,
        takeNumber,
      }),
  );
}

function createMembers(
  options: ClientsOptions,
  group: Clients['group'],
  maxWaitMs: number,
): readonly GroupMember[] {
  const { name, environment, history, randomness, brokers, partitions } = options;
  const protocol =
    options.groupProtocol ??
    new SeededRandom(environment.seed, `group protocol ${name}`).pick(GROUP_PROTOCOLS);
  const ownership = new OwnershipCheck(history, group.id);
  const assignor = randomness.pick(['range', 'cooperative-sticky', 'roundrobin'] as const);
  const sessionTimeoutMs = randomness.pick([6_000, 10_000, 20_000]);
  return Array.from(
    { length: MEMBERS },
    (_, index) =>
      new GroupMember(environment, {
        machine: `${name}-g${index + 1}`,
        name: `${name} member ${index + 1}`,
        group: group.id,
        partitions,
        history,
        check: group.check,
        ownership,
        protocol,
        assignor,
        maxWaitMs,
        sessionTimeoutMs,
        rackId: rackOf(randomness.pick(brokers)),
      }),
  );
}

function createTreeClients(options: ClientsOptions): readonly TreeClient[] {
  const { name, environment, history, slowdown } = options;
  const check = new TreeCheck(history, name);
  const clients = Array.from(
    { length: TREE_CLIENTS },
    (_, index): TreeClient =>
      new TreeClient(environment, {
        machine: `${name}-t${index + 1}`,
        name: `${name} tree user ${index + 1}`,
        check,
        intervalMs: TREE_INTERVAL_MS * slowdown,
        notifyOthers: (path) =>
          clients.forEach((client, other) => {
            if (other !== index) client.readNow(path);
          }),
      }),
  );
  return clients;
}

function createTransactions(options: ClientsOptions): TransactionWorkload | undefined {
  const { name, environment, history, partitions, transactions } = options;
  const randomness = new SeededRandom(environment.seed, `transaction workload ${name}`);
  const source = partitions.find((it) => it.topic === 'events')!;
  if (!(transactions ?? randomness.happens(TRANSACTIONS_PROBABILITY))) return undefined;
  return new TransactionWorkload({ cluster: name, environment, history, randomness, source });
}

function createQueue(options: ClientsOptions): QueueWorkload | undefined {
  const { name: cluster, environment, history, partitions, queues, leaderEpoch } = options;
  const randomness = new SeededRandom(environment.seed, `queue workload ${cluster}`);
  if (!(queues ?? randomness.happens(QUEUES_PROBABILITY))) return undefined;
  const source = partitions.filter((it) => it.topic === 'orders');
  return new QueueWorkload({
    cluster,
    environment,
    history,
    randomness,
    partitions: source,
    leaderEpoch,
  });
}

function createTrimmer(options: ClientsOptions): TrimmingClient | undefined {
  const { name, environment, history, brokers, slowdown } = options;
  const randomness = new SeededRandom(environment.seed, `trimming workload ${name}`);
  if (brokers.length === 1 || !randomness.happens(TRIMMING_PROBABILITY)) return undefined;
  return new TrimmingClient(environment, {
    machine: `${name}-d1`,
    name: `${name} trimmer`,
    history,
    intervalMs: TRIMMING_INTERVAL_MS * slowdown,
  });
}
