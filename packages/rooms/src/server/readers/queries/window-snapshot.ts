/**
 * The rows of a window as they were at one moment, for a page that is slower than the writes (see table-snapshot.ts). The
 * window knows their offsets, so they are read from the log.
 */
import type { Summary } from '../../../queries/virtual-topic.ts';
import { digestTimeOf } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS } from '../../users/accounts.ts';
import type { Answer, Outlet, PastState, SnapshotTools } from './answer.ts';
import { positionOf, tombstoneOf } from './made-records.ts';

const ROWS_PER_READ = 500;

/** A key in which the page differs, and where its row is. A row without a place has left the window. */
export type DueRow<Place> = readonly [key: string, place: Place | undefined];

/** The time of a place is a result of `digestTimeOf`. */
export class WindowSnapshot<Place extends Position> implements PastState {
  readonly position: Position;
  readonly digest: number;
  readonly summary: Summary | undefined;
  readonly ownSequence: number | undefined;
  readonly deletedAt: number;
  readonly #tools: SnapshotTools;
  /** In the order of the log. Those without a place come first. */
  readonly #due: DueRow<Place>[];
  /** The result of the last read of the log, by offset. */
  #fetched = new Map<number, LogRecord>();
  /** How many of the due rows that read has covered. */
  #fetchedCount = 0;

  constructor(
    outlet: Outlet,
    tools: SnapshotTools,
    store: RoomStore,
    { digest, summary }: Answer,
    due: DueRow<Place>[],
  ) {
    this.position = positionOf(outlet.partition);
    this.digest = digest;
    this.summary = summary;
    this.ownSequence = tools.ownSequenceIn(store);
    this.deletedAt = store.rooms.get(outlet.room).deletedAt;
    this.#tools = tools;
    this.#due = due.sort(([, one], [, other]) => (one?.offset ?? -1) - (other?.offset ?? -1));
  }

  get bytes(): number {
    const fetched = [...this.#fetched.values()].reduce((sum, row) => sum + row.sizeBytes, 0);
    return COSTS.windowRow * this.#due.length + fetched;
  }

  get isSent(): boolean {
    return this.#due.length === 0;
  }

  /** Comes before each `take`. */
  async fetch(): Promise<void> {
    const next = this.#due.slice(0, ROWS_PER_READ);
    const offsets = next.flatMap(([, place]) => place?.offset ?? []);
    const { records, count } = await this.#tools.read(offsets);
    this.#fetched = new Map(records.map((record) => [record.offset, record]));
    this.#fetchedCount = next.length - offsets.length + count;
  }

  /** Removes the next rows, and returns their records. Undefined if the log or the view no longer has one as it was. */
  take(view: View): { readonly rows: DueRow<Place>[]; readonly records: LogRecord[] } | undefined {
    const rows = this.#due.splice(0, this.#fetchedCount);
    const records: LogRecord[] = [];
    for (const [key, place] of rows) {
      const row = place && this.#fetched.get(place.offset);
      const shown = row && view(row);
      if (place && (!shown || digestTimeOf(shown) !== place.timestampMs)) return undefined;
      records.push(shown ?? tombstoneOf(key, this.position));
    }
    this.#fetched.clear();
    return { rows, records };
  }
}
