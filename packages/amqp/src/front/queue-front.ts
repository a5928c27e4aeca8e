/** The consumers of one queue on this server. It passes their credit and their settlements to the owner, wherever that is. */
import type { Clock, TimerHandle, WorkSlices } from '@odradek/ports';
import { AmqpError, asAmqpError } from '../errors.ts';
import { decodeRecord } from '../message/from-record.ts';
import { keyOf, positionOf } from '../owner/letters.ts';
import type {
  Assignment,
  Position,
  Question,
  Questions,
  Settlement,
  ToFront,
  ToOwner,
} from '../owner/letters.ts';
import type { Outcome, Receiver, Source } from '../queues/delivery.ts';
import type { ReadRights } from '../queues/read-rights.ts';
import type { User } from '../store/clients.ts';
import { whileWanted } from '../values/pace.ts';
import { Outlet } from './outlet.ts';

export interface FrontOptions {
  readonly topic: string;
  readonly rights: ReadRights;
  readonly clock: Clock;
  readonly work: WorkSlices;
  /** Dropped while there is no owner: `hello` tells the next one everything. */
  readonly send: (letter: ToOwner) => void;
  /** `question` is called again for each new owner. */
  readonly ask: <T extends keyof Questions>(
    question: () => Question<T>,
  ) => Promise<Questions[T]['answer']>;
}

/** Consumers that share a prefetch limit each offer all of it. What one of them cannot take goes back after this time. */
const BLOCKED_MS_MAX = 1_000;

export class QueueFront implements Source {
  readonly isQueue = true;
  readonly #options: FrontOptions;
  readonly #outlets = new Map<Receiver, Outlet>();
  readonly #byId = new Map<number, Outlet>();
  /** The keys of the messages that this server has been given, and has not settled. */
  readonly #held = new Set<number>();
  readonly #unconfirmed: Settlement[] = [];
  /** The outlets that have to be looked at. */
  readonly #due = new Set<Outlet>();
  #lastId = 0;
  #isScheduled = false;
  #timer: TimerHandle | undefined;
  #closedBy: AmqpError | undefined;

  constructor(options: FrontOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#closedBy !== undefined;
  }

  get hasConsumers(): boolean {
    return this.#outlets.size > 0;
  }

  get isIdle(): boolean {
    return !this.hasConsumers && this.#held.size === 0 && this.#unconfirmed.length === 0;
  }

  /** The user of the oldest consumer. */
  get user(): User | undefined {
    const [first] = this.#outlets.keys();
    return first?.reader.lease.user;
  }

