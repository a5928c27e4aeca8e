/**
 * Decides which rows of a table match the `where` of a TanStack DB query. If this module cannot evaluate a condition,
 * it treats the condition as true for every row. So the module may select too many rows, but never too few. Extra rows
 * do no harm, because the query itself checks all conditions again.
 */
import type { LoadSubsetOptions } from '@tanstack/db';

type Expression = NonNullable<LoadSubsetOptions['where']>;

export interface Condition<Item> {
  /** Undefined if the condition is unknown for this row. */
  readonly test: (item: Item) => boolean | undefined;
  /** Whether the whole condition is known. */
  readonly isExact: boolean;
}

/** Returns a function that reads a property of a row. The row can be an object or a number (RowSource). */
export type Read<Item> = (path: readonly string[]) => (item: Item) => unknown;

const UNKNOWN: Condition<unknown> = { test: () => undefined, isExact: false };

export function conditionOf<Item>(
  where: Expression | undefined,
  read: Read<Item>,
): Condition<Item> {
  if (where === undefined) return { test: () => true, isExact: true };
  if (where.type !== 'func') return UNKNOWN;
  const { name, args } = where;
  if (name === 'and' || name === 'or')
    return combined(
      name,
      args.map((it) => conditionOf(it, read)),
    );
  const values = args.map((it) => valueOf(it, read));
  if (values.includes(undefined)) return UNKNOWN;
  const [left, right] = values as readonly ((item: Item) => unknown)[];
  const compare = COMPARISONS[name];
  if (compare === undefined || left === undefined || right === undefined) return UNKNOWN;
  const constant = args[1]?.type === 'val' ? args[1].value : undefined;
  // The most frequent condition, for which a large table needs a fast test.
  if (name === 'eq' && isPlain(constant))
    return {
      isExact: true,
      test(item) {
        const value = left(item);
        return value === constant || (value == null || isPlain(value) ? false : undefined);
      },
    };
  return {
    isExact: true,
    test(item) {
      const one = left(item);
      const other = right(item);
      // As in SQL, a missing value is not equal to anything, and neither larger nor smaller.
      return (one == null) !== (other == null) ? false : compare(one, other);
    },
  };
}

function combined<Item>(name: 'and' | 'or', parts: readonly Condition<Item>[]): Condition<Item> {
  const decisive = name === 'or';
  return {
    isExact: parts.every((part) => part.isExact),
    test(item) {
      let result: boolean | undefined = !decisive;
      for (const part of parts) {
        const each = part.test(item);
        if (each === decisive) return decisive;
        if (each === undefined) result = undefined;
      }
      return result;
    },
  };
}

function valueOf<Item>(
  expression: Expression,
  read: Read<Item>,
): ((item: Item) => unknown) | undefined {
  if (expression.type === 'val') {
    const { value } = expression;
    return () => value;
  }
  return expression.type === 'ref' ? read(expression.path as readonly string[]) : undefined;
}

const isPlain = (value: unknown): boolean => {
  const type = typeof value;
  return type === 'string' || type === 'boolean' || (type === 'number' && !Number.isNaN(value));
};

/** Compares numbers, or texts. Values of different kinds leave the result open. */
const compared =
  (isTrue: (order: number) => boolean) =>
  (left: unknown, right: unknown): boolean | undefined => {
    if (!isPlain(left) || !isPlain(right) || typeof left !== typeof right) return undefined;
    const [one, other] = [left as string, right as string];
    return isTrue(one < other ? -1 : one > other ? 1 : 0);
  };

/** Only for values that JavaScript compares as the library does. Other values leave the result open. */
const COMPARISONS: Readonly<
  Record<string, (left: unknown, right: unknown) => boolean | undefined>
> = {
  eq: (left, right) => (isPlain(left) && isPlain(right) ? left === right : undefined),
  gt: compared((order) => order > 0),
  gte: compared((order) => order >= 0),
  lt: compared((order) => order < 0),
  lte: compared((order) => order <= 0),
  in: (left, right) =>
    Array.isArray(right) && isPlain(left) && right.every(isPlain)
      ? (right as readonly unknown[]).includes(left)
      : undefined,
};
