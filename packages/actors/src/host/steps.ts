/** Decides what an event, a due time or a signal does to an actor. A step that fails is undone and set aside. */
import { backoffMs } from '@odradek/client/internals';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { AnyEventObject } from 'xstate';
import { ActorError } from '../errors.ts';
import { COMMANDS, readEvent, type Create } from '../records/events.ts';
import { REJECT, type Effect } from '../step/effect.ts';
import { isStart } from '../step/late-starts.ts';
import type { Input, Signal } from '../step/live-actor.ts';
import type { Resident, Saved } from '../step/resident.ts';
import { KEYS_MAX, entryOf, isFull, withEntry, withoutExpired } from '../step/taken-keys.ts';
import type { KindContext } from './context.ts';
import type { Arrival, Inbox } from './inbox.ts';
import { LookupFailed, type Outgoing } from './targets.ts';
import type { Occasion, Turn } from './turn.ts';

const WAITING_EVENTS_MAX = 5000;
const KEEP_KEYS_MS = 86_400_000;

/** 'later' means that the turn has to be stored first, and that the work is still to do. */
type Result = 'done' | 'later';
export type Outcome = Result | Promise<Result>;

export class Steps {
  readonly #context: KindContext;
  readonly #turn: Turn;
  readonly #inbox: Inbox;

  constructor(context: KindContext, turn: Turn, inbox: Inbox) {
    this.#context = context;
    this.#turn = turn;
    this.#inbox = inbox;
  }

  /** For an event whose key names no actor of this partition. */
  misplace(arrival: Arrival): 'done' {
    const error = new ActorError(
      `the key must be ${this.#context.kind.name}/ID, and the partition the one that Kafka's default partitioner chooses`,
    );
    this.#turn.writeFailure(arrival.record.key, { cause: 'event', type: '', arrival }, error);
    this.#turn.steps += 1;
    return 'done';
  }

