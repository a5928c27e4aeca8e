/**
 * Notes what the user sees as a write is made. The server needs it if a restore undoes that (server/admission/seen-basis.ts), or
 * if an earlier pending write is not stored (server/admission/premises.ts).
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import { storedKeyOf } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { STAMPED_MIN, type Content } from '../../records/room-record.ts';
import { SEEN_ROWS_MAX, SEEN_WRITES_MAX } from '../../wire/seen.ts';
import type { Seen, SeenRow } from '../../wire/seen.ts';
import type { NewWrite, StoredWrite } from '../storage/format.ts';
import { boundOf } from '../undone.ts';
import type { Lane } from './lanes.ts';
import type { RoomContext } from './lazy-store.ts';
import { contentOf } from './messages.ts';
import { originWithPremises } from './premises.ts';
import { isUnderView, keptPremises, resentOf } from './resent-premises.ts';
import type { View } from './view.ts';

/** Adds the `origin`. A call gets a more exact one when its prediction has run. A draft has no `sequence`. */
export type SeenNote = (write: NewWrite, sequence?: number, isPredicted?: boolean) => NewWrite;

/** So many earlier writes fit into an `origin` one by one, besides its rows. */
const EARLIER_MAX = 24;

type Context = Pick<RoomContext, 'mirror' | 'shownOffsets' | 'user'>;

/** The keys of the rows to which a row may refer. */
function keysIn(row: Content | undefined, tables: readonly string[]): string[] {
  try {
    const value: unknown = JSON.parse(utf8Decode(row!.value!));
    // The only argument of a call may be a key.
    return (typeof value === 'object' ? Object.values(value!) : [value]).flatMap((field) =>
      typeof field === 'object' ? [] : tables.map((table) => storedKeyOf(table, `${field}`)),
    );
  } catch {
    return [];
  }
}

const viewsOf = ({ mirror }: Context, lane: Lane): View<unknown, unknown>[] =>
  [...mirror.lanes.watchersOf(lane)] as View<unknown, unknown>[];

const tablesIn = (views: readonly View<unknown, unknown>[]): string[] => [
  '',
  ...views.flatMap(({ topic }) => [...(topic.tables?.keys() ?? [])]),
];

/** The keys in a write's fields or arguments, those in the shown rows with these keys, and so on. */
function keysBehind(write: NewWrite, views: readonly View<unknown, unknown>[]): Set<string> {
  const tables = tablesIn(views);
  const keys = new Set([...(write.key ? [write.key] : []), ...keysIn(contentOf(write), tables)]);
  let count = 0;
  for (const key of keys)
    for (const { shown } of views) {
      const row = shown.table.entries.get(key)?.record;
      if (row && ++count <= SEEN_ROWS_MAX) for (const next of keysIn(row, tables)) keys.add(next);
    }
  return keys;
}

/** Undefined unless the tab has shown rows of the lane under a view. */
export function noteSeen(room: Context, lane: Lane): SeenNote | undefined {
  const views = viewsOf(room, lane);
  const state =
    room.shownOffsets.viewedIn(lane) ??
    views
      .map(({ seed }) => seed && { ...seed, ...seed.records.at(-1)! })
      .find((it) => it && it.timestampMs >= STAMPED_MIN);
  if (!state) return undefined;
  const shown = views.map((view) => view.shown.table.entries);
  const tables = tablesIn(views);
  return (write, sequence = Infinity, isPredicted = false) => {
    const keys = new Set<string>();
    const follow = (row: Content | undefined): void => {
      for (const key of keysIn(row, tables)) keys.add(key);
    };
    let count = 0;
    let earlierCount = 0;
    const rowsOf = (ids: Iterable<string>, onRow?: typeof follow): SeenRow[] => {
      const rows: SeenRow[] = [];
      for (const id of ids)
        for (const entries of shown) {
          const { confirmed, record, writers = [] } = entries.get(id) ?? {};
          if (!(confirmed ?? record) || ++count > SEEN_ROWS_MAX) continue;
          const { offset = -1, timestampMs = 0 } = confirmed ?? {};
          const pending = record && record.offset < 0 ? (record.sequence ?? 0) : 0;
          const row: [...SeenRow] = [hashOfText(id), offset, timestampMs, pending];
          let isNamed: boolean | undefined;
          // The last write cannot stand for the earlier ones: it may have been made while the tab did not show them, or be cancelled.
          for (const { write } of writers) {
            if (write.sequence < pending)
              if (++earlierCount > EARLIER_MAX) row[4] = -write.sequence;
              else if (row.length < 3 + SEEN_WRITES_MAX) row.push(write.sequence);
              else if (write.acceptedMs || !isNamed) row.push(-write.sequence);
              else row.push(0, -write.sequence);
            if (write.key && !write.removed) break;
            // Such a write has named those in front of it, except for lost ones that have become pending since.
            isNamed = `${write.origin}`.includes(`${row[0]}`);
          }
          rows.push(row);
          onRow?.(record);
        }
      return rows;
    };
    const layers = isPredicted
      ? views.flatMap(({ store }) => store.layers.get(sequence) ?? [])
      : [];
    // The number stands for a list of rows.
    const ids = new Set(layers.flatMap(({ read }) => [...read]));
    const read = ids.has(0) ? null : rowsOf(ids as Set<string>);
    const isKnown = layers.some((it) => it.written.size + it.read.size) && count <= SEEN_ROWS_MAX;
    const written = layers.flatMap((it) => [...it.written]);
    for (const [key, row] of write.key ? [[write.key, contentOf(write)] as const] : written) {
      keys.add(key);
      follow(row);
    }
    const seen: Seen = [
      state.offset,
      boundOf(state),
      rowsOf(keys, follow),
      isKnown ? read : null,
      state.boundMs ? 1 : 0,
    ];
    for (const id of ids) if (id !== 0) keys.add(id);
    // A call may have no prediction, or one that is late.
    if (write.key === null) for (const key of keysBehind(write, views)) keys.add(key);
    return { ...write, origin: originWithPremises(room, write, seen, sequence, keys) };
  };
}

/** The `origin` for a refused write that is made anew. Undefined unless its topic has a view. */
export function originOfRepeated(room: Context, write: StoredWrite): string | undefined {
  const { mirror, shownOffsets } = room;
  if (!shownOffsets.viewedIn(write) && !isUnderView(write)) return undefined;
  // The writes that are still unstored come behind this one.
  const before = mirror.unstored.all.scan({}, 1)[0]?.sequence ?? Infinity;
  // A call has no prediction yet, so it may depend on any row.
  const keys = write.key === null ? undefined : keysBehind(write, viewsOf(room, write));
  const kept = keptPremises(write, () => [
    ...mirror.refused.values(),
    ...mirror.lanes
      .snapshot(write)
      .scan({ before })
      .filter(({ outcome }) => !outcome),
  ]);
  return originWithPremises(room, write, resentOf(write), before, keys, kept);
}
