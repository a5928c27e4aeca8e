/**
 * The cursor of a count or of totals. Between two steps it parks a huge edge (parked-edge.ts), and then cannot tell which
 * rows of that edge's run (cut-keys.ts) it has passed. If one of them changes, the answer begins again, and this time
 * keeps the edge and pays for it. So a scan begins again only once for that reason.
 */
import { edgeBehind, runOf } from '../../../queries/cut-keys.ts';
import type { Selection } from '../../../queries/selection.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { IndexCursor, PlacedRow, Viewer } from '../../log/index-cursor.ts';
import { ParkedEdge } from '../../log/parked-edge.ts';
import { cursorOf, type Outlet } from './answer.ts';
import { CHARACTERS_PER_ROW, LONG_CHARACTERS_MAX, copyOf, edgeBytesOf } from './long-keys.ts';

export class CountingScan {
  cursor: IndexCursor;
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  #parked: { readonly edge: ParkedEdge; readonly run: string } | undefined;
  #mayPark = true;

  constructor(outlet: Outlet, selection: Selection) {
    this.#outlet = outlet;
    this.#selection = selection;
    this.cursor = cursorOf(outlet, selection);
  }

  get bytes(): number {
    return this.cursor.bytes + edgeBytesOf(this.cursor);
  }

  beginAgain(): void {
    this.cursor = cursorOf(this.#outlet, this.#selection);
    this.#parked = undefined;
  }

  /** Takes what `cursor.find` gives for a change. If it returns false, the answer has to begin again. */
  admits(...found: (PlacedRow | undefined)[]): boolean {
    const run = this.#parked?.run;
    if (run === undefined || !found.some((it) => it?.indexKey.startsWith(run))) return true;
    this.#mayPark = false;
    return false;
  }

  /** `read` moves the cursor, and returns its price. Undefined if the answer has to begin again. */
  step(store: RoomStore, viewer: Viewer | undefined, read: () => number): number | undefined {
    const resumeCost = this.#unpark(store, viewer);
    if (resumeCost === undefined) return undefined;
    const cost = read();
    if (this.cursor.isAll) this.#mayPark = true;
    else if (this.#mayPark) this.#park(store, this.cursor.edge!);
    return resumeCost + cost;
  }

  #park(store: RoomStore, edge: string): void {
    const run = edge.length > LONG_CHARACTERS_MAX ? runOf(edge) : undefined;
    if (run === undefined) return;
    const { table, isDescending } = this.#selection;
    this.#parked = {
      edge: new ParkedEdge(store, this.#outlet.room, table, edge),
      run: copyOf(run),
    };
    this.cursor.moveTo(copyOf(edgeBehind(edge, isDescending)));
  }

  /** Returns its price, or undefined if the edge's row has gone from its place. */
  #unpark(store: RoomStore, viewer: Viewer | undefined): number | undefined {
    if (this.#parked === undefined) return 0;
    const table = this.#outlet.partition.tableOf(this.#selection.table);
    const edge = this.#parked.edge.restore(store, (row) =>
      this.cursor.placesOf(table, row, viewer),
    );
    this.#parked = undefined;
    if (edge === undefined) {
      this.#mayPark = false;
      return undefined;
    }
    this.cursor.moveTo(edge);
    return 1 + edge.length / CHARACTERS_PER_ROW;
  }
}
