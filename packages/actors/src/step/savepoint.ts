/**
 * Undoes a failed step in the XState actors themselves. Running promises and callbacks hold on to these objects, so an
 * actor that was loaded again could only start them again.
 */
import type { MachineState, SavedSnapshot } from '../records/stored-actor.ts';
import { Links } from './links.ts';
import { childrenOf, isRunning, pathsOf, type InnerActor } from './tree.ts';

interface Registry {
  _register(sessionId: string, actor: InnerActor): string;
  _unregister(actor: InnerActor): void;
  _set(systemId: string, actor: InnerActor): void;
  getAll(): Record<string, InnerActor>;
}

type Saved = Pick<InnerActor, '_snapshot' | '_processingStatus' | 'observers' | 'eventListeners'>;
type Mailbox = new (process: InnerActor['_process']) => InnerActor['mailbox'];

const STOPPED = 2;

export class Savepoint {
  readonly #root: InnerActor;
  readonly #actors = new Map<InnerActor, Saved>();

  constructor(root: InnerActor) {
    this.#root = root;
    for (const actor of pathsOf(root).keys())
      this.#actors.set(actor, {
        _snapshot: actor._snapshot,
        _processingStatus: actor._processingStatus,
        observers: new Set(actor.observers),
        eventListeners: new Map(
          Array.from(actor.eventListeners, ([type, all]) => [type, new Set(all)]),
        ),
      });
  }

  has(actor: InnerActor): boolean {
    return this.#actors.has(actor);
  }

  /**
   * @param started - has at least the actors that the step has started
   * @param state - as it was stored before the step, which may have changed a context in place
   */
  restore(started: Iterable<InnerActor>, state: MachineState): void {
    const system = this.#root.system as unknown as Registry;
    for (const actor of [...started, ...Object.values(system.getAll())]) {
      if (this.has(actor)) continue;
      system._unregister(actor);
      actor._processingStatus = STOPPED;
    }
    for (const [actor, saved] of this.#actors) {
      Object.assign(actor, saved, { _deferred: [] });
      if (!isRunning(actor)) continue;
      actor.mailbox = new (actor.mailbox.constructor as Mailbox)(actor._process.bind(actor));
      actor.mailbox.start();
      system._register(actor.sessionId, actor);
      if (actor.systemId) system._set(actor.systemId, actor);
    }
    const links = state.hasRefs && new Links(state);
    restoreContexts(this.#root, state.snapshot);
    links?.resolve(this.#root);
  }
}

function restoreContexts(actor: InnerActor, saved: Partial<SavedSnapshot>): void {
  if ('context' in saved) actor._snapshot = { ...actor._snapshot, context: saved.context };
  for (const [key, { snapshot }] of Object.entries(saved.children ?? {}))
    restoreContexts(childrenOf(actor)[key]!, snapshot as SavedSnapshot);
}
