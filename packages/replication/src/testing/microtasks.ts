/** Lets pending promise callbacks run, by yielding to the microtask queue `count` times. */
export const runMicrotasks = async (count = 30): Promise<void> => {
  for (let n = 0; n < count; n++) await undefined;
};
