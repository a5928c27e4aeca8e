/**
 * Keeps the contents of a topic in memory as a table. Each row holds the latest value of one record key. Local changes
 * that have not been sent to the topic yet take precedence over the topic's values. This class does no I/O.
 */
import { isSameValue } from '@odradek/client/same-value';
import { PartedMap, sourceOf, type RowSource } from './parted-map.ts';

/** A record of the topic. */
export interface TableChange<Row> {
  readonly key: string;
  /** Null deletes the row. */
  readonly value: Row | null;
  /** The record's value as JSON, if it says more than the row. */
  readonly text?: string | undefined;
}

export interface RowChange<Row> {
  readonly key: string;
  /** Undefined if there was no row with this key. */
  readonly before: Row | undefined;
  /** Undefined if the row is deleted. */
  readonly after: Row | undefined;
}

export interface RowsToSearch<Row> {
  readonly stored: readonly RowSource<Row>[];
  /** Rows in `stored` with these keys are not valid, because the application has changed them. */
  readonly hidden: Pick<ReadonlyMap<string, unknown>, 'has' | 'size'>;
  readonly changed: RowSource<Row>;
}

export class Table<Row> {
  /** The rows of the topic, without unsent changes. */
  readonly stored: PartedMap<Row>;
  /** The `text` of the latest record of each key. */
  readonly texts: PartedMap<string>;
  /** By key and local number, oldest first. */
  readonly #unsent = new Map<string, Map<number, TableChange<Row>>>();
  /**
   * For each row that has changed since the last call of `takeChanges`: the row at that call, and whether it had unsent
   * changes.
   */
  readonly #before = new Map<string, readonly [row: Row | undefined, isUnsent: boolean]>();

  constructor(partCount: number) {
    this.stored = new PartedMap(partCount);
    this.texts = new PartedMap(partCount);
  }

  get(key: string): Row | undefined {
    const unsent = this.#unsent.get(key);
    if (unsent === undefined) return this.stored.get(key);
    return [...unsent.values()].at(-1)?.value ?? undefined;
  }

  /** The `text` that belongs to the row that `get` returns. */
  textOf(key: string): string | undefined {
    const unsent = this.#unsent.get(key);
    return unsent === undefined ? this.texts.get(key) : [...unsent.values()].at(-1)?.text;
  }

  *entries(): Generator<readonly [string, Row], void, undefined> {
    for (const entry of this.stored) if (!this.#unsent.has(entry[0])) yield entry;
    for (const key of this.#unsent.keys()) {
      const row = this.get(key);
      if (row !== undefined) yield [key, row];
    }
  }

  /** All rows, for a query. It creates objects only for the rows that it takes. */
  sources(): RowsToSearch<Row> {
    const changed = [...this.#unsent.keys()].flatMap((key): (readonly [string, Row])[] => {
      const row = this.get(key);
      return row === undefined ? [] : [[key, row]];
    });
    return { stored: this.stored.sources(), hidden: this.#unsent, changed: sourceOf(changed) };
  }

  /** Whether the row has changes that the topic does not contain yet. */
  isUnsent(key: string): boolean {
    return this.#unsent.has(key);
  }

  apply({ key, value, text }: TableChange<Row>): void {
    this.#remember(key);
    if (text === undefined) this.texts.delete(key);
    else this.texts.set(key, text);
    if (value === null) this.stored.delete(key);
    else this.stored.set(key, value);
  }

  /** Removes all rows of the topic, because it is read again. */
  clearStored(): void {
    for (const [key] of this.stored) this.#remember(key);
    this.stored.clear();
    this.texts.clear();
  }

  addUnsent(local: number, change: TableChange<Row>): void {
    const { key } = change;
    this.#remember(key);
    const unsent = this.#unsent.get(key);
    if (unsent === undefined) this.#unsent.set(key, new Map([[local, change]]));
    else unsent.set(local, change);
  }

  removeUnsent(local: number, key: string): void {
    this.#remember(key);
    const unsent = this.#unsent.get(key);
    const row = unsent?.get(local)?.value;
    unsent?.delete(local);
    if (unsent?.size === 0) this.#unsent.delete(key);
    // The topic usually has the same row now. Keep the object, because an application may compare objects.
    const stored = this.stored.get(key);
    if (row != null && stored !== undefined && isSameValue(stored, row)) this.stored.set(key, row);
  }

  /** The rows that have changed since the last call. A row also changes when its last unsent change was sent. */
  takeChanges(): readonly RowChange<Row>[] {
    const changes: RowChange<Row>[] = [];
    for (const [key, [before, wasUnsent]] of this.#before) {
      const after = this.get(key);
      if (before !== after || (after !== undefined && wasUnsent !== this.isUnsent(key)))
        changes.push({ key, before, after });
    }
    this.#before.clear();
    return changes;
  }

  #remember(key: string): void {
    if (!this.#before.has(key)) this.#before.set(key, [this.get(key), this.isUnsent(key)]);
  }
}
