/**
 * In a browser, a broker runs in a Web Worker. When an application bundles Odradek from source, this file leaves it to
 * the application's bundler to build the worker's script. The prebuilt `odradek` package uses worker-from-package.ts
 * instead.
 */
import type { StorageKind } from '../worker/data-place.ts';

/**
 * Returns undefined, so that the caller creates the worker with `new Worker(new URL(...))`, an expression that bundlers
 * recognise.
 */
export const makeWorker = async (
  _kind: 'tab' | 'broker',
  _storage?: StorageKind,
): Promise<(() => Worker) | undefined> => undefined;

export const makeClusterWorker = async (): Promise<(() => Worker) | undefined> => undefined;

/** Only a worker that runs can load its code. */
export const preloadWorker = async (): Promise<unknown> => undefined;
