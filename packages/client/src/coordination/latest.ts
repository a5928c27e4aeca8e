/**
 * Turns a callback-based source of values into an async iterable. Values that arrive while the body of the `for await`
 * loop is running are queued. The caller passes a function that decides which queued values to keep. For example, the
 * function `latest` keeps only the newest value.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { asError } from '@odradek/ports/errors';

export interface Source<T> {
  next(value: T): void;
  fail(error: Error): void;
}

/**
 * Begins when the caller begins to iterate, and ends when the loop is left. At the signal it ends without an error.
 * `join` receives the queued values and a new value, and returns the values that stay in the queue.
 */
export async function* iterate<T>(
  begin: (source: Source<T>) => () => void,
  join: (waiting: readonly T[], value: T) => readonly T[],
  signal?: AbortSignalLike,
): AsyncGenerator<T, void, undefined> {
  let waiting: readonly T[] = [];
  let failure: Error | undefined;
  let wake: () => void = () => {};
  const end = begin({
    next(value) {
      waiting = join(waiting, value);
      wake();
    },
    fail(error) {
      failure = error;
      wake();
    },
  });
  const abort = (): void => wake();
  signal?.addEventListener('abort', abort);
  try {
    while (signal?.aborted !== true) {
      const [value, ...rest] = waiting;
      if (waiting.length > 0) {
        waiting = rest;
        yield value as T;
      } else if (failure !== undefined) throw failure;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  } finally {
    signal?.removeEventListener('abort', abort);
    end();
  }
}

export const latest = <T>(_waiting: readonly T[], value: T): readonly T[] => [value];

/** Calls `look` at once and after each change, one call at a time. Passes errors to `fail`. */
export function readAfterEachChange<T>(
  look: () => Promise<T>,
  watch: (changed: () => void, failed: (error: Error) => void) => () => void,
  { next, fail }: Source<T>,
): () => void {
  let isOver = false;
  let isLooking = false;
  let isRequested = false;
  const again = async (): Promise<void> => {
    isRequested = true;
    if (isLooking) return;
    isLooking = true;
    try {
      while (isRequested && !isOver) {
        isRequested = false;
        const found = await look();
        if (!isOver) next(found);
      }
    } catch (error) {
      if (!isOver) fail(asError(error));
    } finally {
      isLooking = false;
    }
  };
  const unwatch = watch(() => void again(), fail);
  void again();
  return () => {
    isOver = true;
    unwatch();
  };
}
