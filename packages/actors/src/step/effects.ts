/** The effects of one durable actor. */
import type { AnyActorRef } from 'xstate';
import type { Durable } from '../kind.ts';
import type { StoredEffect } from '../records/stored-actor.ts';
import { Effect, type Gate } from './effect.ts';
import { nameOf } from './persist.ts';
import { policyOf } from './policy.ts';
import { heirAt, type Heir } from './timer-succession.ts';
import { isMachine, isRunning, type InnerActor, type Paths } from './tree.ts';

/** Of the messages that an actor keeps for operators. */
const ERRORS_MAX = 20;

type OnError = (effect: Effect, error: unknown) => void;

export class Effects {
  readonly #kind: Durable;
  readonly #gate: Gate;
  readonly #effects = new Map<AnyActorRef, Effect>();

  constructor(kind: Durable, gate: Gate) {
    this.#kind = kind;
    this.#gate = gate;
  }

  get isEmpty(): boolean {
    return this.#effects.size === 0;
  }

  get hasAdmitted(): boolean {
    return this.#some(({ phase }) => phase === 'admitted');
  }

  get isBusy(): boolean {
    return this.#some(({ isBusy }) => isBusy);
  }

  get hasRunningPromise(): boolean {
    return this.#some(({ phase, policy }) => phase === 'running' && policy.isPromise);
  }

  get wakeMs(): number {
    if (this.isEmpty) return Infinity;
    let wakeMs = Infinity;
    for (const effect of this.#effects.values()) wakeMs = Math.min(wakeMs, effect.wakeMs);
    return wakeMs;
  }

  get(actor: AnyActorRef): Effect | undefined {
    return this.#effects.get(actor);
  }

  /** Those that the machine has not stopped. */
  all(): Effect[] {
    return this.isEmpty ? [] : [...this.#effects.values()].filter(({ actor }) => isRunning(actor));
  }

  /** For each actor that XState is about to start. */
  hold(actor: InnerActor, step: number): void {
    const { logic } = actor;
    if (logic.start === undefined || isMachine(logic) || this.#effects.has(actor)) return;
    const policy = policyOf(this.#kind, nameOf(actor) ?? '', logic);
    this.#effects.set(actor, new Effect(actor, policy, this.#gate, step));
  }

  start(onError: OnError): void {
    for (const effect of this.#effects.values())
      if (effect.phase === 'admitted') attempt(effect, () => effect.start(), onError);
  }

  hideStops(): void {
    for (const effect of this.#effects.values()) effect.hideStop();
  }

  /** Ends those that the step has stopped, or whose result it has taken. */
  commit(onError: OnError): void {
    for (const effect of this.#effects.values())
      if (isRunning(effect.actor)) effect.commit();
      else this.#end(effect, onError);
  }

  /** Call it when the actors are as they were before the step. */
  undo(onError: OnError): void {
    for (const effect of this.#effects.values()) effect.undo();
    this.commit(onError);
  }

  stop(onError: OnError): void {
    for (const effect of this.#effects.values()) this.#end(effect, onError);
  }

  save(paths: Paths): StoredEffect[] | undefined {
    let errors = 0;
    const stored = this.all().map((effect) => {
      const saved = effect.save(paths.get(effect.actor)!);
      return saved.error !== undefined && ++errors > ERRORS_MAX
        ? { ...saved, error: undefined }
        : saved;
    });
    return stored.length > 0 ? stored : undefined;
  }

  restore(root: Heir, stored: readonly StoredEffect[]): void {
    for (const each of stored) {
      const actor = heirAt(root, each.path)?.actor;
      if (actor !== undefined) this.#effects.get(actor)?.restore(each);
    }
  }

  #end(effect: Effect, onError: OnError): void {
    this.#effects.delete(effect.actor);
    attempt(effect, () => effect.end(), onError);
  }

  #some(test: (effect: Effect) => boolean): boolean {
    if (this.isEmpty) return false;
    for (const effect of this.#effects.values()) if (test(effect)) return true;
    return false;
  }
}

function attempt(effect: Effect, work: () => void, onError: OnError): void {
  try {
    work();
  } catch (error) {
    onError(effect, error);
  }
}
