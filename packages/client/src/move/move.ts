/**
 * Moves topics and consumer groups to another cluster while clients use them. First, all existing records of the topics
 * are copied to the target cluster. Then new records are copied as they arrive, until the user switches the clients to
 * the target cluster (switch-over.ts).
 */
import type { AbortSignalLike } from '@odradek/ports';
import { Admin } from '../admin/admin.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { OutcomeUnknown, ProducerFenced, asError } from '../errors/errors.ts';
import { backoffMs, pause, throwIfAborted } from '../errors/retry.ts';
import { mayRetryTransaction } from '../transactions/transactional-id.ts';
import { movedTopics } from './app-topics.ts';
import type { MovedTopics } from './app-topics.ts';
import { Copier } from './copier.ts';
import { GroupOffsets } from './group-offsets.ts';
import { MoveRefused } from './move-refused.ts';
import { OffsetIndex } from './offset-index.ts';
import { requirePausable } from './paused-topics.ts';
import { sharedProducerIds } from './shared-producer-ids.ts';
import { switchOver } from './switch-over.ts';
import { prepareTopic } from './target-topic.ts';

/** An app's servers create it where they run, and need none of its earlier records. */
const CONTROL_TOPIC = /^odradek\.rooms\.[a-z0-9-]+\.control$/;
const GROUPS_EVERY_MS = 3000;
/** The copy has caught up when one more transaction would copy the rest. */
const CAUGHT_UP_LAG = 10_000;

export interface MoveOptions {
  readonly topics: readonly string[];
  /** Which consumer groups to move. */
  readonly isWanted: (groupId: string) => boolean;
  /** Receives messages for the user. */
  readonly notify: (text: string) => void;
  /** Ends all work: calls reject with ClientClosed. */
  readonly signal: AbortSignalLike;
}

export class Move {
  /** Whether an app with rooms moves. */
  readonly hasApp: boolean;
  /** Where the files of the moved rooms stay. */
  readonly fileStores: readonly string[];
  readonly #source: Cluster;
  readonly #target: Cluster;
  readonly #options: MoveOptions & MovedTopics;
  readonly #copier: Copier;
  readonly #groups: GroupOffsets;
  readonly #partitions: readonly TopicPartition[];
  #groupsDueMs = 0;
  #failures = 0;
  /** Whether the copier knows how far the move has come. */
  #isReady = false;
  #isWarned = false;

  /** Creates missing topics at the target, and continues an earlier move. */
  static async start(source: Cluster, target: Cluster, given: MoveOptions): Promise<Move> {
    const from = new Admin(source, { signal: given.signal });
    const to = new Admin(target, { signal: given.signal });
    const { clusterId } = await from.describeCluster();
    if ((await to.describeCluster()).clusterId === clusterId)
      throw new MoveRefused('both addresses belong to the same cluster');
    const partitions: TopicPartition[] = [];
    for (const topic of given.topics) await requirePausable(source, topic);
    const existing = (await from.listTopics()).flatMap((it) => (it.isInternal ? [] : it.name!));
    const options = { ...given, ...(await movedTopics(source, existing, given)) };
    for (const topic of options.topics) {
      const described = await prepareTopic(from, to, topic, options.notify);
      for (const { partitionIndex: partition } of described.partitions)
        partitions.push({ topic, partition });
    }
    const left = existing.filter(
      (name) => !options.topics.includes(name) && !CONTROL_TOPIC.test(name),
    );
    if (left.length > 0)
      options.notify(
        `these topics are not moved: ${left.join(', ')}. After the switch, programs do not find them`,
      );
    const name = `odradek-move-${clusterId}`;
    await to.ensureTopic({ name, partitions: 1, keep: 'forever' });
    const move = new Move(source, target, options, name, partitions);
    await move.#step();
    return move;
  }

  private constructor(
    source: Cluster,
    target: Cluster,
    options: MoveOptions & MovedTopics,
    name: string,
    partitions: readonly TopicPartition[],
  ) {
    const index = new OffsetIndex(target, name);
    this.fileStores = options.fileStores;
    this.hasApp = options.hasApp;
    this.#source = source;
    this.#target = target;
    this.#options = options;
    this.#partitions = partitions;
    this.#copier = new Copier({ ...options, source, target, name, partitions, index });
    this.#groups = new GroupOffsets({
      ...options,
      source,
      target,
      partitions,
      translate: (partition, offset) => this.#copier.translate(partition, offset),
      copiedTo: (partition) => this.#copier.copiedTo(partition),
    });
  }

  /** The number of records that this process has copied. */
  get recordCount(): number {
    return this.#copier.recordCount;
  }

  get groupCount(): number {
    return this.#groups.count;
  }

  /** How many offsets are left. Undefined until the source has answered. */
  get lag(): number | undefined {
    return this.#copier.lag;
  }

  get isCaughtUp(): boolean {
    return (this.lag ?? Infinity) <= CAUGHT_UP_LAG;
  }

  /** Copies records and groups until `isDone` returns true. */
  async follow(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.#step();
  }

  /**
   * Pauses the topics at the source, and copies everything that is left. Afterwards the programs must reach the target
   * under the address of the source. After an error, the source continues as before.
   */
  switchOver(): Promise<void> {
    return switchOver({
      ...this.#options,
      source: this.#source,
      target: this.#target,
      partitions: this.#partitions,
      groups: this.#groups,
      copiedTo: (partition) => this.#copier.copiedTo(partition),
      copy: () => this.#step(),
    });
  }

  close(): Promise<void> {
    return this.#copier.close();
  }

  async #step(): Promise<void> {
    const { signal } = this.#options;
    const { clock } = this.#source.host;
    throwIfAborted(signal);
    try {
      if (!this.#isReady) await this.#copier.resume(signal);
      this.#isReady = true;
      await this.#copier.copy(signal);
      if (clock.monotonicMs() >= this.#groupsDueMs) {
        await this.#groups.copy();
        this.#groupsDueMs = clock.monotonicMs() + GROUPS_EVERY_MS;
      }
      if (this.isCaughtUp) await this.#warnOfSharedIds();
      this.#failures = 0;
    } catch (error) {
      // The next step continues after the last committed transaction, as after a crash.
      this.#isReady = false;
      await this.#pauseAfter(error);
    }
  }

  async #warnOfSharedIds(): Promise<void> {
    if (this.#isWarned) return;
    const shared = await sharedProducerIds([this.#source, this.#target], this.#partitions);
    this.#isWarned = true;
    if (shared.length > 0)
      this.#options.notify(
        `producers of both clusters have the same id (${shared.join(', ')}). If a program still writes with it, start that program again before the switch`,
      );
  }

  /** Throws the error if another attempt would not help. */
  async #pauseAfter(error: unknown): Promise<void> {
    const { signal, notify } = this.#options;
    if (error instanceof ProducerFenced) {
      if (!this.#copier.renew())
        throw new MoveRefused(
          'another `odradek move` from this cluster has taken over. Name all topics in one command',
          { cause: error },
        );
    } else if (!(error instanceof OutcomeUnknown || mayRetryTransaction(error))) throw error;
    if (this.#failures === 1) notify(`trying again: ${asError(error).message}`);
    const { host, retry } = this.#source;
    await pause(host, backoffMs(host, retry, this.#failures), signal);
    this.#failures += 1;
  }
}
