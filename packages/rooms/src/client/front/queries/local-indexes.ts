import { isSameIndex } from '../../../queries/overlap.ts';
import type { Selection } from '../../../queries/selection.ts';
import type { AnyTopic } from '../messages.ts';
import { LocalIndex } from './local-index.ts';

/** Each filter has an index of its own, and a filter bar makes many. */
const SPARE_MAX = 64;

/** The indexes over the rows that a tab has of one topic in one room. */
export class LocalIndexes {
  #all: LocalIndex[] = [];
  #bySelection = new WeakMap<Selection, LocalIndex>();
  /** Those that were asked for since the last render has begun. */
  readonly #used = new Set<LocalIndex>();

  of(described: AnyTopic, selection: Selection): LocalIndex {
    let index =
      this.#bySelection.get(selection) ??
      this.#all.find((it) => isSameIndex(it.selection, selection));
    if (!index) {
      index = new LocalIndex(described, selection);
      this.#all.push(index);
    }
    this.#bySelection.set(selection, index);
    this.#used.add(index);
    return index;
  }

  /** Begins a render. If the last one has left too many unused, they go. */
  trim(): void {
    if (this.#all.length > this.#used.size + SPARE_MAX) {
      this.#all = [...this.#used];
      this.#bySelection = new WeakMap();
    }
    this.#used.clear();
  }
}
