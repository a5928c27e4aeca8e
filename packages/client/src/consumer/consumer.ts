/**
 * Implements the consumer. It delegates most of the work to other modules, which prefetch records (fetcher.ts), hand
 * them to the application (fetch-collector.ts), determine the offsets to read from (positions.ts), and take part in a
 * consumer group (consumer-group.ts).
 */
import { loadConsumerGroup } from '#consumer-group';
import { asyncDispose, type AbortSignalLike, type TimerHandle } from '@odradek/ports';
import { checkOptions, rejectBadOptions, type OptionTable } from '@odradek/ports/options';
import { ErrorCode } from '@odradek/protocol/core';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { abortable, throwIfAborted, WAIT_OPTIONS, withRetries } from '../errors/retry.ts';
import type { WaitOptions } from '../errors/retry.ts';
import { CONSUMER_OPTIONS, settingsOf } from './consumer-options.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import type { ConsumerRecord } from './fetched.ts';
import { Fetcher } from './fetcher.ts';
import type { CommittedOffset, OffsetToCommit } from './group-coordinator.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { FetchCollector } from './fetch-collector.ts';
import { ConsumerState } from './consumer-state.ts';
import type { GroupJoined, MembershipActor } from './group-membership.ts';
import type { PartitionState, StartingAt } from './partition-state.ts';
import { Positions } from './positions.ts';
import { keyOf, toTopicPartition } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';
import { TopicWatch } from './topic-watch.ts';

/** A position, and the leader epoch of the record before it; -1 if the epoch is not known. */
export interface OffsetAndEpoch {
  readonly offset: number;
  readonly leaderEpoch: number;
}

/** Records of one partition, in order. */
export interface PolledBatch extends TopicPartition {
  readonly records: readonly ConsumerRecord[];
  /** The offset after the last record that all in-sync replicas have. */
  readonly highWatermark: number;
  /**
   * Whether the partition is still assigned to this consumer. Once the group has taken the partition away, the result
   * stays false for this batch, even if the consumer later gets the partition back.
   */
  isStillOurs(): boolean;
}

const POLL_OPTIONS: OptionTable<NonNullable<Parameters<Consumer['poll']>[1]>> = {
  maxRecords: 'numeric',
  waitMs: 'number',
};

const CLOSE_OPTIONS: OptionTable<NonNullable<Parameters<Consumer['close']>[0]>> = {
  abandon: 'truthy',
};

/**
 * Reads partitions: those that its group assigns to it (`subscribe`), or those that you choose (`assign`).
 *
 * The consumer fetches ahead, so that `poll` usually returns at once. Pass each record to `finished` when it is
 * processed. The consumer then commits the offsets of processed records: every five seconds, before partitions go to
 * another member, and at the end. It never commits beyond a record that is not processed. A rebalance waits for records
 * that are being processed, for up to `rebalanceTimeoutMs`.
 *
 * The consumer continues by itself over lost connections, moved leaders and rebalances. After an error that a retry
 * cannot solve, `poll` and `take` throw this error at each call.
 *
 * For messages with types and loops with `for await`, use `Bus.consume`.
 *
 * @example
 * ```js
 * import { Cluster, Consumer, Producer, createClientHost } from 'odradek';
 *
 * const cluster = new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port: 9092 }] });
 * const producer = new Producer(cluster, { mayCreateTopics: true });
 * await producer.send('readings', { value: new TextEncoder().encode('21.5') });
 *
 * const consumer = new Consumer(cluster, { group: 'display', from: 'earliest' });
 * await consumer.subscribe(['readings']);
 * const batch = await consumer.poll();
 * for (const record of batch?.records ?? []) {
 *   console.log(record.offset, record.value && new TextDecoder().decode(record.value));
 *   consumer.finished(record);
 * }
 * await consumer.close(); // commits the offsets and leaves the group
 * await producer.close();
 * cluster.close();
 * ```
 */
export class Consumer {
  readonly #consumerState: ConsumerState;
  readonly #topics: TopicWatch;
  readonly #fetcher: Fetcher;
  readonly #collector: FetchCollector;
  readonly #groupId: string | undefined;
  /** Undefined until the code for groups is loaded. */
  #group: ConsumerGroup | undefined;
  #groupLoading: Promise<ConsumerGroup> | undefined;
  #isAssigned = false;
  #closing: Promise<void> | undefined;
  #onClosed: (() => void) | undefined;