  take(actor: Resident, arrival: Arrival): Outcome {
    const event = eventOf(arrival);
    const type = event instanceof Unreadable ? '' : event.type;
    if (type === COMMANDS.read) return this.#answer(actor, arrival);
    if (type === COMMANDS.remove) return this.#remove(actor, arrival);
    const reason = actor.whyUnable(actor.waiting?.events[0]?.[2] ?? arrival.version);
    // The event may be for a child that a deployment has added, and that is due first.
    if (reason === undefined && actor.waiting === undefined)
      return isStart(actor.live?.timers.next) ? 'later' : this.#apply(actor, arrival, event);
    const occasion: Occasion = { cause: 'event', type, arrival, sender: arrival.author };
    this.#bear(actor, occasion);
    if (reason !== undefined) this.#block(actor, reason);
    const { events } = actor.waiting!;
    const { offset, timestampMs } = arrival.record;
    if (events.length < WAITING_EVENTS_MAX) {
      events.push([offset, timestampMs, arrival.version]);
      this.#turn.change(actor);
      if (type === COMMANDS.retry) this.#turn.reply(actor, arrival);
      return 'done';
    }
    // The actor's offset stays, because pages would take the events before this one for done.
    const full = new ActorError(
      `${WAITING_EVENTS_MAX} events wait already: ${actor.waiting!.reason}`,
    );
    const error = this.#turn.writeFailure(this.#keyOf(actor), occasion, full);
    actor.note({ type, atMs: this.#turn.nowMs, offset, sender: arrival.author, isSetAside: true });
    this.#turn.change(actor);
    this.#turn.reply(actor, arrival, { error });
    return 'done';
  }

  /** For an actor whose time has come: it has a timer, effects to start, events that have waited, or is to be removed. */
  wake(actor: Resident, untilMs: number): Outcome {
    const turn = this.#turn;
    if (actor.isExpired(untilMs)) {
      // Subscribers get the final state first.
      if (turn.changed.has(actor)) return 'later';
      turn.noteRemoval(actor, actor.offset);
      actor.remove();
      turn.change(actor);
      return 'done';
    }
    const [waiting] = actor.waiting?.events ?? [];
    const reason = actor.whyUnable(waiting?.[2] ?? 1);
    if (reason !== undefined) {
      if (this.#block(actor, reason)) turn.change(actor);
      return 'done';
    }
    actor.isBlocked = false;
    if (waiting === undefined && actor.waiting !== undefined) {
      actor.waiting = undefined;
      turn.change(actor);
    }
    if (actor.hasState) this.#startEffects(actor);
    const timer = actor.live?.timers.next;
    const sentMs = waiting && Math.min(turn.nowMs, waiting[1] + this.#context.time.aheadMs);
    if (timer !== undefined && timer.dueMs <= (sentMs ?? untilMs))
      return this.#step(
        actor,
        { cause: 'timer', type: timer.event.type },
        { cause: 'timer', timer },
      );
    return waiting === undefined ? 'done' : this.#catchUp(actor);
  }

  receive(actor: Resident, signal: Signal): Outcome {
    const { live, source, target, event } = signal;
    if (actor.live?.effects.hasAdmitted === true) return 'later';
    if (source === undefined) {
      const to = actor.born === live.born ? live.pathOf(target) : undefined;
      const occasion: Occasion = { cause: 'event', type: event.type };
      const outcome = to ? this.#step(actor, occasion, { cause: 'event', event, to }) : 'done';
      if (outcome !== 'later') live.take();
      return outcome;
    }
    const effect = live.effects.get(source);
    const isCurrent =
      live === actor.live && (signal.isLast === true || effect?.phase === 'running');
    if (isCurrent && this.#startEffects(actor)) return 'later';
    live.take();
    if (!isCurrent || live !== actor.live) return 'done';
    const isRejection = source === target && event.type === REJECT;
    if (isRejection && this.#postpone(actor, effect!, event['data'])) return 'done';
    const type =
      source === target
        ? `xstate.${isRejection ? 'error' : 'done'}.actor.${source.id}`
        : event.type;
    return this.#step(actor, { cause: 'effect', type }, { cause: 'effect', signal });
  }

  async #catchUp(actor: Resident): Promise<Result> {
    const { events } = actor.waiting!;
    const arrival = await this.#inbox.reread(actor.id, events);
    if (actor.hasState && this.#startEffects(actor)) return 'later';
    const [offset] = events.shift()!;
    if (events.length === 0) actor.waiting = undefined;
    this.#turn.change(actor);
    if (arrival !== undefined) return this.#apply(actor, arrival, eventOf(arrival));
    const error = new ActorError('retention has deleted it while it waited');
    return this.#fail(actor, { cause: 'event', type: '', offset }, error);
  }

  /** Returns whether the actor's record has changed. */
  #block(actor: Resident, reason: string): boolean {
    const isNew = actor.waiting?.reason !== reason;
    actor.waiting = { reason, events: actor.waiting?.events ?? [] };
    if (isNew || !actor.isBlocked)
      this.#turn.reports.push(
        new ActorError(`${this.#context.kind.name}/${actor.id} waits for another host: ${reason}`),
      );
    actor.isBlocked = true;
    return isNew;
  }

  #apply(actor: Resident, arrival: Arrival, read: AnyEventObject | Unreadable): Outcome {
    const { author, idempotencyKey } = arrival;
    if (read instanceof Unreadable)
      return this.#fail(actor, { cause: 'event', type: '', arrival, sender: author }, read.error);
    if (read.type === COMMANDS.retry) return this.#retry(actor, arrival);
    if (actor.keys !== '') actor.keys = withoutExpired(actor.keys, this.#sentMs(arrival));
    if (idempotencyKey !== undefined && actor.keys.includes(entryOf(idempotencyKey, author))) {
      actor.offset = arrival.record.offset;
      this.#turn.change(actor);
      this.#turn.reply(actor, arrival);
      return 'done';
    }
    const creation = read.type === COMMANDS.create ? (read as Create) : undefined;
    const event = creation === undefined ? read : creation.event;
    if (event === undefined && actor.hasState)
      return this.#answer(actor, arrival, { existed: true });
    const sender =
      typeof event?.['sender'] === 'string' ? event['sender'].slice(0, 255) : undefined;
    const occasion: Occasion = { cause: 'event', type: (event ?? read).type, arrival, sender };
    return this.#step(actor, occasion, { cause: 'event', event, creation });
  }

  /** A repetition that was sent in time counts as one, however long it has waited for a host. */
  #sentMs({ record }: Arrival): number {
    return Math.min(this.#turn.nowMs, record.timestampMs + this.#context.time.aheadMs);
  }

  #answer(actor: Resident, arrival: Arrival, more?: { readonly existed: true }): 'done' {
    this.#turn.steps += 1;
    this.#turn.reply(actor, arrival, more);
    return 'done';
  }

  #remove(actor: Resident, arrival: Arrival): Result {
    const turn = this.#turn;
    if (actor.live?.effects.hasAdmitted === true) return 'later';
    turn.noteRemoval(actor, arrival.record.offset);
    if (actor.born === undefined) return this.#answer(actor, arrival);
    const error = new ActorError('its actor was removed while it waited');
    for (const [offset] of actor.waiting?.events ?? [])
      turn.writeFailure(this.#keyOf(actor), { cause: 'event', type: '', offset }, error);
    actor.remove();
    turn.change(actor);
    turn.reply(actor, arrival);
    return 'done';
  }

  #retry(actor: Resident, arrival: Arrival): 'done' {
    if (!actor.hasState) return this.#answer(actor, arrival);
    this.#turn.amend(actor, ({ timers, effects }) => {
      timers.retry();
      for (const effect of effects.all()) effect.retry();
      return true;
    });
    this.#turn.reply(actor, arrival);
    return 'done';
  }

  /** Returns whether the promise gets another attempt. */
  #postpone(actor: Resident, effect: Effect, error: unknown): boolean {
    const { policy, failures } = effect;
    const { cluster, report } = this.#context;
    if (!policy.isPromise || failures + 1 >= policy.attempts) return false;
    try {
      if (!policy.isRetriable(error)) return false;
    } catch (cause) {
      report(new ActorError(`\`isRetriable\` of ${policy.name} has thrown`, { cause }));
      return false;
    }
    const pauseMs = backoffMs(cluster.host, { ...policy, timeoutMs: Infinity }, failures);
    const path = actor.live!.pathOf(effect.actor)!;
    this.#turn.amend(actor, (live) => {
      live.effectAt(path)?.postpone(messageOf(error), Math.ceil(this.#turn.nowMs + pauseMs));
      return true;
    });
    return true;
  }

  /** Lets the effects start that may. Returns whether any wait for the end of the turn. */
  #startEffects(actor: Resident): boolean {
    if (actor.awaken().effects.isEmpty) return false;
    this.#turn.amend(actor, () => this.#admit(actor));
    return actor.live!.effects.hasAdmitted;
  }

  /** Returns whether the actor has to be saved. */
  #admit(actor: Resident): boolean {
    let hasChanged = false;
    for (const effect of actor.live!.effects.all()) {
      const admission = effect.admit(actor.id, this.#turn.nowMs);
      hasChanged ||= admission !== 'unchanged';
      if (admission !== 'crashed') continue;
      const error = new ActorError(`${effect.crashes} hosts in a row have ended while it ran`);
      this.#fail(actor, { cause: 'effect', type: `xstate.error.actor.${effect.actor.id}` }, error);
    }
    return hasChanged;
  }

  #step(actor: Resident, occasion: Occasion, input: Input): Outcome {
    const turn = this.#turn;
    this.#bear(actor, occasion);
    const source = input.cause === 'effect' ? input.signal.source : undefined;
    const path = source && actor.live?.pathOf(source);
    const fail = (error: unknown): 'done' => {
      actor.undo();
      if (actor.hasState && input.cause !== 'event')
        actor.amend((live) => {
          if (input.cause === 'timer') live.timers.setAsideNext();
          else if (path !== undefined) live.setAside(path);
          return true;
        });
      return this.#fail(actor, occasion, error);
    };
    try {
      // Otherwise this step could cancel a promise before it has ever run.
      if (actor.hasState && this.#startEffects(actor)) return 'later';
      const live = actor.awaken(input.cause === 'event' ? input.creation : undefined);
      const outputs = live.step(input, actor.step + 1, turn.nowMs);
      this.#admit(actor);
      const saved = actor.save();
      if (outputs.length === 0) return this.#accept(actor, occasion, saved, []);
      live.effects.hideStops();
      turn.lastStep = `${actor.step} ${occasion.arrival?.record.offset} ${occasion.type} ${actor.id}`;
      const refusal = turn.refusal?.step === turn.lastStep ? turn.refusal : undefined;
      return this.#context.targets.resolve(outputs).then(
        (outgoing) =>
          outgoing.some(({ topic }) => topic === refusal?.topic)
            ? fail(refusal!.error)
            : this.#accept(actor, occasion, saved, outgoing),
        (error: unknown) => (error instanceof LookupFailed ? Promise.reject(error) : fail(error)),
      );
    } catch (error) {
      return fail(error);
    }
  }

  /** The same for each attempt at the first step, because the keys for idempotence contain it. */
  #bear(actor: Resident, { arrival }: Occasion): void {
    actor.born ??= `${arrival!.record.timestampMs.toString(36)}-${arrival!.record.offset.toString(36)}`;
  }

  #accept(actor: Resident, occasion: Occasion, saved: Saved, outgoing: Outgoing[]): 'done' {
    actor.accept(saved);
    actor.step += 1;
    const { idempotencyKey, author } = occasion.arrival ?? {};
    if (idempotencyKey !== undefined) this.#remember(actor, entryOf(idempotencyKey, author));
    for (const each of outgoing) this.#turn.send(each);
    this.#turn.finish(actor, occasion);
    return 'done';
  }

  #remember(actor: Resident, entry: string): void {
    const { name, options } = this.#context.kind;
    if (isFull(actor.keys))
      this.#turn.reports.push(
        new ActorError(
          `${name}/${actor.id} has ${KEYS_MAX} idempotency keys, and forgets the oldest early`,
        ),
      );
    const untilMs = this.#turn.nowMs + (options.keepKeysMs ?? KEEP_KEYS_MS);
    actor.keys = withEntry(actor.keys, entry, untilMs);
  }

  #fail(actor: Resident, occasion: Occasion, error: unknown): 'done' {
    this.#bear(actor, occasion);
    const failure = this.#turn.writeFailure(this.#keyOf(actor), occasion, error);
    this.#turn.finish(actor, occasion, failure);
    return 'done';
  }

  #keyOf({ id }: Resident): Uint8Array {
    return utf8Encode(`${this.#context.kind.name}/${id}`);
  }
}

class Unreadable {
  readonly error: unknown;

  constructor(error: unknown) {
    this.error = error;
  }
}

function eventOf({ record, author }: Arrival): AnyEventObject | Unreadable {
  try {
    return readEvent(utf8Decode(record.value ?? new Uint8Array(0)), author);
  } catch (error) {
    return new Unreadable(error);
  }
}
