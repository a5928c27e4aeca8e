/** Makes the `children` of snapshots list all that runs, and little else. Only what they list is stored. */
import type { AnyMachineSnapshot } from 'xstate';
import { childrenOf, isRunning, pathsOf, type InnerActor, type Paths } from './tree.ts';

/** XState keeps all. The last few stay, so that `sendTo` with the id of one that has just finished is no error. */
export const FINISHED_CHILDREN_MAX = 8;

export class Family {
  readonly #root: InnerActor;
  /** Parents come before their children. */
  readonly #started = new Set<InnerActor>();

  constructor(root: InnerActor) {
    this.#root = root;
  }

  get started(): ReadonlySet<InnerActor> {
    return this.#started;
  }

  add(actor: InnerActor): void {
    if (actor !== this.#root) this.#started.add(actor);
  }

  /** A child without an id, or with that of a later one, goes on running although its parent no longer lists it. */
  adoptUnlisted(): void {
    if (this.#started.size === 0) return;
    let paths = pathsOf(this.#root);
    for (const actor of this.#started) {
      const key = paths.get(actor)?.at(-1);
      const parent = actor._parent as InnerActor;
      const isOrphan = !paths.has(parent) || !isRunning(parent);
      if (key === undefined && isOrphan) actor._stop();
      const runs = isRunning(actor);
      if (!runs) this.#started.delete(actor);
      // `stopChild` knows a child only by its id, and the logic of `fromTransition` stays active when it is stopped.
      const isWrong = runs
        ? key === undefined || (key === 'undefined' && actor.id !== key)
        : key !== undefined && actor._snapshot.status === 'active';
      if (!isWrong || isOrphan) continue;
      const children = { ...childrenOf(parent) };
      if (key !== undefined) delete children[key];
      let free = actor.id;
      for (let count = 2; free in children; count++) free = `${actor.id}#${count}`;
      parent._snapshot = {
        ...parent._snapshot,
        children: runs ? { ...children, [free]: actor } : children,
      };
      paths = pathsOf(this.#root);
    }
  }

  /** Returns the paths of those that stay. An invoked child stays as long as its state. */
  forgetFinished(kept: number): Paths {
    const paths = pathsOf(this.#root);
    if (paths.size <= kept + 1) return paths;
    for (const parent of paths.keys()) {
      const entries = Object.entries(childrenOf(parent));
      if (entries.length <= kept) continue;
      const { _nodes: states = [] } = parent._snapshot as Partial<AnyMachineSnapshot>;
      const invoked = new Set(states.flatMap(({ invoke }) => invoke.map(({ id }) => id)));
      const finished = entries.filter(
        ([key, child]) => child?._snapshot.status !== 'active' && !invoked.has(key),
      );
      if (finished.length <= kept) continue;
      const forgotten = new Set(finished.slice(0, finished.length - kept));
      const children = Object.fromEntries(entries.filter((it) => !forgotten.has(it)));
      parent._snapshot = { ...parent._snapshot, children };
    }
    return pathsOf(this.#root);
  }

  /** Of the app's `subscribe` and `on`. XState subscribes by itself for `onSnapshot`. */
  get listeners(): number {
    let count = listenersOf(this.#root);
    if (this.#started.size === 0) return count;
    for (const actor of this.#started)
      if (isRunning(actor)) count += listenersOf(actor) - Number(actor._syncSnapshot === true);
    return count;
  }
}

function listenersOf({ observers, eventListeners }: InnerActor): number {
  let count = observers.size;
  if (eventListeners.size > 0) for (const { size } of eventListeners.values()) count += size;
  return count;
}
