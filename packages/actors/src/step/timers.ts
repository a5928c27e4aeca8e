/** Takes the place of XState's scheduler. It only keeps the delayed events, and the host says when they are due. */
import type { AnyActorRef, AnyEventObject, AnyMachineSnapshot } from 'xstate';
import { Reference } from '../records/address.ts';
import type { Path, StoredTimer } from '../records/stored-actor.ts';
import { actorAt } from './tree.ts';

export interface Timer {
  readonly id: string | undefined;
  readonly source: AnyActorRef;
  readonly target: AnyActorRef | Reference;
  readonly event: AnyEventObject;
  readonly dueMs: number;
  readonly isShadowed?: true | undefined;
  readonly isSetAside: true | undefined;
}

const AFTER = 'xstate.after.';

export class Timers {
  /** The earliest first. */
  #timers: Timer[] = [];

  get isEmpty(): boolean {
    return this.#timers.length === 0;
  }

  get next(): Timer | undefined {
    return this.#timers.find(({ isSetAside }) => !isSetAside);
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

  restore(root: AnyActorRef, stored: readonly StoredTimer[]): void {
    const taken = new Set(stored.map(({ from, event }) => `${from.join()} ${event.type}`));
    for (const { id, from, to, event, dueMs, isShadowed, isSetAside } of stored) {
      const source = actorAt(root, from);
      const target = to instanceof Reference ? to : actorAt(root, to as Path);
      if (source === undefined || target === undefined) continue;
      const timer = { id, source, target, event, dueMs, isShadowed, isSetAside };
      if (!event.type.startsWith(AFTER)) {
        this.#timers.push(timer);
        continue;
      }
      const type = successorOf(event.type, source, (it) => !taken.has(`${from.join()} ${it}`));
      if (type === undefined) continue;
      taken.add(`${from.join()} ${type}`);
      this.#timers.push({ ...timer, id: type, event: { type } });
    }
  }

  #shadow({ source, id }: Timer): void {
    if (id === undefined) return;
    for (const [at, it] of this.#timers.entries())
      if (it.source === source && it.id === id) this.#timers[at] = { ...it, isShadowed: true };
  }
}

/**
 * The event of an `after` is named by its delay and its state. If a deployment changes either, the old event would do
 * nothing, and the actor would wait for ever. So the timer goes to the `after` that has kept the other part.
 */
function successorOf(
  type: string,
  source: AnyActorRef,
  isFree: (type: string) => boolean,
): string | undefined {
  const waiting = (source.getSnapshot() as AnyMachineSnapshot)._nodes.flatMap(({ after }) => after);
  if (waiting.some(({ eventType }) => eventType === type)) return type;
  const free = waiting.filter(({ eventType }) => isFree(eventType));
  const successor =
    free.find(({ source: state }) => type.endsWith(`.${state.id}`)) ??
    free.find(({ delay }) => type.startsWith(`${AFTER}${String(delay)}.`));
  return successor?.eventType;
}
