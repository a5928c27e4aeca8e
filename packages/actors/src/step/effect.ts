/**
 * A child that reaches outside: a promise, a callback or an observable. XState takes it for running from the step that
 * invokes it. Its code runs only in these phases:
 *
 * | phase | it | next |
 * | --- | --- | --- |
 * | waiting | needs a place in its lanes, or the time of its next attempt | admitted, setAside |
 * | admitted | starts when the turn is stored | running |
 * | running | has started | stopping, waiting after a rejection, setAside |
 * | stopping | was stopped by a step that may still fail, and runs on | running, or its end |
 * | setAside | needs the command `retry` | waiting |
 */
import type { AnyActorLogic, AnyActorScope, AnyEventObject } from 'xstate';
import { ActorError } from '../errors.ts';
import type { Path, StoredEffect } from '../records/stored-actor.ts';
import { lanesOf, type Lane, type Policy } from './policy.ts';
import type { InnerActor, InnerSnapshot } from './tree.ts';

/** Ends an effect whose start has thrown. XState's promises fail with the same event. */
export const REJECT = 'xstate.promise.reject';
const STOP = { type: 'xstate.stop' };
const EARLY_EVENTS_MAX = 10_000;
const ERROR_CHARACTERS_MAX = 200;

/** Limits how many effects of a host run at once. */
export interface Gate {
  /** Differs for each host that was ever started. */
  readonly hostId: string;
  /** After false, the actor is woken when it has its turn. */
  enter(actorId: string, lane: Lane): boolean;
  leave(lane: Lane): void;
}

type Phase = 'waiting' | 'admitted' | 'running' | 'stopping' | 'setAside';

/** 'changed' has to be stored before the effect starts. */
export type Admission = 'unchanged' | 'changed' | 'crashed';

export class Effect {
  readonly actor: InnerActor;
  readonly policy: Policy;
  phase: Phase = 'waiting';
  step: number;
  /** From its first save on. */
  firstPath: Path | undefined;
  attempts = 0;
  failures = 0;
  readonly #logic: AnyActorLogic;
  readonly #gate: Gate;
  #scope: AnyActorScope | undefined;
  #hosts: readonly string[] = [];
  #lanes: Lane[] = [];
  #isInLine = false;
  #error: string | undefined;
  #retryMs: number | undefined;
  #admittedMs = 0;
  /** Whether its code has begun, and so has to be stopped. */
  #hasBegun = false;
  #beforeStop: InnerSnapshot | undefined;
  /** What it was sent before its start, and how much of that is from accepted steps. */
  readonly #early: AnyEventObject[] = [];
  #earlyAccepted = 0;

