/**
 * The rows of a window as they were at one moment, for a page that is slower than the writes (see table-snapshot.ts). The
 * window knows their offsets, so they are read from the log.
 */
import type { Summary } from '../../../queries/virtual-topic.ts';
import { toggleRow } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS } from '../../users/accounts.ts';
import type { Answer, Outlet, PastState, SnapshotTools } from './answer.ts';
import { positionOf, summaryUpTo } from './made-records.ts';
import { PastRows, type PastRow } from './past-rows.ts';

/** Where a row of a window is. Its time is a result of `digestTimeOf`. */
export interface Place extends Position {
  readonly key: string;
  /** Only the `edgeBehind` it, if the place `isShortened`. */
  readonly indexKey: string;
  readonly isShortened?: true;
}

export interface WindowPart {
  /** The keys whose rows the page must not have. */
  readonly absentKeys: readonly string[];
  readonly records: readonly LogRecord[];
  /** How many rows it has judged. */
  readonly count: number;
}

export class WindowSnapshot implements PastState {
  readonly position: Position;
  digest: number;
  readonly ownSequence: number | undefined;
  readonly deletedAt: number;
  readonly rows: PastRows;
  readonly #hasMore: boolean;
  readonly #isDescending: boolean;
  /** By key, in the order of the window, without the lost rows. */
  readonly #places: Map<string, Place>;
  readonly #absentKeys: string[];

  /** `due` has the keys in which the page differs from `places`. */
  constructor(
    outlet: Outlet,
    tools: SnapshotTools,
    store: RoomStore,
    { digest, summary }: Answer,
    places: readonly Place[],
    due: ReadonlySet<string>,
    isDescending: boolean,
  ) {
    this.#isDescending = isDescending;
    this.position = positionOf(outlet.partition);
    this.digest = digest;
    this.ownSequence = tools.ownSequenceIn(store);
    this.deletedAt = store.rooms.get(outlet.room).deletedAt;
    this.rows = new PastRows(tools, (row) => this.#onLost(row));
    this.#hasMore = summary?.last !== undefined;
    this.#places = new Map(places.map((place) => [place.key, place]));
    this.#absentKeys = [...due].filter((key) => !this.#places.has(key));
    for (const { key, offset, timestampMs } of places) {
      this.rows.add({ key, offset, timestampMs, digestTime: timestampMs });
      if (due.has(key)) this.rows.makeDue(offset);
    }
  }

  /** It names the last row that is left, because the index key of a lost row has some of that row's values. */
  get summary(): Summary {
    return summaryUpTo(this.#lastPlace, this.#isDescending);
  }

  get bytes(): number {
    return this.rows.bytes + COSTS.windowRow * this.#absentKeys.length;
  }

  get hasGaps(): boolean {
    return this.rows.hasLostRows;
  }

  /** Without a last row, a summary could not say that there are more. */
  get isBroken(): boolean {
    return (
      this.rows.isBroken || (this.#hasMore && this.rows.hasLostRows && this.#places.size === 0)
    );
  }

  get isSent(): boolean {
    return !this.isBroken && this.rows.isSettled && this.#absentKeys.length === 0;
  }

  placeOf(key: string): Place | undefined {
    return this.#places.get(key);
  }

  /** Removes and returns what the page is to get next. */
  take(view: View): WindowPart {
    const { records, count } = this.rows.take(view, this.position.offset);
    return { absentKeys: this.#absentKeys.splice(0), records, count };
  }

  /** Undefined unless more rows follow. */
  get #lastPlace(): Place | undefined {
    return this.#hasMore ? [...this.#places.values()].at(-1) : undefined;
  }

  #onLost({ key, offset, digestTime }: PastRow): void {
    this.digest = toggleRow(this.digest, offset, digestTime);
    this.#places.delete(key);
    this.#absentKeys.push(key);
  }
}
