/**
 * Tells browser tests which kinds of storage to use: the origin private file system (OPFS), IndexedDB or both. The
 * choice is made in vitest.config.ts.
 */
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    storages: readonly ('opfs' | 'indexeddb')[];
  }
}

export const storages = inject('storages');
