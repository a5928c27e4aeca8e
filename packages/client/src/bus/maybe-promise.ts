/** A value that needs a promise only if it is not known at once. A function that returns one may also throw at once. */
export type MaybePromise<T> = T | Promise<T>;

/** The app's code may return the promise of a library or of another realm. */
export const isThenable = <T>(value: T | PromiseLike<T>): value is PromiseLike<T> =>
  typeof (value as Partial<PromiseLike<T>> | undefined)?.then === 'function';

export const whenKnown = <T, Next>(
  value: MaybePromise<T>,
  next: (value: T) => MaybePromise<Next>,
): MaybePromise<Next> => (isThenable(value) ? Promise.resolve(value).then(next) : next(value));

/** `recover` gets what `work` throws, or rejects with. */
export function orElse<T>(
  work: () => MaybePromise<T>,
  recover: (error: unknown) => MaybePromise<T>,
): MaybePromise<T> {
  try {
    const value = work();
    return value instanceof Promise ? value.catch(recover) : value;
  } catch (error) {
    return recover(error);
  }
}
