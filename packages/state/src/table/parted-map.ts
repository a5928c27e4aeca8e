/**
 * The map that holds the rows of a table: the latest value for each key of a topic. The map is split into parts by the
 * hash of the key. A snapshot of the table stores each part separately, so only the parts that have changed need to be
 * written again.
 */
import { ColumnRows, propertyOf, type Columns } from './columns.ts';

/** Rows that a query searches. They have numbers from 0 on. */
export interface RowSource<Value> {
  readonly count: number;
  /** Returns a function that reads a property of a row. `path` has the names of nested properties. */
  readonly read: (path: readonly string[]) => (at: number) => unknown;
  readonly keyAt: (at: number) => string;
  /** Creates the object of a row if there is none. */
  readonly take: (at: number) => readonly [key: string, value: Value];
}

export class PartedMap<Value> {
  readonly #parts: (Map<string, Value> | ColumnRows)[];

  constructor(partCount: number) {
    this.#parts = Array.from({ length: partCount }, () => new Map<string, Value>());
  }

  get size(): number {
    return this.#parts.reduce(
      (sum, part) => sum + (part instanceof Map ? part.size : part.count),
      0,
    );
  }

  get(key: string): Value | undefined {
    return this.#mapOf(this.partOf(key)).get(key);
  }

  set(key: string, value: Value): void {
    this.#mapOf(this.partOf(key)).set(key, value);
  }

  delete(key: string): void {
    this.#mapOf(this.partOf(key)).delete(key);
  }

  clear(): void {
    this.#parts.forEach((_, index) => (this.#parts[index] = new Map()));
  }

  *[Symbol.iterator](): Generator<[string, Value], void, undefined> {
    for (const index of this.#parts.keys()) yield* this.#mapOf(index);
  }

  part(index: number): ReadonlyMap<string, Value> {
    return this.#mapOf(index);
  }

  /**
   * Replaces a part. All keys must belong to it. A snapshot may have stored the part in a compact form, as columns
   * (columns.ts). The part then stays in that form until one of its rows is needed as an object.
   */
  loadPart(index: number, part: Columns | Iterable<readonly [string, Value]>): void {
    this.#parts[index] = Symbol.iterator in part ? new Map(part) : new ColumnRows(part);
  }

  /** The rows for a query, which creates objects only for the rows that it takes. */
  sources(): readonly RowSource<Value>[] {
    return this.#parts.map((part) => {
      if (part instanceof Map) return sourceOf([...part]);
      return {
        count: part.count,
        read: (path) => part.read(path),
        keyAt: (at) => part.keyAt(at),
        take: (at) => [part.keyAt(at), part.rowAt(at) as Value],
      };
    });
  }

  partOf(key: string): number {
    let hash = 0;
    for (let at = 0; at < key.length; at++) hash = (hash * 31 + key.charCodeAt(at)) | 0;
    return Math.abs(hash) % this.#parts.length;
  }

  /** Creates the objects of a part when they are first needed. */
  #mapOf(index: number): Map<string, Value> {
    const part = this.#parts[index]!;
    if (part instanceof Map) return part;
    const map = new Map<string, Value>();
    for (let at = 0; at < part.count; at++) map.set(part.keyAt(at), part.rowAt(at) as Value);
    this.#parts[index] = map;
    return map;
  }
}

/** Rows that are objects already. */
export const sourceOf = <Value>(
  entries: readonly (readonly [string, Value])[],
): RowSource<Value> => ({
  count: entries.length,
  read: (path) => (at) => propertyOf(entries[at]![1], path),
  keyAt: (at) => entries[at]![0],
  take: (at) => entries[at]!,
});
