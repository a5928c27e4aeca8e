/** Keeps each table in a sorted map. The tables outlive `close`, so another server can go on with them. */
import { OrderedMap } from '@js-sdsl/ordered-map';
import { SCAN_BYTES, type Engine, type Entry, type Put, type Scan, type Table } from './port.ts';

/** The map must not change meanwhile. */
function* entriesIn(
  map: OrderedMap<string, Uint8Array>,
  { from, to, isBackward }: Scan,
): Generator<Entry, undefined> {
  const cursor = isBackward ? map.reverseUpperBound(to) : map.lowerBound(from);
  const [first, end] = [map.begin(), map.end()];
  while (!cursor.equals(end)) {
    const { 0: key, 1: value } = cursor.pointer;
    if (key < from || key >= to) return;
    yield [key, value];
    if (!isBackward) cursor.next();
    else if (cursor.equals(first)) return;
    else cursor.pre();
  }
}

class MemoryTable implements Table {
  readonly #map = new OrderedMap<string, Uint8Array>();

  get(key: string): Uint8Array | undefined {
    return this.#map.getElementByKey(key);
  }

  scan(scan: Scan): Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of entriesIn(this.#map, scan)) {
      bytes += entry[1].length;
      if (entries.push(entry) === scan.count || bytes >= SCAN_BYTES) break;
    }
    return entries;
  }

  async write(puts: Iterable<Put>): Promise<void> {
    // Taking a put can throw.
    const all = [...puts];
    for (const [key, value] of all)
      if (value === undefined) this.#map.eraseElementByKey(key);
      // The value may be a view of a large buffer.
      else this.#map.setElement(key, value.slice());
  }

  async erase(): Promise<void> {}

  async clear(): Promise<void> {
    this.#map.clear();
  }
}

export function createMemoryEngine(): Engine {
  const tables = new Map<string, Table>();
  return {
    isVolatile: true,
    async open(name) {
      if (!tables.has(name)) tables.set(name, new MemoryTable());
      return tables.get(name)!;
    },
    async keepOnly(names) {
      for (const name of tables.keys()) if (!names.includes(name)) tables.delete(name);
    },
    async close() {},
  };
}
