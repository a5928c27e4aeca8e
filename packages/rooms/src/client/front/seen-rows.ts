/**
 * Notes what the user sees as a write is made. The server needs it if a restore undoes that (server/admission/seen-basis.ts), or
 * if an earlier pending write is not stored (server/admission/premises.ts).
 */
import { splitName } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { STAMPED_MIN, type Content } from '../../records/room-record.ts';
import { patternOf, tellsParents } from '../../wire/patterns.ts';
import { UNCHECKABLE, type Premise } from '../../wire/premises.ts';
import { SEEN_ROWS_MAX, SEEN_WRITES_MAX } from '../../wire/seen.ts';
import type { Seen, SeenRow, Unseen } from '../../wire/seen.ts';
import type { NewWrite, StoredWrite } from '../storage/format.ts';
import { boundOf } from '../undone.ts';
import type { Lane } from './lanes.ts';
import type { RoomContext } from './lazy-store.ts';
import { contentOf } from './messages.ts';
import { originWithPremises, type WithPremises } from './premises.ts';
import { keysBehind, keysIn, reachOf, tablesIn, type Views, type WrittenRow } from './reach.ts';
import { isUnderView, keptPremises, resentOf } from './resent-premises.ts';

/**
 * The first note of a call serves only to show it. These follow:
 *
 * - `unpredicted`, at once. It holds if the tab ends before the call is stored, or if an earlier write fails before the next note.
 * - `predicted`, or `late` if the prediction takes too long.
 */
export type NoteStage = 'unpredicted' | 'predicted' | 'late';

/** Adds the `origin`, or returns the same write. A draft has no `sequence`. */
export type SeenNote = (write: NewWrite, sequence?: number, stage?: NoteStage) => NewWrite;

/** So many earlier writes fit into an `origin` one by one, besides its rows. */
const EARLIER_MAX = 24;

type Context = Pick<RoomContext, 'mirror' | 'shownOffsets' | 'user' | 'patterns'>;

const viewsOf = ({ mirror }: Context, lane: Lane): Views =>
  [...mirror.lanes.watchersOf(lane)] as unknown as Views;

/** Undefined if no server has told the views yet. */
const viewedIn = ({ patterns }: Context, { room }: Lane): readonly string[] | undefined =>
  patterns() === undefined ? undefined : patternOf(room, patterns())[1];

/** Undefined if no server has told the parents yet. */
const linksIn = (room: Context, lane: Lane): readonly string[] | undefined =>
  tellsParents(room.patterns()) ? viewedIn(room, lane) : undefined;

const hasView = (room: Context, lane: Lane): boolean | undefined =>
  viewedIn(room, lane)?.some((name) => splitName(name)[0] === lane.topic);

const ownRowOf = (write: NewWrite): WrittenRow[] =>
  write.key === null ? [] : [[write.key, contentOf(write)]];

/**
 * Undefined unless the lane has a view.
 *
 * @param mayHaveView - whether to assume one while the server has not told
 */
export function noteSeen(room: Context, lane: Lane, mayHaveView: boolean): SeenNote | undefined {
  const views = viewsOf(room, lane);
  const state =
    room.shownOffsets.viewedIn(lane) ??
    views
      .map(({ seed }) => seed && { ...seed, ...seed.records.at(-1)! })
      .find((it) => it && it.timestampMs >= STAMPED_MIN);
  if (!state && !(hasView(room, lane) ?? mayHaveView)) return undefined;
  const shown = views.map((view) => view.shown.table.entries);
  const tables = tablesIn(views);
  const { failureCount } = room.mirror;
  let kept: Premise[] | undefined;
  return (write, sequence = Infinity, stage) => {
    // A premise may have failed while a schema was checking the write.
    kept ??= room.mirror.failureCount > failureCount ? [UNCHECKABLE] : [];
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
    const layers =
      stage === 'predicted' && write.key === null
        ? views.flatMap(({ store }) => store.layers.get(sequence) ?? [])
        : [];
    // The number stands for a list of rows.
    const ids = new Set(layers.flatMap(({ read }) => [...read]));
    const read = ids.has(0) ? null : rowsOf(ids as Set<string>);
    const isKnown = layers.some((it) => it.written.size + it.read.size) && count <= SEEN_ROWS_MAX;
    const written = [...ownRowOf(write), ...layers.flatMap((it) => [...it.written])];
    for (const [key, row] of written) {
      keys.add(key);
      follow(row);
    }
    const named = rowsOf(keys, follow);
    const seen: Seen | Unseen = state
      ? [state.offset, boundOf(state), named, isKnown ? read : null, state.boundMs ? 1 : 0]
      : [null, [], [], null, (write.origin as string | undefined) ?? 0];
    for (const id of ids) if (id !== 0) keys.add(id);
    // The server's run of a call may reach further than its prediction.
    if (write.key === null) for (const key of keysBehind(write, views)) keys.add(key);
    const found = reachOf(write, written, keys, views, linksIn(room, lane));
    const reach = stage || write.key !== null ? found : { keys };
    const isProvisional = stage === 'unpredicted';
    const noted = originWithPremises(room, write, seen, sequence, reach, { kept, isProvisional });
    return state || noted.origin.endsWith(']]') ? { ...write, ...noted } : write;
  };
}

/** The `origin` for a refused write that is made anew. Undefined unless its topic has a view. */
export function originOfRepeated(room: Context, write: StoredWrite): WithPremises | undefined {
  const { mirror, shownOffsets } = room;
  if (!shownOffsets.viewedIn(write) && !isUnderView(write) && !hasView(room, write))
    return undefined;
  // The writes that are still unstored come behind this one.
  const before = mirror.unstored.all.scan({}, 1)[0]?.sequence ?? Infinity;
  const views = viewsOf(room, write);
  // A call has no prediction yet, so it may depend on any row.
  const reach = reachOf(
    write,
    ownRowOf(write),
    keysBehind(write, views),
    views,
    linksIn(room, write),
  );
  const kept = keptPremises(write, mirror.attempts);
  return originWithPremises(room, write, resentOf(write), before, reach, kept);
}
