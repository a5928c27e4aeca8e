/**
 * If a worker ends in WebKit while it has two transactions on a database, that database may never run another one, not even after
 * a reload (WebKit's bug 324094). A single transaction does the same if `commit()` was called while it had requests. Pages are not
 * affected.
 */

/** A transaction that never ends must not hold up those of a new connection. */
const TURN_MS_MAX = 20_000;

/** By database: the end of the last transaction. */
const ends = /* @__PURE__ */ new Map<string, Promise<unknown>>();

export const isWebKitWorker = (): boolean =>
  !('document' in globalThis) && /AppleWebKit(?!.*Chrome)/.test(globalThis.navigator?.userAgent);

/** Calls `begin` at once, or in a worker of WebKit when the earlier transactions on that database have ended. */
export function beginInTurn<T extends { readonly done: Promise<unknown> }>(
  database: string,
  begin: () => T | Promise<T>,
): T | Promise<T> {
  if (!isWebKitWorker()) return begin();
  const begun = Promise.resolve(ends.get(database)).then(begin);
  const ending = ({ done }: T): Promise<unknown> =>
    new Promise((resolve) => {
      const timer = setTimeout(resolve, TURN_MS_MAX);
      const end = (): void => resolve(clearTimeout(timer));
      done.then(end, end);
    });
  ends.set(
    database,
    begun.then(ending, () => {}),
  );
  return begun;
}
