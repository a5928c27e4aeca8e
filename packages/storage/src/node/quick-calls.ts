/**
 * Runs short file system calls synchronously instead of in Node's thread pool: small reads and writes, and calls such
 * as open, stat and rename. The kernel serves these from its caches in a few microseconds, whereas a round trip to the
 * thread pool takes ten times as long. Flushes of files use the thread pool.
 *
 * If the kernel has to wait for the disk, a synchronous call blocks the event loop. So after a slow call, all calls use
 * the thread pool for a while.
 */
import { setImmediate } from 'node:timers';
import type { NodeFs, QuickFs } from './io.ts';
import type { SyncFs } from './shortcuts.ts';

/** Larger writes are copied for so long that other requests would notice it. */
const WRITE_BYTES_MAX = 256 * 1024;
/** Reads of this size are for small files and for the ends of logs. Larger ones often need the disk. */
const READ_BYTES_MAX = 16 * 1024;
const SLOW_MS = 5;
/** The pause is this many times as long as the slow call. So slow calls take at most 2 % of the thread's time. */
const PAUSE_FACTOR = 50;
const PAUSE_MS_MAX = 10_000;
/**
 * A garbage collection during a call makes the call look slow. So a slow call is ignored if it follows this many fast
 * calls and is not longer than a collection. Writes do not count: the kernel delays single writes when the disk is busy.
 */
const FAST_IN_A_ROW = 200;
const COLLECTION_MS_MAX = 50;

const NAME_CALLS = ['open', 'close', 'fstat', 'stat', 'readdir', 'mkdir', 'rename'] as const;
type Name = (typeof NAME_CALLS)[number] | 'read' | 'writev';
type Call = (...args: unknown[]) => unknown;
type Done = (error: unknown, result?: unknown) => void;

/** Returns the same functions. A function stays unchanged if `fs` lacks its synchronous variant. */
export function withQuickCalls(fs: NodeFs, nowMs: () => number = () => performance.now()): QuickFs {
  const calls = fs as unknown as Readonly<Record<string, Call | undefined>>;
  let notBeforeMs = 0;
  let fastInARow = 0;
  const pauseIfSlow = (startedMs: number, isWrite: boolean): void => {
    const endedMs = nowMs();
    const tookMs = endedMs - startedMs;
    if (tookMs <= SLOW_MS) {
      if (!isWrite) fastInARow += 1;
      return;
    }
    const isIgnored = !isWrite && fastInARow >= FAST_IN_A_ROW && tookMs <= COLLECTION_MS_MAX;
    fastInARow = 0;
    if (!isIgnored) notBeforeMs = endedMs + Math.min(PAUSE_FACTOR * tookMs, PAUSE_MS_MAX);
  };
  const attempt: QuickFs['attempt'] = (shortcut) => {
    const startedMs = nowMs();
    if (startedMs < notBeforeMs || calls['openSync'] === undefined) return undefined;
    try {
      return shortcut(fs as unknown as SyncFs);
    } catch {
      return undefined;
    } finally {
      pauseIfSlow(startedMs, false);
    }
  };
  const quick = (name: Name, isShort: (args: readonly unknown[]) => boolean): Call => {
    const [inPool, direct] = [calls[name]!, calls[`${name}Sync`]];
    if (direct === undefined) return inPool;
    // An acknowledgement waits for a write. Other calls let the event loop turn, because thousands may follow each other.
    const later = name === 'writev' ? inMicrotask : setImmediate;
    return (...all) => {
      const startedMs = nowMs();
      if (startedMs < notBeforeMs || !isShort(all)) return inPool(...all);
      const done = all.at(-1) as Done;
      try {
        const result = direct(...all.slice(0, -1));
        later(() => done(null, result));
      } catch (error) {
        later(() => done(error));
      }
      pauseIfSlow(startedMs, name === 'writev');
    };
  };
  return {
    ...fs,
    attempt,
    ...Object.fromEntries(NAME_CALLS.map((name) => [name, quick(name, () => true)])),
    read: quick('read', (args) => (args[3] as number) <= READ_BYTES_MAX),
    writev: quick('writev', (args) => sizeOf(args[1] as Uint8Array[]) <= WRITE_BYTES_MAX),
  } as QuickFs;
}

const sizeOf = (chunks: readonly Uint8Array[]): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);

const SETTLED = Promise.resolve();
/** `queueMicrotask` leaves three times as much garbage. */
const inMicrotask = (work: () => void): void => void SETTLED.then(work);
