/** Outside a browser the code for compaction is loaded with the log. `#cleaner` in package.json selects this file. */
export { compact } from './compaction.ts';

/** Resolves when logs can be compacted without a download. */
export const preloadCleaner = async (): Promise<void> => {};
