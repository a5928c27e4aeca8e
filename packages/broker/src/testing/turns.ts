/** Lets the event loop run for a number of turns, so that pending work can finish unless it is waiting for a timer. */
export const settle = async (turns = 20): Promise<void> => {
  for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
};

/** Waits until the condition holds, one turn of the event loop after the other. */
export const until = async (isSo: () => boolean, turnsMax = 20_000): Promise<void> => {
  for (let turn = 0; turn < turnsMax; turn++) {
    if (isSo()) return;
    await new Promise((resolve) => setImmediate(resolve));
  }
  throw new Error('the condition did not become true');
};
