/**
 * A durable actor in memory: an XState actor and its children, which change only within `step`. Their timers are data,
 * what they send to other durable actors is returned, and what reaches them between steps waits for a step of its own.
 */
import type { AnyActorRef, AnyEventObject, InspectionEvent } from 'xstate';
import type { Durable } from '../kind.ts';
import { ActorError } from '../errors.ts';
import { Reference, roomOf, type Creation, type DurableRef } from '../records/address.ts';
import { checkEvent, withCreation } from '../records/events.ts';
import { stringify, type Substitute } from '../records/json.ts';
import type { MachineState, Path, RecentEvent } from '../records/stored-actor.ts';
import { REJECT, type Effect, type Gate } from './effect.ts';
import { Effects } from './effects.ts';
import { attachChildren, missingAfters, passedOf, pastsOf } from './entries.ts';
import { Family } from './family.ts';
import { begunOf, dropNeedlessStarts, isStart, planStart, start } from './late-starts.ts';
import { OUTLET, type Outlet, type Publication } from './outlet.ts';
import { persisted } from './persist.ts';
import { restore, versionOf, type Inspect } from './restore.ts';
import { Savepoint } from './savepoint.ts';
import { outlineOf } from './timer-succession.ts';
import { Timers, type Timer } from './timers.ts';
import { ROOT, actorAt, pathsOf, type InnerActor } from './tree.ts';

/** Of the events and transitions of one step. A machine in a loop would stop the whole host. */
const MOVES_MAX = 100_000;
/** Of the signals that wait. An observable can be faster than its steps are stored. */
const SIGNALS_MAX = 10_000;

/** The parts of XState's actor system that its types hide. */
interface InnerSystem {
  _bookId(): string;
  _register(sessionId: string, actor: InnerActor): string;
  _relay(source: AnyActorRef | undefined, target: Timer['target'], event: AnyEventObject): void;
  _sendInspectionEvent(event: InspectionEvent): void;
  [OUTLET]: Outlet;
}

/** An event that has arrived between two steps, usually from an effect. */
export interface Signal {
  readonly live: LiveActor;
  readonly source: AnyActorRef | undefined;
  readonly target: AnyActorRef;
  readonly event: AnyEventObject;
  /** It is from the cleanup of an effect, and so counts although that has ended. */
  readonly isLast?: boolean;
}

export type Input =
  | {
      readonly cause: 'event';
      /** Undefined if the actor is only created. */
      readonly event: AnyEventObject | undefined;
      readonly to?: Path;
      readonly creation?: Creation | undefined;
    }
  | { readonly cause: 'timer'; readonly timer: Timer }
  | { readonly cause: 'effect'; readonly signal: Signal };

/** An event for another durable actor. */
export interface Sent {
  readonly to: Reference;
  readonly text: string;
}

export interface Surroundings {
  readonly kind: Durable;
  readonly inspect: Inspect | undefined;
  readonly gate: Gate;
  onSignal(signal: Signal): void;
  report(error: unknown): void;
}

export class LiveActor {
  readonly address: Reference;
  readonly born: string;
  readonly timers: Timers = new Timers();
  readonly effects: Effects;
  finishedMs: number | undefined;
  readonly #surroundings: Surroundings;
  readonly #root: InnerActor;
  readonly #family: Family;
  readonly #system: InnerSystem;
  #phase: 'new' | 'restoring' | 'stepping' | 'committing' | 'waiting' | 'disposed' = 'new';
  #step = 0;
  #nowMs = 0;
  #moves = 0;
  #signals = 0;
  #outputs: (Sent | Publication)[] = [];
  /** Set from the start of a step with running effects until its end. */
  #before: { readonly actors: Savepoint; readonly timers: () => void } | undefined;

