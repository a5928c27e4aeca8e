/**
 * The keys of a table's events. An ordered key is one that a server or an import has made. Any other is foreign: it comes from
 * another program, whose next file may use it for another event.
 */
import { hash } from 'node:crypto';
import type { App } from '@odradek/rooms/app';
import {
  KEY_SUFFIX_DIGITS,
  isEvent,
  isOrderedKey,
  type CarriedRecord,
  type ImportedRecord,
} from '@odradek/rooms/operator';
import { identityOf } from './as-stored.ts';
import type { ImportOptions } from './import-options.ts';
import type { Remarks } from './remarks.ts';
import type { Entry } from './spool.ts';

/** The suffixes of servers and of release 0.3.0 begin with 0 or 1. */
const SUFFIX_MIN = 2 * 36 ** (KEY_SUFFIX_DIGITS - 1);
const SUFFIX_COUNT = 36 ** KEY_SUFFIX_DIGITS - SUFFIX_MIN;
/** Each ordered key is greater. */
const BEFORE_ORDERED_KEYS = '0';

export const isOfTable = ({ topic }: CarriedRecord): boolean => topic.includes('/');

/** For an event. */
export const hasForeignKey = (event: CarriedRecord): boolean =>
  isOfTable(event) && event.key !== null && !isOrderedKey(event.key);

/** A digest of the event as the file has it. An edit leaves nothing else of that, so its new key ends with this digest. */
export function keySuffixOf(event: CarriedRecord): string {
  const fields = Buffer.from(JSON.stringify([event.key, event.author, event.timestampMs]));
  const digest = hash('sha256', Buffer.concat([fields, identityOf(event)!]), 'buffer');
  return (SUFFIX_MIN + (digest.readUIntLE(0, 6) % SUFFIX_COUNT)).toString(36);
}

/** The result of `keySuffixOf` in the key of a stored event. Undefined if no import has made that key. */
export function keySuffixIn(event: CarriedRecord): string | undefined {
  if (!isOfTable(event) || !isOrderedKey(event.key!)) return undefined;
  const suffix = event.key!.slice(-KEY_SUFFIX_DIGITS);
  return Number.parseInt(suffix, 36) >= SUFFIX_MIN ? suffix : undefined;
}

export const withNewKey = (event: CarriedRecord): ImportedRecord => ({
  ...event,
  key: null,
  keySuffix: keySuffixOf(event),
});

/** Warns of foreign keys that would break the order of their table. Those of Firebase do not. */
export class KeyOrder {
  readonly #app: App;
  readonly #remarks: Remarks;
  readonly #advice: string;
  /** By `TOPIC/TABLE|ROOM`. */
  readonly #lastKeys = new Map<string, string>();

  constructor(app: App, { keyField }: ImportOptions, remarks: Remarks) {
    this.#app = app;
    this.#remarks = remarks;
    this.#advice =
      keyField === undefined
        ? 'remove the keys from the file'
        : `leave out --key-field, and pass --ignore ${keyField} or keep it in a field with an index`;
  }

  /** Call it for each entry that is added with its own key. */
  check({ record, line }: Entry): void {
    if (!isEvent(this.#app, record) || !hasForeignKey(record)) return;
    const key = record.key!;
    const place = `${record.topic}|${record.room}`;
    if (key < BEFORE_ORDERED_KEYS && key > (this.#lastKeys.get(place) ?? ''))
      return void this.#lastKeys.set(place, key);
    this.#remarks.add(
      'order',
      record.topic,
      `the event keeps its key, so get and replies find it, but queries will not have the order of the events: they sort such keys as text, and may put new events in front. For keys in order, ${this.#advice}`,
      line,
    );
  }
}
