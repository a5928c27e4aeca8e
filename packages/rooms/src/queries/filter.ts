/** Makes a predicate of a query's `filter`. */
import { isValue, type Conditions } from './conditions.ts';
import { CONDITIONS_MAX, type Predicate } from './predicate.ts';

const OF_LIST = /^has(Some|Every)?$/;

/** The one property of a result of `hasChild` or `hasParent` begins so. */
export const RELATION_PREFIX = 'RELATION ';

/** A valid filter has far fewer parts, and one that contains itself has no end. */
const PARTS_MAX = 1000;

/** What `hasChild` and `hasParent` have put into a filter. */
export function relationsIn(filter: unknown): { readonly code?: object }[] {
  const parts = [filter];
  const found: { readonly code?: object }[] = [];
  for (let at = 0; at < Math.min(parts.length, PARTS_MAX); at++)
    for (const [name, value] of Object.entries(Object(parts[at]) as object))
      if (name.startsWith(RELATION_PREFIX)) found.push(value);
      else if (/^(AND|OR|NOT)$/.test(name)) parts.push(...[value].flat().slice(0, PARTS_MAX));
  return found;
}

/**
 * Calls `test` for each comparison of a field. A first run finds the fields, which decide in which form a second one compares
 * the values. With `skipsRelations` it leaves out `hasChild` and `hasParent`, which it refuses otherwise.
 */
export function predicateOf(
  conditions: Conditions,
  filter: unknown,
  test: (field: string, condition: unknown) => Predicate,
  skipsRelations = false,
): Predicate {
  let count = 0;
  const counted = (): void =>
    conditions.check(++count <= CONDITIONS_MAX, `a filter may have ${CONDITIONS_MAX} conditions`);
  const listOf = (name: string, value: unknown): unknown[] => {
    conditions.check(Array.isArray(value), `${name} takes a list`);
    return value as unknown[];
  };
  const tested = (field: string, condition: unknown): Predicate => {
    counted();
    return test(field, condition);
  };

  function ofField(field: string, condition: unknown): Predicate[] {
    conditions.check(
      !Array.isArray(condition),
      `${field} takes no list: use in, hasSome or hasEvery, or AND or OR in capitals`,
    );
    const operators = isValue(condition) ? [] : Object.entries(condition as object);
    if (!operators.some(([name]) => OF_LIST.test(name))) return [tested(field, condition)];
    return operators.flatMap(([name, value]) => {
      conditions.check(OF_LIST.test(name), `a list takes has, hasSome and hasEvery, not ${name}`);
      const values = name === 'has' ? [value] : listOf(name, value);
      const alternatives = name === 'hasSome' ? [values] : values.map((it) => [it]);
      return alternatives.map((it) => tested(`${field}[]`, { in: it }));
    });
  }

  function all(part: unknown): Predicate {
    counted();
    conditions.check(!isValue(part) && !Array.isArray(part), 'a filter must be an object');
    const members = Object.entries(part as object).flatMap(([name, value]): Predicate[] => {
      if (name.startsWith(RELATION_PREFIX)) {
        conditions.check(skipsRelations, "only a query's own filter takes hasChild and hasParent");
        return [];
      }
      if (name === 'NOT') return [['not', all(value)]];
      if (name === 'AND') return listOf(name, value).map(all);
      return name === 'OR' ? [['or', ...listOf(name, value).map(all)]] : ofField(name, value);
    });
    return members.length === 1 ? members[0]! : ['and', ...members];
  }

  return all(filter);
}

/** A `test` for `predicateOf`. */
export function testOf(conditions: Conditions, field: string, condition: unknown): Predicate {
  const { ranges, isEqual } = conditions.compare(field, condition, true);
  const [range] = ranges;
  return isEqual || !range
    ? ['in', field, ...ranges.map(([part]) => part)]
    : ['range', field, ...range];
}
