import type { RoomMessage } from '../api.ts';
import type { Table } from '../store/table.ts';

/** Up to here a copy costs a few microseconds, and unlike a reader of the table it can be cloned. */
const COPIED_MAX = 500;

/** The rows of a snapshot as a map. */
export function rowMapOf<V>({ entries, messages }: Table<V>): ReadonlyMap<string, RoomMessage<V>> {
  const pairs = () =>
    messages
      .scan()
      .map((row): [string, RoomMessage<V>] => [row.id, row])
      .values();
  if (messages.size <= COPIED_MAX) return new Map(pairs());
  const map: ReadonlyMap<string, RoomMessage<V>> = {
    size: messages.size,
    get: (key) => entries.get(key)?.message,
    has: (key) => map.get(key) !== undefined,
    keys: () =>
      messages
        .scan()
        .map(({ id }) => id)
        .values(),
    values: () => messages.scan().values(),
    entries: pairs,
    [Symbol.iterator]: pairs,
    forEach(visit, self) {
      for (const row of messages.scan()) visit.call(self, row, row.id, map);
    },
  };
  // Libraries look for `instanceof Map`, and Vue leaves a frozen object alone.
  return Object.freeze(Object.setPrototypeOf(map, Map.prototype) as typeof map);
}
