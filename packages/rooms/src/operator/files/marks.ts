/** What copies and restores do with the marks among a file's objects. */
import { entryOf, type Entry } from '../../server/files/contents/layout.ts';

export const kindOf = (key: string): Entry['kind'] | undefined =>
  entryOf(key.slice(key.lastIndexOf('/') + 1))?.kind;

/**
 * A file may be used again after its copy was made, so an old mark 'unused' would have the copy collected too early. Claims say who
 * has used the original (server/files/collector/store-claim.ts).
 */
export const isWorthCopying = (key: string): boolean =>
  kindOf(key) !== 'unused' && !key.startsWith('_claims/');

/** A restore brings back the records of a deleted room, and so its files. Other erased files stay erased. */
export const isOutdatedByRestore = (key: string, isFileRestored: boolean): boolean =>
  !isWorthCopying(key) || (isFileRestored && kindOf(key) === 'gone');
