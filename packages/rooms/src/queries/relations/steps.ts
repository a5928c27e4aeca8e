/**
 * Relations as plain data, on which pages and servers agree. A *step* leads from a row to its related rows. What it takes
 * from that row is a *link*: the row's key, which its children have, or the field that has the key of its parent.
 * A link is always a text. A field may hold it as an integer.
 */
import { describeExcess } from '@odradek/ports/errors';
import { problemOfKey } from '../../records/keys.ts';
import { ABOVE, partOf, partOfKey } from '../index-key.ts';
import { withPrefixes } from '../ranges.ts';
import { QUERY_ROWS_MAX, type Selection } from '../selection.ts';
import { storedKeyOf, tableOfKey } from '../tables.ts';

/** Its ranges lie behind the part of a link, and its limit is for each link. */
export interface Step extends Selection {
  /** Set if it leads to a parent. */
  readonly field?: string;
  /** Set if it leads to children that hold an integer where that spells their parent's key. */
  readonly isNumeric?: true;
}

/** With these, a server finds the rows that no link can reach. A page has none. */
export interface LinkChecks {
  /** The step's `field` has this value in a row. */
  onNoKey(step: Step, value: unknown): void;
  /** Takes any step whose index has been read. */
  checkChildren(step: Step): void;
}

/** It has the form of any link, also as a number. */
export const SAMPLE_LINK = '1';

/** 'not' holds unless all of its members do. A number is a position in `filters` for 'own', and in `steps` for 'exists'. */
export type Rule =
  | readonly [operator: 'own' | 'exists', at: number]
  | readonly [operator: 'and' | 'or' | 'not', ...Rule[]];

/** The part of a filter that depends on related rows (sieve.ts). */
export interface Sieve {
  readonly rule: Rule;
  /** The conditions on a candidate's own fields, as selections of its table by key. */
  readonly filters: readonly Selection[];
  /** Each has a limit of 1. */
  readonly steps: readonly Step[];
}

/** A query's own selection. */
export interface Root extends Selection {
  /** With it, the rest of the selection has the candidates, and the limit is for those that pass. */
  readonly sieve?: Sieve | undefined;
}

/** A root, and the steps from its rows to those of one relation. The root alone stands for the rows that pass its sieve. */
export type Chain = readonly [Root, ...Step[]];

/** One of a query's relations. In a list of them, each follows the one whose rows it starts from. */
export interface Branch {
  readonly step: Step;
  /** The position of that one, or -1 for the query's own rows. */
  readonly above: number;
}

/** In front of the stored key of a row, it stands for that row's huge index key. No index key begins with it. */
export const OF_ROW = '\n';

/** A link of an answer, with the number of its rows in a count. In a window that further rows follow, the last one's index key behind the link, or `OF_ROW` and its key. */
export type LinkSummary = readonly [link: string, countOrLast?: number | string];

const LIMITS = {
  relationDepth: [3, 'levels of relations'],
  relationsPerQuery: [16, 'relations'],
  linksPerRelation: [2000, 'possible rows above one relation'],
  rowsPerRelation: [QUERY_ROWS_MAX, 'possible rows in one relation'],
} as const;

export function excessOf(name: keyof typeof LIMITS, reached: number): string | undefined {
  const [limit, unit] = LIMITS[name];
  return reached > limit ? describeExcess('it', reached, name, limit, unit) : undefined;
}

/** The most rows that a selection can have. */
function sizeOf({ fields, ranges, limit }: Selection): number {
  const namesKeys = ranges.every(([from, to]) => from.endsWith(' ') && to === from + ABOVE);
  return fields.length === 0 && namesKeys ? Math.min(limit, ranges.length) : limit;
}

/** Names the limit that a chain passes, if there is one. */
export function whyTooLarge([root, ...steps]: Chain): string | undefined {
  let problem = excessOf('relationDepth', steps.length);
  let rows = sizeOf(root);
  if (rows === Infinity) return 'with relations it needs a `limit`, unless it names keys';
  for (const { limit } of steps) {
    problem ??= excessOf('linksPerRelation', rows) ?? excessOf('rowsPerRelation', rows * limit);
    rows *= limit;
  }
  return problem;
}

export function chainOf(root: Root, branches: readonly Branch[], at: number): Chain {
  if (at < 0) return [root];
  const { step, above } = branches[at]!;
  return [...chainOf(root, branches, above), step];
}

/** What a page follows for one relation. It has no ranges, because only its summary tells where it has all rows. */
export function selectionOfChain(via: Chain): Selection {
  const { table, limit } = via.at(-1)!;
  const selection = { table, fields: [], ranges: [], isDescending: false };
  return { ...selection, limit: limit && QUERY_ROWS_MAX, via } as Selection;
}

/** Takes the value of a step's `field`. What no row can have as its key is no link. */
export function asLink(step: Step, value: unknown, checks?: LinkChecks): string | undefined {
  if (value == null || value === '') return undefined;
  // Only a page meets a bigint. For such an output of a schema, a server takes the stored value.
  if (Number.isSafeInteger(value) || typeof value === 'bigint') return `${value}`;
  if (typeof value === 'string') {
    const storedKey = storedKeyOf(step.table, value);
    if (!problemOfKey(storedKey) && tableOfKey(storedKey) === step.table) return value;
  }
  checks?.onNoKey(step, value);
  return undefined;
}

/** Whether it is the decimal text of a safe integer, as `7` is and `07` is not. */
export const isIntegerText = (text: string): boolean =>
  Number.isSafeInteger(+text) && `${+text}` === text;

/** What the children of a link hold. Other keys stay texts, as the large integers from Postgres do. */
export const valueOfLink = (
  { isNumeric }: Pick<Step, 'isNumeric'>,
  link: string,
): string | number => (isNumeric && isIntegerText(link) ? +link : link);

/** The beginning of the index keys of a link's rows. */
export const partOfLink = (step: Step, link: string): string =>
  step.field === undefined ? partOf(valueOfLink(step, link))! : partOfKey(link);

export function selectionOfLink(step: Step, link: string): Selection {
  const { field: _field, isNumeric: _isNumeric, ...selection } = step;
  return { ...selection, ranges: withPrefixes([partOfLink(step, link)], step.ranges) };
}
