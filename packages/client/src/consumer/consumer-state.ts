/**
 * The state that all parts of a consumer share, such as the assigned partitions.
 *
 * The consumer can lose a partition during any `await`. Code that works on a partition must therefore check
 * `PartitionState.isAssigned` after each `await`.
 */
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed, asError } from '../errors/errors.ts';
import type { ConsumerSettings } from './consumer-options.ts';
import { PartitionState } from './partition-state.ts';
import { keyOf, partitionKey, toTopicPartition } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

export class ConsumerState {
  readonly cluster: Cluster;
  readonly settings: ConsumerSettings;
  /** In the order in which records are returned: a partition moves to the end when its records are returned. */
  readonly partitions = new Map<string, PartitionState>();
  /**
   * Partitions that the consumer has given up. A partition stays here until the consumer has it again and returns
   * records of it. In the meantime, other members may have committed later offsets.
   */
  readonly #given = new Set<string>();
  failure: Error | undefined;
  /** The last result of `find`. Records are finished one after the other, mostly of the same partition. */
  #found: PartitionState | undefined;
  /**
   * An error that may pass, but has lasted for some time. It is thrown once, by the next call that asks for records.
   */
  #errorToReport: Error | undefined;
  isClosed = false;
  /** Starts everything that can be started: fetches, and searches for positions and leaders. */
  pump: () => void = () => {};
  /** Set by the group, which must look for new partitions when a topic was created again. */
  onTopicReplaced: (() => void) | undefined;
  /** Call this when records are finished or given up. Set by the group, which waits for that. */
  notifyIdle: () => void = () => {};
  /** Set by the group, which must cancel its timers. */
  onClose: (() => void) | undefined;
  /** Called when there may be records. */
  readonly #pollers = new Set<() => void>();

  constructor(cluster: Cluster, settings: ConsumerSettings) {
    this.cluster = cluster;
    this.settings = settings;
  }

  /** Whether the consumer or its cluster is closed, or the consumer has failed. */
  get isOver(): boolean {
    return this.isClosed || this.cluster.isClosed || this.failure !== undefined;
  }

  get states(): readonly PartitionState[] {
    return [...this.partitions.values()];
  }

  get assignment(): readonly TopicPartition[] {
    return this.states.map(toTopicPartition);
  }

  find({ topic, partition }: TopicPartition): PartitionState | undefined {
    const last = this.#found;
    if (last?.isAssigned === true && last.partition === partition && last.topic === topic)
      return last;
    return (this.#found = this.partitions.get(partitionKey(topic, partition)));
  }

  /** Throws RangeError for a partition that is not assigned. */
  owned(topicPartition: TopicPartition): PartitionState {
    const state = this.find(topicPartition);
    if (state === undefined)
      throw new RangeError(`${topicPartition.topic}-${topicPartition.partition} is not assigned`);
    return state;
  }

  add({ topic, partition }: TopicPartition): PartitionState {
    const state = new PartitionState(topic, partition);
    state.isAssigned = true;
    this.partitions.set(keyOf(state), state);
    return state;
  }

  drop(state: PartitionState): void {
    state.dropFetched();
    state.isAssigned = false;
    if (this.find(state) === state) this.partitions.delete(keyOf(state));
    this.#given.add(keyOf(state));
  }

  /** Call this when the consumer returns records of a partition: from now on it may commit offsets of it. */
  returnsRecordsOf(state: PartitionState): void {
    this.#given.delete(keyOf(state));
  }

  /** Whether the records that the program has of this partition are from an earlier assignment. */
  wasGivenAway(topicPartition: TopicPartition): boolean {
    return this.#given.has(keyOf(topicPartition));
  }

  throwIfOver(): void {
    if (this.failure !== undefined) throw this.failure;
    if (this.isOver) throw new ClientClosed('the consumer is closed');
  }

  /** Ends the consumer with this error. Later errors are ignored. */
  fail(error: unknown): void {
    this.failure ??= asError(error);
    this.notifyPollers();
    this.notifyIdle();
  }

  reportOnce(error: Error): void {
    this.#errorToReport = error;
    this.notifyPollers();
  }

  throwReported(): void {
    const reported = this.#errorToReport;
    this.#errorToReport = undefined;
    if (reported !== undefined) throw reported;
  }

  notifyPollers(): void {
    for (const notify of [...this.#pollers]) notify();
  }

  /** Calls `listener` whenever there may be records. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#pollers.add(listener);
    return () => void this.#pollers.delete(listener);
  }

  close(): void {
    this.isClosed = true;
    this.onClose?.();
    for (const state of this.states) this.drop(state);
    this.notifyPollers();
  }
}
