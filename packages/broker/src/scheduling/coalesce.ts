/**
 * Wraps an async task so that its runs never overlap. All calls that arrive during a run share a single follow-up run,
 * so every caller gets the result of a run that started after its call.
 */
export const coalesce = (task: () => Promise<void>): (() => Promise<void>) => {
  let last: Promise<void> = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    if (next === undefined) {
      next = last
        .catch(() => {})
        .then(() => {
          next = undefined;
          return task();
        });
      last = next;
    }
    return next;
  };
};
