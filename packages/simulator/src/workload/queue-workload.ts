/**
 * Runs simulated consumers that process a topic as a queue, in a share group (KIP-932). Meanwhile the simulation
 * injects faults. After the last fault, the consumers must finish processing all messages in the queue.
 */
import { Admin } from '@odradek/client';
import type { History, PartitionHistory } from '../checkers/history.ts';
import { QueueCheck } from '../checkers/queue.ts';
import { DELIVERIES_MAX } from '../nodes/cluster-settings.ts';
import type { SeededRandom } from '../seeded-random.ts';
import {
  startClient,
  describeError,
  type ClientEnvironment,
  type SimulatedClient,
} from './client-host.ts';
import { QueueMember } from './queue-member.ts';

/**
 * The newest leader epoch of a partition. Undefined if this node does not lead the partition in that epoch, or does not
 * know it yet.
 */
export type LeaderEpoch = (topic: string, partition: number, nodeId: number) => number | undefined;

export interface QueueWorkloadOptions {
  readonly cluster: string;
  readonly environment: ClientEnvironment;
  readonly history: History;
  readonly randomness: SeededRandom;
  /** All partitions of a topic. */
  readonly partitions: readonly PartitionHistory[];
  readonly leaderEpoch: LeaderEpoch;
}

const MEMBERS = 3;
/** How often the progress of the group is read after the faults. */
const LOOK_INTERVAL_MS = 1_000;

export class QueueWorkload {
  readonly clients: readonly SimulatedClient[];
  readonly #options: QueueWorkloadOptions;
  readonly #group: string;
  readonly #check: QueueCheck;
  /** What is not finished yet. Undefined until `finish`. */
  #unfinished: readonly string[] | undefined;

  constructor(options: QueueWorkloadOptions) {
    const { cluster, environment, history, randomness, partitions, leaderEpoch } = options;
    const topic = partitions[0]!.topic;
    const nowMs = (): number => environment.scheduler.nowMs;
    this.#options = options;
    this.#group = `${cluster}-queue`;
    this.#check = new QueueCheck({
      name: this.#group,
      history,
      deliveriesMax: DELIVERIES_MAX,
      nowMs,
      leaderEpoch: (partition, nodeId) => leaderEpoch(topic, partition, nodeId),
    });
    const maxWaitMs = randomness.pick([500, 2_000]);
    this.clients = Array.from(
      { length: MEMBERS },
      (_, index) =>
        new QueueMember(environment, {
          machine: `${cluster}-q${index + 1}`,
          name: `${cluster} queue member ${index + 1}`,
          group: this.#group,
          topic,
          check: this.#check,
          leaderEpochs: (nodeId) =>
            partitions.map(({ partition }) => leaderEpoch(topic, partition, nodeId)),
          maxWaitMs,
        }),
    );
  }

  /** Describes the partitions in which not all messages before the end offset are finished. */
  unfinished(ends: ReadonlyMap<PartitionHistory, number>): readonly string[] {
    if (this.#unfinished === undefined) {
      this.#unfinished = [`the progress of ${this.#group} is not known`];
      void this.#follow(ends);
    }
    return this.#unfinished;
  }

  async #follow(ends: ReadonlyMap<PartitionHistory, number>): Promise<void> {
    const { cluster, environment, partitions } = this.#options;
    const { scheduler } = environment;
    const run = startClient(environment, `${cluster}-q0`, `${cluster} queue admin`);
    const admin = new Admin(run.cluster);
    for (;;) {
      try {
        const offsets = await admin.listShareGroupOffsets(this.#group);
        const startOffsets = new Map(offsets.map((it) => [it.partition, it.startOffset]));
        this.#unfinished = partitions.flatMap((each) => {
          const start = startOffsets.get(each.partition) ?? 0;
          const end = ends.get(each)!;
          return start >= end ? [] : [`${this.#group} is at ${start} of ${end} in ${each.name}`];
        });
        if (this.#unfinished.length === 0) {
          for (const each of partitions) this.#check.checkFinished(each.partition, ends.get(each)!);
          return;
        }
      } catch (error) {
        scheduler.trace.add(run.process.name, `asks again: ${describeError(error)}`);
      }
      await scheduler.sleep(LOOK_INTERVAL_MS, run.process);
    }
  }
}
