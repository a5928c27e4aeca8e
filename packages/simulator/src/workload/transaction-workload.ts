/**
 * Runs simulated clients that copy the records of one partition to another topic, inside transactions. A separate
 * client reads that topic and checks the copies.
 */
import type { SeededRandom } from '../seeded-random.ts';
import { CopiesCheck } from '../checkers/copies.ts';
import type { History, PartitionHistory } from '../checkers/history.ts';
import type { ClientEnvironment, SimulatedClient } from './client-host.ts';
import { CopyReader } from './copy-reader.ts';
import { CopyingClient } from './copying-client.ts';

export interface TransactionWorkloadOptions {
  readonly cluster: string;
  readonly environment: ClientEnvironment;
  readonly history: History;
  readonly randomness: SeededRandom;
  /** The only partition of its topic. */
  readonly source: PartitionHistory;
}

const COPYING_CLIENTS = 2;
const PARTITIONS = 2;

export class TransactionWorkload {
  /** The topic for the copies. The caller creates it. */
  readonly topic = { name: 'copies', partitions: PARTITIONS };
  readonly clients: readonly SimulatedClient[];
  readonly #source: PartitionHistory;
  readonly #reader: CopyReader;

  constructor({ cluster, environment, history, randomness, source }: TransactionWorkloadOptions) {
    const { name: to, partitions: toPartitions } = this.topic;
    const transactionTimeoutMs = randomness.pick([5_000, 15_000, 60_000]);
    const sessionTimeoutMs = randomness.pick([6_000, 10_000]);
    this.#source = source;
    this.#reader = new CopyReader(environment, {
      machine: `${cluster}-x0`,
      name: `${cluster} copy reader`,
      topic: to,
      partitions: toPartitions,
      check: new CopiesCheck(history, `${cluster}/${to}`),
    });
    const copying = Array.from(
      { length: COPYING_CLIENTS },
      (_, index) =>
        new CopyingClient(environment, {
          machine: `${cluster}-x${index + 1}`,
          name: `${cluster} copying client ${index + 1}`,
          source: source.topic,
          to,
          toPartitions,
          group: `${cluster}-copying`,
          history,
          transactionTimeoutMs,
          sessionTimeoutMs,
        }),
    );
    this.clients = [...copying, this.#reader];
  }

  /** Describes how many records have been copied, if some are missing. `end` is the end offset of the source. */
  unfinished(end: number): readonly string[] {
    const { copiedUpTo } = this.#reader;
    return copiedUpTo >= end
      ? []
      : [`the copies of only ${copiedUpTo} of the ${end} records of ${this.#source.name} are read`];
  }
}
