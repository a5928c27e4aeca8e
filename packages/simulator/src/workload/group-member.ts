/**
 * Simulates a consumer in a consumer group. After each batch, the consumer decides at random whether to commit its
 * offset. Sometimes the consumer leaves the group and rejoins.
 */
import { Consumer, type AssignorName, type ConsumerOptions } from '@odradek/client';
import type { GroupCheck } from '../checkers/group.ts';
import { decodeValue, type History, type PartitionHistory } from '../checkers/history.ts';
import type { OwnershipCheck } from '../checkers/ownership.ts';
import { ReaderCheck } from '../checkers/reader.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  describeError,
  type SimulatedClient,
  type ClientRun,
  type ClientEnvironment,
} from './client-host.ts';
import { reportHeartbeats } from './membership-requests.ts';

/** How the members of a group share the partitions. */
export type GroupProtocol = 'classic' | 'consumer';

export interface GroupMemberOptions {
  readonly machine: string;
  readonly name: string;
  readonly group: string;
  readonly partitions: readonly PartitionHistory[];
  readonly history: History;
  readonly check: GroupCheck;
  /** Only for the new protocol. */
  readonly ownership: OwnershipCheck;
  readonly protocol: GroupProtocol;
  readonly assignor: AssignorName;
  readonly maxWaitMs: number;
  readonly sessionTimeoutMs: number;
  readonly rackId: string;
}

const RESTART_MS = 500;
const PROCESSING_MS_MAX = 30;
/**
 * With the new protocol some batches take longer than the interval of the heartbeats. So a member often still has to
 * finish a batch when it must give up the partition.
 */
const SLOW_PROBABILITY = 0.05;
const SLOW_MS_MAX = 4_000;
/** The probability of a commit after a batch. */
const COMMIT_PROBABILITY = 0.4;
/** The probability that the member leaves the group after a batch. It joins again later. */
const LEAVE_PROBABILITY = 0.005;

export class GroupMember implements SimulatedClient {
  readonly machine: string;
  process: Process | undefined;
  readonly #environment: ClientEnvironment;
  readonly #options: GroupMemberOptions;
  readonly #byName: ReadonlyMap<string, PartitionHistory>;
  #consumer: Consumer | undefined;
  #runs = 0;

  constructor(environment: ClientEnvironment, options: GroupMemberOptions) {
    this.#environment = environment;
    this.#options = options;
    this.machine = options.machine;
    this.#byName = new Map(options.partitions.map((it) => [`${it.topic}/${it.partition}`, it]));
  }

