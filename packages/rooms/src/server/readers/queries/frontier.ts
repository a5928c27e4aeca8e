import { isWithin, type IndexRange, type Selection } from '../../../queries/selection.ts';
import type { ScanStep } from '../../../store/state/indexes.ts';

/** How far a selection has been read, in its direction. */
export class Frontier {
  /** The last index key that is known. Undefined before the first step, and when all are. */
  edge: string | undefined;
  isAll = false;
  /** What is known. */
  ranges: readonly IndexRange[] = [];
  readonly #selection: Selection;

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  covers(indexKey: string | undefined): indexKey is string {
    return isWithin(this.ranges, indexKey);
  }

  pass({ isAll, reached }: ScanStep): void {
    this.moveTo(isAll ? undefined : reached);
  }

  /** Undefined is the end. */
  moveTo(edge: string | undefined): void {
    const { ranges, isDescending } = this.#selection;
    [this.edge, this.isAll, this.ranges] = [edge, edge === undefined, ranges];
    if (edge === undefined) return;
    const cut = ([from, to]: IndexRange): IndexRange =>
      isDescending ? [edge > from ? edge : from, to] : [from, edge < to ? `${edge}\u0000` : to];
    this.ranges = ranges.map(cut).filter(([from, to]) => from < to);
  }
}
