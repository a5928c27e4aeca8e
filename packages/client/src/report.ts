/** Reports errors that no call of the application can reject with, such as the error of a listener. */

export type Report = (error: unknown) => void;

/** The last resort: every host shows a rejected promise that nobody handles. */
export const reportAsUnhandled: Report = (error) => void Promise.reject(error);

/** Calls all listeners, even if some of them throw. */
export function notifyAll<T>(
  listeners: Iterable<(value: T) => void>,
  value: T,
  report: Report,
): void {
  for (const listener of [...listeners])
    try {
      listener(value);
    } catch (error) {
      report(error);
    }
}
