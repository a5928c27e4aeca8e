/** Checks the option `with`, and turns it into steps. */
import type { AnyTopic } from '../../client/front/messages.ts';
import type { QueryOptions } from '../api.ts';
import { problemOfValue } from '../conditions.ts';
import { partOf } from '../index-key.ts';
import { whyUnusable } from '../index-problems.ts';
import { isList, valueAt } from '../paths.ts';
import { checkedSelectionOf, wholeTable, type Indexed, type Selection } from '../selection.ts';
import { splitName } from '../tables.ts';
import type { Relation } from './api.ts';
import {
  SAMPLE_LINK,
  asLink,
  chainOf,
  excessOf,
  valueOfLink,
  whyTooLarge,
  type Branch,
  type LinkChecks,
  type Sieve,
  type Step,
} from './steps.ts';

/** What the helpers make. */
export interface Declared extends Relation {
  readonly of: AnyTopic;
  readonly options: Omit<QueryOptions, 'key'> & {
    readonly with?: object | undefined;
    readonly keyType?: unknown;
  };
}

export interface PlannedBranch extends Branch {
  /** Undefined for the witnesses of a sieve, which no row shows. These branches come last. */
  readonly name: string | undefined;
  readonly relation: Declared;
}

export interface Plan {
  readonly branches: readonly PlannedBranch[];
  /** As in `CheckedSelection`. */
  readonly mismatch: string | undefined;
  readonly sieve?: Sieve;
}

function check(of: Indexed, isRight: unknown, problem: string | undefined): void {
  if (!isRight) throw new RangeError(`a query of ${of.name}: ${problem}`);
}

/**
 * `tested` are the relations of the query's filter.
 *
 * @throws RangeError when the relations do not fit, or pass a limit
 */
export function planOf(
  of: Indexed,
  root: Selection,
  relations: unknown,
  tested: readonly Declared[] = [],
): Plan {
  const branches: PlannedBranch[] = [];
  let mismatch: string | undefined;
  const addAll = (from: Indexed, named: unknown, above: number): void => {
    check(from, named instanceof Object && !Array.isArray(named), '`with` must be an object');
    for (const [name, relation] of Object.entries(named as Record<string, Declared>)) {
      check(from, relation?.code, `${name} must come from parent(), children() or childCount()`);
      add(from, name, relation, above);
    }
  };
  const add = (
    from: Indexed,
    name: string | undefined,
    relation: Declared,
    above: number,
  ): void => {
    const isOfTopic =
      relation.of?.keep === 'latest' && splitName(relation.of.name)[0] === splitName(of.name)[0];
    check(from, isOfTopic, `${name ?? 'its filter'} must lead to rows of the same topic`);
    const [step, problem] =
      relation.kind === 'parent' ? stepToParent(from, relation) : stepToChildren(relation);
    const at = branches.push({ name, relation, step, above }) - 1;
    const excess =
      excessOf('relationsPerQuery', branches.length) ?? whyTooLarge(chainOf(root, branches, at));
    check(of, !excess, excess);
    mismatch ??= problem;
    if (relation.options.with !== undefined) addAll(relation.of, relation.options.with, at);
  };
  if (relations !== undefined) addAll(of, relations, -1);
  for (const relation of tested) add(of, undefined, relation, -1);
  return { branches, mismatch };
}

const whyNotHeld = (of: Indexed, field: string, value: string | number): string | undefined =>
  problemOfValue(of.value, 'output', field, value);

/** Why this field of a table cannot hold a key. */
export function whyNoLink(of: Indexed, field: string): string | undefined {
  const problem =
    whyUnusable(of.value, [field], 'filter') ??
    (whyNotHeld(of, field, +SAMPLE_LINK) && whyNotHeld(of, field, SAMPLE_LINK));
  return problem && `a query of ${of.name}: ${problem}`;
}

function stepToParent(from: Indexed, { of, field, options }: Declared): [Step, string | undefined] {
  check(from, typeof field === 'string' && !isList(field), 'a parent needs a field with one key');
  const step = { ...wholeTable(splitName(of.name)[1]), limit: 1, field: field! };
  const { selection, mismatch } = checkedSelectionOf(of, { filter: options.filter });
  const { indexing, filter } = selection;
  return [filter ? { ...step, indexing, filter } : step, whyNoLink(from, field!) ?? mismatch];
}

