/**
 * Gives rows their property `related`, as `withRelated` does, render after render. A row or a list stays the same object until
 * something in it changes, so a list renders only the rows that differ, and the others cost a few comparisons.
 */
import { branchesBelow, linkOfDecoded } from '../../../../queries/relations/plan.ts';
import type { DecodedRow, PlannedBranch } from '../../../../queries/relations/plan.ts';

/** Returns the rows of a link in their order, or their number. */
type Find = (link: string) => readonly DecodedRow[] | number;

interface Joined {
  /** These two have an item for each relation. */
  readonly links: readonly (string | undefined)[];
  readonly values: readonly unknown[];
  readonly row: DecodedRow;
}

const NO_ROWS: readonly DecodedRow[] = [];

const areSame = (some: readonly unknown[], others: unknown): boolean =>
  Array.isArray(others) &&
  some.length === others.length &&
  some.every((it, at) => it === others[at]);

/** For the rows of one level: those of the query, or those of one relation. */
export class Join {
  readonly #below: readonly {
    readonly at: number;
    readonly branch: PlannedBranch;
    readonly join: Join;
  }[];
  readonly #hasRelated: boolean;
  readonly #joined = new WeakMap<DecodedRow, Joined>();

  constructor(branches: readonly PlannedBranch[], above = -1) {
    this.#below = branchesBelow(branches, above).map(([at, branch]) => ({
      at,
      branch,
      join: new Join(branches, at),
    }));
    this.#hasRelated =
      this.#below.length > 0 || branches[above]?.relation.options.with !== undefined;
  }

  /** `finds` has one function for each branch. The result is `before` if that has the same rows. */
  of<Row extends DecodedRow>(
    rows: readonly Row[],
    finds: readonly Find[],
    before: unknown,
  ): readonly Row[] {
    const joined = this.#hasRelated ? rows.map((row) => this.#rowOf(row, finds) as Row) : rows;
    return areSame(joined, before) ? (before as Row[]) : joined;
  }

  #rowOf(row: DecodedRow, finds: readonly Find[]): DecodedRow {
    const known = this.#joined.get(row);
    const links = known?.links ?? this.#below.map(({ branch }) => linkOfDecoded(branch.step, row));
    const values = this.#below.map(({ at, branch, join }, position) => {
      const link = links[position];
      const found = link === undefined ? NO_ROWS : finds[at]!(link);
      if (typeof found === 'number') return found;
      const all = join.of(found, finds, known?.values[position]);
      return branch.step.field === undefined ? all : all[0];
    });
    if (known && areSame(values, known.values)) return known.row;
    const entries = this.#below.map(({ branch }, position) => [branch.name, values[position]]);
    const joined = { links, values, row: { ...row, related: Object.fromEntries(entries) } };
    this.#joined.set(row, joined);
    return joined.row;
  }
}
