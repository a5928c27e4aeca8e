/** Waits for code that a worker loads on demand. `what` is its purpose, for the error message. */
export const loaded = <T>(what: string, code: Promise<T>): Promise<T> =>
  code.catch((cause: unknown) => {
    throw new Error(`the worker cannot load the code for ${what}: ${String(cause)}`, { cause });
  });
