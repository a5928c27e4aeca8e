/**
 * Distributes the messages of a topic, a subscription or a Kafka share group round-robin among its consumers on this
 * server. Queues have an owner instead (owner/queue-owner.ts).
 */
import type { Clock, TimerHandle, WorkSlices } from '@odradek/ports';
import type { Conversions } from '../conversions.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { decodeRecord } from '../message/from-record.ts';
import type { Message } from '../message/message.ts';
import { whileWanted } from '../values/pace.ts';
import { ConsumerRotation, type Choice } from './consumer-rotation.ts';
import type { DeathReason } from './dead-letters.ts';
import type { Outcome, Position, Receiver, Source } from './delivery.ts';
import type { Feed, FeedOutcome, Taken } from './feed.ts';
import { HeldMessages, type Held } from './held-messages.ts';
import type { ReadRights } from './read-rights.ts';
import { WaitingMessages } from './waiting-messages.ts';

/** Stores a dead letter. Returns undefined if the message is to be dropped. */
export type Bury = (message: Message, reason: DeathReason) => Promise<void> | undefined;

export interface DispatcherOptions {
  readonly bury?: Bury | undefined;
  readonly feed: Feed;
  readonly rights: ReadRights;
  readonly clock: Clock;
  readonly work: WorkSlices;
  readonly conversions: Conversions;
  /** For how long the dispatcher stays without consumers. */
  readonly lingerMs: number;
  /** Called once, when the dispatcher begins to close. The promise resolves when the feed is closed. */
  readonly onClosing: (closed: Promise<void>) => void;
}

export class Dispatcher implements Source {
  readonly feed: Feed;
  readonly #options: DispatcherOptions;
  readonly #receivers = new ConsumerRotation();
  readonly #held = new HeldMessages();
  readonly #waiting = new WaitingMessages();
  readonly #burials = new Set<Promise<void>>();
  #due: { readonly atMs: number; readonly timer: TimerHandle } | undefined;
  #isScheduled = false;
  /** A round offers each waiting message once. Other work may run in the middle of a round. */
  #isInRound = false;
  #needsRound = false;
  /** A large message has left the feed, and is not held yet. No later one is taken meanwhile. */
  #isConverting = false;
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

  get isQueue(): boolean {
    return this.feed.isShared;
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  get isCountExact(): boolean {
    return this.feed.isBrowsing === true;
  }

  async admit(): Promise<void> {}

  async flush(): Promise<void> {
    await Promise.all(this.#burials);
    await this.feed.flush?.();
  }

  attach(receiver: Receiver): void {
    if (this.isClosed)
      return receiver.ended(new AmqpError('internal', 'the reader has ended: attach again'));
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
  settle(ticket: Position, outcome: Outcome): void {
    const delivery = this.#held.get(ticket);
    if (outcome === 'accepted') return this.#finish(delivery, outcome);
    if (outcome === 'rejected') return this.#drop(delivery, outcome);
    if (outcome === 'failed') {
      delivery.failures += 1;
      this.feed.fail?.(delivery.taken);
    }
    delivery.isRedelivered = true;
    this.#waiting.add(delivery);
    this.wake();
  }

  async readyCount(receiver?: Receiver): Promise<number> {
    const backlog = (await this.feed.backlog()) + Number(this.#isConverting);
    return backlog + (receiver === undefined ? this.#waiting.size : this.#waiting.readyCount);
  }

  /** Messages without a final outcome go back to the share group. */
  close(reason: AmqpError | undefined): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    if (this.#idleTimer !== undefined) this.#options.clock.clearTimeout(this.#idleTimer);
    this.#wakeAt(Infinity);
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
      this.#waiting.advanceTo(this.#options.clock.wallTimeMs());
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
    const ahead = this.#receivers.size === 0 ? 0 : (this.feed.ahead ?? 0);
    this.feed.want(Math.max(0, Math.min(this.#held.room, credit + ahead)));
    this.#wakeAt(this.#waiting.dueAtMs);
    this.#isInRound = false;
    return this.#needsRound;
  }

  /** Returns false if no waiting message can be offered. */
  #offerCurrent(nowMs: number): boolean {
    const delivery = this.#waiting.current;
    if (delivery === undefined) return false;
    if (delivery.expiresAtMs <= nowMs) {
      this.#waiting.removeCurrent();
      this.#drop(delivery, 'expired');
      return true;
    }
    if (!this.#receivers.isSearching && !this.#receivers.hasCredit) return false;
    this.#follow(this.#receivers.choose(delivery.message), delivery);
    return true;
  }

  #follow(choice: Choice, delivery: Held): void {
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

  /** Returns false if no message is wanted, if the feed has none, or if the message needs further steps. */
  #takeNext(nowMs: number): boolean {
    const isWanted = !this.#isConverting && this.#held.room > 0 && this.#receivers.hasCredit;
    const taken = isWanted ? this.#take() : undefined;
    if (taken === undefined) return false;
    const converting = this.#options.conversions.run(this, {
      // The feed has counted the record.
      sizeBytes: 0,
      begin: () => whileWanted(() => !this.isClosed, decodeRecord(taken.record)),
      use: (decoded) => {
        this.#isConverting = false;
        if (decoded !== undefined && !this.isClosed)
          this.#place(this.#held.add(taken, decoded), nowMs);
      },
    });
    if (!(converting instanceof Promise)) return true;
    this.#isConverting = true;
    converting.then(
      () => this.wake(),
      (error: unknown) => void this.close(asAmqpError(error)),
    );
    return false;
  }

  #place(delivery: Held, nowMs: number): void {
    if (delivery.expiresAtMs <= nowMs) this.#drop(delivery, 'expired');
    else if (delivery.deliverAtMs <= nowMs) this.#waiting.add(delivery);
    else if (this.feed.isBrowsing === true) this.#finish(delivery, 'accepted');
    else this.#waiting.delay(delivery);
  }

  #take(): Taken | undefined {
    try {
      return this.isClosed ? undefined : this.feed.take();
    } catch (error) {
      return void this.close(asAmqpError(error));
    }
  }

  /** If the dead letter cannot be stored, the consumers end, and the message stays in the subscription. */
  #drop(delivery: Held, reason: 'rejected' | 'expired'): void {
    const finish = (): void => this.#finish(delivery, reason === 'rejected' ? reason : 'accepted');
    const burial = this.isClosed ? undefined : this.#options.bury?.(delivery.message, reason);
    if (burial === undefined) return finish();
    const done: Promise<void> = burial
      .then(finish, (error: unknown) => void this.close(asAmqpError(error)))
      .finally(() => this.#burials.delete(done));
    this.#burials.add(done);
  }

  #wakeAt(atMs: number): void {
    const { clock } = this.#options;
    if (atMs === (this.#due?.atMs ?? Infinity)) return;
    if (this.#due !== undefined) clock.clearTimeout(this.#due.timer);
    const ring = (): void => {
      this.#due = undefined;
      this.wake();
    };
    const delayMs = Math.max(1, Math.ceil(atMs - clock.wallTimeMs()));
    this.#due = atMs === Infinity ? undefined : { atMs, timer: clock.setTimeout(ring, delayMs) };
  }

  #finish(delivery: Held, outcome: FeedOutcome): void {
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
      if (this.feed.isShared) this.#releaseWaiting();
      this.#watchIdleness(Math.max(lingerMs, 1_000));
    }, delayMs);
  }

  #releaseWaiting(): void {
    for (let taken = this.#take(); taken !== undefined; taken = this.#take())
      this.feed.finish(taken, 'released');
    for (const delivery of this.#waiting.takeAll()) this.#finish(delivery, 'released');
  }
}