function stepToChildren(relation: Declared): [Step, string | undefined] {
  const { of, kind, options } = relation;
  const isCount = kind === 'count';
  const fields = (of as Indexed).indexes?.[options?.index as string];
  check(of, Array.isArray(fields), `there is no index ${options?.index}`);
  check(of, !fields!.some(isList), 'children cannot be found by an index over a list');
  check(of, isCount || options.limit !== undefined, 'children need a `limit`');
  const first = fields![0]!;
  const hasOnlyNumbers = whyNotHeld(of, first, SAMPLE_LINK) && !whyNotHeld(of, first, +SAMPLE_LINK);
  const { where = {}, keyType = hasOnlyNumbers ? 'number' : 'string' } = options;
  check(of, keyType === 'string' || keyType === 'number', "`keyType` must be 'string' or 'number'");
  check(of, where instanceof Object, '`where` must be an object');
  check(of, !(first in where), `${first} is the parent's key, and cannot be in \`where\``);
  // A step with texts has no such property, which would change the names of its answers.
  const typed = keyType === 'number' ? ({ isNumeric: true } as const) : {};
  const sample = valueOfLink(typed, SAMPLE_LINK);
  const asked = optionsWith(relation, sample);
  const { selection, mismatch } = checkedSelectionOf(of, asked, isCount ? 0 : Infinity);
  check(of, !selection.prefixes, 'children cannot be found by this kind of index');
  const { length } = partOf(sample)!;
  const ranges = selection.ranges.map(
    ([from, to]) => [from.slice(length), to.slice(length)] as const,
  );
  return [{ ...selection, ranges, ...typed }, mismatch];
}

const firstFieldOf = ({ of, options }: Declared): string =>
  (of as Indexed).indexes![options.index!]![0]!;

/** `condition` is for the first field of the index. */
function optionsWith(relation: Declared, condition: unknown): QueryOptions {
  const { with: _with, keyType: _keyType, where, ...rest } = relation.options;
  return { ...rest, where: { [firstFieldOf(relation)]: condition, ...where } } as QueryOptions;
}

/** The ordinary query for the children of one row. */
export function childOptionsOf({ relation, step }: PlannedBranch, link: string): QueryOptions {
  const value = valueOfLink(step, link);
  // A key that spells no integer has no children in a field of numbers, and a query for that text would throw.
  const hasNone = step.isNumeric && whyNotHeld(relation.of, firstFieldOf(relation), value);
  return optionsWith(relation, hasNone ? { in: [] } : value);
}

export interface DecodedRow {
  readonly key: string | null;
  readonly value: unknown;
}

export const linkOfDecoded = (
  step: Step,
  { key, value }: DecodedRow,
  checks?: LinkChecks,
): string | undefined =>
  step.field === undefined ? key! : asLink(step, valueAt(value, step.field), checks);

/** The named relations that start from the rows of another, each with its position. */
export const branchesBelow = (
  all: readonly PlannedBranch[],
  at: number,
): [number, PlannedBranch][] =>
  [...all.entries()].filter(([, { name, above }]) => above === at && name !== undefined);

/** Gives rows their property `related`. `find` returns the rows of a link in their order, or their number. */
export function withRelated<Row extends DecodedRow>(
  branches: readonly PlannedBranch[],
  rows: readonly Row[],
  find: (at: number, link: string) => readonly Row[] | number,
  above = -1,
): readonly Row[] {
  const below = branchesBelow(branches, above);
  if (below.length === 0 && branches[above]?.relation.options.with === undefined) return rows;
  return rows.map((row) => {
    const related = below.map(([at, { name, step }]) => {
      const link = linkOfDecoded(step, row);
      const found = link === undefined ? [] : find(at, link);
      if (typeof found === 'number') return [name, found];
      const all = withRelated(branches, found, find, at);
      return [name, step.field === undefined ? all : all[0]];
    });
    return { ...row, related: Object.fromEntries(related) };
  });
}
