/**
 * Notes what the user sees as a write is made. The server needs it if a restore undoes that (server/admission/seen-basis.ts), or
 * if an earlier pending write is not stored (server/admission/premises.ts).
 */
import { utf8Decode } from '@odradek/protocol/utf8';
import { storedKeyOf } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { STAMPED_MIN, type Content } from '../../records/room-record.ts';
import { ORIGIN_LENGTH_MAX, SEEN_ROWS_MAX, SEEN_WRITES_MAX } from '../../wire/seen.ts';
import type { Seen, SeenRow } from '../../wire/seen.ts';
import type { NewWrite } from '../storage/format.ts';
import { boundOf } from '../undone.ts';
import type { Lane } from './lanes.ts';
import type { RoomContext } from './lazy-store.ts';
import { contentOf } from './messages.ts';
import { pendingChangesIn } from './pending-changes.ts';
import type { View } from './view.ts';

/** Adds the `origin`. A call gets a more exact one with its `sequence`, when its prediction has run. */
export type SeenNote = (write: NewWrite, sequence?: number) => NewWrite;

/** So many earlier writes fit into an `origin` one by one, besides its rows. */
const EARLIER_MAX = 24;
/** Sequence numbers can still get longer, and the session adds one. */
const LENGTH_MAX = ORIGIN_LENGTH_MAX - 200;

function fieldsOf(row: Content | undefined): unknown[] {
  try {
    return Object.values(JSON.parse(utf8Decode(row!.value!)));
  } catch {
    return [];
  }
}

/** Undefined unless the tab has shown rows of the lane under a view. */
export function noteSeen(
  { mirror, shownOffsets, user }: Pick<RoomContext, 'mirror' | 'shownOffsets' | 'user'>,
  lane: Lane,
): SeenNote | undefined {
  const views = [...mirror.lanes.watchersOf(lane)] as View<unknown, unknown>[];
  const state =
    shownOffsets.viewedIn(lane) ??
    views
      .map(({ seed }) => seed && { ...seed, ...seed.records.at(-1)! })
      .find((it) => it && it.timestampMs >= STAMPED_MIN);
  if (!state) return undefined;
  const shown = views.map((view) => view.shown.table.entries);
  const tables = ['', ...views.flatMap(({ topic }) => [...(topic.tables?.keys() ?? [])])];
  return (write, sequence = 0) => {
    const keys = new Set<string>();
    const follow = (row: Content | undefined): void => {
      for (const field of fieldsOf(row))
        if (typeof field !== 'object')
          for (const table of tables) keys.add(storedKeyOf(table, `${field}`));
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
    const layers = views.flatMap(({ store }) => store.layers.get(sequence) ?? []);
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
    const plain = { ...write, origin: JSON.stringify(seen) };
    const changes = pendingChangesIn(mirror.lanes, lane);
    const author = user()?.id ?? null;
    changes.catchUp(mirror.lanes.snapshot(lane), views, author);
    for (const id of ids) if (id !== 0) keys.add(id);
    const premises = changes.premisesOf(write, sequence, keys, views, author);
    if (premises.length === 0) return plain;
    const origin = JSON.stringify([...seen, null, premises]);
    if (origin.length <= LENGTH_MAX) return { ...write, origin };
    const first = premises.reduce((lowest, [each]) => Math.min(lowest, each), Infinity);
    const range = [-first, changes.countFrom(first, sequence)];
    return { ...write, origin: JSON.stringify([...seen, null, [range]]) };
  };
}
