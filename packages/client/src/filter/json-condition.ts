/**
 * Checks a JSON value against a condition, such as `total>=100`. A condition consists of a path, an operator and a
 * value:
 *
 * - The path has names and indexes, such as `user.id` or `items[0].sku`. `[*]` stands for any index.
 * - The operators are `=` `!=` `>` `>=` `<` `<=` and `~`. The operator `~` searches for a substring, as in `name~ann`,
 *   or matches a regular expression, as in `name~/^a/i`.
 * - Numbers are compared as numbers, everything else as text.
 */
import { ExactNumber, compareDigits, stringifyExactly } from './exact-json.ts';
import { regularExpression } from './regular-expression.ts';

type Step = string | number | typeof ANY;
const ANY = Symbol('any');

export function jsonCondition(text: string): (json: unknown) => boolean {
  const match = /^([^=!<>~]+?)\s*(!=|>=|<=|=|>|<|~)\s*(.*)$/s.exec(text.trim());
  if (match === null)
    throw new RangeError(`${text}: write it as path=value (or use != > >= < <= ~)`);
  const [, path = '', operator = '', wanted = ''] = match;
  const steps = stepsOf(path, text);
  const holds = comparison(operator, unquote(wanted));
  // `!=` must hold for all values at the path, the other operators for one of them.
  return operator === '!='
    ? (json) => valuesAt(json, steps).every(holds)
    : (json) => valuesAt(json, steps).some(holds);
}

function stepsOf(path: string, text: string): readonly Step[] {
  const steps: Step[] = [];
  const rest = path
    .trim()
    .replace(/^\$\.?/, '')
    .replaceAll(/\[(\d+|\*)\]/g, '.[$1]');
  for (const part of rest.split('.').filter((each) => each !== '')) {
    const index = /^\[(\d+|\*)\]$/.exec(part)?.[1];
    steps.push(index === undefined ? part : index === '*' ? ANY : Number(index));
  }
  if (steps.length === 0)
    throw new RangeError(`${text}: the path is empty, write it as path=value`);
  return steps;
}

function valuesAt(json: unknown, steps: readonly Step[]): readonly unknown[] {
  let found: readonly unknown[] = [json];
  for (const step of steps) {
    found = found.flatMap((value): readonly unknown[] => {
      if (step === ANY) return Array.isArray(value) ? value : [];
      if (typeof value !== 'object' || value === null || !Object.hasOwn(value, step)) return [];
      return [(value as Readonly<Record<string | number, unknown>>)[step]];
    });
  }
  return found;
}

function comparison(operator: string, wanted: string): (value: unknown) => boolean {
  if (operator === '~') {
    const expression = regularExpression(wanted);
    return (value) => {
      const text = textOf(value);
      return expression === undefined ? text.includes(wanted) : expression.test(text);
    };
  }
  if (operator === '=') return (value) => isSame(value, wanted);
  if (operator === '!=') return (value) => !isSame(value, wanted);
  return (value) => {
    const order = compare(value, wanted);
    if (order === undefined) return false;
    if (operator === '>') return order > 0;
    if (operator === '>=') return order >= 0;
    return operator === '<' ? order < 0 : order <= 0;
  };
}

const isSame = (value: unknown, wanted: string): boolean =>
  textOf(value) === wanted || (isNumber(value) && compareDigits(textOf(value), wanted) === 0);

const isNumber = (value: unknown): boolean =>
  typeof value === 'number' || value instanceof ExactNumber;

/** Returns a number below, equal to or above zero; undefined when the values have no order. */
function compare(value: unknown, wanted: string): number | undefined {
  if (isNumber(value)) return compareDigits(textOf(value), wanted);
  if (typeof value !== 'string') return undefined;
  return value < wanted ? -1 : value > wanted ? 1 : 0;
}

const textOf = (value: unknown): string =>
  typeof value === 'string' ? value : stringifyExactly(value);

const unquote = (text: string): string => /^"(.*)"$/s.exec(text)?.[1] ?? text;
