/**
 * The one server that dispatches a queue, for one epoch. It begins from the ledger, and from what the fronts say that they
 * hold. It marks the ledger as running before its first delivery, so that its successor knows of a crash.
 */
import { asAmqpError } from '../errors.ts';
import { deliveryLimitOf } from '../store/queue-terms.ts';
import { answer } from './answers.ts';
import type { OwnerContext } from './context.ts';
import { Dealer } from './dealer.ts';
import { Intake } from './intake.ts';
import { Saver, ledgerIn } from './ledger.ts';
import { keyOf, type MemberSpec, type Settlement, type ToOwner } from './letters.ts';
import { Members } from './members.ts';
import { OpenMessages } from './open-messages.ts';
import { Undertaker } from './undertaker.ts';

type Hello = Extract<ToOwner, { type: 'hello' }>;

/** A share group lets a member get only 2,000 records ahead of the first that it has not accepted. */
const TAKEN_PER_SAVE = 1000;
/** To read so many messages again costs more than to keep the queue. */
const WORTH_KEEPING = 1000;

export class QueueOwner {
  readonly epoch: number;
  readonly #context: OwnerContext;
  readonly #members: Members;
  readonly #intake: Intake;
  readonly #open: OpenMessages;
  readonly #undertaker: Undertaker;
  readonly #dealer: Dealer;
  readonly #saver: Saver;
  /** By front: its finished messages that it has not been told are stored. */
  readonly #unconfirmed = new Map<string, number>();
  /** The letters that have come before the start. */
  #early: (readonly [run: string, letter: ToOwner])[] = [];
  #phase: 'gathering' | 'loading' | 'running' | 'stopping' | 'ended' = 'gathering';
  #takenCount = 0;
  #questions = 0;

  /** Throws if the ledger cannot be used. */
  constructor(context: OwnerContext) {
    const { queue, id, servers, clock, logger, onError } = context;
    this.epoch = context.epoch;
    this.#context = context;
    const members = (this.#members = new Members(queue));
    const intake = (this.#intake = new Intake({
      ...context,
      topic: queue.topic,
      onRecords: () => this.#dealer.wake(),
      onError: (error, reader) => onError(asAmqpError(error), reader),
    }));
    const open = (this.#open = new OpenMessages(context, intake, ledgerIn(servers.ledgerOf(id))));
    const saver = (this.#saver = new Saver(() => this.#save(), clock, logger));
    const undertaker = (this.#undertaker = new Undertaker({
      ...context,
      read: (entries) => open.read(entries),
      finish: (entry) => {
        open.finish(entry);
        saver.soon();
        this.#dealer.wake();
      },
    }));
    const onTaken = (deliveryCount: number): void => {
      // The share group gives a record up if its members keep crashing.
      if (++this.#takenCount === TAKEN_PER_SAVE || deliveryCount > 1) saver.now().catch(() => {});
      else saver.soon();
    };
    this.#dealer = new Dealer({ context, members, open, intake, undertaker, onTaken });
  }

  /** Whether it is in the middle of something that its successor would have to begin again. */
  get isBusy(): boolean {
    return this.#phase !== 'running' || this.#questions > 0;
  }

  get hasConsumers(): boolean {
    return this.#members.size > 0;
  }

  /** Whether it should stay although its server has no use for the queue. */
  get isWorthKeeping(): boolean {
    return (
      this.#dealer.hasPlans || this.#undertaker.isBusy || this.#open.entries.size > WORTH_KEEPING
    );
  }

