/** Counts and sums by group, by plain loops over arrays. It imports nothing of the product. */
import { valuesOf, type Row, type Value } from './questions.ts';

export interface Grouping {
  readonly by?: string;
  readonly sum: readonly string[];
}

export type Group = [Value | undefined, { count: number; sums: Record<string, number> }];

/** In ascending order, behind the group of the rows without a value. The numbers must add up without rounding. */
export function groupsOf({ by, sum }: Grouping, rows: readonly Row[]): Group[] {
  const valuesIn = ([, row]: Row): Value[] => (by === undefined ? [] : valuesOf(row, by));
  const values = [...new Set(rows.flatMap(valuesIn))].sort((one, other) => (one < other ? -1 : 1));
  return [undefined, ...values].flatMap((value): Group[] => {
    const members = rows.filter((row) =>
      value === undefined ? valuesIn(row).length === 0 : valuesIn(row).includes(value),
    );
    const sums: Record<string, number> = {};
    for (const field of sum) {
      const numbers = members.flatMap(([, row]) => valuesOf(row, field) as number[]);
      sums[field] = numbers.reduce((total, it) => total + it, 0);
    }
    return members.length > 0 ? [[value, { count: members.length, sums }]] : [];
  });
}
