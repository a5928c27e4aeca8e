import { jsonOf } from '../../../../queries/index-key.ts';
import { valueAt } from '../../../../queries/paths.ts';
import { asLink, type Step } from '../../../../queries/relations/steps.ts';
import { outputOf, type RowsDescription } from '../../../../queries/row-keys.ts';
import { keyInTable } from '../../../../queries/tables.ts';
import type { LogRecord } from '../../../log/log-record.ts';

/** Takes a row of `table` as its user sees it, so a hidden field leads nowhere. */
export function linkOfRow(
  table: RowsDescription,
  shown: LogRecord,
  step: Step,
): string | undefined {
  const { field } = step;
  if (field === undefined) return keyInTable(shown.key!);
  const json = jsonOf(table, shown);
  return json && asLink(step, valueAt(outputOf(table, [field], json, shown), field));
}
