/** Gives the ready messages of a queue to its consumers, drops those that expire or overflow, and decides how many to fetch. */
import type { TimerHandle } from '@odradek/ports';
import { AmqpError, asAmqpError } from '../errors.ts';
import { OPEN_MESSAGES_MAX } from '../limits.ts';
import { outlineOf } from '../message/from-record.ts';
import type { DeathReason } from '../queues/dead-letters.ts';
import { NORMAL, hasTwoPriorities, isSorted } from '../store/priorities.ts';
import type { OwnerContext } from './context.ts';
import type { Entry } from './entry.ts';
import type { Intake } from './intake.ts';
import type { Member, Members } from './members.ts';
import type { OpenMessages } from './open-messages.ts';
import { ReadyList } from './ready-list.ts';
import type { Undertaker } from './undertaker.ts';

export interface DealerParts {
  readonly context: OwnerContext;
  readonly members: Members;
  readonly open: OpenMessages;
  readonly intake: Intake;
  readonly undertaker: Undertaker;
  /** With the number of times that the share group has delivered the record. */
  readonly onTaken: (deliveryCount: number) => void;
}

const FETCH_MAX = 1500;
/** While the memory for records is used up. */
const FETCH_WITHOUT_ROOM = 16;
/** Kafka clients may hold the messages that the owner waits for. */
const CATCH_UP_SILENCE_MS = 5_000;
/** A full queue that has finished no message for this long ends the consumers that wait. */
const STUCK_MS = 60_000;
const READ_AHEAD = 500;

interface Goal {
  /** By partition. */
  readonly ends: ReadonlyMap<number, number>;
  readonly reached: () => void;
}

export class Dealer {
  readonly ready = new ReadyList();
  /** To be fetched although no consumer asks for them. */
  extra = 0;
  readonly #parts: DealerParts;
  /** The last to be delivered comes first. */
  readonly #delayed: Entry[] = [];
  readonly #goals = new Set<Goal>();
  #takenMs = 0;
  #full: { readonly sinceMs: number } | undefined;
  #hasReturned = false;
  #isReading = false;
  #isScheduled = false;
  #isRunning = false;
  #timer: { readonly handle: TimerHandle; readonly atMs: number } | undefined;

  constructor(parts: DealerParts) {
    this.#parts = parts;
  }

  /** Whether something will happen without a client. */
  get hasPlans(): boolean {
    return this.#goals.size > 0 || this.ready.all.some(({ expiresAtMs }) => expiresAtMs < Infinity);
  }

  /** Since when the next dead letter has been due, on the wall clock. Undefined if there is none. */
  get deadSinceMs(): number | undefined {
    const { context, undertaker } = this.#parts;
    const expiries = this.ready.heads.map(({ expiresAtMs }) => expiresAtMs);
    const sinceMs = Math.min(undertaker.deadSinceMs, ...expiries);
    return sinceMs <= context.clock.wallTimeMs() ? sinceMs : undefined;
  }

  start(): void {
    this.#isRunning = true;
    this.wake();
  }

