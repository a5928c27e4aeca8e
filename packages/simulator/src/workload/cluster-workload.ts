/**
 * The workload of one simulated cluster: it creates the topics and runs the clients while the simulator injects faults.
 * After the faults have ended, it checks the final state, for example that the consumers have read every record.
 */
import { checkFinalLog } from '../checkers/final-log.ts';
import type { PartitionHistory } from '../checkers/history.ts';
import type { SimulatedClient } from './client-host.ts';
import { createClients, type Clients, type ClientsOptions } from './clients.ts';
import { createTopics } from './create-topics.ts';
import { checkFinalState } from './final-state.ts';
import type { OperatorClient } from './operator-client.ts';
import { ProducerClient } from './producer-client.ts';
import { ReaderClient } from './reader-client.ts';
import { TRIMMED_TOPIC } from './trimming-client.ts';

export interface ClusterWorkloadOptions extends Omit<
  ClientsOptions,
  'partitions' | 'replicationFactor'
> {
  /** The brokers in browser tabs. */
  readonly tabs: readonly number[];
  /** The highest high watermark of a partition's replicas. */
  readonly committed: (topic: string, partition: number) => number;
}

const PROBE_RETRY_MS = 1_000;

export class ClusterWorkload {
  /** All clients that faults may stop. */
  readonly clients: readonly SimulatedClient[];
  readonly #options: ClusterWorkloadOptions;
  readonly #partitions: readonly PartitionHistory[];
  /** The number of partitions, by topic. */
  readonly #topics: ReadonlyMap<string, number>;
  readonly #replicationFactor: number;
  readonly #clients: Clients;
  /** Partitions that have not yet taken a record after the faults. */
  readonly #unprobed = new Set<PartitionHistory>();
  #prober: ProducerClient | undefined;
  #finalReader: ReaderClient | undefined;
  /** The end offsets that readers and groups must reach. */
  #ends: ReadonlyMap<PartitionHistory, number> | undefined;

