/**
 * Leaves it to the application's bundler to build the Web Worker in which a broker runs. This file is used when an
 * application bundles Odradek from source. The prebuilt `odradek` package uses worker-from-package.ts instead.
 */

/**
 * Returns undefined, so that the caller creates the worker with `new Worker(new URL(...))`, an expression that bundlers
 * recognise.
 */
export const makeWorker = async (_kind: 'tab' | 'broker'): Promise<(() => Worker) | undefined> =>
  undefined;
