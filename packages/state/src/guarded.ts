/** Calls the functions of an application. One that throws must stop neither the state nor the other functions. */

/** The last resort for an error that the application has no function for. */
export function report(what: string, error: unknown): void {
  // oxlint-disable-next-line no-console
  console.error(`odradek: ${what}:`, error);
}

/** `name` is the name under which the application knows `call`. */
export function callGuarded<Args extends readonly unknown[]>(
  name: string,
  call: (...args: Args) => unknown,
  ...args: Args
): void {
  const failed = (error: unknown): void => report(`${name} has thrown an error`, error);
  try {
    const result = call(...args);
    if (result instanceof Promise) result.catch(failed);
  } catch (error) {
    failed(error);
  }
}

/** A topic may have a million invalid records. */
const REPORTS_MAX = 10;

/** Returns a function that calls the application's option `name`. Without the option, it logs the first few values. */
export function guardedOption<Value>(
  name: string,
  option: ((value: Value) => unknown) | undefined,
  what: string,
): (value: Value) => void {
  if (option !== undefined) return (value) => callGuarded(name, option, value);
  let reports = 0;
  return (value) => {
    if (++reports <= REPORTS_MAX) report(`${what} (set \`${name}\` to handle this)`, value);
  };
}
