import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import type { AsyncContext } from '@odradek/ports';

export function createNodeAsyncContext<Value>(): AsyncContext<Value> {
  const storage = new AsyncLocalStorage<Value>();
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
    rest() {},
  };
}
