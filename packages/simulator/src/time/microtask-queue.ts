/**
 * An interface to the microtask queue of Node or of a browser. Microtasks are the callbacks of settled promises. The
 * simulator's scheduler runs events in virtual time. After each event, the scheduler lets all microtasks run before it
 * starts the next event. So events and microtasks run in the same order in Node and in every browser, and a simulation
 * gives the same result.
 */
export interface MicrotaskQueue {
  /** Calls `task` when no microtask is left. */
  whenDone(task: () => void): void;
  /** Runs all microtasks. Called from a task of `whenDone`. Undefined if the host cannot do this on request. */
  readonly run: (() => void) | undefined;
}
