/**
 * An answer has all rows in the ranges that it covers. So if a later answer lacks a row that would lie there, that version of the
 * row is *disproved*: it has changed or gone since. How late an answer or a row is, its *rank* tells, which is an offset.
 */
import { includesIndex, isSameIndex } from '../../../queries/overlap.ts';
import { placeIn } from '../../../queries/selected-rows.ts';
import { wholeTable, type Selection } from '../../../queries/selection.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { isNewer, type AnyTopic } from '../messages.ts';
import { coveredBy, type Known } from './coverage.ts';

export interface Ranked {
  readonly known: Known;
  readonly rank: number;
}

interface Proof {
  readonly from: string;
  readonly to: string;
  readonly rank: number;
  /** The highest `to` of this and all earlier proofs of its index. */
  reach: string;
}

/** The index key of a row. Undefined if there is no row, or it is not in the selection's table and index. */
export const placeOf = (
  topic: AnyTopic,
  selection: Selection,
  row: CopiedRecord | undefined,
): string | undefined =>
  row && placeIn(topic.tables?.get(selection.table) ?? topic, selection, row.key!, row);

export type Disprover = Pick<Proofs, 'against'>;

export class Proofs {
  readonly #topic: AnyTopic;
  /** The proofs of each index are in the order of `from`. */
  readonly #indexes: { readonly selection: Selection; readonly proofs: Proof[] }[] = [];
  /** The answers of relations, which have too many ranges to list them for each render. `order` is their index without a filter. */
  readonly #related: { readonly order: Selection; readonly answers: Ranked[] }[] = [];
  #rankMax = -Infinity;

  constructor(topic: AnyTopic, answers: Iterable<Ranked>) {
    this.#topic = topic;
    for (const { known, rank } of answers) {
      if (known.related && !known.isForeign && known.loading.completeAtMs !== undefined)
        this.#relatedLike(known.related.covered).push({ known, rank });
      for (const [from, to] of coveredBy(known)) {
        const { selection } = known;
        let index = this.#indexes.find((it) => isSameIndex(it.selection, selection));
        if (!index) this.#indexes.push((index = { selection, proofs: [] }));
        index.proofs.push({ from, to, rank, reach: to });
        this.#rankMax = Math.max(this.#rankMax, rank);
      }
    }
    for (const { proofs } of this.#indexes) {
      proofs.sort((one, other) => (one.from < other.from ? -1 : 1));
      for (const [at, proof] of proofs.entries())
        if (at > 0 && proofs[at - 1]!.reach > proof.reach) proof.reach = proofs[at - 1]!.reach;
    }
  }

  /** `rank` is the highest of all answers that have the row. Returns the rank of an answer that disproves it. */
  against(row: CopiedRecord, rank: number): number | undefined {
    for (const { selection, proofs } of rank < this.#rankMax ? this.#indexes : []) {
      const place = placeOf(this.#topic, selection, row);
      if (place === undefined) continue;
      let count = 0;
      for (let high = proofs.length; count < high;) {
        const middle = (count + high) >> 1;
        if (proofs[middle]!.from <= place) count = middle + 1;
        else high = middle;
      }
      for (let at = count - 1; at >= 0 && place < proofs[at]!.reach; at--)
        if (place < proofs[at]!.to && proofs[at]!.rank > rank) return proofs[at]!.rank;
    }
    for (const { order, answers } of this.#related) {
      const later = answers.filter((it) => it.rank > rank);
      const place = later.length > 0 && placeOf(this.#topic, order, row);
      for (const { known, rank: own } of place ? later : [])
        if (
          known.related!.covers(place as string) &&
          placeOf(this.#topic, known.related!.covered, row)
        )
          return own;
    }
    return undefined;
  }

  #relatedLike(selection: Selection): Ranked[] {
    let group = this.#related.find(({ order }) => includesIndex(order, selection));
    if (!group) {
      const { table, fields, indexing, prefixes } = selection;
      group = { order: { ...wholeTable(table), fields, indexing, prefixes }, answers: [] };
      this.#related.push(group);
    }
    return group.answers;
  }
}

/** False for a summary, a pending row, and a row of a newer version than this page knows. Their places prove nothing. */
export const hasPlace = (topic: AnyTopic, { table }: Selection, row: CopiedRecord): boolean =>
  row.offset >= 0 && !isNewer(topic.tables?.get(table) ?? topic, row);
