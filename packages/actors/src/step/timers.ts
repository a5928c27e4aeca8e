/** Takes the place of XState's scheduler. It only keeps the delayed events, and the host says when they are due. */
import type { AnyActorRef, AnyEventObject } from 'xstate';
import { Reference } from '../records/address.ts';
import type { Path, StoredTimer } from '../records/stored-actor.ts';
import { heirAt, isAfter, successorsOf, type Heir } from './timer-succession.ts';

export interface Timer {
  readonly id: string | undefined;
  readonly source: AnyActorRef;
  readonly target: AnyActorRef | Reference;
  readonly event: AnyEventObject;
  readonly dueMs: number;
  readonly isShadowed?: true | undefined;
  readonly isSetAside: true | undefined;
}

export class Timers {
  /** The earliest first. */
  #timers: Timer[] = [];

  get isEmpty(): boolean {
    return this.#timers.length === 0;
  }

  get next(): Timer | undefined {
    return this.#timers.find(({ isSetAside }) => !isSetAside);
  }

  some(test: (timer: Timer) => boolean): boolean {
    return this.#timers.some(test);
  }

  /** Whether the `after` with this event has a timer. */
  runs(actor: AnyActorRef, type: string): boolean {
    return this.some(({ source, event }) => source === actor && event.type === type);
  }

  add(timer: Timer): void {
    this.#shadow(timer);
    const before = this.#timers.findLastIndex(({ dueMs }) => dueMs <= timer.dueMs);
    this.#timers.splice(before + 1, 0, timer);
  }

  fire(timer: Timer): void {
    this.remove((it) => it === timer);
    this.#shadow(timer);
  }

  cancel(source: AnyActorRef, id: string): void {
    this.remove((it) => it.source === source && it.id === id && !it.isShadowed);
  }

  remove(isRemoved: (timer: Timer) => boolean): void {
    if (this.#timers.some(isRemoved)) this.#timers = this.#timers.filter((it) => !isRemoved(it));
  }

  setAsideNext(): void {
    const { next } = this;
    this.#timers = this.#timers.map((it) => (it === next ? { ...it, isSetAside: true } : it));
  }

  retry(): void {
    this.#timers = this.#timers.map((it) => ({ ...it, isSetAside: undefined }));
  }

  /** Returns a function that brings back the timers of this moment. */
  savepoint(): () => void {
    const timers = [...this.#timers];
    return () => void (this.#timers = timers);
  }

  /** Forgets the timers of children that are gone. */
  save(paths: ReadonlyMap<AnyActorRef, Path>): StoredTimer[] {
    const placeOf = (actor: Timer['target']): Path | Reference | undefined =>
      actor instanceof Reference ? actor : paths.get(actor);
    this.remove(({ source, target }) => !paths.has(source) || placeOf(target) === undefined);
    return this.#timers.map(({ id, source, target, event, dueMs, isShadowed, isSetAside }) => ({
      id,
      from: paths.get(source)!,
      to: placeOf(target)!,
      event,
      dueMs,
      isShadowed,
      isSetAside,
    }));
  }

  /** Throws if the timers do not fit the machine. */
  restore(
    root: Heir,
    stored: readonly StoredTimer[],
    passedOf: (actor: AnyActorRef) => ReadonlySet<string>,
  ): void {
    const successors = new Map<string, ReturnType<typeof successorsOf>>();
    const successorOf = (timer: StoredTimer, source: Heir): StoredTimer | undefined => {
      const key = timer.from.join();
      if (!successors.has(key)) {
        const own = stored.filter((it) => isAfter(it) && it.from.join() === key);
        successors.set(key, successorsOf(own, source, passedOf(source.actor)));
      }
      return successors.get(key)!.get(timer);
    };
    for (const each of stored) {
      const source = heirAt(root, each.from);
      const target = each.to instanceof Reference ? each.to : heirAt(root, each.to as Path)?.actor;
      if (source === undefined || target === undefined) continue;
      const timer = isAfter(each) ? successorOf(each, source) : each;
      if (timer === undefined) continue;
      const { id, event, dueMs, isShadowed, isSetAside } = timer;
      this.#timers.push({ id, source: source.actor, target, event, dueMs, isShadowed, isSetAside });
    }
    this.#timers.sort((one, other) => one.dueMs - other.dueMs);
  }

  #shadow({ source, id }: Timer): void {
    if (id === undefined) return;
    for (const [at, it] of this.#timers.entries())
      if (it.source === source && it.id === id) this.#timers[at] = { ...it, isShadowed: true };
  }
}
