/**
 * In a *cut* index key, a long text has only its beginning, and two hashes stand for the rest. Such keys do not sort long
 * texts with the same beginning, which form a *run*. Release 0.3.0 knows no others, so its pages and stores have them.
 */
import { SHORT_LENGTH_MAX, TEXT_GOES_ON } from './index-key.ts';

/** It is sticky, because a bound comes from a page, and may be any text. */
const PART = /[/04]|1.|[23][^ ]* /gy;
/** Matches the part of a long text, cut or whole, up to the end of its beginning. */
const BEGINNING = /*@__PURE__*/ new RegExp(`^3(?:!.|[^!]){${SHORT_LENGTH_MAX}}(?! )`);

/** What the keys of a run begin with. `fieldCount` is needed for a bound, which may lack the row's key. */
export function runOf(indexKey: string, fieldCount = -1): string | undefined {
  if (indexKey.length <= SHORT_LENGTH_MAX) return undefined;
  let front = '';
  for (const part of (indexKey.match(PART) ?? []).slice(0, fieldCount)) {
    const beginning = BEGINNING.exec(part)?.[0];
    if (beginning && beginning !== part) return front + beginning;
    front += part;
  }
  return undefined;
}

export const isCut = (indexKey: string, fieldCount?: number): boolean =>
  runOf(indexKey, fieldCount) !== undefined && !indexKey.includes(TEXT_GOES_ON);

/** Behind a run's beginning, it is above all its keys. */
export const END_OF_RUN = ':';

/** A short bound that includes the row at this key in both orders, because it includes its whole run. */
export function edgeBehind(indexKey: string, isDescending: boolean): string {
  const run = runOf(indexKey);
  return run === undefined ? indexKey : isDescending ? run : run + END_OF_RUN;
}
