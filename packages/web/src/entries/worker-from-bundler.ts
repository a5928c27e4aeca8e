/**
 * In a browser, a broker runs in a Web Worker. This file is used when an application bundles Odradek from source, in
 * which case the application's bundler also builds the worker's script. The prebuilt `odradek` package uses
 * worker-from-package.ts instead.
 */

/**
 * Returns undefined, so that the caller creates the worker with `new Worker(new URL(...))`, an expression that bundlers
 * recognise.
 */
export const makeWorker = async (_kind: 'tab' | 'broker'): Promise<(() => Worker) | undefined> =>
  undefined;
