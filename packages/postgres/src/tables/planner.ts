/** Turns expressions into a plan, and into what that needs of the app's schema. It leaves nothing in the database. */
import type { Queryable } from '../pool.ts';
import {
  describe,
  hasIndexFor,
  FIRST_USER_OID,
  qualified,
  select,
  type Relation,
} from './catalog.ts';
import { finderOf, routesOf, startOf } from './finders.ts';
import {
  enclosed,
  evaluatorOf,
  identityOf,
  listerOf,
  meaningOf,
  shownRows,
  type Expressions,
} from './identity.ts';
import { allNodesOf, nodesOf, parseTree, type Node } from './node-tree.ts';
import { fieldOf, type Field } from './notes.ts';
import type { Plan } from './plan.ts';
import { readingOf, relationsIn } from './scans.ts';

/** A relation that an audience reads. It has a tag if it gets triggers. */
interface Source {
  readonly name: string;
  readonly tag?: number;
  readonly fields?: readonly Field[];
}

export interface Subject extends Expressions {
  /** The table's name today. */
  readonly table: string;
  /** Its name in the expressions, quoted. */
  readonly alias: string;
}

/** The column `options` of `odradek.audiences`. It has no oids, so it holds in each database with the same schema. */
export interface Analysis extends Subject {
  readonly sources: readonly Source[];
  readonly functions: readonly string[];
  readonly identity: string;
  readonly premises: string;
  readonly warnings: readonly string[];
  /** Set by the SQL of `db.sql.syncTable`. A bridge accepts such a change without waiting. */
  readonly isOfMigration?: boolean;
  /** As in `Definition`. A new plan keeps it. */
  readonly setAtMs?: number | null | undefined;
}

export interface Planned extends Plan {
  readonly options: Analysis;
}

/** How the warning begins that the expressions are slow. */
export const SCANS_FOR_EACH_ROW = 'reading each row';
/** How the warnings begin that a row can change without a note. Audiences store them, so the words have to stay. */
export const UNFOLLOWED_RESULT = 'rooms do not follow when the result of';
export const UNFOLLOWED_TABLE = 'rooms miss changes of';

const FUNCTIONS = `
select distinct ${qualified('pronamespace', 'proname')} as name, provolatile = 'i' as "isImmutable"
from pg_proc where oid = any ($1::oid[]) and (
  oid >= ${FIRST_USER_OID} or provolatile = 'v' or provolatile = 's' and (pronargs = 0 and proname !~ '^json' or proname in ('age', 'current_setting'))
) order by 1, 2`;

const SCRATCH_VIEW = `
select case
  when has_schema_privilege(to_regnamespace('odradek')::oid, 'create') then 'odradek'
  when has_database_privilege(current_database(), 'temporary') then 'pg_temp'
end || '.odradek_' || pg_backend_pid() as view`;

export const allRowsOf = (subject: Subject): string =>
  shownRows(subject, `${subject.table} as ${subject.alias}`);

export const hasSameExpressions = (a: Subject, b: Subject): boolean =>
  (['table', 'alias', 'room', 'key', 'value'] as const).every((it) => a[it] === b[it]);

const queryOf = (tree: string): Node => nodesOf(parseTree(tree))[0]!;

/** Unlike the result of `explain`, the query of a view depends on no statistics. A view that stayed would refuse migrations. */
async function parse(
  sql: Queryable,
  { table, alias, room, key, value }: Subject,
): Promise<Node | undefined> {
  const { view } = (await select<{ view: string | null }>(sql, SCRATCH_VIEW))[0]!;
  if (view === null) return undefined;
  const results = [room, key, value].map((it, at) => `${enclosed(it)}::text collate "C" as c${at}`);
  await sql.query(
    `savepoint parsing; create view ${view} as select ${results.join(', ')} from ${table} as ${alias}`,
  );
  const [rule] = await select<{ tree: string }>(
    sql,
    'select ev_action::text as tree from pg_rewrite where ev_class = $1::regclass',
    [view],
  );
  await sql.query('rollback to parsing; release parsing');
  return queryOf(rule!.tree);
}

/** While this stays the same, the names in the expressions mean the same, and the plan is right. */
function premisesOf(
  { room, key, value }: Subject,
  sources: readonly Source[],
  relations: readonly Relation[],
): string {
  const text = [room, key, value].join().toLowerCase().replaceAll('""', '"');
  return JSON.stringify(
    sources.map(({ name, fields = [] }) => {
      const { definition, columns, isInherited } = relations.find((it) => it.name === name)!;
      const named = columns.filter(
        (it) => sources.length > 1 && text.includes(it.name.toLowerCase()),
      );
      const noted = columns.filter((it) => fields.some((field) => field.name === it.name));
      const types = noted.map((it) => [
        it.declared,
        it.type,
        it.collation,
        it.labels,
        it.isNullable,
      ]);
      return [definition, isInherited, named.map((it) => it.name), types];
    }),
  );
}

async function keep(
  sql: Queryable,
  subject: Subject,
  earlier: Planned | undefined,
): Promise<Planned> {
  if (earlier && hasSameExpressions(subject, earlier.options)) {
    const { sources, premises } = earlier.options;
    const relations = await describe(
      sql,
      sources.map((it) => it.name),
    );
    if (premisesOf(subject, sources, relations) === premises) return earlier;
  }
  throw new RangeError(
    `${subject.table} needs a new plan, for which this role must create a temporary view: grant it TEMPORARY on the database, or apply the table's SQL as a migration`,
  );
}

