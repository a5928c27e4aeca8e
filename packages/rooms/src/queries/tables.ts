/** Tables share a topic by a prefix of their keys. The topic's own rows are the table without a name, and have none. */

/** In front of the table's name, and behind it. A server knows such a row also if its app lacks the table. */
export const TABLE_MARK = '\u001f';

export const TABLE_NAME = /^[\w.-]{1,64}$/;
// oxlint-disable-next-line no-control-regex
const PREFIX = /^\u001f([\w.-]{1,64})\u001f/;

/** Takes `TOPIC/TABLE`, or the name of a topic. */
export function splitName(name: string): [topic: string, table: string] {
  if (!name.includes('/')) return [name, ''];
  const [topic, table = ''] = name.split('/');
  return [topic!, table];
}

export const joinName = (topic: string, table: string): string =>
  table ? `${topic}/${table}` : topic;

/** The key under which the room has a row of a table. */
export const storedKeyOf = (table: string, key: string): string =>
  table ? TABLE_MARK + table + TABLE_MARK + key : key;

export const tableOfKey = (storedKey: string | null): string =>
  storedKey?.[0] === TABLE_MARK ? (PREFIX.exec(storedKey)?.[1] ?? '') : '';

/** The key that the app knows. */
export const keyInTable = (storedKey: string): string =>
  storedKey[0] === TABLE_MARK ? storedKey.replace(PREFIX, '') : storedKey;

/** The key that a server gives to an event of a table: a `sortableNumber`, and digits that keep apart events with the same one. */
export const EVENT_KEY = /^[\da-z]{20}$/;
/** No log is so long that its event keys reach this one. Later keys are the app's own. */
export const EVENT_KEYS_END = '001';

export const numberInEventKey = (key: string): number => Number.parseInt(key.slice(0, 11), 36);

/** Event keys begin with a number, such as the end of the log, so that they lie in the order of the events. */
export const sortableNumber = (value: number, digits = 11): string =>
  value.toString(36).padStart(digits, '0');
