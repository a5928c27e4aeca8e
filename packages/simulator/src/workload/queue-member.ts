/**
 * Simulates a consumer in a share group (KIP-932). The consumer processes several messages at once. It fails to process
 * some messages, and it rejects some others. Sometimes the consumer leaves the group and joins it again.
 */
import { topic } from '@odradek/client';
import { openQueue, type QueueMessage } from '@odradek/client/queue';
import type { QueueCheck } from '../checkers/queue.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';
import { reportQueueRequests } from './queue-requests.ts';

export interface QueueMemberOptions {
  readonly machine: string;
  readonly name: string;
  readonly group: string;
  readonly topic: string;
  readonly check: QueueCheck;
  readonly leaderEpochs: (nodeId: number) => readonly (number | undefined)[];
  readonly maxWaitMs: number;
}

const RESTART_MS = 500;
const CONCURRENCY = 4;
/** The probability that a message takes a while, and how long that is. */
const SLOW_PROBABILITY = 0.3;
const PROCESSING_MS_MAX = 2_000;
/** The probability that a message fails. It is delivered again then. */
const FAILURE_PROBABILITY = 0.03;
const REJECTION_PROBABILITY = 0.02;
/** The probability that the member leaves the group after a message. It joins again later. */
const LEAVE_PROBABILITY = 0.002;

export class QueueMember implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: QueueMemberOptions;
  #runs = 0;

  constructor(environment: ClientEnvironment, options: QueueMemberOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
  }

  start(): void {
    this.#runs += 1;
    const name = `${this.#options.name}.${this.#runs}`;
    const { check, leaderEpochs } = this.#options;
    const nowMs = (): number => this.#environment.scheduler.nowMs;
    const run = startClient(
      this.#environment,
      this.machine,
      name,
      reportQueueRequests({ name, check, nowMs, leaderEpochs }),
    );
    this.process = run.process;
    void this.#work(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
  }

  async #work({ cluster, randomness, process }: ClientRun): Promise<void> {
    const { scheduler } = this.#environment;
    const { group, maxWaitMs } = this.#options;
    const messages = topic(this.#options.topic, { value: 'bytes' });
    for (;;) {
      const reader = openQueue(cluster, messages, {
        group,
        from: 'earliest',
        maxWaitMs,
        concurrency: CONCURRENCY,
      });
      const handle = async (message: QueueMessage): Promise<void> => {
        if (randomness.happens(SLOW_PROBABILITY))
          await scheduler.sleep(randomness.between(0, PROCESSING_MS_MAX), process);
        if (randomness.happens(FAILURE_PROBABILITY)) throw new Error('a simulated failure');
        if (randomness.happens(REJECTION_PROBABILITY)) message.reject();
        if (randomness.happens(LEAVE_PROBABILITY)) void reader.close();
      };
      try {
        await reader.start();
        await reader.each(handle);
      } catch (error) {
        scheduler.trace.add(process.name, `starts again: ${describeError(error)}`);
      }
      await reader.close().catch(() => {});
      await scheduler.sleep(RESTART_MS, process);
    }
  }
}
