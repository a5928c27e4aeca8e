/**
 * Kills brokers with kill -9 while two transactional workloads run. In the first, each transaction writes to several
 * partitions and must take effect in all of them or in none, even if the producer never learns the outcome. The second
 * copies records from one topic to another, and must copy each record exactly once.
 */
import { Admin, Bus, type Cluster } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { seeded } from '@odradek/protocol/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const { seeds, rounds: KILLS, report } = campaign('transactions', 2);
const PARTITIONS = 3;

/** Writes the same number to all partitions in one transaction, then the next number, until it is stopped. */
class TransactionalWriter {
  readonly committed = new Set<number>();
  readonly aborted = new Set<number>();
  readonly unknown = new Set<number>();
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(cluster: Cluster, id: string, first: number, step: number, randomness: () => number) {
    this.#done = this.#run(new Transactions(cluster, { id }), first, step, randomness);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#done;
  }

  async #run(
    transactions: Transactions,
    first: number,
    step: number,
    randomness: () => number,
  ): Promise<void> {
    for (let n = first; !this.#isStopped; n += step) {
      const transaction = await transactions.begin();
      for (let partition = 0; partition < PARTITIONS; partition++)
        void transaction.send('numbers', { value: n, partition });
      const isAborted = randomness() < 0.2;
      try {
        await (isAborted ? transaction.abort() : transaction.commit());
        (isAborted ? this.aborted : this.committed).add(n);
      } catch {
        this.unknown.add(n);
      }
    }
  }
}

it.each(seeds)(
  `transactions are in all of their partitions or in none after ${KILLS} kills of brokers (seed %d)`,
  { timeout: 1_800_000 },
  async (seed) => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({
      folder: folder.path,
      config: {
        'min.insync.replicas': '2',
        'transaction.state.log.num.partitions': '3',
        'offsets.topic.num.partitions': '3',
      },
    });
    const randomness = seeded(seed);
    const cluster = brokers.connect({ retry: { timeoutMs: 120_000 } });
    const admin = new Admin(cluster);
    const replicated = { partitions: PARTITIONS, replicationFactor: 3 };
    for (const name of ['numbers', 'input', 'output'])
      await admin.createTopic({ name, ...replicated });
    const bus = new Bus(cluster);
    const writers = [0, 1].map(
      (n) =>
        new TransactionalWriter(cluster, `writer-${n}`, n, 2, () => randomness.below(1000) / 1000),
    );
    const stop = new AbortController();
    const processing = new Transactions(cluster, { id: 'processor' }).each(
      'input',
      { group: 'processors', from: 'earliest', batchRecordsMax: 20, signal: stop.signal },
      ({ value }, transaction) => void transaction.send('output', { value }),
    );
    let sent = 0;
    let isInputComplete = false;
    const produceInput = async (): Promise<void> => {
      while (!isInputComplete) {
        await bus.send('input', { value: sent, partition: sent % PARTITIONS });
        sent += 1;
      }
    };
    const producing = produceInput();
    const committed = (): number => writers.reduce((sum, it) => sum + it.committed.size, 0);
    for (let kill = 0; kill < KILLS; kill++) {
      const before = committed();
      await until(() => committed() > before + 20);
      const victim = randomness.pick(brokers.nodeIds);
      await brokers.kill(victim);
      const after = committed();
      await until(() => committed() > after + 5);
      await brokers.start(victim);
      await brokers.whenInSync(admin, 'numbers');
      await brokers.whenInSync(admin, '__transaction_state');
    }
    await Promise.all(writers.map((it) => it.stop()));

    const numbers = await Promise.all(
      Array.from({ length: PARTITIONS }, (_, partition) => valuesOf(bus, 'numbers', partition)),
    );
    for (const [partition, values] of numbers.entries()) {
      const found = new Set(values);
      expect([partition, values.length]).toEqual([partition, found.size]);
      // Committed records must be there, and aborted ones must not.
      for (const writer of writers) {
        expect([...writer.committed].filter((n) => !found.has(n))).toEqual([]);
        expect([...writer.aborted].filter((n) => found.has(n))).toEqual([]);
      }
      // All partitions have the same transactions, including those with an unknown outcome.
      expect(new Set(numbers[0])).toEqual(found);
      for (const parity of [0, 1]) {
        const of = values.filter((n) => n % 2 === parity);
        expect(of).toEqual(of.toSorted((a, b) => a - b));
      }
    }

    isInputComplete = true;
    await producing;
    const processed = new Set<number>();
    const output = bus.consume<unknown, number>('output', { from: 'earliest' });
    const read = async (): Promise<void> => {
      for await (const { value } of output) {
        expect(processed).not.toContain(value);
        if (processed.add(value).size === sent) return;
      }
    };
    await Promise.race([
      read(),
      processing.then(() => Promise.reject(new Error('the processor has stopped'))),
    ]);
    stop.abort();
    await processing;
    report({
      kills: KILLS,
      committed: committed(),
      unknownOutcomes: writers.reduce((sum, it) => sum + it.unknown.size, 0),
      recordsProcessedOnce: processed.size,
    });
    await bus.close();
  },
);

let marks = 0;
/** Writes a record that marks the end of a partition, and returns the values in front of it. */
const valuesOf = async (bus: Bus, topic: string, partition: number): Promise<number[]> => {
  const mark = -(marks += 1);
  await bus.send(topic, { value: mark, partition });
  const values: number[] = [];
  const records = bus.consume<unknown, number>(topic, {
    from: 'earliest',
    partitions: [partition],
  });
  for await (const { value } of records) {
    if (value === mark) break;
    if (value >= 0) values.push(value);
  }
  return values;
};
