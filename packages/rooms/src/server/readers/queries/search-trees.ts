/** The open searches of one index, by one term of each. So a change reaches only those whose term the row has or had. */
import type { IndexRange } from '../../../queries/ranges.ts';
import type { WordsTest } from '../../../queries/search/hook.ts';
import { soughtTermsOf, termsOf } from '../../../queries/search/terms.ts';
import { IntervalTree, type Interval } from './interval-tree.ts';

/** It has the ranges of one search, and tells when it begins and ceases to have any. */
class SearchTree<T> extends IntervalTree<T> {
  readonly #onReplaced: () => void;

  constructor(onReplaced: () => void) {
    super();
    this.#onReplaced = onReplaced;
  }

  override replace(
    earlier: readonly Interval<T>[],
    ranges: readonly IndexRange[],
    value: T,
  ): readonly Interval<T>[] {
    const intervals = super.replace(earlier, ranges, value);
    this.#onReplaced();
    return intervals;
  }
}

export class SearchTrees<T> {
  readonly #field: string;
  /** By a whole term with a space behind it, or by the beginning of one. None is empty. */
  readonly #byTerm = new Map<string, Set<IntervalTree<T>>>();

  /** Takes a result of `words()`. */
  constructor(field: string) {
    this.#field = field;
  }

  get isEmpty(): boolean {
    return this.#byTerm.size === 0;
  }

  treeFor(test: WordsTest): IntervalTree<T> {
    const { whole, beginning = '' } = soughtTermsOf(test);
    const term = beginning.length > (whole[0]?.length ?? 0) ? beginning : `${whole[0]} `;
    const tree: IntervalTree<T> = new SearchTree(() => {
      const trees = this.#byTerm.get(term) ?? new Set();
      if (tree.isEmpty) trees.delete(tree);
      else trees.add(tree);
      if (trees.size === 0) this.#byTerm.delete(term);
      else this.#byTerm.set(term, trees);
    });
    return tree;
  }

  /** Those of the searches that one of these versions of a row may match. */
  treesOf(rows: readonly (object | undefined)[]): IntervalTree<T>[] {
    if (this.isEmpty) return [];
    const found = new Set<Set<IntervalTree<T>> | undefined>();
    for (const json of rows) {
      const terms = json ? termsOf(this.#field, json) : [];
      if (terms === undefined) return [...this.#byTerm.values()].flatMap((it) => [...it]);
      for (const term of terms) {
        found.add(this.#byTerm.get(`${term} `));
        for (let end = 1; end <= term.length; end++)
          found.add(this.#byTerm.get(term.slice(0, end)));
      }
    }
    return [...found].flatMap((it) => [...(it ?? [])]);
  }
}
