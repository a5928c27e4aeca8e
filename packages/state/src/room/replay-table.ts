import type { ReplayChange, RoomMessage, Rows } from '@odradek/rooms/client';

const byKey = (one: RoomMessage<unknown>, other: RoomMessage<unknown>): number =>
  one.key! < other.key! ? -1 : 1;

/** As `room.replay`, for the rows of a table in the order of their keys, which is that of its events. */
export function replayTable<V>(
  store: Rows<V>,
  listener: (change: ReplayChange<V>) => void,
): () => void {
  let told: ReadonlyMap<string, RoomMessage<V>> = new Map();
  let pending: readonly RoomMessage<V>[] = [];
  let last = '';
  return store.onChange((keys) => {
    const { rows, ...loading } = store.getSnapshot();
    const isFirst = keys.some(
      (key) =>
        told.get(key)?.isPending === false || (rows.get(key)?.isPending === false && key < last),
    );
    const open = isFirst ? rows.keys() : new Set([...keys, ...pending.map(({ key }) => key!)]);
    const messages = [...open].flatMap((key) => rows.get(key) ?? []).sort(byKey);
    const added = messages.filter((it) => !it.isPending);
    if (keys.length > 0) pending = messages.filter((it) => it.isPending);
    last = added.at(-1)?.key ?? last;
    told = rows;
    listener({ ...loading, isFirst, added, pending });
  });
}
