/** Turns the ranges and the predicate of a query back into conditions that people can read. A page sends only their encoded forms. */
import { ABOVE, MISSING, valueOfPart } from '../../queries/index-key.ts';
import type { Predicate } from '../../queries/predicate.ts';
import type { IndexRange } from '../../queries/ranges.ts';
import { isWords } from '../../queries/search/hook.ts';

const LISTED_MAX = 5;
/** Unlike in `partsOf`, a digit that stands only for the beginning of a type is no part. */
const WHOLE_PARTS = /[/0]|1[01]|[23][^ ]* /gy;

interface Bound {
  readonly parts: readonly string[];
  /** Whether it lies behind the index keys that begin with its parts. */
  readonly isBehind: boolean;
}

/** A range as the values that its first fields must have, and the comparisons of the following fields. */
interface SplitRange {
  readonly equal: readonly string[];
  readonly comparisons: readonly string[];
}

const boundOf = (text: string): Bound => ({
  parts: text.match(WHOLE_PARTS) ?? [],
  isBehind: text.endsWith(ABOVE),
});

const valueText = (part: string): string =>
  part === MISSING ? 'missing' : JSON.stringify(valueOfPart(part));

const tuple = (items: readonly string[]): string =>
  items.length === 1 ? items[0]! : `(${items.join(', ')})`;

function listed<Item>(items: readonly Item[], textOf: (item: Item) => string): string[] {
  const texts = items.slice(0, LISTED_MAX).map(textOf);
  return items.length > LISTED_MAX ? [...texts, `… ${items.length - LISTED_MAX} more`] : texts;
}

const oneOf = (field: string, parts: readonly string[]): string =>
  parts.length === 1
    ? `${field} = ${valueText(parts[0]!)}`
    : `${field} in [${listed(parts, valueText).join(', ')}]`;

function split(fields: readonly string[], range: IndexRange): SplitRange {
  const from = boundOf(range[0]);
  const to = boundOf(range[1]);
  const differsAt = from.parts.findIndex((part, at) => part !== to.parts[at]);
  const equal = differsAt < 0 ? from.parts : from.parts.slice(0, differsAt);
  const compare = ({ parts }: Bound, operator: string): string[] => {
    const values = parts.slice(equal.length).map(valueText);
    if (values.length === 0) return [];
    return [`${tuple(fields.slice(equal.length, parts.length))} ${operator} ${tuple(values)}`];
  };
  const lower = compare(from, from.isBehind ? '>' : '>=');
  const upper = compare(to, to.isBehind ? '<=' : '<');
  return { equal, comparisons: [...lower, ...upper] };
}

/** Undefined unless the ranges are all combinations of some values, each with the same comparisons. */
function productText(fields: readonly string[], ranges: readonly SplitRange[]): string | undefined {
  const { equal, comparisons } = ranges[0]!;
  const isAlike = (it: SplitRange): boolean =>
    it.equal.length === equal.length && it.comparisons.join() === comparisons.join();
  if (!ranges.every(isAlike)) return undefined;
  const values = equal.map((_, at) => [...new Set(ranges.map((it) => it.equal[at]!))]);
  if (values.reduce((product, it) => product * it.length, 1) !== ranges.length) return undefined;
  const equalities = values.flatMap((parts, at) =>
    isWords(fields[at]) ? [] : oneOf(fields[at] ?? '?', parts),
  );
  return [...equalities, ...comparisons].join(' and ');
}

/** `fields` names each part of the index keys. The text is empty for the whole index. */
export function rangesText(fields: readonly string[], ranges: readonly IndexRange[]): string {
  if (ranges.length === 0) return 'false';
  const all = ranges.map((range) => split(fields, range));
  const alone = (range: SplitRange): string => `(${productText(fields, [range])})`;
  return productText(fields, all) ?? listed(all, alone).join(' or ');
}

/** `isNested` asks for parentheses around several members. */
export function groupText(
  operator: 'and' | 'or' | 'not',
  members: readonly string[],
  isNested: boolean,
): string {
  if (members.length === 0) return String(operator === 'and');
  if (operator === 'not') return `not (${members.join(' and ')})`;
  const text = members.join(` ${operator} `);
  return isNested && members.length > 1 ? `(${text})` : text;
}

/** The order of a search's words is lost. So a star marks the last one, which also matches the beginning of a longer word. */
const needleText = (needle: string): string =>
  JSON.stringify(needle.trim()) + (needle.endsWith(' ') ? '' : '*');

export function predicateText(predicate: Predicate, isNested = false): string {
  switch (predicate[0]) {
    case 'in':
      return oneOf(predicate[1], predicate.slice(2));
    case 'range':
      return rangesText([predicate[1]], [[predicate[2], predicate[3]]]) || `${predicate[1]} is set`;
    case 'words': {
      const words = predicate.slice(2).map(needleText);
      // Behind its parenthesis, the field names the version of the index.
      const field = predicate[1].replace(/[^)]*$/, '');
      return `${field} has ${words.join(', ')}`;
    }
    default: {
      const [operator, ...members] = predicate;
      const texts = members.map((it) => predicateText(it, isNested || members.length > 1));
      return groupText(operator, texts, isNested);
    }
  }
}