function whyUnseen(relation: Relation, main: Relation): string | undefined {
  if (relation.kind === 'm') return 'it is a materialised view';
  if (relation.kind === 'f') return 'it is a foreign table';
  if (relation.isInternal || !['r', 'p'].includes(relation.kind))
    return 'it is not a table of the app';
  if (main.mayGetTriggers && !relation.mayGetTriggers && !relation.hasOurTriggers)
    return 'this role lacks the TRIGGER privilege on it';
  return undefined;
}

/** The relations that a query reads, also through views, by their oids. */
async function expand(
  sql: Queryable,
  query: Node,
): Promise<{ relations: Map<string, Relation>; views: Map<string, Node> }> {
  const relations = new Map<string, Relation>();
  const views = new Map<string, Node>();
  const queries = [query];
  for (const next of queries)
    for (const relation of await describe(
      sql,
      relationsIn(next).filter((it) => !relations.has(it)),
    )) {
      relations.set(relation.oid, relation);
      if (relation.tree === null) continue;
      queries.push(queryOf(relation.tree));
      views.set(relation.oid, queries.at(-1)!);
    }
  return { relations, views };
}

async function callsIn(
  sql: Queryable,
  queries: Node[],
): Promise<{ functions: string[]; unsteady: string[] }> {
  const nodes = allNodesOf(queries);
  const oids = nodes.flatMap((it) => it.funcid ?? it.opfuncid ?? it.aggfnoid ?? []);
  const called = await select<{ name: string; isImmutable: boolean }>(sql, FUNCTIONS, [oids]);
  const unsteady = called.filter((it) => !it.isImmutable).map((it) => `${it.name}()`);
  if (nodes.some((it) => it.is === 'SQLVALUEFUNCTION')) unsteady.push('the current time or user');
  if (queries[0]!.windowClause) unsteady.push('a window function outside a subquery');
  return { functions: called.map((it) => it.name), unsteady };
}

async function analyse(sql: Queryable, subject: Subject, query: Node): Promise<Planned> {
  const { relations, views } = await expand(sql, query);
  const main = [...relations.values()].find((it) => it.name === subject.table)!;
  if (whyUnseen(main, main))
    throw new RangeError(`${main.name} cannot be followed: ${whyUnseen(main, main)}`);
  const reading = readingOf(query, views);
  const [ofRoom, ofKey] = reading.columns;
  const identity = identityOf(main, ofKey!.size > 0 ? ofKey! : ofRoom!);
  const allRoutes = await routesOf(sql, reading, relations);
  const { functions, unsteady } = await callsIn(sql, [query, ...views.values()]);
  const warnings = new Set(unsteady.map((it) => `${UNFOLLOWED_RESULT} ${it} changes`));
  if (!identity.isIndexed) warnings.add(`each change scans ${main.name}: give it a primary key`);
  const finders: Record<number, string | null> = {};

  function follow(relation: Relation): Source {
    const { name, tag, oid } = relation;
    const routes = reading.scans.filter((it) => it.oid === oid).map((it) => allRoutes.get(it));
    if (routes.length === 0) return { name };
    const obstacle = whyUnseen(relation, main);
    if (obstacle || relation.hasForeignPart)
      warnings.add(`${UNFOLLOWED_TABLE} ${name}: ${obstacle ?? 'a part of it is a foreign table'}`);
    if (obstacle) return { name };
    if (!routes.every((it) => it !== undefined)) {
      warnings.add(
        `each change of ${name} reconciles the topic: no equality of columns ties its rows to those of ${main.name}`,
      );
      finders[tag] = null;
      return { name, tag, fields: relation === main ? identity.columns.map(fieldOf) : [] };
    }
    for (const { to, matches } of routes.flat().filter((it) => !it.isIndexed))
      warnings.add(
        `each change of ${name} scans ${to.name}: no index finds its rows by ${matches.map((it) => it.sought.name).join(', ')}`,
      );
    for (const route of routes.filter((it) => it.length > 0)) {
      const columns = startOf(route, identity);
      if (!hasIndexFor(relation, columns))
        warnings.add(
          `${SCANS_FOR_EACH_ROW} of ${main.name} scans ${name}: no index finds its rows by ${columns.map((it) => it.name).join(', ')}`,
        );
    }
    finders[tag] = [...new Set(routes.map((it) => finderOf(it, identity)))].join(' union all ');
    return { name, tag, fields: routes.flatMap((it) => startOf(it, identity)).map(fieldOf) };
  }

  const sources = [...relations.values()].map(follow);
  const premises = premisesOf(subject, sources, [...relations.values()]);
  return {
    options: {
      ...subject,
      sources,
      functions,
      identity: meaningOf(identity),
      premises,
      warnings: [...warnings],
    },
    ...{
      finders,
      lister: listerOf(identity),
      evaluator: evaluatorOf(identity, subject.alias, subject),
    },
  };
}

/** Within a transaction that has the audience's settings. Rejects unless this role can run each statement. */
export async function plan(sql: Queryable, subject: Subject, earlier?: Planned): Promise<Planned> {
  // Its locks keep the columns as they are. With a parameter, the text can be only one statement.
  await sql.query(`${allRowsOf(subject)} limit $1`, [0]);
  const query = await parse(sql, subject);
  const planned = await (query ? analyse(sql, subject, query) : keep(sql, subject, earlier));
  await sql.query(planned.lister, [null, 0]);
  for (const statement of [planned.evaluator, ...Object.values(planned.finders)])
    if (statement !== null) await sql.query(`${statement} limit 0`, [[]]);
  return planned;
}
