/**
 * This file replaces worker-from-package.ts when an application bundles Odradek's source files. Both files export
 * `makeWorker`, but the version in this file returns undefined. The caller then creates the worker with
 * `new Worker(new URL(...))`, an expression that bundlers recognise.
 */
export const makeWorker = async (_kind: 'tab' | 'broker'): Promise<(() => Worker) | undefined> =>
  undefined;
