/**
 * Lets the simulator drain the microtask queue, in Node or in a browser, before it goes on to the next simulated event.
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
  // In Node, `process._tickCallback` runs the pending microtasks immediately.
  if (setImmediate !== undefined)
    return { whenDone: (task) => setImmediate(task), run: process?._tickCallback };
  // Browsers have no such function, so the simulator posts a message to itself, which arrives after all microtasks
  // have run.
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
