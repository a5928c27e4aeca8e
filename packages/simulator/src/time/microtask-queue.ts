/**
 * An interface to the queue of microtasks (promise callbacks) in Node or in a browser. The simulator runs events in
 * virtual time, and uses this interface to drain the queue after each event. As a result, events and microtasks run in
 * the same order in Node and in every browser, and a simulation gives the same result everywhere.
 */
export interface MicrotaskQueue {
  /** Calls `task` when no microtask is left. */
  whenDone(task: () => void): void;
  /** Runs all microtasks. Called from a task of `whenDone`. Undefined if the host cannot do this on request. */
  readonly run: (() => void) | undefined;
}
