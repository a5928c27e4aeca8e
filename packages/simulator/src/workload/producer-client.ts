/**
 * Simulates an application that sends bursts of records with an idempotent producer and acks=all. Each record has a
 * unique value and is passed to the producer only once, so any duplicate reveals a bug in the producer or the brokers.
 */
import { Producer } from '@odradek/client';
import { encodeValue, type History, type PartitionHistory } from '../checkers/history.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';

export interface ProducerClientOptions {
  readonly machine: string;
  readonly partitions: readonly PartitionHistory[];
  readonly history: History;
  /** The average time between two bursts. */
  readonly intervalMs: number;
  readonly deliveryTimeoutMs: number;
  /** Returns a producer number that is unique in the simulation. */
  readonly takeNumber: () => number;
}

const BURST_RECORDS_MAX = 10;
const PADDING_BYTES_MAX = 120;
/** With this many unacknowledged records the application sends no more. */
const OUTSTANDING_MAX = 60;
const LINGER_MS = [0, 0, 2, 20];

export class ProducerClient implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  /** The number of sends without a result. */
  outstanding = 0;
  readonly #environment: ClientEnvironment;
  readonly #options: ProducerClientOptions;
  #run: ClientRun | undefined;
  #producer: Producer | undefined;
  #number = 0;
  #counters = new Map<PartitionHistory, number>();
  #isQuiet = false;

  constructor(environment: ClientEnvironment, options: ProducerClientOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#number = this.#options.takeNumber();
    this.#counters = new Map();
    this.outstanding = 0;
    const run = startClient(this.#environment, this.machine, `producer ${this.#number}`);
    this.#run = run;
    this.process = run.process;
    this.#producer = this.#create(run);
    this.#plan(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
    this.#run = undefined;
  }

  /** Sends no more bursts. */
  quiet(): void {
    this.#isQuiet = true;
  }

  /** Sends one record to this partition. Resolves with whether it was acknowledged. */
  async probe(partition: PartitionHistory): Promise<boolean> {
    return this.#run === undefined ? false : this.#send(this.#run, partition);
  }

  #create({ cluster, randomness }: ClientRun): Producer {
    return new Producer(cluster, {
      deliveryTimeoutMs: this.#options.deliveryTimeoutMs,
      lingerMs: randomness.pick(LINGER_MS),
    });
  }

  #plan(run: ClientRun): void {
    const { randomness, process } = run;
    this.#environment.scheduler.after(
      randomness.waitAround(this.#options.intervalMs),
      process,
      'produce',
      () => {
        if (this.#isQuiet) return;
        const count = 1 + randomness.below(BURST_RECORDS_MAX);
        const partition = randomness.pick(this.#options.partitions);
        for (let i = 0; i < count && this.outstanding < OUTSTANDING_MAX; i += 1)
          void this.#send(
            run,
            randomness.happens(0.7) ? partition : randomness.pick(this.#options.partitions),
          );
        this.#plan(run);
      },
    );
  }

  async #send(run: ClientRun, partition: PartitionHistory): Promise<boolean> {
    const { history } = this.#options;
    const number = this.#counters.get(partition) ?? 0;
    this.#counters.set(partition, number + 1);
    const send = history.invoked(partition, this.#number, number);
    this.outstanding += 1;
    try {
      const { offset } = await this.#producer!.send(partition.topic, {
        value: encodeValue(send.value, run.randomness.below(PADDING_BYTES_MAX)),
        partition: partition.partition,
      });
      history.acknowledged(partition, send, offset);
      return true;
    } catch (error) {
      history.unknown(send);
      this.#environment.scheduler.trace.add(
        run.process.name,
        `${partition.name}: ${send.value} was not acknowledged: ${describeError(error)}`,
      );
      return false;
    } finally {
      this.outstanding -= 1;
    }
  }
}
