/**
 * Finds the timers, sockets and processes that a test file has started and not ended. One process runs many files, so
 * they would disturb the next one. What does not keep a process alive (`unref`) does not count.
 */
import { ChildProcess } from 'node:child_process';
import { Server, Socket } from 'node:net';

/** A stack for each timer makes tests with a broker a twentieth slower. */
const TRACES = process.env['TEST_TRACE_TIMERS'] === '1';
const UNTRACED = { stack: 'a timer; TEST_TRACE_TIMERS=1 shows where it was started' };
const STACK_LINES = 10;
const TIMERS_BEFORE_SWEEP = 4096;

/** Node marks a timer that has fired or was cleared. */
type Timer = NodeJS.Timeout & { readonly _destroyed: boolean };
type StartTimer = (...args: unknown[]) => Timer;

export interface Leftover {
  readonly description: string;
  end(): void;
}

const { clearTimeout } = globalThis;
const timers = new Map<Timer, { stack?: string }>();
const resources = new Set<Leftover>();
const shared = new WeakSet<object>();
let sweepAt = TIMERS_BEFORE_SWEEP;
let isRecording = false;

/** Returns a function that lists what was started after this call and is still there. */
export function watchForLeftovers(): () => readonly Leftover[] {
  if (!isRecording) recordTimers();
  const earlier = new Set<unknown>([...handles(), ...timers.keys(), ...resources]);
  return () => [
    ...[...timers]
      .filter(([timer]) => !earlier.has(timer) && !timer._destroyed && timer.hasRef())
      .map(([timer, { stack = '' }]) => ({
        description: stack.split('\n', STACK_LINES).join('\n'),
        end: () => clearTimeout(timer),
      })),
    ...handles().flatMap((handle) => (earlier.has(handle) ? [] : leftoversOf(handle))),
    ...[...resources].filter((resource) => !earlier.has(resource)),
  ];
}

/** Lets the chosen child processes, and the pipes to them, stay for later files. */
export function shareBetweenFiles(isChosen: (child: ChildProcess) => boolean): void {
  for (const child of handles())
    if (child instanceof ChildProcess && isChosen(child))
      for (const handle of [child, ...child.stdio]) if (handle) shared.add(handle);
}

/** Counts something inside a shared process as left behind, until the returned function is called. */
export function trackResource(description: string, end: () => void): () => void {
  const resource = { description, end };
  resources.add(resource);
  return () => void resources.delete(resource);
}

function recordTimers(): void {
  isRecording = true;
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const start = globalThis[name] as unknown as StartTimer;
    const recording: StartTimer = (...args) => {
      const timer = start(...args);
      const origin = TRACES ? new Error(`a timer of ${args[1]} ms`) : UNTRACED;
      if (timers.set(timer, origin).size > sweepAt) sweep();
      return timer;
    };
    Object.defineProperties(recording, Object.getOwnPropertyDescriptors(start));
    Object.assign(globalThis, { [name]: recording });
  }
}

function sweep(): void {
  for (const timer of timers.keys()) if (timer._destroyed) timers.delete(timer);
  sweepAt = 2 * timers.size + TIMERS_BEFORE_SWEEP;
}

/** Node's documented function returns only the kinds of the handles. */
const handles = (): readonly object[] =>
  (process as unknown as { _getActiveHandles(): object[] })._getActiveHandles();

/** Node opens each at its first use, which may be an import of `node:process`. */
const isStandardStream = (handle: { readonly fd?: number }): boolean =>
  (handle.fd ?? Infinity) <= 2;

/** The listeners are removed first, because a client would connect again. */
function leftoversOf(handle: object): readonly Leftover[] {
  if (isStandardStream(handle) || shared.has(handle)) return [];
  if (handle instanceof ChildProcess)
    return [
      {
        description: `the process ${handle.spawnargs.join(' ')}`,
        end: () => void handle.removeAllListeners().kill('SIGKILL'),
      },
    ];
  if (handle instanceof Server)
    return [
      {
        description: `a server at ${JSON.stringify(handle.address())}`,
        end: () => void handle.removeAllListeners().close(),
      },
    ];
  if (handle instanceof Socket)
    return [
      {
        description: handle.remotePort ? `a socket to port ${handle.remotePort}` : 'a pipe',
        end: () => void handle.removeAllListeners().destroy(),
      },
    ];
  return [];
}
