/**
 * A member of a share group (KIP-932) that returns keys and values as undecoded bytes. It combines a `GroupMember`,
 * which sends heartbeats and receives the partition assignment, with a `QueueFetcher`, which fetches records from the
 * leaders of the assigned partitions.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { AcknowledgeType } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { MembershipActor } from '../consumer/group-membership.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { ClientClosed, LockLost, asError } from '../errors/errors.ts';
import { GroupMember } from '../membership/group-member.ts';
import type { ClientParts } from './client-parts.ts';
import { Deliveries } from './deliveries.ts';
import type { OnGap, QueueRecord } from './delivery.ts';
import type { PrefetchPolicy } from './prefetch.ts';
import { QueueFetcher } from './queue-fetcher.ts';
import { shareHeartbeats } from './queue-heartbeat.ts';
import type { QueueSettings } from './queue-options.ts';

export class QueueConsumer {
  readonly #cluster: Cluster;
  readonly #topic: string;
  readonly #member: GroupMember;
  readonly #fetcher: QueueFetcher;
  readonly #partitions = new Set<number>();
  readonly #deliveries = new Deliveries();
  readonly #prefetch: PrefetchPolicy;
  readonly #listeners = new Set<() => void>();
  readonly #reports = new WeakMap<QueueRecord, Promise<boolean>>();
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    cluster: Cluster,
    parts: ClientParts,
    topic: string,
    settings: QueueSettings,
    prefetch: PrefetchPolicy,
  ) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#prefetch = prefetch;
    this.#member = this.#createMember(settings);
    this.#fetcher = new QueueFetcher({
      cluster,
      parts,
      topic,
      settings,
      identity: { groupId: settings.group, memberId: this.#member.identity.memberId },
      partitions: this.#partitions,
      deliveries: this.#deliveries,
      prefetch: this.#prefetch,
      fail: (error) => this.#fail(error),
      changed: () => this.#notify(),
    });
  }

  /** Joins the group. */
  start(): void {
    this.#member.send({ type: 'group.joined' });
  }

  get membership(): MembershipActor {
    return this.#member.actor;
  }

  get assignment(): readonly TopicPartition[] {
    return [...this.#partitions].map((partition) => ({ topic: this.#topic, partition }));
  }

  /** Returns the next record, if one has arrived. The member holds a lock on it until `finish`. */
  take(): QueueRecord | undefined {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#closing !== undefined || this.#cluster.isClosed)
      throw new ClientClosed('the queue is closed');
    try {
      const found = this.#deliveries.next(this.#nowMs, this.#skipGap);
      const { slots } = this.#prefetch;
      if (found !== undefined && slots !== undefined) slots.busy += 1;
      if (found === undefined || this.#deliveries.waiting === 0) this.#fetcher.pump();
      return found;
    } catch (error) {
      // A damaged batch: the leader delivers it to another member, and gives it up after a few attempts.
      this.#fail(error);
      throw error;
    }
  }

  /**
   * Tells the leader that the program starts a record with `mustAnnounce`. From then on the delivery counts, even if
   * the process crashes. Resolves with false if the member no longer has the record: then do not start it.
   */
  async begin({ record: { offset }, delivery }: QueueRecord): Promise<boolean> {
    const link = this.#deliveries.linkOf(delivery);
    if (link !== undefined && this.#closing === undefined) {
      link.acknowledge(
        delivery,
        { firstOffset: offset, lastOffset: offset },
        AcknowledgeType.START,
      );
      const isConfirmed = await this.#fetcher.confirm(link, delivery, offset);
      if (isConfirmed && !delivery.isLost && this.#closing === undefined) {
        delivery.unannounced.delete(offset);
        this.#fetcher.pump();
        return true;
      }
    }
    this.#deliveries.finished(delivery, offset);
    this.#fetcher.pump();
    return false;
  }

  /** Resolves when the leader has answered the outcome of a record with `mustRunAlone`, if it has one. */
  async reported(record: QueueRecord): Promise<void> {
    await this.#reports.get(record);
  }

  /** Gives back a record that the program has taken but not started. It loses no attempt, if the broker allows. */
  giveBack(record: QueueRecord): void {
    this.finish(
      record,
      record.delivery.isCounted ? AcknowledgeType.RELEASE : AcknowledgeType.RETURN,
    );
  }

  /** Fetches no more, and gives back what the program has not taken. The locks of the other records are still renewed. */
  stop(): void {
    this.#fetcher.stop();
    this.#notify();
  }

  /** After `stop`: whether `take` may still return records. They have used up an attempt, so they should be started. */
  get expectsCounted(): boolean {
    return this.#fetcher.expectsCounted;
  }

  /** With `slots` in the prefetch policy: the program has done with a record of `take`, and can start another. */
  freeSlot(): void {
    this.#prefetch.slots!.busy -= 1;
    this.#fetcher.slotFreed();
  }

  /** Call this when the limit of the prefetch policy has grown. */
  fetchMore(): void {
    this.#fetcher.pump();
  }

  readonly #skipGap: OnGap = (delivery, firstOffset, lastOffset) =>
    this.#fetcher.acknowledge(delivery, { firstOffset, lastOffset }, AcknowledgeType.GAP);

  /** Resolves when `take` may have a record again, or at the signal. It does not reject. */
  wait(signal?: AbortSignalLike): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#listeners.delete(done);
        signal?.removeEventListener('abort', done);
        resolve();
      };
      this.#listeners.add(done);
      signal?.addEventListener('abort', done);
      if (signal?.aborted === true) done();
    });
  }

  /** Reports the outcome of a record. Only the first outcome counts. */
  finish(taken: QueueRecord, type: AcknowledgeType): void {
    const { delivery, takenAtMs } = taken;
    const { offset } = taken.record;
    if (!delivery.started.has(offset)) return;
    this.#fetcher.acknowledge(delivery, { firstOffset: offset, lastOffset: offset }, type);
    const link = taken.mustRunAlone ? this.#deliveries.linkOf(delivery) : undefined;
    if (link !== undefined && this.#closing === undefined)
      this.#reports.set(taken, this.#fetcher.confirm(link, delivery, offset));
    this.#deliveries.finished(delivery, offset);
    this.#prefetch.processed(this.#nowMs - takenAtMs);
    this.#fetcher.finished();
  }

  /**
   * Renews the lock of a record now. Locks are also renewed without this call.
   *
   * @throws LockLost when the lock has ended, or cannot be renewed
   */
  async renew({ record: { topic, partition, offset }, delivery }: QueueRecord): Promise<void> {
    const isHeld = (): boolean =>
      delivery.started.has(offset) && !delivery.isLost && this.#nowMs < delivery.lockEndsMs;
    while (isHeld() && this.#fetcher.isBusy(delivery)) await this.wait();
    if (isHeld() && (await this.#fetcher.renew(delivery))) return;
    const reason = isHeld()
      ? 'cannot be renewed: the cluster is older than Kafka 4.2, or the group does not allow it'
      : 'has ended: another member may process the message';
    throw new LockLost(`${topic}-${partition}: the lock at offset ${offset} ${reason}`);
  }

  /** Reports all outcomes, releases the other records, and leaves the group. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#notify();
    await this.#fetcher.close();
    await this.#member.leave();
  }

  get #nowMs(): number {
    return this.#cluster.host.clock.monotonicMs();
  }

  #createMember({ group, rackId }: QueueSettings): GroupMember {
    const coordinator = new GroupCoordinator(this.#cluster, group);
    // Records that were acquired from a partition stay locked when the partition is taken away.
    const remove = (partitions: readonly TopicPartition[]): void => {
      for (const { partition } of partitions) this.#partitions.delete(partition);
    };
    const member = new GroupMember(
      this.#cluster,
      coordinator,
      {
        subscription: () => [this.#topic],
        owned: () => this.assignment,
        revoke: async (partitions) => remove(partitions),
        assign: async (partitions) => {
          for (const { partition } of partitions) this.#partitions.add(partition);
          this.#fetcher.pump();
        },
        lose: remove,
      },
      shareHeartbeats(coordinator, [this.#topic], rackId),
    );
    member.actor.subscribe((snapshot) => {
      if (snapshot.hasTag('failed')) this.#fail(snapshot.context.error);
    });
    return member;
  }

  #fail(error: unknown): void {
    this.#failure ??= asError(error);
    this.#notify();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