  start(): void {
    this.#runs += 1;
    const { name, ownership, protocol } = this.#options;
    const run = startClient(
      this.#environment,
      this.machine,
      `${name}.${this.#runs}`,
      protocol === 'classic'
        ? undefined
        : reportHeartbeats(ownership, () => this.#environment.scheduler.nowMs),
    );
    this.process = run.process;
    void this.#work(run);
  }

  kill(): void {
    this.process?.end();
    this.process = undefined;
    this.#consumer = undefined;
  }

  /** The partitions of the last assignment that this member has received. */
  get owned(): readonly PartitionHistory[] {
    if (this.process === undefined) return [];
    return (this.#consumer?.assignment ?? []).flatMap(
      ({ topic, partition }) => this.#byName.get(`${topic}/${partition}`) ?? [],
    );
  }

  async #work(run: ClientRun): Promise<void> {
    const { scheduler } = this.#environment;
    const { group, maxWaitMs, sessionTimeoutMs, partitions, rackId } = this.#options;
    for (;;) {
      const membership = new CheckedMembership(run.process.name, this.#options, () => consumer);
      const consumer: Consumer = new Consumer(run.cluster, {
        group,
        from: 'earliest',
        autoCommit: false,
        maxWaitMs,
        rackId,
        rebalanceTimeoutMs: sessionTimeoutMs * 2,
        ...this.#protocolOptions(),
        onAssigned: (assigned) => membership.assigned(this.#partitionsOf(assigned)),
      });
      this.#consumer = consumer;
      try {
        await consumer.subscribe([...new Set(partitions.map(({ topic }) => topic))]);
        for (;;) {
          const batch = await consumer.poll();
          if (batch === undefined) continue;
          const partition = this.#byName.get(`${batch.topic}/${batch.partition}`)!;
          for (const record of batch.records)
            membership.polled(partition, record.offset, decodeValue(record.value));
          await this.#process(run);
          for (const record of batch.records) consumer.finished(record);
          if (run.randomness.happens(COMMIT_PROBABILITY)) await membership.commit(partition);
          if (run.randomness.happens(LEAVE_PROBABILITY)) {
            await consumer.close();
            throw new LeftGroup('the member has left the group');
          }
        }
      } catch (error) {
        scheduler.trace.add(run.process.name, `starts again: ${describeError(error)}`);
        await consumer.close({ abandon: true }).catch(() => {});
        await scheduler.sleep(RESTART_MS, run.process);
      }
    }
  }

  async #process({ randomness, process }: ClientRun): Promise<void> {
    const isSlow = this.#options.protocol === 'consumer' && randomness.happens(SLOW_PROBABILITY);
    if (!isSlow && !randomness.happens(0.5)) return;
    const ms = randomness.between(0, isSlow ? SLOW_MS_MAX : PROCESSING_MS_MAX);
    await this.#environment.scheduler.sleep(ms, process);
  }

  #protocolOptions(): ConsumerOptions {
    const { protocol, assignor, sessionTimeoutMs } = this.#options;
    if (protocol === 'consumer')
      return { protocol, serverAssignor: assignor === 'range' ? 'range' : 'uniform' };
    const heartbeatIntervalMs = Math.round(sessionTimeoutMs / 3);
    return { protocol, assignors: [assignor], sessionTimeoutMs, heartbeatIntervalMs };
  }

  #partitionsOf(
    assigned: readonly { topic: string; partition: number }[],
  ): readonly PartitionHistory[] {
    return assigned.flatMap(
      ({ topic, partition }) => this.#byName.get(`${topic}/${partition}`) ?? [],
    );
  }
}

class LeftGroup extends Error {
  override readonly name = 'LeftGroup';
}

/** Reports one membership to the checks. */
class CheckedMembership {
  readonly #name: string;
  readonly #options: GroupMemberOptions;
  readonly #consumer: () => Consumer;
  readonly #reader: ReaderCheck;
  /** The offset that was committed at the assignment, until the first record is read. */
  readonly #floors = new Map<PartitionHistory, number>();

  constructor(name: string, options: GroupMemberOptions, consumer: () => Consumer) {
    this.#name = name;
    this.#options = options;
    this.#consumer = consumer;
    this.#reader = new ReaderCheck(options.history, name);
  }

  assigned(partitions: readonly PartitionHistory[]): void {
    const { check } = this.#options;
    const generation = this.#consumer().joined?.generation;
    for (const partition of partitions) {
      this.#reader.restarted(partition);
      this.#floors.set(partition, check.committed(partition));
      if (generation !== undefined) check.assigned(partition, generation, this.#name);
    }
  }

  polled(partition: PartitionHistory, offset: number, value: string): void {
    const { check } = this.#options;
    const floor = this.#floors.get(partition);
    if (floor !== undefined) {
      check.starts(partition, offset, floor, this.#name);
      this.#floors.delete(partition);
    }
    this.#reader.polled(partition, offset, value);
    check.read(partition, offset);
  }

  async commit(partition: PartitionHistory): Promise<void> {
    const { check } = this.#options;
    const { topic, partition: index } = partition;
    const next = this.#reader.next(partition);
    if (next === undefined) return;
    const floor = check.commitInvoked(partition, next);
    try {
      await this.#consumer().commit([{ topic, partition: index, offset: next }]);
      check.commitAcknowledged(partition, next, floor, this.#name);
    } catch {
      // The commit was refused, or its result is unknown: the check expects nothing.
    }
  }
}