  /** Throws if the state does not fit the machine. */
  constructor(
    surroundings: Surroundings,
    id: string,
    born: string,
    state: MachineState | null,
    creation?: Creation,
    recent: readonly RecentEvent[] = [],
  ) {
    const { kind, inspect } = surroundings;
    this.#surroundings = surroundings;
    this.address = new Reference(kind.name, id);
    this.born = born;
    this.effects = new Effects(kind, surroundings.gate);
    const isMigrated = state !== null && state.version < versionOf(kind);
    const former = isMigrated ? outlineOf(state.snapshot) : undefined;
    this.#root = restore(kind, id, state, inspect, creation) as unknown as InnerActor;
    this.#family = new Family(this.#root);
    this.#system = this.#root.system as unknown as InnerSystem;
    this.#takeOverSystem();
    // Without this observer XState throws the error from a timer. `step` finds it in the snapshot.
    this.#root.subscribe({ error: ignore });
    if (state === null) return;
    this.#phase = 'restoring';
    const heir = { actor: this.#root, former };
    const pasts = pastsOf(heir, state.begun, recent);
    this.timers.restore(heir, state.timers ?? [], (actor) => passedOf(actor, pasts.get(actor)!));
    this.#root.start();
    this.effects.restore(heir, state.effects ?? []);
    // Last, because the stored paths have the former ids of children.
    for (const [actor, past] of pasts) {
      const afters = missingAfters(actor, past, (type) => this.timers.runs(actor, type));
      for (const it of [...attachChildren(actor, past), ...afters])
        planStart(this.timers, actor, it);
    }
    this.finishedMs = state.finishedMs;
    this.#phase = 'waiting';
  }

  get canUndo(): boolean {
    return this.#before !== undefined;
  }

  /** Afterwards call `commit`, `undo` or `dispose`. */
  step(input: Input, step: number, nowMs: number): readonly (Sent | Publication)[] {
    const isNew = this.#phase === 'new';
    this.#phase = 'stepping';
    this.#step = step;
    this.#nowMs = nowMs;
    this.#moves = 0;
    this.#outputs = [];
    if (this.effects.isBusy)
      this.#before = { actors: new Savepoint(this.#root), timers: this.timers.savepoint() };
    // The one listener of a new actor is that of the constructor.
    const listeners = isNew ? 1 : this.#family.listeners;
    try {
      if (isNew) this.#root.start();
      if (this.#snapshot.status === 'active') this.#deliver(input);
      this.#family.adoptUnlisted();
    } finally {
      this.#phase = 'waiting';
    }
    this.#count();
    const { status, error } = this.#snapshot;
    if (status === 'error') throw error;
    if (this.#family.listeners > listeners)
      throw new ActorError(
        'an action has called `subscribe` or `on` of an actor, which cannot be stored: use `onSnapshot`, `sendParent`, or do it in `fromCallback`',
      );
    if (status === 'done') this.finishedMs ??= nowMs;
    return this.#outputs;
  }

  /** Returns JSON that shares objects with the actor. Throws for values that cannot be stored. */
  save(finishedChildren: number): MachineState {
    const { timers, effects, finishedMs } = this;
    const { kind } = this.#surroundings;
    const paths = this.#family.forgetFinished(finishedChildren);
    dropNeedlessStarts(timers);
    return {
      version: versionOf(kind),
      ...persisted(this.#root, paths, timers.isEmpty ? undefined : timers.save(paths)),
      effects: effects.save(paths),
      begun: begunOf(paths, timers),
      finishedMs,
      isPrivate: kind.options.view && true,
    };
  }

  /** The step stays. Only now do the effects end that it has stopped. */
  commit(): void {
    this.#before = undefined;
    if (this.effects.isEmpty) return;
    this.#phase = 'committing';
    this.effects.commit(({ actor }, error) =>
      this.#signal({ ...this.#failureOf(actor, error), isLast: true }),
    );
    this.#phase = 'waiting';
  }

  /** Only if `canUndo`. It takes over the objects of the state before the step. */
  undo(state: MachineState): void {
    const { actors, timers } = this.#before!;
    this.#before = undefined;
    actors.restore(this.#family.started, state);
    timers();
    this.effects.undo(this.#reportCleanup);
    this.finishedMs = state.finishedMs;
  }

  effectAt(path: Path): Effect | undefined {
    const actor = actorAt(this.#root, path);
    return actor && this.effects.get(actor);
  }

  /** Stops the effect, if there is one, until the command `retry`. */
  setAside(path: Path): void {
    const effect = this.effectAt(path);
    try {
      effect?.setAside();
    } catch (error) {
      this.#reportCleanup(effect!, error);
    }
  }

  /** Call it when the last step is stored. */
  startEffects(): void {
    this.effects.start(({ actor }, data) =>
      this.#signal({ live: this, source: actor, target: actor, event: { type: REJECT, data } }),
    );
  }

  /** Call it once for each signal, when it no longer waits. */
  take(): void {
    this.#signals -= 1;
  }

  /** Undefined for a child that is gone. A path means the same to another instance of the durable actor. */
  pathOf(actor: AnyActorRef): Path | undefined {
    return actor === this.#root ? ROOT : pathsOf(this.#root).get(actor as InnerActor);
  }

  dispose(): void {
    this.#phase = 'disposed';
    this.effects.stop(this.#reportCleanup);
  }

  get #snapshot(): { readonly status: string; readonly error: unknown } {
    return this.#root.getSnapshot() as { status: string; error: unknown };
  }

  /** So `self` can be passed in an event, as XState's own actors do to get an answer. */
  readonly #substitute: Substitute = (value) =>
    value === this.#root
      ? this.address
      : 'it is an actor that only its own durable actor can reach: use `addressOf(self)`';

  readonly #reportCleanup = ({ actor }: Effect, cause: unknown): void =>
    this.#surroundings.report(
      new ActorError(`the cleanup of ${actor.id} in ${roomOf(this.address)} has thrown`, { cause }),
    );

  #deliver(input: Input): void {
    if (input.cause === 'event') {
      const target = input.to === undefined ? this.#root : actorAt(this.#root, input.to);
      return input.event && target && this.#system._relay(undefined, target, input.event);
    }
    if (input.cause === 'timer') this.timers.fire(input.timer);
    if (input.cause === 'timer' && isStart(input.timer)) return this.#startLate(input.timer);
    const { source, target, event } = input.cause === 'timer' ? input.timer : input.signal;
    this.#system._relay(source, target, event);
  }

  #startLate(timer: Timer): void {
    const problem = start(timer);
    if (problem !== undefined)
      this.#surroundings.report(new ActorError(`in ${roomOf(this.address)}, ${problem}`));
  }

  #count(): void {
    if (++this.#moves > MOVES_MAX)
      throw new ActorError(`the step has not ended after ${MOVES_MAX} events and transitions`);
  }

  #failureOf(effect: AnyActorRef, error: unknown): Signal {
    const event = { type: `xstate.error.actor.${effect.id}`, error, actorId: effect.id };
    return { live: this, source: effect, target: effect._parent!, event };
  }

  #signal(signal: Signal): void {
    if (this.#signals > SIGNALS_MAX) return;
    if (++this.#signals <= SIGNALS_MAX) return this.#surroundings.onSignal(signal);
    const error = new ActorError(`more than ${SIGNALS_MAX} events of effects wait for their steps`);
    const source = signal.source ?? this.#root;
    const failure = this.#failureOf(source, error);
    this.#surroundings.onSignal({
      ...failure,
      source: signal.source,
      target: source._parent ?? source,
    });
  }

  #takeOverSystem(): void {
    const system = this.#system;
    const { _register: register, _relay: relay, _sendInspectionEvent: inspect } = system;
    let ids = 0;
    // XState's ids begin again in each process, and a new child could get the id of a stored one.
    system._bookId = () => `${roomOf(this.address)}:${this.#step}:${ids++}`;
    system._register = (sessionId, actor) => {
      this.#family.add(actor);
      this.effects.hold(actor, this.#step);
      return register(sessionId, actor);
    };
    system._sendInspectionEvent = (event) => {
      if (event.type === '@xstate.microstep' && this.#phase === 'stepping') this.#count();
      inspect(event);
    };
    system._relay = (source, target, event) => {
      // Children repeat their snapshots when they are started again.
      if (this.#phase === 'restoring') return;
      if (this.#phase !== 'stepping') {
        const isLast = this.#phase === 'committing';
        return this.#signal({ live: this, source, target: target as AnyActorRef, event, isLast });
      }
      this.#count();
      if (!(target instanceof Reference)) return relay(source, target, event);
      checkEvent(event);
      if (this.#surroundings.inspect !== undefined) {
        const actorRef = { id: roomOf(target), sessionId: roomOf(target) } as AnyActorRef;
        inspect({ type: '@xstate.event', sourceRef: source, actorRef, event, rootId: '' });
      }
      const text = stringify(withCreation(event, target.creation), this.#substitute);
      this.#outputs.push({ to: target, text });
    };
    this.#root.system.scheduler = {
      schedule: (source, target, event, delayMs, id) => {
        // An endless delay is XState's way to say "never".
        if (delayMs === Infinity) return;
        if (!(target instanceof Reference) && target.system !== this.#root.system)
          throw new ActorError(
            `a delayed event for ${target.id} cannot be stored: send it to a child, or to \`ref(id)\` of a durable actor`,
          );
        const dueMs = Math.ceil(this.#nowMs + (delayMs > 0 ? delayMs : 0));
        this.timers.add({ id, source, target, event, dueMs, isSetAside: undefined });
      },
      cancel: (source, id) => this.timers.cancel(source, id),
      cancelAll: (source) => this.timers.remove((it) => it.source === source),
    };
    system[OUTLET] = {
      address: this.address as unknown as DurableRef,
      publish: (publication) => {
        if (this.#phase !== 'stepping')
          throw new ActorError('a durable actor can publish only within a step');
        this.#outputs.push(publication);
      },
      keyOf: (actor) => {
        const { step = this.#step, firstPath = [] } = this.effects.get(actor) ?? {};
        return [roomOf(this.address), this.born, step, ...firstPath].join(':');
      },
      attemptOf: (actor) => this.effects.get(actor)?.attempts || 1,
    };
  }
}

const ignore = (): void => {};
