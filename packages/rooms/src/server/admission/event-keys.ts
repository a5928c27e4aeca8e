/** The keys of a table's events. They lie in the order of the log, if each is made in the turn of its room. */
import { sortableNumber } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { Write } from '../log/writes/write.ts';

const HASH_DIGITS = 7;
const NUMBER_DIGITS = 2;

/** The result takes the number of an event within the write, from 0 to 1,295. */
export function eventKeysOf(
  { nextOffset }: { readonly nextOffset: number },
  { writer, sequence }: Pick<Write, 'writer' | 'sequence'>,
): (number: number) => string {
  // Two servers can decide at the same end of the log.
  return (number) =>
    sortableNumber(nextOffset) +
    sortableNumber(hashOfText(`${writer.key}:${sequence}`), HASH_DIGITS) +
    sortableNumber(number, NUMBER_DIGITS);
}
