/** The index without fields has no entries of its own. Its index keys are translated to the keys of rows. */
import { storedKeyOf } from '../../queries/tables.ts';

const ESCAPE_SHIFT = 35;

/** The lowest key whose `partOfKey` is not below `bound`, which can be any text. Undefined if there is none. */
export function lowestKeyFrom(bound: string): string | undefined {
  if (!bound.startsWith('3')) return bound < '3' ? '' : undefined;
  const [, escaped = '', rest = ''] = /^3((?:["-\uffff]|![#-D])*)(.*)$/s.exec(bound)!;
  const key = escaped.replace(/!./g, (it) => String.fromCharCode(it.charCodeAt(1) - ESCAPE_SHIFT));
  return rest <= ' ' ? key : rest < '!#' ? `${key}\u0000` : `${key}"`;
}

/** The lowest stored key above those of a table that has a name. */
export const endOfTable = (table: string): string => `${storedKeyOf(table, '').slice(0, -1)} `;
