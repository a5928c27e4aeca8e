/**
 * Combines concurrent calls of a task, so that the task never runs twice at the same time. If calls arrive while the
 * task is running, the task then runs once more for all of these calls. So each caller gets the result of a run that
 * began after the call.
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