  constructor(options: ClusterWorkloadOptions) {
    const { name, history, randomness, brokers } = options;
    this.#options = options;
    this.#topics = new Map([
      ['orders', 1 + randomness.below(2)],
      ['events', 1],
    ]);
    this.#replicationFactor = Math.min(3, brokers.length);
    this.#partitions = [...this.#topics].flatMap(([topic, count]) =>
      Array.from({ length: count }, (_, index) => history.partition(name, topic, index)),
    );
    if (brokers.length > 1)
      for (const it of this.#partitions)
        it.committed = () => options.committed(it.topic, it.partition);
    this.#clients = createClients({
      ...options,
      partitions: this.#partitions,
      replicationFactor: this.#replicationFactor,
    });
    const { producers, reader, members, operator, treeClients, transactions, queue, trimmer } =
      this.#clients;
    this.clients = [
      ...producers,
      reader,
      ...members,
      operator,
      ...treeClients,
      ...(transactions?.clients ?? []),
      ...(queue?.clients ?? []),
      ...(trimmer ? [trimmer] : []),
    ];
  }

  get operator(): OperatorClient {
    return this.#clients.operator;
  }

  createTopics(): Promise<void> {
    const { environment, name, history, brokers, tabs } = this.#options;
    const { transactions, trimmer } = this.#clients;
    const [tab] = tabs;
    return createTopics(environment, name, history, {
      topics: new Map([
        ...this.#topics,
        ...(transactions
          ? [[transactions.topic.name, transactions.topic.partitions] as const]
          : []),
        ...(trimmer ? [[TRIMMED_TOPIC, 1] as const] : []),
      ]),
      replicationFactor: this.#replicationFactor,
      replicas: tab === undefined ? undefined : [tab, ...brokers.slice(0, 2)],
    });
  }

  start(): void {
    for (const client of this.clients) client.start();
  }

  /**
   * The faults have ended. Producers, the operator and the tree clients start nothing new. Every partition must take
   * one more record.
   */
  endProducing(): void {
    for (const client of this.clients) if (client.process === undefined) client.start();
    const { producers, operator, treeClients, trimmer } = this.#clients;
    for (const client of [...producers, operator, ...treeClients, trimmer]) client?.quiet();
    const { environment, history, name, takeNumber } = this.#options;
    this.#prober = new ProducerClient(environment, {
      machine: `${name}-probe`,
      partitions: this.#partitions,
      history,
      intervalMs: 1,
      deliveryTimeoutMs: 30_000,
      takeNumber,
    });
    this.#prober.quiet();
    this.#prober.start();
    for (const partition of this.#partitions) {
      this.#unprobed.add(partition);
      void this.#probe(partition);
    }
  }

  async #probe(partition: PartitionHistory): Promise<void> {
    const { scheduler } = this.#options.environment;
    while (!(await this.#prober!.probe(partition)))
      await scheduler.sleep(PROBE_RETRY_MS, this.#prober!.process);
    this.#unprobed.delete(partition);
  }

  /** Describes sends without a result, and partitions that have not taken a record since `endProducing`. */
  unsettledSends(): readonly string[] {
    return [
      ...this.#clients.producers
        .filter((it) => it.outstanding > 0)
        .map((it) => `${nameOf(it)} has ${it.outstanding} sends without a result`),
      ...[...this.#unprobed].map((it) => `${it.name} takes no record`),
    ];
  }

  /** A new reader reads everything. The other readers and the group must reach the end, too. */
  readEverything(): void {
    const { environment, history, name } = this.#options;
    this.#ends = new Map(this.#partitions.map((it) => [it, endOf(it)]));
    this.#finalReader = new ReaderClient(environment, {
      machine: `${name}-last`,
      name: `${name} last reader`,
      partitions: this.#partitions,
      history,
      maxWaitMs: 500,
      rackId: '',
    });
    this.#finalReader.start();
  }

  /** Describes what readers, groups, transactions and tree clients have not read since `readEverything`. */
  unread(): readonly string[] {
    const { reader, members, group, treeClients, transactions, queue } = this.#clients;
    const behind: string[] = [];
    for (const [partition, end] of this.#ends ?? []) {
      for (const each of [reader, this.#finalReader!])
        if (each.next(partition) < end)
          behind.push(
            `${nameOf(each)} is at ${each.next(partition)} of ${end} in ${partition.name}`,
          );
      if (!group.check.hasRead(partition, end - 1))
        behind.push(`${group.id} has not read ${end - 1} of ${partition.name}`);
      const owners = members.filter((it) => it.owned.includes(partition));
      if (owners.length !== 1)
        behind.push(`${partition.name} has ${owners.length} owners in ${group.id}`);
      if (partition.topic === 'events') behind.push(...(transactions?.unfinished(end) ?? []));
    }
    behind.push(...(queue?.unfinished(this.#ends!) ?? []));
    for (const client of treeClients)
      if (!client.isDone) behind.push(`${nameOf(client)} cannot read the tree`);
    return behind;
  }

  /** Checks what the last reader has read. */
  checkLogs(): void {
    for (const partition of this.#partitions) {
      const values = this.#finalReader!.values.get(partition) ?? [];
      checkFinalLog(this.#options.history, partition, 0, values);
    }
  }

  /** Checks the committed offsets of the group, the topics and the replicas. */
  checkFinalState(): Promise<void> {
    const { environment, name, history } = this.#options;
    const { group, topicsCheck } = this.#clients;
    return checkFinalState({
      environment,
      name,
      history,
      partitions: this.#partitions,
      groupId: group.id,
      group: group.check,
      topics: topicsCheck,
    });
  }
}

const nameOf = ({ process, machine }: SimulatedClient): string => process?.name ?? machine;

/** The offset after the highest one that a client has seen. */
const endOf = (partition: PartitionHistory): number => {
  let end = 0;
  for (const offset of partition.at.keys()) if (offset >= end) end = offset + 1;
  return end;
};
