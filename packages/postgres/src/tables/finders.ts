/**
 * Leads from the notes of a table along links to the rows of an audience. The tables between are read as they are now.
 * That is enough: if a row on the way has changed too, the changed row nearest to the audience has a note that arrives.
 */
import type { Queryable } from '../pool.ts';
import { hasIndexFor, qualified, select, type Column, type Relation } from './catalog.ts';
import { idOf, valueIn, type Identity } from './identity.ts';
import { notedValue, notesWith } from './notes.ts';
import type { Link, Operand, Reading, Scan } from './scans.ts';

interface Match {
  readonly link: Link;
  readonly known: Column;
  readonly sought: Column;
  readonly canUseIndex: boolean;
  condition(known: string, sought: string): string;
}

export interface Step {
  readonly to: Relation;
  readonly matches: readonly Match[];
  readonly isIndexed: boolean;
}

const NAMES = `
select 'operator ' || pg_operator.oid as key, format('operator(%s.=)', oprnamespace::regnamespace) as name, true as "isExact"
from pg_operator join pg_proc on pg_proc.oid = oprcode
where pg_operator.oid = any ($1::oid[]) and oprname = '=' and proisstrict and (oprcanmerge or oprcanhash)
union all select 'type ' || oid, ${qualified('typnamespace', 'typname')}, true from pg_type where oid = any ($1) and typtype not in ('p', 'd')
union all select 'collation ' || oid, ${qualified('collnamespace', 'collname')}, collisdeterministic from pg_collation where oid = any ($1)`;

/** A step that follows no key, such as one along the id of a tenant, finds many rows that have not changed. */
const COST_WITHOUT_KEY = 10;

async function matchesOf(
  sql: Queryable,
  links: readonly Link[],
  relations: ReadonlyMap<string, Relation>,
): Promise<Match[]> {
  const oids = links.flatMap((it) => [
    it.operator,
    it.collation,
    ...it.limited.casts,
    ...it.by.casts,
  ]);
  const rows = await select<{ key: string; name: string; isExact: boolean }>(sql, NAMES, [oids]);
  const names = new Map(rows.map((it) => [it.key, it]));
  function resolve(
    operand: Operand,
  ): { column: Column; casts: string; isPlain: boolean } | undefined {
    const column = relations
      .get(operand.scan.oid)!
      .columns.find((it) => it.number === operand.column);
    const types = operand.casts.map((it) => names.get(`type ${it}`)?.name);
    if (!column || column.isVirtual || types.includes(undefined)) return undefined;
    const alike = [column.type, column.type.replace('"varchar"', 'text')];
    return {
      column,
      casts: types.map((it) => `::${it}`).join(''),
      isPlain: types.every((it) => alike.includes(it!)),
    };
  }
  return links.flatMap((link): Match[] => {
    const [known, sought] = [resolve(link.limited), resolve(link.by)];
    const operator = names.get(`operator ${link.operator}`)?.name;
    const collation = names.get(`collation ${link.collation}`);
    if (!known || !sought || !operator) return [];
    // Values that were merged as equal have to be equal for this comparison, too.
    if (
      link.limited.isMerged &&
      !(known.isPlain && known.column.collation === (collation?.name ?? null))
    )
      return [];
    // All exact collations agree on equality, and an index has that of its column.
    const used = collation?.isExact ? (sought.column.collation ?? collation.name) : collation?.name;
    function condition(knownValue: string, soughtValue: string): string {
      const sides = [
        knownValue + known!.casts + (used ? ` collate ${used}` : ''),
        soughtValue + sought!.casts,
      ];
      const [left, right] = link.isLimitedLeft ? sides : sides.toReversed();
      return `(${left}) ${operator} ${link.isAny ? 'any ' : ''}(${right})`;
    }
    const canUseIndex =
      sought.isPlain &&
      !(link.isAny && link.isLimitedLeft) &&
      (used ?? null) === sought.column.collation;
    return [{ link, known: known.column, sought: sought.column, canUseIndex, condition }];
  });
}

const coversKey = (relation: Relation, columns: readonly Column[]): boolean =>
  relation.indexes.some(
    (index) =>
      index.isUnique && index.columns.every((number) => columns.some((it) => it.number === number)),
  );

/** The best way from each scan to the audience's table, for those that have one. */
export async function routesOf(
  sql: Queryable,
  { scans, links }: Reading,
  relations: ReadonlyMap<string, Relation>,
): Promise<Map<Scan, Step[]>> {
  const all = await matchesOf(sql, links, relations);
  const routes = new Map<Scan, Step[]>();
  const open = [{ scan: scans[0]!, cost: 0, route: [] as Step[] }];
  while (open.length > 0) {
    const { scan, cost, route } = open.sort((a, b) => a.cost - b.cost).shift()!;
    if (routes.has(scan)) continue;
    routes.set(scan, route);
    const to = relations.get(scan.oid)!;
    const arriving = all.filter((it) => it.link.by.scan === scan);
    for (const from of new Set(arriving.map((it) => it.link.limited.scan))) {
      const matches = arriving.filter((it) => it.link.limited.scan === from);
      const hasKey =
        coversKey(
          to,
          matches.map((it) => it.sought),
        ) ||
        coversKey(
          relations.get(from.oid)!,
          matches.map((it) => it.known),
        );
      const isIndexed = hasIndexFor(
        to,
        matches.filter((it) => it.canUseIndex).map((it) => it.sought),
      );
      open.push({
        scan: from,
        cost: cost + (hasKey ? 1 : COST_WITHOUT_KEY),
        route: [{ to, matches, isIndexed }, ...route],
      });
    }
  }
  return routes;
}

/** The columns with which a route begins. */
export const startOf = (route: readonly Step[], identity: Identity): readonly Column[] =>
  route[0]?.matches.map((it) => it.known) ?? identity.columns;

export function finderOf(route: readonly Step[], identity: Identity): string {
  const start = startOf(route, identity);
  if (route.length === 0)
    return `select ${idOf(identity, notedValue)} as id, note from (${notesWith(start)}) as notes`;
  const texts = start.map((_, at) => `c${at}`).join(', ');
  let from = `(select min(note) as note, ${texts} from (${notesWith(start)}) as it group by ${texts}) as notes`;
  let valueOf = notedValue;
  for (const [number, { to, matches, isIndexed }] of route.entries()) {
    const row = `step${number}`;
    const on = matches
      .map((it, at) => it.condition(valueOf(it.known, at), valueIn(row, it.sought)))
      .join(' and ');
    const next = new Set(startOf(route.slice(number + 1), identity).map((it) => valueIn(row, it)));
    from += isIndexed
      ? ` cross join lateral (select ${[...next].join(', ')} from ${to.name} as ${row} where ${on} offset 0) as ${row}`
      : ` join ${to.name} as ${row} on ${on}`;
    valueOf = (column) => valueIn(row, column);
  }
  return `select ${idOf(identity, valueOf)} as id, notes.note from ${from}`;
}
