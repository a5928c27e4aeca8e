/**
 * Outside a browser the code for compaction and erasure is loaded with the log. `#cleaner` in package.json selects this
 * file.
 */
export { compact } from './compaction.ts';
export { erase } from './erasure.ts';

/** Resolves when logs can be compacted and erased without a download. */
export const preloadCleaner = async (): Promise<void> => {};