  /** Takes the place of the actor's logic. */
  constructor(actor: InnerActor, policy: Policy, gate: Gate, step: number) {
    this.actor = actor;
    this.policy = policy;
    this.step = step;
    this.#logic = actor.logic;
    this.#gate = gate;
    const held: Pick<AnyActorLogic, 'start' | 'transition'> = {
      start: (_, scope) => void (this.#scope = scope),
      transition: (snapshot: InnerSnapshot, event: AnyEventObject) => this.#take(snapshot, event),
    };
    actor.logic = Object.assign(Object.create(this.#logic) as AnyActorLogic, held);
  }

  /** Whether the actor has to stay in memory for it. */
  get isBusy(): boolean {
    return this.#lanes.length > 0 || this.#early.length > 0;
  }

  /** When `admit` has something to do, unless the gate calls earlier. */
  get wakeMs(): number {
    if (this.phase === 'waiting') return this.#isInLine ? Infinity : (this.#retryMs ?? 0);
    if (this.phase === 'setAside' || this.crashes === 0) return Infinity;
    return this.#admittedMs + this.policy.survivalMs;
  }

  /** A host that finds itself in the list has not crashed, but has lost the partition for a while. */
  get crashes(): number {
    return this.#hosts.length - Number(this.#hosts.includes(this.#gate.hostId));
  }

  admit(actorId: string, nowMs: number): Admission {
    const { hostId } = this.#gate;
    if (this.phase === 'running' && this.wakeMs <= nowMs) {
      this.#hosts = [hostId];
      for (const lane of this.#lanes.splice(0, this.#lanes.length - 1)) this.#gate.leave(lane);
      return 'changed';
    }
    if (this.phase !== 'waiting' || (this.#retryMs ?? 0) > nowMs) return 'unchanged';
    if (this.crashes >= this.policy.crashesMax) {
      this.phase = 'setAside';
      return 'crashed';
    }
    this.#isInLine = true;
    for (const lane of lanesOf(this.policy, this.crashes).slice(this.#lanes.length)) {
      if (!this.#gate.enter(actorId, lane)) return 'unchanged';
      this.#lanes.push(lane);
    }
    this.#isInLine = false;
    this.phase = 'admitted';
    this.#admittedMs = nowMs;
    if (!this.policy.isPromise && this.policy.crashesMax === Infinity) return 'unchanged';
    this.attempts += 1;
    this.#retryMs = undefined;
    if (this.policy.crashesMax < Infinity) this.#hosts = [...this.#otherHosts, hostId];
    return 'changed';
  }

  /** Throws what its code throws. */
  start(): void {
    this.phase = 'running';
    const early = this.#early.splice(0);
    this.#earlyAccepted = 0;
    this.#logic.start!(this.actor._snapshot, this.#scope!);
    this.#hasBegun = true;
    for (const event of early)
      // XState's own logic keeps its snapshot, which `onSnapshot` has had for this event already.
      if (typeof this.#logic.config === 'function')
        this.#logic.transition(this.actor._snapshot, event, this.#scope!);
      else this.actor._send(event);
  }

  /** After a rejection. */
  postpone(error: string, retryMs: number): void {
    this.#hasBegun = false;
    this.end();
    this.phase = 'waiting';
    this.failures += 1;
    this.#hosts = [];
    this.#error = error.slice(0, ERROR_CHARACTERS_MAX);
    this.#retryMs = retryMs;
  }

  setAside(): void {
    this.phase = 'setAside';
    this.#hosts = [];
    this.end();
  }

  retry(): void {
    this.#retryMs = undefined;
    if (this.phase !== 'setAside') return;
    this.phase = 'waiting';
    this.#hosts = [];
    this.failures = 0;
  }

  /** Notes that this host ends in order. Returns whether that has to be stored. */
  giveBack(): boolean {
    const before = this.#hosts;
    this.#hosts = this.#otherHosts;
    return this.#hosts.length < before.length;
  }

  /** XState's logic drops the result of an actor that looks stopped. But the step that stops it may still be undone. */
  hideStop(): void {
    if (this.phase === 'stopping') this.actor._snapshot = this.#beforeStop!;
  }

  commit(): void {
    this.#earlyAccepted = this.#early.length;
  }

  undo(): void {
    if (this.phase === 'stopping') this.phase = 'running';
    this.#early.length = this.#earlyAccepted;
  }

  /** Stops its code, and frees its places. Throws what a cleanup function throws. */
  end(): void {
    const { actor } = this;
    this.hideStop();
    const mustStop = this.#hasBegun && actor._snapshot.status === 'active';
    this.#hasBegun = false;
    this.#early.length = this.#earlyAccepted = 0;
    for (const lane of this.#lanes.splice(0)) this.#gate.leave(lane);
    const snapshot = actor._snapshot;
    try {
      if (mustStop) this.#logic.transition(snapshot, STOP, this.#scope!);
    } finally {
      if (this.phase === 'stopping') actor._snapshot = stopped(snapshot);
    }
  }

  save(path: Path): StoredEffect {
    const firstPath = (this.firstPath ??= path);
    return {
      path,
      step: this.step,
      firstPath: firstPath.join() === path.join() ? undefined : firstPath,
      attempts: this.attempts || undefined,
      failures: this.failures || undefined,
      error: this.#error,
      retryMs: this.#retryMs,
      hosts: this.#hosts.length > 0 ? this.#hosts : undefined,
      isSetAside: this.phase === 'setAside' || undefined,
    };
  }

  restore(stored: StoredEffect): void {
    this.phase = stored.isSetAside ? 'setAside' : 'waiting';
    this.step = stored.step;
    this.firstPath = stored.firstPath ?? stored.path;
    this.attempts = stored.attempts ?? 0;
    this.failures = stored.failures ?? 0;
    this.#error = stored.error;
    this.#retryMs = stored.retryMs;
    this.#hosts = stored.hosts ?? [];
  }

  get #otherHosts(): string[] {
    return this.#hosts.filter((it) => it !== this.#gate.hostId);
  }

  #take(snapshot: InnerSnapshot, event: AnyEventObject): unknown {
    if (event.type === STOP.type) {
      if (this.phase === 'running') [this.phase, this.#beforeStop] = ['stopping', snapshot];
      return stopped(snapshot);
    }
    if (event.type === REJECT)
      return { ...snapshot, status: 'error', error: event['data'], input: undefined };
    if (this.phase === 'running') return this.#logic.transition(snapshot, event, this.#scope!);
    if (this.policy.isPromise || this.phase === 'setAside') return snapshot;
    if (this.#early.push(event) <= EARLY_EVENTS_MAX) return snapshot;
    throw new ActorError(
      `more than ${EARLY_EVENTS_MAX} events wait for the start of ${this.actor.id}`,
    );
  }
}

const stopped = (snapshot: InnerSnapshot): InnerSnapshot => ({
  ...snapshot,
  status: 'stopped',
  input: undefined,
});
