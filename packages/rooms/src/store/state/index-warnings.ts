/** Tells the operator when an index gives other results than the app may expect. */
import type { LogFields, Logger } from '@odradek/ports';
import { TEXT_LENGTH_MAX, partsOf, valueOfPart } from '../../queries/index-key.ts';
import type { Selection } from '../../queries/selection.ts';

const UNMIGRATED =
  'a row cannot be migrated, so queries and counts by an index leave it out: correct the migration, or write the row again';
const UNSORTED = `a query may have rows in the wrong order, because an index sorts texts by their first ${TEXT_LENGTH_MAX} characters: sort by a shorter field`;

/** It outlives the loads of its store, and logs each warning once for a table or an index. */
export class IndexWarnings {
  readonly #logger: Logger;
  readonly #store: string;
  readonly #logged = new Set<string>();

  constructor(logger: Logger, store: string) {
    this.#logger = logger;
    this.#store = store;
  }

  onUnmigratedRow(topic: string, key: string, offset: number): void {
    this.#warnOnce(UNMIGRATED, topic, { topic, key, offset });
  }

  /** Takes the rows of one step of a scan. */
  checkOrder(
    { table, fields }: Pick<Selection, 'table' | 'fields'>,
    rows: readonly { readonly indexKey: string }[],
  ): void {
    for (let at = 1; at < rows.length; at++) {
      if (!isOrderedByHash(rows[at - 1]!.indexKey, rows[at]!.indexKey)) continue;
      const index = `${table}(${fields.join(', ')})`;
      return this.#warnOnce(UNSORTED, index, { index });
    }
  }

  #warnOnce(message: string, subject: string, fields: LogFields): void {
    if (this.#logged.has(message + subject)) return;
    this.#logged.add(message + subject);
    this.#logger.warn(message, { store: this.#store, ...fields });
  }
}

/** Whether the first field in which two index keys differ has two long texts with the same beginning. */
function isOrderedByHash(one: string, other: string): boolean {
  if (one.length <= TEXT_LENGTH_MAX || !other.startsWith(one.slice(0, TEXT_LENGTH_MAX)))
    return false;
  const parts = partsOf(one).slice(0, -1);
  const otherParts = partsOf(other);
  const at = parts.findIndex((part, place) => part !== otherParts[place]);
  if (at < 0) return false;
  const text = String(valueOfPart(parts[at]!));
  const otherText = String(valueOfPart(otherParts[at]!));
  const areLong = Math.min(text.length, otherText.length) > TEXT_LENGTH_MAX;
  return areLong && otherText.startsWith(text.slice(0, TEXT_LENGTH_MAX));
}