  async admit(receiver: Receiver): Promise<void> {
    if (this.#closedBy !== undefined) throw this.#closedBy;
    const outlet = new Outlet(receiver, ++this.#lastId, this.#options.clock.wallTimeMs());
    this.#outlets.set(receiver, outlet);
    try {
      await this.#introduce(outlet);
    } catch (error) {
      this.detach(receiver);
      throw error;
    }
    outlet.phase = 'admitted';
  }

  attach(receiver: Receiver): void {
    const outlet = this.#outlets.get(receiver);
    if (outlet === undefined)
      return receiver.ended(this.#closedBy ?? new AmqpError('internal', 'the consumer has ended'));
    outlet.phase = 'open';
    this.wake(receiver);
  }

  detach(receiver: Receiver): void {
    const outlet = this.#outlets.get(receiver);
    if (outlet === undefined) return;
    this.#outlets.delete(receiver);
    this.#withdraw(outlet);
  }

  wake(receiver: Receiver): void {
    const outlet = this.#outlets.get(receiver);
    if (outlet === undefined) return;
    this.#due.add(outlet);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#options.work.run(this.#task);
    });
  }

  settle({ partition, offset }: Position, outcome: Outcome): void {
    this.#settle({ partition, offset, outcome });
    // The owner deals a returned message at once, so it must know of the credit that the return has freed.
    if (outcome === 'failed' || outcome === 'released')
      for (const outlet of this.#due) this.#tellCredit(outlet);
  }

  async readyCount(receiver?: Receiver): Promise<number> {
    const outlet = receiver && this.#outlets.get(receiver);
    const { ready } = await this.#options.ask(() => ({
      type: 'status',
      ...(outlet && { member: outlet.id }),
    }));
    return ready + (outlet?.waiting.length ?? 0);
  }

  async flush(): Promise<void> {
    await this.#options.ask(() => ({ type: 'flush' }));
  }

  /** Call this first in each epoch. */
  hello(): void {
    const members = [...this.#outlets.values()]
      .filter(({ phase }) => phase !== 'asking')
      .map((it) => it.introduce());
    const held = Array.from(this.#held, positionOf);
    this.#options.send({ type: 'hello', members, held, finished: [...this.#unconfirmed] });
  }

  receive(letter: Exclude<ToFront, { type: 'answer' }>): void {
    if (letter.type === 'saved') return void this.#unconfirmed.splice(0, letter.count);
    const outlet = this.#byId.get(letter.member);
    if (letter.type === 'ended')
      return (
        outlet && this.#end(outlet, new AmqpError(letter.failure.kind, letter.failure.message))
      );
    this.#held.add(keyOf(letter));
    if (outlet === undefined) return this.#giveBack(letter);
    outlet.add(letter);
    this.wake(outlet.receiver);
  }

  /** Without `user`, all consumers. */
  endConsumers(reason: AmqpError, user?: User): void {
    for (const outlet of this.#outlets.values())
      if (user === undefined || outlet.receiver.reader.lease.user.name === user.name)
        this.#end(outlet, reason);
  }

  close(reason: AmqpError): void {
    this.#closedBy ??= reason;
    this.endConsumers(reason);
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
  }

  async #introduce(outlet: Outlet): Promise<void> {
    const { id } = outlet;
    this.#byId.set(id, outlet);
    await this.#options.ask(() => ({ type: 'attach', member: outlet.introduce() }));
    // It has left while the owner was still admitting it.
    if (!this.#byId.has(id)) this.#options.send({ type: 'detach', member: id });
  }

  #withdraw(outlet: Outlet): void {
    this.#byId.delete(outlet.id);
    this.#due.delete(outlet);
    this.#options.send({ type: 'detach', member: outlet.id });
    for (const assignment of outlet.takeWaiting()) this.#giveBack(assignment);
    outlet.receiver.reader.outgoing.wake();
  }

  #giveBack({ partition, offset, isRedelivered }: Assignment): void {
    this.#settle({ partition, offset, outcome: 'unseen', isRedelivered });
  }

  #settle(settlement: Settlement): void {
    if (!this.#held.delete(keyOf(settlement))) return;
    if (settlement.outcome === 'accepted' || settlement.outcome === 'rejected')
      this.#unconfirmed.push(settlement);
    this.#options.send({ type: 'settle', ...settlement });
  }

  #end(outlet: Outlet, reason: AmqpError): void {
    this.detach(outlet.receiver);
    // Otherwise `attach` tells it.
    if (outlet.phase === 'open') outlet.receiver.ended(reason);
  }

  readonly #task = (): boolean => {
    const [outlet] = this.#due;
    if (outlet === undefined) return false;
    try {
      if (outlet.phase === 'open' && this.#deliver(outlet)) return true;
    } catch (error) {
      this.#end(outlet, asAmqpError(error));
    }
    this.#due.delete(outlet);
    this.#tellCredit(outlet);
    return true;
  };

  #tellCredit(outlet: Outlet): void {
    if (this.#byId.get(outlet.id) !== outlet || outlet.phase === 'asking') return;
    const limit = outlet.newLimit();
    if (limit !== undefined) this.#options.send({ type: 'credit', member: outlet.id, limit });
  }

  /** Returns false if it cannot deliver a message now. Throws if the consumer has lost its right. */
  #deliver(outlet: Outlet): boolean {
    const { rights, clock } = this.#options;
    const { receiver, waiting } = outlet;
    const refusal = rights.refusalOf(receiver);
    if (refusal !== undefined) throw refusal;
    const { outgoing } = receiver.reader;
    if (outlet.isConverting) outgoing.wake();
    if (waiting.length === 0) return false;
    const hasCredit = receiver.credit > 0;
    // A hold ends without the client's help, and then all consumers of the connection are woken.
    if (!hasCredit && !outgoing.holdsSocket) {
      outlet.blockedSinceMs ??= clock.monotonicMs();
      this.#timer ??= clock.setTimeout(() => this.#unblock(), BLOCKED_MS_MAX);
      return false;
    }
    outlet.blockedSinceMs = undefined;
    if (!hasCredit || outlet.isConverting) return false;
    if (waiting[0]!.record === undefined) {
      if (!outlet.isReading) void this.#read(outlet);
      return false;
    }
    const converting = this.#convertFirst(outlet);
    if (converting === undefined) return true;
    void this.#resumeAfter(outlet, converting);
    return false;
  }

  /**
   * Converts and delivers the first message. If the consumer has no credit by then, the message goes on waiting. The next
   * attempt holds the socket, because small messages could take the shared credit every time.
   */
  #convertFirst(outlet: Outlet): void | Promise<void> {
    const { receiver, waiting } = outlet;
    const first = waiting[0]!;
    const isWanted = (): boolean => waiting[0] === first;
    return receiver.reader.outgoing.convert({
      // The outlet has counted the record.
      sizeBytes: 0,
      holdsSocket: outlet.wasOvertaken,
      mayBegin: () => !isWanted() || receiver.credit > 0,
      begin: () => whileWanted(isWanted, decodeRecord(first.record!)),
      use: (decoded) => {
        const refusal = outlet.isConverting ? this.#options.rights.refusalOf(receiver) : undefined;
        if (refusal !== undefined) throw refusal;
        if (decoded === undefined || !isWanted()) return;
        if (receiver.credit > 0) outlet.deliverFirst(decoded);
        else outlet.wasOvertaken = true;
      },
    });
  }

  async #resumeAfter(outlet: Outlet, converting: Promise<void>): Promise<void> {
    outlet.isConverting = true;
    try {
      await converting;
    } catch (error) {
      if (this.#outlets.get(outlet.receiver) === outlet) this.#end(outlet, asAmqpError(error));
    }
    outlet.isConverting = false;
    this.wake(outlet.receiver);
  }

  async #read(outlet: Outlet): Promise<void> {
    outlet.isReading = true;
    try {
      for (const missing of await outlet.read(this.#options.topic))
        this.settle(missing, 'accepted');
    } catch (error) {
      if (this.#outlets.get(outlet.receiver) === outlet) this.#end(outlet, asAmqpError(error));
    }
    outlet.isReading = false;
    this.wake(outlet.receiver);
  }

  #unblock(): void {
    const { clock, send } = this.#options;
    this.#timer = undefined;
    for (const outlet of this.#outlets.values()) {
      if (outlet.blockedSinceMs === undefined) continue;
      // By now the owner has long known that it has no credit, so nothing more is on its way.
      if (clock.monotonicMs() - outlet.blockedSinceMs >= BLOCKED_MS_MAX) {
        const limit = outlet.newLimit();
        if (limit !== undefined) send({ type: 'credit', member: outlet.id, limit });
        for (const assignment of outlet.takeWaiting()) this.#giveBack(assignment);
      }
      this.wake(outlet.receiver);
    }
  }
}
