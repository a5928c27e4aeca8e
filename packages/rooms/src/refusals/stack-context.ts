/**
 * An async context for a host that has none. V8's stack traces continue through `await`, so a function with a name of its
 * own awaits each run, and a stack trace shows that name. The value is lost in callbacks, and in other engines.
 */
import { callers } from '@odradek/client/callers';
import { isThenable } from '@odradek/client/maybe-promise';
import type { AsyncContext } from '@odradek/ports';

const PREFIX = 'odradekRun';
/** Runs that hang never remove their values. Beyond this number, the oldest run loses its value. */
const VALUES_MAX = 10_000;

/** Several servers can share a process, and must not take each other's names for their own. */
let runCount = 0;

export function createStackContext<Value>(): AsyncContext<Value> {
  const values = new Map<string | null, Value>();
  return {
    run<Result>(value: Value, work: () => Result): Result {
      const result = work();
      if (!isThenable(result)) return result;
      const name = `${PREFIX}${++runCount}`;
      const marker = async (): Promise<unknown> => {
        try {
          return await result;
        } finally {
          values.delete(name);
        }
      };
      Object.defineProperty(marker, 'name', { value: name });
      values.set(name, value);
      if (values.size > VALUES_MAX) values.delete(values.keys().next().value!);
      return marker() as Result;
    },
    current() {
      const marker = callers()?.find(({ name }) => values.has(name));
      return marker && values.get(marker.name);
    },
    rest: () => values.clear(),
  };
}
