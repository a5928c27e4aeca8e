/**
 * A simulated client that checks the output of copying-client.ts, which uses transactions to copy every record of a
 * source topic to each partition of a target topic. This client reads the target topic from the beginning, with
 * read_committed, and expects exactly one copy of each record in each partition.
 */
import { Consumer } from '@odradek/client';
import { decodeValue } from '../checkers/history.ts';
import type { CopiesCheck } from '../checkers/copies.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';

export interface CopyReaderOptions {
  readonly machine: string;
  readonly name: string;
  readonly topic: string;
  readonly partitions: number;
  readonly check: CopiesCheck;
}

const RESTART_MS = 500;

export class CopyReader implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: CopyReaderOptions;
  /** By partition: the source's offset whose copy must come next. */
  #expected: number[] = [];
  #runs = 0;

  constructor(environment: ClientEnvironment, options: CopyReaderOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const run = startClient(this.#environment, this.machine, `${this.#options.name}.${this.#runs}`);
    this.process = run.process;
    void this.#read(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
  }

  /** All records of the source before this offset have copies in every partition. */
  get copiedUpTo(): number {
    return Math.min(...this.#expected);
  }

  async #read({ cluster, process }: ClientRun): Promise<void> {
    const { topic, partitions: count, check } = this.#options;
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    for (;;) {
      const consumer = new Consumer(cluster, { from: 'earliest', maxWaitMs: 5_000 });
      this.#expected = partitions.map(() => 0);
      try {
        await consumer.assign(partitions);
        for (;;) {
          const batch = await consumer.poll();
          if (batch === undefined) continue;
          const { partition } = batch;
          for (const record of batch.records) {
            this.#expected[partition] = check.read(
              process.name,
              partition,
              Number(decodeValue(record.value)),
              this.#expected[partition]!,
            );
            consumer.finished(record);
          }
        }
      } catch (error) {
        this.#environment.scheduler.trace.add(
          process.name,
          `starts again: ${describeError(error)}`,
        );
        await consumer.close({ abandon: true }).catch(() => {});
        await this.#environment.scheduler.sleep(RESTART_MS, process);
      }
    }
  }
}
