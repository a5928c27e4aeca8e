/** Reads related rows with the ordinary reads of a mutation, so they have its own changes and are predicted as those are. */
import type { AnyTopic } from '../../client/front/messages.ts';
import type { TableTransaction } from '../../mutations/api.ts';
import { childOptionsOf, linkOfDecoded, withRelated } from './plan.ts';
import type { DecodedRow, Plan, PlannedBranch } from './plan.ts';
import type { LinkChecks } from './steps.ts';

type Found = readonly DecodedRow[] | number;

const listOf = (rows: Iterable<readonly [string, unknown]>): DecodedRow[] =>
  Array.from(rows, ([key, value]) => ({ key, value }));

export async function readRelated(
  { branches }: Plan,
  own: ReadonlyMap<string, unknown>,
  tableOf: (of: AnyTopic) => TableTransaction<unknown>,
  { links: checks }: { readonly links?: LinkChecks | undefined },
): Promise<Map<string, unknown>> {
  const named = branches.filter(({ name }) => name !== undefined);
  if (named.length === 0) return new Map(own);
  const roots = listOf(own);
  const found: Map<string, Found>[] = [];
  for (const branch of named) {
    const table = tableOf(branch.relation.of);
    const byLink = new Map<string, Found>();
    const rows = branch.above < 0 ? roots : [...found[branch.above]!.values()].flat();
    for (const row of rows as DecodedRow[]) {
      const link = linkOfDecoded(branch.step, row, checks);
      if (link !== undefined && !byLink.has(link))
        byLink.set(link, await read(table, branch, link));
    }
    if (byLink.size > 0) checks?.checkChildren(branch.step);
    found.push(byLink);
  }
  const rows = withRelated(branches, roots, (at, link) => found[at]!.get(link)!);
  return new Map(rows.map((row) => [row.key!, row]));
}

async function read(
  table: TableTransaction<unknown>,
  branch: PlannedBranch,
  link: string,
): Promise<Found> {
  const { kind } = branch.relation;
  if (kind === 'count') return table.count(childOptionsOf(branch, link));
  if (kind === 'children') return listOf(await table.query(childOptionsOf(branch, link)));
  const value = await table.get(link);
  return value === undefined ? [] : [{ key: link, value }];
}
