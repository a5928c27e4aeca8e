/**
 * Lets the simulator run all pending microtasks before it goes on to the next simulated event. In Node, the function
 * `process._tickCallback` runs the microtasks immediately. Browsers have no such function, so the simulator posts a
 * message to itself. The message arrives after all microtasks have run.
 */
import type { MicrotaskQueue } from '../time/microtask-queue.ts';

interface Host {
  readonly process?: { readonly _tickCallback?: () => void };
  readonly setImmediate?: (task: () => void) => void;
  readonly MessageChannel: new () => {
    readonly port1: { onmessage: (() => void) | null };
    readonly port2: { postMessage(nothing: null): void };
  };
}

export function hostJobs(): MicrotaskQueue {
  const { process, setImmediate, MessageChannel } = globalThis as unknown as Host;
  if (setImmediate !== undefined)
    return { whenDone: (task) => setImmediate(task), run: process?._tickCallback };
  const { port1, port2 } = new MessageChannel();
  const tasks: (() => void)[] = [];
  port1.onmessage = () => tasks.shift()?.();
  return {
    whenDone(task) {
      tasks.push(task);
      port2.postMessage(null);
    },
    run: undefined,
  };
}