  stop(): void {
    this.#isRunning = false;
    this.#setTimer(Infinity);
  }

  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#parts.context.work.run(this.#task);
    });
  }

  enqueue(entry: Entry): void {
    if (entry.deliverAtMs > 0 && entry.deliverAtMs > this.#parts.context.clock.wallTimeMs()) {
      entry.holder = 'delayed';
      const at = this.#delayed.findIndex(({ deliverAtMs }) => deliverAtMs <= entry.deliverAtMs);
      return void this.#delayed.splice(at < 0 ? this.#delayed.length : at, 0, entry);
    }
    entry.holder = 'ready';
    this.ready.add(entry);
    this.#parts.members.offer(entry);
  }

  /** As in RabbitMQ, messages that a client gives back count toward the maximum length before any is dealt again. */
  takeBack(entry: Entry): void {
    this.enqueue(entry);
    this.#hasReturned = true;
  }

  /** Removes and returns all messages that no consumer has. */
  takeWaiting(): readonly Entry[] {
    const { all } = this.ready;
    for (const entry of all) this.ready.remove(entry);
    return [...all, ...this.#delayed.splice(0)];
  }

  /** Takes all that has arrived. */
  takeAll(): void {
    while (this.#take());
  }

  /** Resolves when the messages below the ends are fetched and dealt. A queue with priorities delivers none before. */
  reach(ends: Goal['ends']): Promise<void> {
    this.#takenMs = this.#parts.context.clock.wallTimeMs();
    this.wake();
    return new Promise((reached) => this.#goals.add({ ends, reached }));
  }

  end(member: Member, { kind, message }: AmqpError): void {
    this.#parts.members.remove(member);
    this.#parts.context.send(member.run, {
      type: 'ended',
      member: member.spec.id,
      failure: { kind, message },
    });
  }

  readonly #task = (): boolean => {
    try {
      return this.#isRunning && this.#step();
    } catch (error) {
      this.#parts.context.onError(asAmqpError(error));
      return false;
    }
  };

  /** Handles one message. Returns false when nothing is left to do. */
  #step(): boolean {
    const { clock, definitions, queue } = this.#parts.context;
    const nowMs = clock.wallTimeMs();
    const sorts = isSorted(definitions, queue);
    if ((this.#delayed.at(-1)?.deliverAtMs ?? Infinity) <= nowMs) {
      this.enqueue(this.#delayed.pop()!);
      return true;
    }
    if (this.#hasReturned && this.#dropOverflow()) return true;
    this.#hasReturned = false;
    if (sorts && this.#take()) return true;
    const isSorting = sorts && [...this.#goals].some((goal) => !this.#isReached(goal, nowMs));
    if ((!isSorting && this.#offer(nowMs)) || this.#take() || this.#dropOne(nowMs)) return true;
    for (const goal of this.#goals)
      if (this.#isReached(goal, nowMs) && this.#goals.delete(goal)) goal.reached();
    this.#plan(nowMs);
    return false;
  }

  #take(): boolean {
    const { context, intake, open, onTaken } = this.#parts;
    const taken = intake.take();
    if (taken === undefined) return false;
    const entry = open.add(taken);
    if (entry !== undefined) this.enqueue(entry);
    this.extra = Math.max(0, this.extra - 1);
    if (this.#goals.size > 0) this.#takenMs = context.clock.wallTimeMs();
    onTaken(taken.deliveryCount);
    return true;
  }

  #offer(nowMs: number): boolean {
    const { context, members } = this.#parts;
    const next = this.#isReading ? undefined : members.next(this.ready);
    if (next === undefined) return false;
    const [member, entry] = next;
    const isInTime =
      entry.isImmediate && !entry.isRedelivered && member.readySinceMs <= entry.expiresAtMs;
    if (entry.expiresAtMs <= nowMs && !isInTime) return this.#drop(entry, 'expired');
    if (member.selector !== undefined && entry.record === undefined) return this.#readFrom(entry);
    try {
      if (
        members.belongsToOther(member, entry) ||
        member.selector?.(outlineOf(entry.record!)) === false
      ) {
        members.refuse(member, entry);
        if (context.pool.bytesLeft <= 0) entry.forget(context.pool);
        return true;
      }
    } catch (error) {
      this.end(member, asAmqpError(error));
      return true;
    }
    const { partition, offset, failures, isRedelivered } = entry;
    const record = entry.forget(context.pool);
    this.ready.remove(entry);
    members.give(member, entry);
    [entry.holder, entry.isRedelivered] = [member.run, true];
    context.send(member.run, {
      type: 'deliver',
      member: member.spec.id,
      partition,
      offset,
      failures,
      isRedelivered,
      record,
    });
    return true;
  }

  /** For selectors, which need the records. */
  #readFrom(first: Entry): false {
    const { context, open } = this.#parts;
    const wanted = [first];
    for (let next; wanted.length < READ_AHEAD && (next = this.ready.after(wanted.at(-1)));)
      wanted.push(next);
    this.#isReading = true;
    open.read(wanted).then(
      (records) => {
        this.#isReading = false;
        for (const [entry, record] of records) {
          if (!this.#isRunning || entry.holder !== 'ready' || open.entries.get(entry.key) !== entry)
            continue;
          if (record !== undefined) entry.keep(record, context.pool, true);
          else {
            this.ready.remove(entry);
            open.finish(entry);
          }
        }
        this.wake();
      },
      (error: unknown) => context.onError(asAmqpError(error)),
    );
    return false;
  }

  /**
   * As in RabbitMQ, a message expires when it has reached the head, and overflow takes the one that would be next. A quorum
   * queue gives up its normal messages first.
   */
  #dropOne(nowMs: number): boolean {
    const { ready } = this;
    if (ready.size === 0) return false;
    const expired = ready.heads.find(({ expiresAtMs }) => expiresAtMs <= nowMs);
    return expired === undefined ? this.#dropOverflow() : this.#drop(expired, 'expired');
  }

  #dropOverflow(): boolean {
    const { ready } = this;
    const { queue } = this.#parts.context;
    const { maxLength = Infinity, maxLengthBytes = Infinity, overflow } = queue.settings;
    const isOver =
      overflow === undefined && (ready.size > maxLength || ready.bodyBytes > maxLengthBytes);
    if (!isOver) return false;
    const normal = hasTwoPriorities(queue) ? ready.headOf(NORMAL) : undefined;
    return this.#drop(normal ?? ready.after(undefined)!, 'maxlen');
  }

  #drop(entry: Entry, reason: DeathReason): true {
    this.ready.remove(entry);
    this.#parts.undertaker.add(entry, reason);
    return true;
  }

  #isReached({ ends }: Goal, nowMs: number): boolean {
    const { open } = this.#parts;
    if (open.entries.size >= OPEN_MESSAGES_MAX || nowMs - this.#takenMs >= CATCH_UP_SILENCE_MS)
      return true;
    return [...ends].every(([partition, end]) => open.unfetchedFrom(partition, 0) >= end);
  }

  #plan(nowMs: number): void {
    const { context, members, intake, open } = this.#parts;
    const { maxLength, maxLengthBytes } = context.queue.settings;
    const needsAll =
      isSorted(context.definitions, context.queue) || (maxLength ?? maxLengthBytes) !== undefined;
    const hungry = members.withCredit;
    const credit = hungry.reduce((sum, { limit, sent }) => sum + limit - sent, 0);
    const takesAll = this.#goals.size > 0 || (members.size > 0 && needsAll);
    const ahead = members.size === 0 ? 0 : Math.max(0, intake.ahead - this.ready.size);
    // A consumer that has refused messages may have to look at many more.
    const searches = hungry.length > 0 && this.ready.size + this.#delayed.length > 0;
    const wanted = takesAll || searches ? FETCH_MAX : credit + ahead + this.extra;
    const room = Math.max(0, OPEN_MESSAGES_MAX - open.entries.size);
    intake.want(
      Math.min(
        wanted,
        room,
        context.pool.bytesLeft > 0 || takesAll ? FETCH_MAX : FETCH_WITHOUT_ROOM,
      ),
    );
    this.#full = room === 0 && hungry.length > 0 ? (this.#full ?? { sinceMs: nowMs }) : undefined;
    const stuckAtMs = (this.#full?.sinceMs ?? Infinity) + STUCK_MS;
    if (stuckAtMs <= nowMs) {
      const text = `${OPEN_MESSAGES_MAX} messages of the queue '${context.queue.name}' are unacknowledged, delayed or refused by selectors, so it can deliver no others`;
      for (const member of hungry) this.end(member, new AmqpError('limit-exceeded', text));
      return this.wake();
    }
    this.#setTimer(
      Math.min(
        stuckAtMs,
        this.#goals.size > 0 ? this.#takenMs + CATCH_UP_SILENCE_MS : Infinity,
        this.#delayed.at(-1)?.deliverAtMs ?? Infinity,
        ...this.ready.heads.map(({ expiresAtMs }) => expiresAtMs),
      ),
    );
  }

  #setTimer(atMs: number): void {
    const { clock } = this.#parts.context;
    if (atMs === (this.#timer?.atMs ?? Infinity)) return;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer.handle);
    const ring = (): void => {
      this.#timer = undefined;
      this.wake();
    };
    const delayMs = Math.max(1, Math.ceil(atMs - clock.wallTimeMs()));
    this.#timer = atMs === Infinity ? undefined : { atMs, handle: clock.setTimeout(ring, delayMs) };
  }
}
