/**
 * A call runs again when a row that it has read leaves the tab, as when the query that had the row is closed. The tab then searches
 * the device for that row. Until the search ends, the call keeps its last prediction, so that no list shows its rows without it.
 */
import type { CopiedRecord } from '../../storage/format.ts';
import type { Below, Layer, Records } from '../../store/overlay.ts';
import { isSameRow } from '../../store/same-record.ts';
import type { Floors } from './floors.ts';

/** A row as it was before a call has written it. */
interface Base {
  readonly key: string;
  /** With the earlier pending writes on top. Undefined unless the call has got it by its key. */
  readonly read: CopiedRecord | undefined;
  readonly confirmed: CopiedRecord | undefined;
}

export class LastPredictions {
  readonly #bases = new WeakMap<Layer, readonly Base[]>();
  readonly #floors: Floors;
  readonly #confirmed: (key: string) => CopiedRecord | undefined;

  constructor(floors: Floors, confirmed: (key: string) => CopiedRecord | undefined) {
    this.#floors = floors;
    this.#confirmed = confirmed;
  }

  /** Takes the result of a run, which replaces the last prediction. */
  note(layer: Layer, below: Below, written: Records): void {
    const bases = [...written.keys()].map((key) => ({
      key,
      // Reading a row that the call has only written would make it run again for each change of that row.
      read: layer.read.has(key) ? below.get(key) : undefined,
      confirmed: this.#confirmed(key),
    }));
    this.#bases.set(layer, bases);
  }

  /** Whether the last prediction may stay. It must not hide a change of one of its rows, nor keep one that a view has taken back. */
  holds(layer: Layer, below: Below): boolean {
    const isUnchanged = ({ key, read, confirmed }: Base): boolean => {
      const present = this.#confirmed(key);
      if (confirmed && !present) return !this.#floors.doubts(confirmed, confirmed.offset);
      return read ? isSameRow(read, below.get(key)) : isSameRow(confirmed, present);
    };
    return this.#bases.get(layer)?.every(isUnchanged) ?? false;
  }
}
