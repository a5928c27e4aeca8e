/** Applies a sieve with the ordinary reads of a mutation, so it has the mutation's own changes and is predicted as those are. */
import type { Valued } from '@odradek/client/versions';
import { RoomError } from '../../client/errors.ts';
import type { AnyTopic } from '../../client/front/messages.ts';
import type { TableTransaction } from '../../mutations/api.ts';
import type { QueryOptions } from '../api.ts';
import type { RowsDescription } from '../row-keys.ts';
import { QUERY_ROWS_MAX, type Selection } from '../selection.ts';
import { childOptionsOf, type Plan, type PlannedBranch } from './plan.ts';
import { isWitnesses } from './sieve-plan.ts';
import { CANDIDATES_MAX, factsOf, ownVerdictOf, tooManyCandidates, verdictOf } from './sieve.ts';
import type { Facts } from './sieve.ts';
import type { LinkChecks } from './steps.ts';

const GROWTH = 4;

type Selected = readonly [storedKey: string, row: Valued, indexKey: string];

const witnessOptionsOf = (branch: PlannedBranch, link: string): QueryOptions =>
  branch.relation.kind === 'parent'
    ? { key: link, filter: branch.relation.options.filter }
    : childOptionsOf(branch, link);

/** The first rows of a selection that pass. `select` reads candidates. */
export async function readSieved(
  { branches, sieve }: Plan,
  table: RowsDescription & { readonly name: string },
  selection: Selection,
  select: (selection: Selection) => Promise<readonly Selected[]>,
  tableOf: (of: AnyTopic) => TableTransaction<unknown>,
  { links: checks }: { readonly links?: LinkChecks | undefined },
): Promise<Selected[]> {
  const { rule } = sieve!;
  const witnessed = branches.filter(isWitnesses);
  const known = witnessed.map(() => new Map<string, boolean>());

  async function passes(facts: Facts): Promise<boolean> {
    for (const [at, link] of facts.links.entries()) {
      const verdict = verdictOf(rule, facts, (step, it) => known[step]!.get(it));
      if (verdict !== undefined) return verdict;
      if (link === undefined || known[at]!.has(link)) continue;
      const branch = witnessed[at]!;
      const witnesses = await tableOf(branch.relation.of).query(witnessOptionsOf(branch, link));
      if (known[at]!.size === 0) checks?.checkChildren(branch.step);
      known[at]!.set(link, witnesses.size > 0);
    }
    return verdictOf(rule, facts, (step, it) => known[step]!.get(it))!;
  }

  const tooMany = (): Error =>
    new RoomError({
      errorName: 'RecordTooLarge',
      reason: `a query of ${table.name}: ${tooManyCandidates()}`,
    });
  const passed: Selected[] = [];
  let done = 0;
  let tested = 0;
  for (let limit = selection.limit; ; limit *= GROWTH) {
    const rows = await select({ ...selection, limit: Math.min(limit, QUERY_ROWS_MAX) });
    for (const each of rows.slice(done)) {
      const [key, { value, headers }] = each;
      const facts = factsOf(table, sieve!, { key, value, headers }, checks);
      if (ownVerdictOf(rule, facts) === false) continue;
      if (++tested > CANDIDATES_MAX) throw tooMany();
      if ((await passes(facts)) && passed.push(each) === selection.limit) return passed;
    }
    done = rows.length;
    if (done === QUERY_ROWS_MAX) throw tooMany();
    if (done < limit) return passed;
  }
}
