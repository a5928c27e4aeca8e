/**
 * Tells the tests which kinds of browser storage to use: OPFS, IndexedDB or both. The choice is made in
 * vitest.config.ts.
 */
import { inject } from 'vitest';
import { server } from 'vitest/browser';

declare module 'vitest' {
  interface ProvidedContext {
    storages: readonly ('opfs' | 'indexeddb')[];
  }
}

export const storages = inject('storages');

/** The durability of a broker for which the application chooses no storage. */
export const defaultDurability = server.browser === 'chromium' ? 'os' : 'disk';
