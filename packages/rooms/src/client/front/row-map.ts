import type { Loading, RoomMessage, RowsSnapshot } from '../api.ts';
import type { Table } from '../store/table.ts';

type RowMap<V> = ReadonlyMap<string, RoomMessage<V>>;

/** The rows of a table as a `Map`, or a function that makes this map at its first call. */
export type LazyRows<V> = RowMap<V> | (() => RowMap<V>);

/** Up to here a map costs a few microseconds. */
const EAGER_MAX = 500;

/** Only a real `Map` can be cloned, and it has to be filled row by row. So a large one waits until somebody reads it. */
export function lazyRowsOf<V>({ messages }: Table<V>): LazyRows<V> {
  let map: Map<string, RoomMessage<V>> | undefined;
  const rows = (): RowMap<V> => {
    if (map) return map;
    map = new Map();
    for (const row of messages.scan()) map.set(row.id, row);
    return map;
  };
  return messages.size > EAGER_MAX ? rows : rows();
}

export function rowsSnapshotOf<V>(rows: LazyRows<V>, loading: Loading): RowsSnapshot<V> {
  if (typeof rows !== 'function') return { rows, ...loading };
  const snapshot = {
    get rows(): RowMap<V> {
      return rows();
    },
    ...loading,
  };
  // Node's console would print "[Getter]" in place of the rows.
  return Object.defineProperty(snapshot, Symbol.for('nodejs.util.inspect.custom'), {
    value: () => ({ ...snapshot }),
  });
}
