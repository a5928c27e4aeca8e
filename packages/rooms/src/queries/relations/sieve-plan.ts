/** Takes the sieve out of a query's filter, and plans the query with it. */
import type { QueryOptions } from '../api.ts';
import { Conditions } from '../conditions.ts';
import { predicateOf, relationsIn } from '../filter.ts';
import { checkedSelectionOf, type Indexed, type Selection } from '../selection.ts';
import { planOf, type Declared, type Plan, type PlannedBranch } from './plan.ts';
import { STEPS_MAX, tooManySteps } from './sieve.ts';
import type { Rule } from './steps.ts';

const hasRelations = (filter: unknown): boolean => relationsIn(filter).length > 0;

/** The filters that must all hold, each with one property. */
const termsOf = (filter: object): object[] =>
  Object.entries(filter).flatMap(([name, value]) =>
    name === 'AND' ? (value as object[]).flatMap(termsOf) : [{ [name]: value }],
  );

/** As `splitWith`. The options that it returns select the candidates. */
export function splitSieve(
  of: Indexed,
  options: QueryOptions,
  included: unknown,
): [QueryOptions, (root: Selection) => Plan] {
  const conditions = new Conditions(of?.name, of?.value);
  // This checks the form and the size of the whole filter.
  predicateOf(conditions, options.filter, () => ['and'], true);
  const tested: Declared[] = [];
  const filters: Selection[] = [];
  let mismatch: string | undefined;

  function ruleOf(filter: object): Rule {
    const terms = termsOf(filter);
    const own = terms.filter((it) => !hasRelations(it));
    const members = terms.filter(hasRelations).map(ruleOfTerm);
    const checked = checkedSelectionOf(of, { filter: { AND: own } }, 1);
    mismatch ??= checked.mismatch;
    if (checked.selection.filter) members.unshift(['own', filters.push(checked.selection) - 1]);
    return members.length === 1 ? members[0]! : ['and', ...members];
  }

  function ruleOfTerm(term: object): Rule {
    const [name, value] = Object.entries(term)[0]!;
    if (name === 'NOT') return ['not', ruleOf(value)];
    if (name === 'OR') return ['or', ...(value as object[]).map(ruleOf)];
    return ['exists', tested.push(value) - 1];
  }

  const terms = termsOf(options.filter!);
  const rule = ruleOf({ AND: terms.filter(hasRelations) });
  conditions.check(tested.length <= STEPS_MAX, tooManySteps(tested.length));
  const plan = (root: Selection): Plan => {
    const planned = planOf(of, root, included, tested);
    const steps = planned.branches.filter(isWitnesses).map(({ step }) => step);
    const sieve = { rule, filters, steps };
    return { ...planned, sieve, mismatch: mismatch ?? planned.mismatch };
  };
  return [{ ...options, filter: { AND: terms.filter((it) => !hasRelations(it)) } }, plan];
}

export const isWitnesses = ({ name }: PlannedBranch): boolean => name === undefined;
