/**
 * Playwright uses an AsyncLocalStorage. Before Node 24, that slows every promise of the process from then on, also in
 * later files that drive no browser. A disabled storage costs nothing, and enables itself when it is used again.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const used = new Set<AsyncLocalStorage<unknown>>();
let isWatching = false;

/** Returns a function that disables the storages that were used in the meantime. */
export function watchAsyncContexts(): () => void {
  if (!isWatching) {
    isWatching = true;
    AsyncLocalStorage.prototype.run = new Proxy(AsyncLocalStorage.prototype.run, {
      apply(run, storage: AsyncLocalStorage<unknown>, args) {
        used.add(storage);
        return Reflect.apply(run, storage, args);
      },
    });
  }
  return () => {
    for (const storage of used) storage.disable();
    used.clear();
  };
}
