/**
 * The AMQP server stores messages in Kafka topics. A dispatcher reads the messages of one AMQP queue or subscription,
 * and distributes them round-robin among the consumers that are connected to this server.
 */
import type { Clock, TimerHandle, WorkSlices } from '@odradek/ports';
import { asAmqpError, type AmqpError } from '../errors.ts';
import { ConsumerRotation, type Choice } from './consumer-rotation.ts';
import type { Delivery, Outcome, Receiver } from './delivery.ts';
import type { Feed, FeedOutcome, Taken } from './feed.ts';
import { HeldMessages } from './held-messages.ts';
import type { QueuePolicy } from './queue-policy.ts';
import type { ReadRights } from './read-rights.ts';
import { WaitingMessages } from './waiting-messages.ts';

export interface DispatcherOptions {
  readonly feed: Feed;
  readonly policy: QueuePolicy;
  readonly rights: ReadRights;
  readonly clock: Clock;
  readonly work: WorkSlices;
  /** For how long the dispatcher stays without consumers. */
  readonly lingerMs: number;
  /** Called once, when the dispatcher begins to close. The promise resolves when the feed is closed. */
  readonly onClosing: (closed: Promise<void>) => void;
}

export class Dispatcher {
  readonly feed: Feed;
  readonly #options: DispatcherOptions;
  readonly #receivers = new ConsumerRotation();
  readonly #held = new HeldMessages();
  readonly #waiting = new WaitingMessages();
  /** Messages that are taken without a consumer, because they have expired. */
  #expiredCount = 0;
  #isScheduled = false;
  /** A round offers each waiting message once. Other work may run in the middle of a round. */
  #isInRound = false;
  #needsRound = false;
  #idleTimer: TimerHandle | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: DispatcherOptions) {
    this.feed = options.feed;
    this.#options = options;
    void this.#followFeed();
    this.#watchIdleness(Math.max(options.lingerMs, 1_000));
  }

  get receiverCount(): number {
    return this.#receivers.size;
  }

  get hasExclusiveReceiver(): boolean {
    return this.#receivers.hasExclusive;
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  attach(receiver: Receiver): void {
    this.#receivers.add(receiver);
    this.#waiting.reconsider();
    this.#isInRound = false;
    this.wake();
  }

  detach(receiver: Receiver): void {
    if (!this.#receivers.remove(receiver)) return;
    this.wake();
    if (this.#receivers.size === 0) this.#watchIdleness(this.#options.lingerMs);
  }

  /** Call this when the credit of a receiver has grown. */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#dispatch();
    });
  }

  /**
   * The broker is told only the final outcome of a message, such as accepted or rejected. A requeued message stays in
   * the dispatcher and keeps its position in the queue.
   */
  settle(delivery: Delivery, outcome: Outcome): void {
    if (outcome === 'accepted') return this.#finish(delivery, outcome);
    if (outcome === 'rejected') return this.#discard(delivery, 'rejected');
    if (outcome === 'failed') delivery.failures += 1;
    delivery.isRedelivered = true;
    if (delivery.failures > this.#options.policy.deliveryLimit)
      return this.#discard(delivery, 'delivery_limit');
    this.#waiting.add(delivery);
    this.wake();
  }

  /** Takes this many messages from the head of the queue even without a consumer, to discard them. */
  takeExpired(count: number): void {
    this.#expiredCount = count;
    this.wake();
  }

  /** Discards the messages that wait here, and those that have arrived before `ends` in each partition. */
  purge(ends: ReadonlyMap<number, number>): void {
    for (let taken = this.#take(); taken !== undefined; taken = this.#take())
      this.#waiting.add(taken);
    for (const delivery of this.#waiting.takeAll()) {
      const { partition, offset } = delivery.taken.record;
      if (offset < (ends.get(partition) ?? 0)) this.#finish(delivery, 'accepted');
      else this.#waiting.add(delivery);
    }
  }

  /** The messages that no consumer has at the moment. Without `unmatched`, those that no selector wants are left out. */
  async readyCount({ unmatched = true } = {}): Promise<number> {
    const backlog = await this.feed.backlog();
    return backlog + (unmatched ? this.#waiting.size : this.#waiting.readyCount);
  }

  /** Messages without a final outcome go back to the share group. */
  close(reason: AmqpError | undefined): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    if (this.#idleTimer !== undefined) this.#options.clock.clearTimeout(this.#idleTimer);
    // If the broker cannot be reached, it releases the messages when their locks end.
    this.#closed = this.feed.close().catch(() => {});
    this.#options.onClosing(this.#closed);
    for (const receiver of this.#receivers.removeAll()) receiver.ended(reason!);
    return this.#closed;
  }

  async #followFeed(): Promise<void> {
    while (!this.isClosed) {
      await this.feed.wait();
      this.#dispatch();
    }
  }

  /** Returns true if the receiver has lost its right to read, and is ended. */
  #endIfRefused(receiver: Receiver): boolean {
    const refusal = this.#options.rights.refusalOf(receiver);
    if (refusal === undefined) return false;
    // Closing gives the fetched messages back at once, so that the consumers of other users get them.
    if (this.#receivers.size === 1) void this.close(refusal);
    else {
      this.detach(receiver);
      receiver.ended(refusal);
    }
    return true;
  }

  #dispatch(): void {
    for (const receiver of this.#receivers.all) this.#endIfRefused(receiver);
    this.#needsRound = true;
    this.#options.work.run(this.#task);
  }

  readonly #task = (): boolean => {
    try {
      return this.#step();
    } catch (error) {
      void this.close(asAmqpError(error));
      return false;
    }
  };

  /** Takes one message, or applies one selector. Returns false when nothing is left to do. */
  #step(): boolean {
    if (this.isClosed) return false;
    if (!this.#isInRound) {
      this.#isInRound = true;
      this.#needsRound = false;
      this.#waiting.rewind();
      this.#receivers.beginRound();
    }
    const nowMs = this.#options.clock.wallTimeMs();
    if (this.#offerCurrent(nowMs)) return true;
    if (this.#takeNext(nowMs)) {
      // A feed that never runs dry must not delay the next round forever.
      this.#isInRound = !this.#needsRound;
      return true;
    }
    if (this.isClosed) return false;
    const { credit } = this.#receivers;
    const ahead = this.#receivers.size === 0 ? 0 : this.#options.policy.ahead();
    this.feed.want(Math.max(0, Math.min(this.#held.room, credit + ahead + this.#expiredCount)));
    this.#isInRound = false;
    return this.#needsRound;
  }

  /** Returns false if no waiting message can be offered. */
  #offerCurrent(nowMs: number): boolean {
    const delivery = this.#waiting.current;
    if (delivery === undefined) return false;
    if (delivery.expiresAtMs <= nowMs) {
      this.#waiting.removeCurrent();
      this.#discard(delivery, 'expired');
      return true;
    }
    if (!this.#receivers.isSearching && !this.#receivers.hasCredit) return false;
    this.#follow(this.#receivers.choose(delivery.message), delivery);
    return true;
  }

  #follow(choice: Choice, delivery: Delivery): void {
    switch (choice.kind) {
      case 'undecided':
        return;
      case 'later':
        return this.#waiting.keepCurrent();
      case 'failed':
        this.detach(choice.receiver);
        return choice.receiver.ended(choice.error);
      case 'receiver':
        // The right or the login may have ended since the round began. The end of a login takes the credit away.
        if (this.#endIfRefused(choice.receiver) || choice.receiver.credit <= 0) return;
        this.#waiting.removeCurrent();
        return choice.receiver.deliver(delivery);
      case 'unwanted':
        this.#waiting.removeCurrent();
        // A queue keeps the message for a later consumer. A subscription skips it.
        if (this.feed.isShared) this.#waiting.setAside(delivery);
        else this.#finish(delivery, 'accepted');
    }
  }

  /** Returns false if no message is wanted, or if the feed has none. */
  #takeNext(nowMs: number): boolean {
    const isWanted = this.#held.room > 0 && (this.#expiredCount > 0 || this.#receivers.hasCredit);
    const delivery = isWanted ? this.#take() : undefined;
    if (delivery === undefined) return false;
    this.#expiredCount = Math.max(0, this.#expiredCount - 1);
    const copied = this.#options.policy.copyIfEndangered(delivery);
    if (copied !== undefined) this.#finishAfter(copied, delivery);
    else if (delivery.expiresAtMs <= nowMs) this.#discard(delivery, 'expired');
    else this.#waiting.add(delivery);
    return true;
  }

  #take(): Delivery | undefined {
    let taken: Taken | undefined;
    try {
      taken = this.isClosed ? undefined : this.feed.take();
    } catch (error) {
      void this.close(asAmqpError(error));
    }
    return taken && this.#held.add(taken, this.#options.policy.messageTtlMs);
  }

  #discard(delivery: Delivery, reason: Parameters<QueuePolicy['deadLetter']>[1]): void {
    const moved = this.isClosed ? undefined : this.#options.policy.deadLetter(delivery, reason);
    if (moved !== undefined) this.#finishAfter(moved, delivery);
    else this.#finish(delivery, reason === 'expired' ? 'accepted' : 'rejected');
  }

  /** A message is finished only when its copy is stored. If that fails, the message stays in the queue. */
  #finishAfter(stored: Promise<boolean>, delivery: Delivery): void {
    void stored.then((isStored) => this.#finish(delivery, isStored ? 'accepted' : 'released'));
  }

  #finish(delivery: Delivery, outcome: FeedOutcome): void {
    this.#held.remove(delivery);
    if (this.isClosed) return;
    this.feed.finish(delivery.taken, outcome);
    this.wake();
  }

  #watchIdleness(delayMs: number): void {
    const { clock, lingerMs } = this.#options;
    if (this.#idleTimer !== undefined) clock.clearTimeout(this.#idleTimer);
    if (this.isClosed) return;
    const takenBefore = this.#held.takenCount;
    this.#idleTimer = clock.setTimeout(() => {
      if (this.#receivers.size > 0) return;
      const isBusy = this.#held.count > this.#waiting.size || this.#held.takenCount > takenBefore;
      if (!isBusy) return void this.close(undefined);
      // A consumer that has left can still acknowledge its messages. Other servers get all other messages meanwhile.
      if (this.feed.isShared && this.#expiredCount === 0) this.#releaseWaiting();
      this.#watchIdleness(Math.max(lingerMs, 1_000));
    }, delayMs);
  }

  #releaseWaiting(): void {
    for (let taken = this.#take(); taken !== undefined; taken = this.#take())
      this.#waiting.add(taken);
    for (const delivery of this.#waiting.takeAll()) this.#finish(delivery, 'released');
  }
}
