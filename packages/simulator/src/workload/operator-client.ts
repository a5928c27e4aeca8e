/**
 * Simulates an operator (a person who administers the cluster). The operator creates and deletes topics with unique
 * names. If the cluster has several brokers, the operator also starts and cancels reassignments, elects preferred
 * leaders and changes topic settings. Other clients produce and read at the same time.
 */
import { Admin, BrokerError } from '@odradek/client';
import type { TopicsCheck } from '../checkers/topics.ts';
import type { History, PartitionHistory } from '../checkers/history.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';

export interface OperatorClientOptions {
  readonly machine: string;
  readonly name: string;
  readonly history: History;
  readonly check: TopicsCheck;
  readonly replicationFactor: number;
  /** The node ids of the cluster. */
  readonly brokers: readonly number[];
  /** The partitions of the topics that exist during the whole run. */
  readonly partitions: readonly PartitionHistory[];
  /** The average time between two operations. */
  readonly intervalMs: number;
}

/** With this many topics the operator deletes one before it creates another. */
const TOPICS_MAX = 3;

export class OperatorClient implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: OperatorClientOptions;
  #runs = 0;
  #createdCount = 0;
  #topics: string[] = [];
  #isQuiet = false;
  #admin: Admin | undefined;

  constructor(environment: ClientEnvironment, options: OperatorClientOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const run = startClient(this.#environment, this.machine, `${this.#options.name}.${this.#runs}`);
    this.process = run.process;
    this.#admin = new Admin(run.cluster);
    void this.#act(run, this.#admin);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
  }

  quiet(): void {
    this.#isQuiet = true;
  }

  /** Makes the first replica the preferred one, and has it elected. */
  async electLeader(topic: string, partition: number, replicas: readonly number[]): Promise<void> {
    const { process } = this;
    if (process === undefined || this.#admin === undefined) return;
    try {
      await this.#admin.alterReassignments([{ topic, partition, replicas }]);
      await this.#admin.electLeaders('preferred', [{ topic, partition }]);
    } catch (error) {
      this.#logFailure(process, `electing ${replicas[0]} for ${topic}-${partition} failed`, error);
    }
  }

  async #act(run: ClientRun, admin: Admin): Promise<void> {
    const { randomness, process } = run;
    for (;;) {
      await this.#environment.scheduler.sleep(
        randomness.waitAround(this.#options.intervalMs),
        process,
      );
      if (this.#isQuiet) return;
      if (this.#options.brokers.length > 1 && randomness.happens(0.6)) {
        await this.#rearrange(run, admin);
        continue;
      }
      const mayDelete = this.#topics.length >= TOPICS_MAX || randomness.happens(0.4);
      const victim = mayDelete ? this.#topics.shift() : undefined;
      if (victim === undefined) await this.#create(process, admin);
      else await this.#delete(process, admin, victim);
    }
  }

  async #rearrange({ randomness, process }: ClientRun, admin: Admin): Promise<void> {
    const { brokers, partitions, history, replicationFactor } = this.#options;
    const { topic, partition } = randomness.pick(partitions);
    const act = randomness.pick(['move', 'move', 'cancel', 'elect', 'configure'] as const);
    try {
      switch (act) {
        case 'move':
        case 'cancel': {
          const replicas =
            act === 'cancel' ? null : randomness.shuffled(brokers).slice(0, replicationFactor);
          await admin.alterReassignments([{ topic, partition, replicas }]);
          break;
        }
        case 'elect':
          await admin.electLeaders('preferred', null);
          break;
        case 'configure':
          await admin.alterConfig(
            { topic },
            { 'segment.bytes': randomness.pick([null, '8192', '65536']) },
          );
      }
      history.counts.admin += 1;
    } catch (error) {
      this.#logFailure(process, `${act} ${topic}-${partition} failed`, error);
    }
  }

  async #create(process: Process, admin: Admin): Promise<void> {
    const { check, history, replicationFactor } = this.#options;
    this.#createdCount += 1;
    const name = `scratch-${this.#createdCount}`;
    try {
      await admin.createTopic({ name, partitions: 1, replicationFactor });
    } catch (error) {
      // An earlier attempt has created the topic, and its answer was lost.
      if (!isCode(error, 'TOPIC_ALREADY_EXISTS')) {
        this.#logFailure(process, `creating ${name} failed`, error);
        return;
      }
    }
    check.created(name);
    history.counts.admin += 1;
    this.#topics.push(name);
  }

  async #delete(process: Process, admin: Admin, name: string): Promise<void> {
    const { check, history } = this.#options;
    check.deletionInvoked(name);
    try {
      await admin.deleteTopic(name);
    } catch (error) {
      // This includes UNKNOWN_TOPIC_OR_PARTITION: the broker may not know the topic yet.
      this.#logFailure(process, `deleting ${name} failed`, error);
      return;
    }
    check.deleted(name);
    history.counts.admin += 1;
  }

  #logFailure(process: Process, text: string, error: unknown): void {
    this.#environment.scheduler.trace.add(process.name, `${text}: ${describeError(error)}`);
  }
}

const isCode = (error: unknown, name: string): boolean =>
  error instanceof BrokerError && error.errorName === name;
