/** A few rows with huge texts must not use up their readers' memory. So answers can keep only the beginnings of index keys. */

export const KEPT_LENGTH = 1024;

/** A slice would keep the whole text alive. */
export const copyOf = (slice: string): string => Array.from(slice).join('');

export const beginningOf = (indexKey: string): string => copyOf(indexKey.slice(0, KEPT_LENGTH));

/** A bound that includes all index keys with the same beginning. */
export function edgeBehindBeginning(indexKey: string, isDescending: boolean): string {
  const beginning = beginningOf(indexKey);
  if (isDescending) return beginning;
  let at = beginning.length - 1;
  while (beginning[at] === '\uffff') at--;
  return beginning.slice(0, at) + String.fromCharCode(beginning.charCodeAt(at) + 1);
}
