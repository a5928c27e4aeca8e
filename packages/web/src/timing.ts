export const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));

/** Settles as `work` does, or as `late` does if that takes longer. */
export function within<T, Late>(
  limitMs: number,
  work: Promise<T>,
  late: () => Late,
): Promise<T | Late> {
  let timer: ReturnType<typeof setTimeout>;
  const over = new Promise((resolve) => (timer = setTimeout(resolve, limitMs)));
  return Promise.race([work, over.then(late)]).finally(() => clearTimeout(timer));
}
