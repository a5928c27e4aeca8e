import type { AsyncContext } from '@odradek/ports';

interface Storage<Value> {
  run<Result>(value: Value, work: () => Result): Result;
  getStore(): Value | undefined;
}

interface NodeCompatibility {
  readonly process?: {
    getBuiltinModule?(name: string): { AsyncLocalStorage?: new <Value>() => Storage<Value> };
  };
}

/** Undefined unless the worker has the flag `nodejs_compat`. An import would keep other workers from starting. */
export function createEdgeAsyncContext<Value>(): AsyncContext<Value> | undefined {
  const { process } = globalThis as NodeCompatibility;
  const AsyncLocalStorage = process?.getBuiltinModule?.('node:async_hooks')?.AsyncLocalStorage;
  if (AsyncLocalStorage === undefined) return undefined;
  const storage = new AsyncLocalStorage<Value>();
  return {
    run: (value, work) => storage.run(value, work),
    current: () => storage.getStore(),
    rest() {},
  };
}
