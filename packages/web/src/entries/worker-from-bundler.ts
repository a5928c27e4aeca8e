/**
 * Leaves it to the application's bundler to package the Web Workers that run a broker. This file takes the place of
 * worker-from-package.ts when an application bundles Odradek's source files.
 */

/**
 * Returns undefined, so that the caller creates the worker with `new Worker(new URL(...))`, an expression that bundlers
 * recognise.
 */
export const makeWorker = async (_kind: 'tab' | 'broker'): Promise<(() => Worker) | undefined> =>
  undefined;
