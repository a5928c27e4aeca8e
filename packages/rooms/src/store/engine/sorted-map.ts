import { OrderedMap } from '@js-sdsl/ordered-map';
import type { Scan } from './port.ts';

export type SortedMap<Value> = OrderedMap<string, Value>;

export const createSortedMap = <Value>(): SortedMap<Value> => new OrderedMap();

/** The map must not change meanwhile. */
export function* entriesIn<Value>(
  map: SortedMap<Value>,
  { from, to, isBackward }: Omit<Scan, 'count'>,
): Generator<readonly [key: string, value: Value], undefined> {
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
