/**
 * What a query answers, by plain loops over arrays. The models of a firm and of a device share it. It imports nothing of the product.
 *
 * A new kind of filter joins `passes`. Those that look at other tables are in firm/sieves.ts.
 */
import { isFound, searchedBy } from './words.ts';

export type Value = string | number;
export type Condition = Value | { in?: Value[]; gt?: Value; gte?: Value; lt?: Value; lte?: Value };
export type ListCondition = { has?: Value; hasSome?: Value[]; hasEvery?: Value[] };

export interface RowFilter {
  readonly AND?: RowFilter[];
  readonly OR?: RowFilter[];
  readonly NOT?: RowFilter;
  readonly [field: string]: Condition | ListCondition | RowFilter | RowFilter[] | undefined;
}

export interface Question {
  readonly index?: string;
  readonly where?: Readonly<Record<string, Condition>>;
  readonly key?: Condition;
  readonly filter?: RowFilter;
  readonly orderBy?: string;
  readonly start?: { readonly key: string; readonly value: object };
  /** Only in the model: it asks for the rows in front of `start`, the nearest first. */
  readonly isPrevious?: boolean;
  readonly order?: 'asc' | 'desc';
  readonly limit?: number;
}

export type Row<V extends object = object> = readonly [key: string, value: V];

/** None if the row lacks the field, and several if its path goes through a list. */
export function valuesOf(row: object, path: string): Value[] {
  let values: unknown[] = [row];
  for (const step of path.split('.')) {
    const name = step.replace('[]', '');
    values = values.flatMap((it) => (it as Record<string, unknown>)[name] ?? []);
  }
  return values as Value[];
}

function meets(value: Value, condition: Condition): boolean {
  if (typeof condition !== 'object') return value === condition;
  const { gt, gte = value, lt, lte = value } = condition;
  return (
    (condition.in?.includes(value) ?? true) &&
    value >= gte &&
    value <= lte &&
    (gt === undefined || value > gt) &&
    (lt === undefined || value < lt)
  );
}

function hasField(row: object, path: string, condition: Condition & ListCondition): boolean {
  const values = valuesOf(row, path);
  const isItem = (it: Value): boolean => values.includes(it);
  if (condition.has !== undefined) return isItem(condition.has);
  if (condition.hasSome) return condition.hasSome.some(isItem);
  if (condition.hasEvery) return condition.hasEvery.every(isItem);
  return values.some((it) => meets(it, condition));
}

export function passes(row: object, { AND = [], OR, NOT, ...fields }: RowFilter): boolean {
  return (
    AND.every((it) => passes(row, it)) &&
    (OR?.some((it) => passes(row, it)) ?? true) &&
    !(NOT && passes(row, NOT)) &&
    Object.entries(fields).every(([path, it]) => hasField(row, path, it as never))
  );
}

const isOneValue = (condition: Condition | undefined): boolean =>
  typeof condition === 'object' ? new Set(condition.in).size === 1 : condition !== undefined;

export const previousOf = <Q extends Question>(question: Q): Q => ({
  ...question,
  isPrevious: true,
  order: question.order === 'desc' ? 'asc' : 'desc',
});

export function modelOf(indexes: Readonly<Record<string, readonly string[]>>) {
  /** The fields that order the rows. */
  function orderOf({ index, where, orderBy }: Question): readonly string[] {
    const fields = index ? indexes[index]!.filter((it) => !searchedBy(it)) : [];
    let at = orderBy ? fields.indexOf(orderBy) : fields.findIndex((it) => it.includes('[]')) + 1;
    while (at < fields.length && isOneValue(where?.[fields[at]!])) at++;
    return fields.slice(at);
  }

  /** Negative if `one` comes first in the answer. A missing field is the lowest. */
  function compare(question: Question, one: Row, other: Row): number {
    const pairs = orderOf(question).map((it) => [one, other].map((row) => valuesOf(row[1], it)[0]));
    const differing = [...pairs, [one[0], other[0]]].find(([left, right]) => left !== right);
    if (differing === undefined) return 0;
    const [left, right] = differing;
    const isLess = left === undefined || (right !== undefined && left < right);
    return isLess === (question.order === 'desc') ? 1 : -1;
  }

  function isSelected(question: Question, key: string, row: object): boolean {
    const { index, filter = {} } = question;
    const { words = '', ...where } = question.where ?? {};
    const first = index && indexes[index]![0]!;
    const texts = searchedBy(first)?.flatMap((it) => valuesOf(row, it));
    return (
      meets(key, question.key ?? {}) &&
      (!texts || isFound(texts as string[], words as string)) &&
      (!first || !!texts || valuesOf(row, first).length > 0) &&
      passes(row, where) &&
      passes(row, filter)
    );
  }

  function matches(question: Question, key: string, row: object | undefined): boolean {
    if (!row || !isSelected(question, key, row)) return false;
    const { start, isPrevious } = question;
    if (start === undefined) return true;
    const side = compare(question, [key, row], [start.key, start.value]);
    return isPrevious ? side > 0 : side >= 0;
  }

  /** All rows, whatever the limit. */
  const answerTo = <V extends object>(question: Question, rows: Iterable<Row<V>>): Row<V>[] =>
    [...rows]
      .filter(([key, row]) => matches(question, key, row))
      .sort((one, other) => compare(question, one, other));

  /** What a list shows that has grown by `previous` rows in front of its start. */
  function windowOf<V extends object>(
    question: Question,
    rows: ReadonlyMap<string, V>,
    limit: number,
    previous = 0,
  ): { rows: Row<V>[]; hasMore: boolean; hasPrevious: boolean | undefined } {
    const ahead = answerTo(question, rows);
    const behind = question.start && answerTo(previousOf(question), rows);
    return {
      rows: [...(behind ?? []).slice(0, previous).reverse(), ...ahead.slice(0, limit)],
      hasMore: ahead.length > limit,
      hasPrevious: behind && behind.length > previous,
    };
  }

  return { compare, matches, answerTo, windowOf };
}
