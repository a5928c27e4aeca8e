/** A query that starts at a row has two windows, which lead away from that row in opposite directions. */
import { subscribeOf } from '@odradek/ports';
import type { Query, QuerySnapshot } from './api.ts';

type Window<V> = Omit<Query<V>, 'loadPrevious'>;

/** By the window that leads on from the row, and then by the other. */
const joined = /*@__PURE__*/ new WeakMap<object, WeakMap<object, unknown>>();

/** `back` has one row more than it shows, which tells whether there are further ones. */
export function withPrevious<V>(on: Window<V>, back: Window<V>, step: number): Query<V> {
  const known = joined.get(on) ?? new WeakMap<object, unknown>();
  joined.set(on, known);
  if (known.has(back)) return known.get(back) as Query<V>;
  const listeners = new Set<() => void>();
  let count = 0;
  let sources: readonly unknown[] = [];
  let shown: QuerySnapshot<V>;

  function getSnapshot(): QuerySnapshot<V> {
    const ahead = on.getSnapshot();
    const behind = back.getSnapshot();
    const now = [ahead, behind, count];
    if (now.every((it, at) => it === sources[at])) return shown;
    sources = now;
    const rows = [...behind.rows.slice(0, count).reverse(), ...ahead.rows];
    const isSame =
      rows.length === shown?.rows.length && rows.every((it, at) => it === shown.rows[at]);
    shown = {
      ...ahead,
      rows: isSame ? shown.rows : rows,
      error: ahead.error ?? behind.error,
      isComplete: ahead.isComplete && (count === 0 || behind.isComplete),
      hasPrevious: behind.rows.length > count || behind.hasMore,
    };
    return shown;
  }

  const subscribe = subscribeOf(getSnapshot, (listener) => {
    let told: unknown;
    const tell = (): void => {
      if (told !== (told = getSnapshot())) listener();
    };
    const ends = [on.subscribe(tell), back.subscribe(tell)];
    listeners.add(tell);
    return () => {
      listeners.delete(tell);
      if (listeners.size === 0) count = 0;
      for (const end of ends) end();
    };
  });

  function loadPrevious(more?: number): void {
    const added = more! > 0 ? Math.ceil(more!) : step;
    count += added;
    back.loadMore(added);
    for (const tell of [...listeners]) tell();
  }

  const { loadMore, isPending } = on;
  const query = { getSnapshot, subscribe, loadMore, loadPrevious, isPending };
  known.set(back, query);
  return query;
}