  receive(run: string, letter: ToOwner): void {
    if (this.#phase === 'running') return this.#handle(run, letter);
    if (this.#phase !== 'gathering' && this.#phase !== 'loading') return;
    this.#early.push([run, letter]);
    this.#startIfAllHaveSpoken();
  }

  /** The messages of a front that has gone come back. */
  onUsers(): void {
    if (this.#phase !== 'running') return this.#startIfAllHaveSpoken();
    const users = this.#context.servers.usersOf(this.#context.id);
    for (const run of this.#unconfirmed.keys()) if (!users.includes(run)) this.#removeFront(run);
  }

  /** Call this when the queue has begun to sort its messages. */
  wake(): void {
    this.#dealer.wake();
  }

  /** Leaves the share group if there is no consumer, so that an idle queue costs nothing. */
  async rest(): Promise<void> {
    const isIdle = (): boolean => !this.isBusy && this.#members.size === 0 && this.#intake.isOpen;
    if (!isIdle()) return;
    this.#dealer.extra = 0;
    await this.#saver.now();
    if (!isIdle() || this.#intake.locked.length > 0) return;
    await this.#intake.leave();
    if (!this.#intake.isOpen) this.#open.onLeft();
  }

  /** Stores everything, so that the next owner repeats nothing. */
  async stop(): Promise<void> {
    const { id, epoch, servers } = this.#context;
    if (this.#phase !== 'running') return this.abandon();
    this.#phase = 'stopping';
    this.#dealer.stop();
    try {
      await this.#undertaker.close();
      this.#dealer.takeAll();
      await this.#saver.now();
      await this.#intake.leave();
      if (this.#phase === 'stopping')
        await servers.writeLedger(id, epoch, this.#open.ledger(false));
    } finally {
      await this.abandon();
    }
  }

  /** Stores nothing more. Resolves when it has left the share group. */
  abandon(): Promise<void> {
    this.#phase = 'ended';
    this.#dealer.stop();
    this.#saver.close();
    this.#undertaker.abandon();
    this.#open.onLeft();
    return this.#intake.leave();
  }

  #startIfAllHaveSpoken(): void {
    const { id, servers, onError } = this.#context;
    const hasSpoken = (user: string): boolean =>
      this.#early.some(([run, { type }]) => run === user && type === 'hello');
    if (this.#phase !== 'gathering' || !servers.usersOf(id).every(hasSpoken)) return;
    this.#phase = 'loading';
    this.#start().catch(
      (error: unknown) => this.#phase === 'loading' && onError(asAmqpError(error)),
    );
  }

  async #start(): Promise<void> {
    const open = this.#open;
    const hellos = this.#early.flatMap(([run, letter]) =>
      letter.type === 'hello' ? { run, ...letter } : [],
    );
    this.#early = this.#early.filter(([, { type }]) => type !== 'hello');
    for (const { run, held, finished } of hellos)
      for (const position of [...held, ...finished]) {
        const entry = open.adopt(position);
        if (entry !== undefined) entry.holder = run;
      }
    await open.load();
    if (this.#phase !== 'loading') return open.onLeft();
    open.isStale = true;
    await this.#saver.now();
    if (this.#phase !== 'loading') return;
    this.#phase = 'running';
    for (const entry of open.entries.values())
      if (entry.holder === 'ready') this.#dealer.enqueue(entry);
    this.#greet(hellos);
    for (const [run, letter] of this.#early.splice(0)) this.#handle(run, letter);
    this.onUsers();
    this.#dealer.start();
  }

  #greet(hellos: readonly (Hello & { readonly run: string })[]): void {
    const { clock, send } = this.#context;
    const specs = hellos.flatMap(({ run, members }) =>
      members.map((spec): [string, MemberSpec] => [run, spec]),
    );
    for (const [run, spec] of specs.sort(([, a], [, b]) => a.sinceMs - b.sinceMs))
      try {
        this.#members.add(run, spec, clock.wallTimeMs());
      } catch (error) {
        const { kind, message } = asAmqpError(error);
        send(run, { type: 'ended', member: spec.id, failure: { kind, message } });
      }
    for (const { run, finished } of hellos) {
      this.#unconfirmed.set(run, 0);
      for (const settlement of finished) this.#settle(run, settlement);
    }
  }

  #handle(run: string, letter: ToOwner): void {
    const members = this.#members;
    const member = 'member' in letter ? members.get(run, letter.member) : undefined;
    this.#dealer.wake();
    switch (letter.type) {
      case 'settle':
        return this.#settle(run, letter);
      case 'credit':
        return member && members.setLimit(member, letter.limit, this.#context.clock.wallTimeMs());
      case 'detach':
        return member && members.remove(member);
      case 'hello':
        // Its server may have had an earlier front, which has gone without a word.
        this.#removeFront(run);
        return this.#greet([{ run, ...letter }]);
      case 'ask':
        return void this.#answer(run, letter);
    }
  }

  async #answer(
    run: string,
    { number, question }: Extract<ToOwner, { type: 'ask' }>,
  ): Promise<void> {
    const parts = {
      context: this.#context,
      members: this.#members,
      open: this.#open,
      dealer: this.#dealer,
      saver: this.#saver,
    };
    this.#questions += 1;
    const outcome = await answer(parts, run, question).then(
      (result) => ({ result }),
      (error: unknown) => {
        const { kind, message } = asAmqpError(error);
        return { failure: { kind, message } };
      },
    );
    this.#questions -= 1;
    // Otherwise the next owner is asked.
    if (this.#phase === 'running') this.#context.send(run, { type: 'answer', number, ...outcome });
  }

  #settle(run: string, settlement: Settlement): void {
    const { outcome } = settlement;
    const open = this.#open;
    const entry = open.entries.get(keyOf(settlement));
    if (outcome === 'accepted' || outcome === 'rejected')
      this.#unconfirmed.set(run, (this.#unconfirmed.get(run) ?? 0) + 1);
    this.#saver.soon();
    if (entry?.holder !== run) return;
    this.#members.onSettled(entry);
    if (outcome === 'accepted') return open.finish(entry);
    if (outcome === 'rejected') return this.#undertaker.add(entry, 'rejected');
    if (outcome === 'unseen') entry.isRedelivered = settlement.isRedelivered ?? true;
    if (outcome === 'failed') [entry.failures, open.isStale] = [entry.failures + 1, true];
    if (entry.failures > deliveryLimitOf(this.#context.queue))
      this.#undertaker.add(entry, 'delivery_limit');
    else if (outcome === 'unseen') this.#dealer.enqueue(entry);
    else this.#dealer.takeBack(entry);
  }

  #removeFront(run: string): void {
    if (!this.#unconfirmed.delete(run)) return;
    for (const member of this.#members.all) if (member.run === run) this.#members.remove(member);
    for (const entry of this.#open.entries.values()) {
      if (entry.holder !== run) continue;
      this.#members.onSettled(entry);
      // It is not known whether a client has had the message, so this attempt does not count.
      this.#dealer.enqueue(entry);
    }
    this.#dealer.wake();
  }

  async #save(): Promise<void> {
    const { id, epoch, servers, send } = this.#context;
    const open = this.#open;
    const isOwner = (): boolean => this.#phase !== 'ended';
    if (!isOwner()) return;
    const [{ locked }, counts] = [this.#intake, [...this.#unconfirmed]];
    this.#takenCount = 0;
    if (open.isStale || locked.length > 0) {
      open.isStale = false;
      await servers.writeLedger(id, epoch, open.ledger(true)).catch((error: unknown) => {
        open.isStale = true;
        throw error;
      });
    }
    // A successor has not seen this ledger, so the share group must keep the messages.
    if (!isOwner()) return;
    for (const key of locked) this.#intake.handOver(key);
    for (const [run, count] of counts) {
      const left = (this.#unconfirmed.get(run) ?? 0) - count;
      if (count === 0 || left < 0) continue;
      this.#unconfirmed.set(run, left);
      send(run, { type: 'saved', count });
    }
    this.#dealer.wake();
  }
}
