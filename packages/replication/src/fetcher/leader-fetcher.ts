/**
 * A `LeaderFetcher` replicates partitions from one other broker, which is their leader. It fetches all these partitions
 * together, with at most one Fetch request in flight. If the leader returns an error for a partition, the fetcher backs
 * off for that partition and continues with the others.
 */
import { sharingStates, type Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { FetchResponse, LeaderEpoch, NodeId } from '@odradek/protocol';
import { createActor, fromPromise, type ActorRefFrom } from 'xstate';
import type { ReplicaKey } from '../partition-replica.machine.ts';
import type { PartitionReplica } from '../partition-replica.ts';
import { FetchResponses } from './fetch-responses.ts';
import { FetchablePartitions } from './fetchable-partitions.ts';
import { noteSetback, type FetchedPartition } from './fetched-partition.ts';
import type { LeaderFetcherOptions } from './fetcher-options.ts';
import { FollowerSession, partitionKey } from './follower-session.ts';
import { leaderFetcherMachine } from './leader-fetcher.machine.ts';

/**
 * When a partition is added during a long poll, the fetcher abandons the poll after this time and sends a new request
 * with all partitions. Otherwise producers with acks=all could wait until the poll ends, which takes up to half a
 * second by default. The delay lets one request take several added partitions.
 */
const POLL_ABANDONED_AFTER_MS = 10;

/**
 * If a log diverges from the leader's, the fetcher calls `onDiverged`. The state machine of the replica then removes
 * the partition from the fetcher, truncates the log, and adds the partition again.
 */
export class LeaderFetcher {
  readonly leader: NodeId;
  readonly #options: LeaderFetcherOptions;
  readonly #partitions = new Map<string, FetchedPartition>();
  readonly #session = new FollowerSession();
  readonly #fetchable: FetchablePartitions;
  readonly #responses: FetchResponses;
  #actor: ActorRefFrom<typeof leaderFetcherMachine> | undefined;
  #isSendingEvent = false;
  #isStopped = false;
  /** Abandons the request in flight. */
  #abandon: (() => void) | undefined;
  #abandonTimer: ReturnType<Clock['setTimeout']> | undefined;
  #wake: { readonly atMs: number; readonly timer: ReturnType<Clock['setTimeout']> } | undefined;

  constructor(options: LeaderFetcherOptions) {
    this.leader = options.leader;
    this.#options = options;
    this.#fetchable = new FetchablePartitions(options, this.#partitions, (it) =>
      this.#awaitFlush(it),
    );
    this.#responses = new FetchResponses(options, this.#partitions, this.#session, (key) =>
      this.#fetchable.touch(key),
    );
  }

  get size(): number {
    return this.#partitions.size;
  }

  /** The replica follows this leader in this leader epoch. */
  add(key: ReplicaKey, replica: PartitionReplica, leaderEpoch: LeaderEpoch): void {
    const id = partitionKey(key.topicId, key.partition);
    const watcher = (): void => this.#fetchable.touch(id);
    const { clock, config } = this.#options;
    // A replica is added again after each truncation. If it is stalled, it must not truncate at full speed.
    const isStalled = replica.stall.reason !== undefined;
    this.remove(key);
    this.#fetchable.touch(id);
    replica.watch(watcher);
    this.#partitions.set(id, {
      key,
      replica,
      leaderEpoch,
      notBeforeMs: isStalled ? clock.monotonicMs() + config().backoffMs : -Infinity,
      failures: 0,
      isFlushAwaited: false,
      watcher,
    });
    this.#sendEvent();
    this.#abandonPollSoon();
  }

  remove(key: ReplicaKey): void {
    const id = partitionKey(key.topicId, key.partition);
    const partition = this.#partitions.get(id);
    if (partition === undefined) return;
    partition.replica.unwatch(partition.watcher);
    this.#partitions.delete(id);
    this.#fetchable.touch(id);
  }

  /** Does not wait for the request in flight: its answer is ignored. */
  stop(): void {
    for (const { key } of this.#partitions.values()) this.remove(key);
    if (this.#wake !== undefined) this.#options.clock.clearTimeout(this.#wake.timer);
    this.#wake = undefined;
    this.#clearAbandonTimer();
    this.#isStopped = true;
    this.#sendEvent();
  }

  /**
   * Sends the event in a microtask, for two reasons. One request then takes all partitions that are added in one turn
   * of the event loop. And the caller is often an action of another state machine, during which the fetcher must not
   * change its state.
   */
  #sendEvent(): void {
    if (this.#isSendingEvent) return;
    this.#isSendingEvent = true;
    void Promise.resolve().then(() => {
      this.#isSendingEvent = false;
      this.#actor ??= this.#begin();
      if (this.#actor.getSnapshot().status !== 'active') return;
      this.#actor.send({ type: this.#isStopped ? 'stop.requested' : 'work.found' });
    });
  }

  #begin(): ActorRefFrom<typeof leaderFetcherMachine> {
    const { leader, clock, config } = this.#options;
    const machine = sharingStates(leaderFetcherMachine).provide({
      guards: { hasWork: () => this.#refresh() },
      delays: { fetchBackoff: () => config().backoffMs },
      actions: { tellFailure: (_, { error }) => this.#failed(error) },
      actors: { fetchRounds: fromPromise(() => this.#fetchRounds()) },
    });
    return createActor(machine, { input: { leader }, clock }).start();
  }

  /** Returns whether a partition can be fetched now. */
  #refresh(): boolean {
    const nextMs = this.#fetchable.refresh();
    if (nextMs < Infinity) this.#wakeAt(nextMs);
    return this.#fetchable.wanted.size > 0;
  }

  /**
   * Sends one request at a time for all partitions. The records of an answer are appended and flushed before the next
   * request, because a fetch offset confirms to the leader that the follower has all records before it.
   */
  async #fetchRounds(): Promise<void> {
    while (this.#refresh()) {
      const answer = await this.#fetch();
      // The fetcher was stopped during the request.
      if (this.#isStopped) return;
      if (answer === undefined) continue;
      const flushed = this.#responses.apply(answer);
      if (flushed !== undefined) await flushed;
      if (this.#isStopped) return;
    }
  }

  /** Undefined if the poll was abandoned. */
  async #fetch(): Promise<FetchResponse | undefined> {
    const answer = await this.#sendFetch();
    if (answer === undefined) {
      this.#session.failed();
      return undefined;
    }
    if (this.#session.answered(answer)) return answer;
    // A restarted leader does not know the session, so a new session begins at once. If that fails too, the fetcher
    // backs off.
    this.#refresh();
    const second = await this.#sendFetch();
    if (second === undefined || this.#session.answered(second)) return second;
    throw new Error(`broker ${this.leader} refuses the fetch with error code ${second.errorCode}`);
  }

  async #sendFetch(): Promise<FetchResponse | undefined> {
    const { link, nodeId, brokerEpoch, config } = this.#options;
    const { maxWaitMs, minBytes, maxBytes, partitionMaxBytes } = config();
    const { isBeginning } = this.#session;
    const changed = this.#fetchable.takeChanged();
    const session = this.#session.next(this.#fetchable.wanted, changed, partitionMaxBytes);
    const answer = link.fetch({
      replicaId: nodeId,
      replicaState: { replicaId: nodeId, replicaEpoch: brokerEpoch() },
      // The poll ends when the back-off of the next partition ends. The first request of a session does not wait, and
      // is never abandoned: otherwise the leader would keep a session that the follower does not know.
      maxWaitMs: isBeginning ? 0 : Math.ceil(Math.min(maxWaitMs, this.#msUntilWake())),
      minBytes,
      maxBytes,
      ...session,
    });
    if (isBeginning) return answer;
    const abandoned = new Promise<undefined>(
      (resolve) => (this.#abandon = () => resolve(undefined)),
    );
    try {
      return await Promise.race([answer, abandoned]);
    } finally {
      this.#clearAbandonTimer();
      this.#abandon = undefined;
    }
  }

  #abandonPollSoon(): void {
    if (this.#abandon === undefined || this.#abandonTimer !== undefined) return;
    this.#abandonTimer = this.#options.clock.setTimeout(
      () => (this.#options.mayAbandonPoll?.() === false ? undefined : this.#abandon?.()),
      POLL_ABANDONED_AFTER_MS,
    );
  }

  #clearAbandonTimer(): void {
    if (this.#abandonTimer !== undefined) this.#options.clock.clearTimeout(this.#abandonTimer);
    this.#abandonTimer = undefined;
  }

  #awaitFlush(partition: FetchedPartition): void {
    if (partition.isFlushAwaited) return;
    partition.isFlushAwaited = true;
    void partition.replica.whenFetchable().then(() => {
      partition.isFlushAwaited = false;
      this.#sendEvent();
      this.#abandonPollSoon();
    });
  }

  #msUntilWake(): number {
    if (this.#wake === undefined) return Infinity;
    return Math.max(0, this.#wake.atMs - this.#options.clock.monotonicMs());
  }

  #wakeAt(atMs: number): void {
    const { clock } = this.#options;
    if (this.#wake !== undefined) {
      if (this.#wake.atMs <= atMs) return;
      clock.clearTimeout(this.#wake.timer);
    }
    const timer = clock.setTimeout(
      () => {
        this.#wake = undefined;
        this.#sendEvent();
      },
      Math.max(1, atMs - clock.monotonicMs()),
    );
    this.#wake = { atMs, timer };
  }

  #failed(error: unknown): void {
    this.#session.failed();
    this.#options.logger.warn('fetching from a leader failed', { leader: this.leader, error });
    // A mirror reports an unreachable source by itself. For a page that is offline it is no fault.
    for (const partition of this.#partitions.values())
      if (!partition.replica.isMirror)
        noteSetback(partition, this.#options, `the fetch fails: ${messageOf(error)}`);
  }
}
