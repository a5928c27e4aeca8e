/**
 * Tells browser tests which kinds of storage to use: the origin private file system (OPFS) and IndexedDB, or only
 * IndexedDB in a browser whose OPFS does not work (vitest.config.ts).
 */
import { inject } from 'vitest';

declare module 'vitest' {
  interface ProvidedContext {
    storages: readonly ('opfs' | 'indexeddb')[];
  }
}

export const storages = inject('storages');