  /** Does not connect yet. Throws RangeError for options that contradict each other. */
  constructor(cluster: Cluster, options: ConsumerOptions = {}) {
    checkOptions('Consumer', options, CONSUMER_OPTIONS);
    const { group } = options;
    if (group === '') throw new RangeError('a group needs a name');
    const consumerState = new ConsumerState(cluster, settingsOf(options));
    this.#consumerState = consumerState;
    this.#topics = new TopicWatch(consumerState);
    const loadGroup = group === undefined ? undefined : () => this.#loadGroup(group);
    this.#fetcher = new Fetcher(
      consumerState,
      new Positions(consumerState, this.#topics, loadGroup),
      this.#topics,
    );
    this.#collector = new FetchCollector(consumerState);
    this.#groupId = group;
    consumerState.pump = () => this.#fetcher.pump();
    // A later call tries again and reports the error.
    loadGroup?.().catch(() => {});
  }

  /**
   * Joins the group, which assigns partitions of these topics to the members. The promise resolves once the consumer
   * has loaded the metadata of the topics. It does not wait until the group has assigned partitions. To change the
   * topics, call `subscribe` again.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION for a missing topic, unless `mayCreateTopics` is set
   * @throws RangeError without a `group`
   */
  async subscribe(topics: readonly string[], options: WaitOptions = {}): Promise<void> {
    checkOptions('consumer.subscribe', options, WAIT_OPTIONS);
    const { signal } = options;
    const groupId = this.#grouped('can subscribe; use assign');
    const unique = [...new Set(topics)];
    await this.#load(unique, signal);
    const group = await abortable(this.#loadGroup(groupId), signal);
    this.#consumerState.throwIfOver();
    await abortable(group.subscribe(unique), signal);
  }

  /**
   * Reads these partitions and no others. Call it again to change them. Partitions that stay keep their positions. With
   * a `group`, the consumer starts at the committed offsets of the group and commits to the group, but does not become
   * a member.
   *
   * @throws BrokerError UNKNOWN_TOPIC_OR_PARTITION for a missing topic or partition
   * @throws RangeError after `subscribe`
   */
  async assign(partitions: readonly TopicPartition[], options: WaitOptions = {}): Promise<void> {
    checkOptions('consumer.assign', options, WAIT_OPTIONS);
    const { signal } = options;
    if (this.#group?.membership !== undefined)
      throw new RangeError('the consumer is given its partitions by the group');
    await this.#load([...new Set(partitions.map(({ topic }) => topic))], signal);
    for (const { topic, partition } of partitions) {
      const count = this.#topics.countOf(topic);
      if (partition < 0 || partition >= count)
        throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {
          topic,
          partition,
          detail: `the topic has partitions 0 to ${count - 1}`,
          retriable: false,
        });
    }
    if (this.#groupId !== undefined) await abortable(this.#loadGroup(this.#groupId), signal);
    this.#consumerState.throwIfOver();
    const wanted = new Set(partitions.map(keyOf));
    for (const state of this.#consumerState.states)
      if (!wanted.has(keyOf(state))) this.#consumerState.drop(state);
    for (const each of partitions)
      if (this.#consumerState.find(each) === undefined) this.#consumerState.add(each);
    if (!this.#isAssigned) this.#group?.commitAtIntervals();
    this.#isAssigned = true;
    this.#consumerState.pump();
  }

  /** The partitions that the consumer reads now. */
  get assignment(): readonly TopicPartition[] {
    return this.#consumerState.assignment;
  }

  /** Whether the consumer reads this partition now. */
  isAssigned(topicPartition: TopicPartition): boolean {
    return this.#consumerState.find(topicPartition) !== undefined;
  }

  /**
   * The state machine of the group membership, for a program that shows its state. Undefined without a group, and
   * before `subscribe`.
   */
  get membership(): MembershipActor | undefined {
    return this.#group?.membership?.actor;
  }

  /** The id that the group has given to this member; '' before it has joined. */
  get memberId(): string {
    return this.#group?.membership?.identity.memberId ?? '';
  }

  /** What the group reported when this member last joined. Undefined until it has joined once. */
  get joined(): GroupJoined | undefined {
    return this.#group?.membership?.joined;
  }

  /**
   * Resolves with the next records of one partition. Waits until there are records, or until `waitMs` is over.
   *
   * @param options - `maxRecords` is the largest number of records to return. If there are no records for `waitMs`
   * milliseconds, `poll` resolves with undefined.
   * @throws ClientClosed when the consumer is closed or `signal` is aborted
   * @throws NoOffset when `from` is 'none', and no offset is committed or the consumer's offset is not in the log
   * @throws LogTruncated when `from` is 'none', and the log has lost records that the consumer has read
   * @throws CodecUnavailable when a codec cannot be loaded. The consumer keeps trying, and `poll` can be called again.
   */
  async poll(
    signal?: AbortSignalLike,
    options: { maxRecords?: number | undefined; waitMs?: number | undefined } = {},
  ): Promise<PolledBatch | undefined> {
    checkOptions('consumer.poll', options, POLL_OPTIONS);
    const { maxRecords = Infinity, waitMs = Infinity } = options;
    const { clock } = this.#consumerState.cluster.host;
    const deadlineMs = clock.monotonicMs() + waitMs;
    for (;;) {
      throwIfAborted(signal);
      this.#consumerState.throwIfOver();
      this.#consumerState.throwReported();
      const state = this.#collector.choosePartition();
      if (state !== undefined) return this.#batchOf(state, maxRecords);
      const leftMs = deadlineMs - clock.monotonicMs();
      if (leftMs <= 0) return undefined;
      await this.#changed(signal, leftMs);
    }
  }

  /**
   * Returns more records of a partition, if some were fetched already. For programs that want larger batches than
   * `poll` returns.
   */
  more(topicPartition: TopicPartition, maxRecords: number): PolledBatch | undefined {
    this.#consumerState.throwIfOver();
    const state = this.#consumerState.find(topicPartition);
    if (state !== undefined && this.#collector.canReturn(state))
      return this.#batchOf(state, maxRecords);
    return undefined;
  }

  #batchOf(state: PartitionState, maxRecords: number): PolledBatch {
    return {
      ...toTopicPartition(state),
      highWatermark: state.highWatermark,
      records: this.#collector.takeMany(state, maxRecords),
      isStillOurs: () => state.isAssigned,
    };
  }

  /**
   * Returns the next record, if one was fetched already. Faster than `poll`, because it needs no promise. Throws what
   * `poll` rejects with.
   */
  take(): ConsumerRecord | undefined {
    this.#consumerState.throwIfOver();
    this.#consumerState.throwReported();
    const state = this.#collector.choosePartition();
    return state && this.#collector.takeOne(state);
  }

  /**
   * Call this method when `take` has returned undefined. It resolves when it is worth calling `take` again, or when
   * `signal` is aborted. There is no guarantee that `take` then has a record. The promise never rejects.
   */
  wait(signal?: AbortSignalLike): Promise<void> {
    return this.#changed(signal, Infinity);
  }

  /**
   * Marks a record as processed, so that its offset can be committed. Records may be marked in any order. Has no effect
   * if the group has taken the partition away.
   */
  finished(record: TopicPartition & { readonly offset: number }): void {
    const state = this.#consumerState.find(record);
    if (state === undefined) return;
    state.tracker.finished(record.offset);
    if (!state.tracker.hasUnprocessed) this.#consumerState.notifyIdle();
  }

  /**
   * Gives up the records that the consumer has returned but that you have not passed to `finished`. Rebalances and
   * `close` no longer wait for these records to be processed.
   *
   * In each partition, the consumer goes back to the first such record. It returns that record and all later ones
   * again, even those that you have already passed to `finished`.
   */
  abandon(): void {
    for (const state of this.#consumerState.states)
      if (state.tracker.hasUnprocessed) state.moveTo(state.tracker.committable);
    this.#consumerState.notifyIdle();
  }

  /** The offset of the next record that `poll` returns from a partition; undefined until it is known. */
  position(topicPartition: TopicPartition): number | undefined {
    return this.#consumerState.find(topicPartition)?.position;
  }

  /** How many offsets lie between the position and the high watermark; undefined before the first fetch. */
  lag(topicPartition: TopicPartition): number | undefined {
    const state = this.#consumerState.find(topicPartition);
    if (state?.position === undefined || state.highWatermark < 0) return undefined;
    return Math.max(0, state.highWatermark - state.position);
  }

  /**
   * Continues at another offset of a partition, or at its start, its end or a time. Records that were returned before
   * this call no longer affect the offset that is committed.
   *
   * `to` can contain the leader epoch of the record before the offset. Then the consumer first checks whether the log
   * was truncated in the meantime (KIP-320).
   *
   * @throws RangeError when the partition is not assigned
   */
  seek(topicPartition: TopicPartition, to: number | StartingAt | OffsetAndEpoch): void {
    const state = this.#consumerState.owned(topicPartition);
    // A seek back keeps the epoch, because a leader of an older epoch is out of date (KIP-320).
    if (typeof to === 'object' && 'offset' in to) {
      state.moveTo(to.offset, to.leaderEpoch);
      state.needsCheck = to.leaderEpoch >= 0;
    } else if (typeof to === 'number')
      state.moveTo(to, to <= state.position! ? state.positionEpoch : -1);
    else state.forgetPosition(to);
    this.#consumerState.notifyIdle();
    this.#consumerState.pump();
  }

  /**
   * Stops returning records of these partitions, until `resume`. They stay assigned. Throws RangeError for a partition
   * that is not assigned.
   */
  pause(partitions: readonly TopicPartition[]): void {
    for (const each of partitions) this.#consumerState.owned(each).isPaused = true;
  }

  /** Returns records of paused partitions again. */
  resume(partitions: readonly TopicPartition[]): void {
    for (const each of partitions) {
      const state = this.#consumerState.owned(each);
      state.mayHaveMore ||= state.isPaused;
      state.isPaused = false;
    }
    this.#consumerState.notifyPollers();
    this.#consumerState.pump();
  }

  /** The partitions that are paused. */
  get paused(): readonly TopicPartition[] {
    return this.#consumerState.states.filter(({ isPaused }) => isPaused).map(toTopicPartition);
  }

  /**
   * Commits `offsets` now, or by default the offsets of all processed records. Resolves when the group has stored them.
   *
   * @param offsets - for each partition, the offset of the next record to read
   * @throws CommitFailed when the group has given a partition to another member. That member reads the records again.
   * @throws RangeError without a `group`
   */
  async commit(offsets?: readonly OffsetToCommit[], options: WaitOptions = {}): Promise<void> {
    checkOptions('consumer.commit', options, WAIT_OPTIONS);
    const { signal } = options;
    const groupId = this.#grouped('can commit');
    throwIfAborted(signal);
    const group = this.#group ?? (await abortable(this.#loadGroup(groupId), signal));
    await abortable(group.commit(offsets ?? group.finishedOffsets()), signal);
  }

  /**
   * The committed offsets of partitions, by "topic/partition". Partitions without a committed offset are left out.
   *
   * @throws RangeError without a `group`
   */
  async committed(
    partitions: readonly TopicPartition[] = this.assignment,
    options: WaitOptions = {},
  ): Promise<ReadonlyMap<string, CommittedOffset>> {
    checkOptions('consumer.committed', options, WAIT_OPTIONS);
    const { signal } = options;
    const groupId = this.#grouped('has committed offsets');
    throwIfAborted(signal);
    const { coordinator } = await abortable(this.#loadGroup(groupId), signal);
    return abortable(coordinator.committed(partitions), signal);
  }

  /**
   * Waits for records that are being processed, commits their offsets and leaves the group. With `abandon: true` it
   * does not wait, and the group delivers the unprocessed records again. Each call returns the same promise.
   */
  close(options: { abandon?: boolean | undefined } = {}): Promise<void> {
    const rejected = rejectBadOptions('consumer.close', options, CLOSE_OPTIONS);
    if (rejected !== undefined) return rejected;
    const { abandon = false } = options;
    for (const state of this.#consumerState.states) state.isSuspended = true;
    if (abandon) this.abandon();
    return (this.#closing ??= this.#close());
  }

  /** Calls `listener` when the consumer is closed. A second listener replaces the first one. */
  onClosed(listener: () => void): void {
    this.#onClosed = listener;
  }

  async #close(): Promise<void> {
    await this.#group?.leave();
    this.#consumerState.close();
    this.#fetcher.close();
    this.#onClosed?.();
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  #load(topics: readonly string[], signal: AbortSignalLike | undefined): Promise<void> {
    throwIfAborted(signal);
    return abortable(this.#topics.load(topics), signal);
  }

  #grouped(what: string): string {
    if (this.#groupId === undefined) throw new RangeError(`only a consumer with a group ${what}`);
    return this.#groupId;
  }

  #loadGroup(groupId: string): Promise<ConsumerGroup> {
    const { host, retry } = this.#consumerState.cluster;
    return (this.#groupLoading ??= withRetries(host, retry, loadConsumerGroup).then(
      (Share) => (this.#group ??= new Share(this.#consumerState, this.#topics, groupId)),
      (error: unknown) => {
        this.#groupLoading = undefined;
        throw error;
      },
    ));
  }

  /** Resolves when there may be records, at the signal, or after `waitMs`. */
  #changed(signal: AbortSignalLike | undefined, waitMs: number): Promise<void> {
    const { clock } = this.#consumerState.cluster.host;
    return new Promise((resolve) => {
      let timer: TimerHandle | undefined;
      const done = (): void => {
        forget();
        signal?.removeEventListener('abort', done);
        if (timer !== undefined) clock.clearTimeout(timer);
        resolve();
      };
      const forget = this.#consumerState.onChange(done);
      signal?.addEventListener('abort', done);
      if (waitMs !== Infinity) timer = clock.setTimeout(done, waitMs);
    });
  }
}
