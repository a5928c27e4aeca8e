/**
 * Finds out which functions have led to a call. `Bus.close` needs this, because it must not wait for a handler that
 * itself waits for `close`. The language has no way to ask, and Node's AsyncLocalStorage slows down every promise and
 * does not reach the body of a loop. But V8's stack traces continue through `await`, and cost nothing until one is
 * taken.
 */

/** A function that is running, or that awaits the result of the running one. */
export interface Caller {
  readonly name: string | null;
  /** Where the function begins. It tells functions without a name apart. */
  readonly place: string;
  /** True if it only awaits the result, and is not running. */
  readonly isAwaiting: boolean;
}

/** The part of V8's stack trace API that is used here. */
interface CallSite {
  getFunctionName(): string | null;
  getFileName(): string | null | undefined;
  isAsync(): boolean;
  getEnclosingLineNumber?(): number | null;
  getEnclosingColumnNumber?(): number | null;
}

interface StackTraceApi {
  prepareStackTrace: ((error: Error, sites: readonly CallSite[]) => unknown) | undefined;
  stackTraceLimit: number | undefined;
}

const CALLERS_MAX = 200;

/** Begins with the function that calls `callers`. Undefined in engines that do not tell, as in Firefox and Safari. */
export function callers(): readonly Caller[] | undefined {
  const api = Error as unknown as StackTraceApi;
  const { prepareStackTrace, stackTraceLimit } = api;
  // A hardened environment has frozen `Error`.
  if (!Reflect.set(api, 'prepareStackTrace', (_: Error, sites: unknown) => sites)) return undefined;
  api.stackTraceLimit = CALLERS_MAX;
  const sites: unknown = new Error('callers').stack;
  Object.assign(api, { prepareStackTrace, stackTraceLimit });
  if (!Array.isArray(sites) || sites[0]?.getEnclosingLineNumber === undefined) return undefined;
  return (sites as readonly CallSite[])
    .slice(1)
    .filter((site) => site.getFileName())
    .map((site) => ({
      name: site.getFunctionName(),
      place: `${site.getFileName()}:${site.getEnclosingLineNumber?.()}:${site.getEnclosingColumnNumber?.()}`,
      isAwaiting: site.isAsync(),
    }));
}

/** A promise with the outcome of `source`. It calls `onAwaited` when somebody waits for its value. */
export function whenAwaited<T>(source: Promise<T>, onAwaited: () => void): Promise<T> {
  // `await` calls the method `then` only for a subclass.
  class Watched extends Promise<T> {
    // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
    override then<A = T, B = never>(
      onValue?: ((value: T) => A | PromiseLike<A>) | null,
      onError?: ((error: unknown) => B | PromiseLike<B>) | null,
    ): Promise<A | B> {
      const next = source.then(onValue, onError);
      // `catch` alone does not wait, but its result may be awaited.
      if (typeof onValue !== 'function') return whenAwaited(next, onAwaited);
      onAwaited();
      return next;
    }
  }
  return new Watched((resolve) => source.then(resolve, () => {}));
}
