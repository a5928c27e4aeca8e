/**
 * Charges a live query for testing the rows that change in its ranges. That happens while a write is applied, so it cannot
 * wait for the user's rate as a scan does. It is either paid at once or not done.
 */
import type { Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import { chainIn } from '../../../queries/virtual-topic.ts';
import { FilterCost } from '../../log/filter-cost.ts';
import type { ReadParts } from '../room-read.ts';
import type { RowChange } from './answer.ts';
import { indexesOf } from './query-names.ts';

/** It holds up the writes of all users, so it costs so many times as much as in a scan. */
const WEIGHT = 4;
/** Tests of changes may use only a part of the rate, which leaves the rest to the scans of the answers that have let go. */
const SHARE = 1 / 2;

interface Test {
  readonly table: string;
  readonly cost: FilterCost;
}

export class ChangePrice {
  readonly #parts: ReadParts;
  readonly #tests: readonly Test[];

  private constructor(parts: ReadParts, tests: readonly Test[]) {
    this.#parts = parts;
    this.#tests = tests;
  }

  /** Undefined if the query tests nothing. */
  static of(parts: ReadParts, selection: Selection): ChangePrice | undefined {
    const all = [...indexesOf(selection), ...(chainIn(selection)?.[0].sieve?.filters ?? [])];
    const tests = all.flatMap((it) => {
      const cost = FilterCost.of(parts.partition.tableOf(it.table), it);
      return cost ? [{ table: it.table, cost }] : [];
    });
    return tests.length > 0 ? new ChangePrice(parts, tests) : undefined;
  }

  /** False if the user cannot afford the change now. One that costs less than a row is free. */
  tryPay({ key, before, after }: RowChange): boolean {
    const table = tableOfKey(key);
    let sum = 0;
    for (const it of this.#tests)
      if (it.table === table) sum += Math.max(it.cost.ofChange(before), it.cost.ofChange(after));
    const rows = Math.floor(WEIGHT * sum);
    if (rows === 0) return true;
    const { allowance } = this.#parts.membership.page;
    if (allowance.waitMs('testedChanges', rows / SHARE) > 0) return false;
    allowance.take('testedChanges', rows / SHARE);
    allowance.take('scannedRowsPerSecond', rows);
    return true;
  }
}
