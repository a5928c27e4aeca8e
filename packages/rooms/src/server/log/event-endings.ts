/** The ending of an event's key stays the same if a restore makes its call run again (admission/renamed-events.ts). */
import { EVENT_KEY, EVENT_KEYS_END, keyInTable, tableOfKey } from '../../queries/tables.ts';

export const EVENT_KEY_LENGTH = 20;
const ENDING_LENGTH = 9;
/** The digits at the very end count the events of a call. */
export const NUMBER_DIGITS = 2;

export const endingOf = (key: string): string => key.slice(-ENDING_LENGTH);

/** What comes before the ending. */
export const startOf = (key: string): string => key.slice(0, -ENDING_LENGTH);

/** The part of the ending that all events of a call have in common. */
export const callOf = (key: string): string => key.slice(-ENDING_LENGTH, -NUMBER_DIGITS);

/** Under this key the store's writes have the deletion of an event that the log lacks. Undefined for the key of another row. */
export function deletedEventKeyOf(storedKey: string): string | undefined {
  const table = tableOfKey(storedKey);
  const key = keyInTable(storedKey);
  const isEvent = table !== '' && key < EVENT_KEYS_END && EVENT_KEY.test(key);
  return isEvent ? `\n#${table}/${endingOf(key)}` : undefined;
}
