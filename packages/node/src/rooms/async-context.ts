import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import type { AsyncContext } from '@odradek/ports';

/** Before Node 24, each `await` of the process takes more than twice as long while a storage is enabled. */
export function createNodeAsyncContext<Value>(): AsyncContext<Value> {
  const storage = new AsyncLocalStorage<Value>();
  const usesPromiseHooks = Number.parseInt(process.versions.node) < 24 && !process.versions['bun'];
  const watch = (onContinued: (value: Value) => void): (() => void) => {
    const hook = createHook({
      init() {
        const value = storage.getStore();
        if (value !== undefined) onContinued(value);
      },
    }).enable();
    return () => void hook.disable();
  };
  const hasHooks = !process.versions['bun'] && !process.versions['deno'];
  return {
    ...(hasHooks && { watch }),
    run: (value, work) => storage.run(value, work),
    current: () => storage.getStore(),
    rest() {
      if (usesPromiseHooks) storage.disable();
    },
  };
}
