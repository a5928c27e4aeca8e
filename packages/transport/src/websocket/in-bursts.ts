/**
 * Node accepts one connection in each turn of the event loop. So a crowd of clients would be served one by one, each
 * step with cold caches and its own wake-up of the other end. This collects the work while more of it keeps coming.
 */

export const burstMax = 64;

/** Returns a function that takes work. It is done, in order, after a turn without new work or with `burstMax`. */
export function inBursts(): (work: () => void) => void {
  const waiting: (() => void)[] = [];
  let seen = 0;
  const look = (): void => {
    const isGrowing = waiting.length > seen && waiting.length < burstMax;
    seen = isGrowing ? waiting.length : 0;
    if (isGrowing) setImmediate(look);
    // As microtasks, so that an exception in one does not leave the others undone.
    else for (const work of waiting.splice(0)) queueMicrotask(work);
  };
  return (work) => {
    if (waiting.push(work) === 1) setImmediate(look);
  };
}
