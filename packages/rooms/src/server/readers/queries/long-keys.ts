/** A few rows with huge texts must not use up their readers' memory. So answers can keep only the beginnings of index keys. */

export const KEPT_LENGTH = 1024;

/**
 * A window whose index keys have more than so many characters beyond `KEPT_LENGTH` keeps only their beginnings.
 * It then has to read its rows again whenever one comes or changes. A scan parks an edge that is longer than this.
 */
export const LONG_CHARACTERS_MAX: number = 32 * 1024;

/** To compute so many characters of an index key costs as much as to read one row. */
export const CHARACTERS_PER_ROW = 2048;

/** What a cursor's edge takes beyond the usual price of a query. */
export const edgeBytesOf = ({ edge = '' }: { readonly edge: string | undefined }): number =>
  2 * Math.max(0, edge.length - KEPT_LENGTH);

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
