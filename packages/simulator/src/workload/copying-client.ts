/**
 * Simulates an application that copies each record of one topic to every partition of another topic. The application
 * reads as a member of a consumer group. It uses one transaction to write the copies and to commit the group's offset.
 * At random, the application simulates a failure in the middle of a transaction.
 */
import { topic } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { encodeValue, type History } from '../checkers/history.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';

export interface CopyingClientOptions {
  readonly machine: string;
  readonly name: string;
  readonly source: string;
  readonly to: string;
  readonly toPartitions: number;
  readonly group: string;
  readonly history: History;
  readonly transactionTimeoutMs: number;
  readonly sessionTimeoutMs: number;
}

const RESTART_MS = 500;
const BATCH_RECORDS_MAX = 200;
/** How long a transaction stays open. Longer transactions meet more faults. */
const TRANSACTION_MS_MAX = 2_000;
/** The probability that the copy of a record fails. */
const FAILURE_PROBABILITY = 0.005;

export class CopyingClient implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: CopyingClientOptions;
  #runs = 0;

  constructor(environment: ClientEnvironment, options: CopyingClientOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const run = startClient(this.#environment, this.machine, `${this.#options.name}.${this.#runs}`);
    this.process = run.process;
    void this.#copy(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
  }

  async #copy({ cluster, randomness, process }: ClientRun): Promise<void> {
    const { source, to, toPartitions, group, history, sessionTimeoutMs, name } = this.#options;
    const raw = topic(source, { value: 'bytes' });
    const options = {
      group,
      from: 'earliest',
      batchRecordsMax: BATCH_RECORDS_MAX,
      sessionTimeoutMs,
      rebalanceTimeoutMs: sessionTimeoutMs * 2,
      heartbeatIntervalMs: Math.round(sessionTimeoutMs / 3),
      maxWaitMs: 5_000,
    } as const;
    let current: unknown;
    for (;;) {
      const timeoutMs = this.#options.transactionTimeoutMs;
      const transactions = new Transactions(cluster, { id: name, timeoutMs });
      try {
        await transactions.each(raw, options, async ({ offset }, transaction) => {
          if (transaction !== current)
            await this.#environment.scheduler.sleep(
              randomness.between(0, TRANSACTION_MS_MAX),
              process,
            );
          current = transaction;
          const value = encodeValue(String(offset), 0);
          for (let partition = 0; partition < toPartitions; partition += 1)
            void transaction.sendRecord(to, { value, partition }).catch(() => {});
          if (randomness.happens(FAILURE_PROBABILITY)) throw new Error('a simulated failure');
          history.counts.transactional += 1;
        });
      } catch (error) {
        this.#environment.scheduler.trace.add(
          process.name,
          `starts again: ${describeError(error)}`,
        );
        await this.#environment.scheduler.sleep(RESTART_MS, process);
      }
    }
  }
}
