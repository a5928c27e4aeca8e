/** The ending of an event's key stays the same if a restore makes its call run again (admission/renamed-events.ts). */
import { EVENT_KEY, EVENT_KEYS_END, keyInTable, tableOfKey } from '../../queries/tables.ts';

export const EVENT_KEY_LENGTH = 20;
const ENDING_LENGTH = 9;

export const endingOf = (key: string): string => key.slice(-ENDING_LENGTH);

/** Under this key the store's writes have the deletion of an event that the log lacks. Undefined for the key of another row. */
export function deletedEventKeyOf(storedKey: string): string | undefined {
  const table = tableOfKey(storedKey);
  const key = keyInTable(storedKey);
  const isEvent = table !== '' && key < EVENT_KEYS_END && EVENT_KEY.test(key);
  return isEvent ? `\n#${table}/${endingOf(key)}` : undefined;
}
