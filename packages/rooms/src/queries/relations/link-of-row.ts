import type { Valued } from '@odradek/client/versions';
import { jsonOf } from '../index-key.ts';
import { valueAt } from '../paths.ts';
import { outputOf, type RowsDescription } from '../row-keys.ts';
import { keyInTable } from '../tables.ts';
import { asLink, type LinkChecks, type Step } from './steps.ts';

export interface KeyedRow extends Valued {
  /** The stored key. */
  readonly key: string | null;
}

/** Takes a row of `table` as its user sees it, so a hidden field leads nowhere. */
export function linkOfRow(
  table: RowsDescription,
  shown: KeyedRow,
  step: Step,
  checks?: LinkChecks,
): string | undefined {
  const { field } = step;
  if (field === undefined) return keyInTable(shown.key!);
  const json = jsonOf(table, shown);
  return json && asLink(step, valueAt(outputOf(table, [field], json, shown), field), checks);
}
