/**
 * A browser loads the code for compaction and erasure before their first use. `#cleaner` in package.json selects this
 * file.
 */
import type * as AtOnce from './at-once.ts';

/** If the download fails, the log is unchanged, and the next round tries again. */
export const compact: typeof AtOnce.compact = async (log, options) =>
  (await import('./compaction.ts')).compact(log, options);

export const erase: typeof AtOnce.erase = async (log, options) =>
  (await import('./erasure.ts')).erase(log, options);

export const preloadCleaner: typeof AtOnce.preloadCleaner = async () =>
  void (await Promise.all([import('./compaction.ts'), import('./erasure.ts')]));
