/**
 * Simulates a program that writes batches to a topic of its own, and deletes the older records with DeleteRecords. The
 * log then mostly starts within a batch. The rules about replicas apply to this topic as to all others, so a broker that
 * loses its disk must copy such a log, and be in sync at the end.
 */
import { Admin, Producer } from '@odradek/client';
import type { History } from '../checkers/history.ts';
import type { Process } from '../time/process.ts';
import { describeError, startClient } from './client-host.ts';
import type { ClientEnvironment, ClientRun, SimulatedClient } from './client-host.ts';

export const TRIMMED_TOPIC = 'trimmed';

const BATCH_RECORDS_MAX = 8;

export interface TrimmingClientOptions {
  readonly machine: string;
  readonly name: string;
  readonly history: History;
  /** The average time between two batches. */
  readonly intervalMs: number;
}

export class TrimmingClient implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: TrimmingClientOptions;
  #runs = 0;
  #isQuiet = false;

  constructor(environment: ClientEnvironment, options: TrimmingClientOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const run = startClient(this.#environment, this.machine, `${this.#options.name}.${this.#runs}`);
    this.process = run.process;
    void this.#act(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
  }

  quiet(): void {
    this.#isQuiet = true;
  }

  async #act({ cluster, randomness, process }: ClientRun): Promise<void> {
    const { scheduler } = this.#environment;
    const { history, intervalMs } = this.#options;
    const producer = new Producer(cluster, { lingerMs: 5 });
    const admin = new Admin(cluster);
    while (!this.#isQuiet) {
      try {
        const sent = await Promise.all(
          Array.from({ length: 2 + randomness.below(BATCH_RECORDS_MAX - 1) }, (_, index) =>
            producer.send(TRIMMED_TOPIC, { value: Uint8Array.of(index), partition: 0 }),
          ),
        );
        // The offset lies at the start of the batch, within it, or at the end of the log.
        const offset = randomness.pick(sent).offset + randomness.below(2);
        if (offset > 0 && randomness.happens(0.7)) {
          await admin.deleteRecords([{ topic: TRIMMED_TOPIC, partition: 0, offset }]);
          history.counts.admin += 1;
          history.note(process.name, `has deleted the records before ${offset}`);
        }
      } catch (error) {
        history.note(process.name, `could not write and delete: ${describeError(error)}`);
      }
      await scheduler.sleep(randomness.waitAround(intervalMs), process);
    }
  }
}
