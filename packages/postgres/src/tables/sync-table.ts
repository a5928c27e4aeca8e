/** Begins, changes and ends the following of a table. All but `tableSql` need the installed schema. */
import { identifier, literal, type Pool, type Queryable } from '../pool.ts';
import { REFUSE_DURING_RESTORE } from '../schema/copies.ts';
import { givingWay } from '../schema/giving-way.ts';
import { whileChanging } from '../schema/install.ts';
import { markedIf, reasonInSql, type Reason } from '../schema/reasons.ts';
import {
  awaitingDelivery,
  droppingRowsOf,
  hasUndeliveredRows,
  idOfAudience,
  BY_MIGRATION,
  migrationOf,
  readAudience,
  storeAudience,
  type Audience,
  type AudienceKey,
  type StoredAudience,
} from './audience.ts';
import { NOW_MS } from './calls.ts';
import { qualified, select } from './catalog.ts';
import { definitionsWhere, differencesOf, keyOf, showsSame } from './declarations.ts';
import type { Declarations, Definition, EndedAudience, Said } from './declarations.ts';
import type { StoredDefinition } from './declarations.ts';
import { differenceOf, ONLY_INDEXES } from './fingerprint.ts';
import { plainOf, type PlainOptions, type TableOptions } from './options.ts';
import {
  allRowsOf,
  hasSameExpressions,
  plan,
  SCANS_FOR_EACH_ROW,
  type Planned,
  type Subject,
} from './planner.ts';
import { isBusy, reading, SEARCH_PATH, stateOf, useSettings } from './session.ts';
import { interruptVacuum, tidyTriggers } from './triggers.ts';

interface Request extends Omit<Audience, keyof Planned> {
  readonly subject: Subject;
}

const SLOW_REHEARSAL_MS = 10_000;
const REHEARSALS_MAX = 20;
const WAIT_STEP_MS = 200;
const QUERY_CANCELED = '57014';

const RESOLVE = `
select ${qualified('relnamespace', 'relname')} as table_name, relname,
  relkind in ('r', 'p') and relpersistence <> 't' as is_table,
  ${SEARCH_PATH} as search_path
from pg_class where oid = $1::regclass`;

/** What the name means, or else what it may have meant before its table was dropped. */
const CANDIDATES = `
select ${qualified('relnamespace', 'relname')} as table_name from pg_class where oid = to_regclass($1)
union all select format('%I.%I', schema, parts[cardinality(parts)]::name)
from parse_ident($1) as parts, unnest(
  case cardinality(parts) when 1 then current_schemas(false) else array[parts[cardinality(parts) - 1]::name] end
) as schema where to_regclass($1) is null`;

/** Also gives the transaction the audience's settings. */
async function requestOf(sql: Queryable, table: string, plain: PlainOptions): Promise<Request> {
  type Found = Record<'table_name' | 'relname' | 'search_path', string> & { is_table: boolean };
  const [found] = await select<Found>(sql, RESOLVE, [table]);
  if (!found?.is_table) throw new RangeError(`${table} is not a permanent table of this database`);
  const { table_name, search_path } = found;
  await useSettings(sql, search_path);
  const alias = identifier(found.relname);
  const { topic, name, version, room, key = 'id', value = `to_jsonb(${alias}.*)` } = plain;
  return {
    ...{ table_name, topic, name, version, search_path, is_exclusive: plain.isExclusive },
    subject: { table: table_name, alias, room, key, value },
  };
}

const hasSameOptions = (request: Request, stored: StoredAudience): boolean =>
  (['table_name', 'version', 'is_exclusive'] as const).every((it) => request[it] === stored[it]) &&
  hasSameExpressions(request.subject, stored.options);

/** Undefined if there is nothing to do. */
function reasonFor(
  request: Request,
  stored: StoredAudience | undefined,
  copies: boolean,
): Reason | undefined {
  if (!stored) return 'the first copy';
  if (!hasSameOptions(request, stored)) return 'the options have changed';
  if (stored.problem !== null) return 'it can be read again';
  if (copies) return 'a copy was asked for';
  const difference = differenceOf(stored.fingerprint, stored.fingerprint_now);
  return difference === ONLY_INDEXES ? undefined : difference;
}

/** Within `whileChanging`. If it changes something, it runs `last`, commits, and resolves with true. */
export async function defineAudience(
  sql: Queryable,
  table: string,
  plain: PlainOptions,
  { copies = false, last = '' } = {},
): Promise<boolean> {
  const request = await requestOf(sql, table, plain);
  const stored = await readAudience(sql, request);
  const reason = reasonFor(request, stored, copies);
  if (reason === undefined) return false;
  const planned = await plan(sql, request.subject, stored);
  // A plan that was kept has the marks of an earlier call.
  const { isOfMigration: _, ...options } = planned.options;
  await storeAudience(sql, { ...planned, ...request, options }, reason, { last, isOfCall: true });
  return true;
}

/** Tries the expressions on each row before anything changes. Undefined if there is nothing to do. */
async function rehearse(
  sql: Queryable,
  table: string,
  plain: PlainOptions,
  copies: boolean,
): Promise<{ count: number; tables: string[] } | undefined> {
  const request = await requestOf(sql, table, plain);
  const stored = await readAudience(sql, request);
  if (reasonFor(request, stored, copies) === undefined) return undefined;
  const { sources, warnings } = (await plan(sql, request.subject, stored)).options;
  const tables = sources.map((it) => it.name);
  const isSlow = warnings.some((it) => it.startsWith(SCANS_FOR_EACH_ROW));
  const countOf = async (query: string): Promise<number> =>
    (await select<{ count: number }>(sql, query))[0]!.count;
  await sql.query('savepoint counting');
  try {
    if (isSlow) await sql.query(`set local statement_timeout = ${SLOW_REHEARSAL_MS}`);
    const rows = givingWay(allRowsOf(request.subject));
    return {
      count: await countOf(`select count(*), count(key) as keys from (${rows}) as it`),
      tables,
    };
  } catch (error) {
    // The bridge warns of the missing index.
    const isTooSlow = isSlow && stateOf(error) === QUERY_CANCELED;
    // One bad row must not keep an unchanged app from starting after a migration. The bridge reports it.
    const isUnchanged = !copies && stored !== undefined && hasSameOptions(request, stored);
    if (!isTooSlow && !(isUnchanged && /^(2[123]|P0)/.test(stateOf(error)))) throw error;
    await sql.query('rollback to counting');
    return {
      count: isTooSlow ? await countOf(`select count(*) from ${request.table_name}`) : 0,
      tables,
    };
  }
}

/** Repeats `work` when it has given way to a migration. */
async function persisting<T>(work: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++)
    try {
      return await work();
    } catch (error) {
      if (!isBusy(error) || attempt === REHEARSALS_MAX) throw error;
    }
}

/** What a call says, under the name that the audience has in the database. */
async function definitionOfCall(
  sql: Queryable,
  table: string,
  plain: PlainOptions,
): Promise<Definition> {
  const request = await requestOf(sql, table, plain);
  const { room, key, value } = request.subject;
  const { version, is_exclusive: isExclusive, search_path: searchPath } = request;
  const audience = keyOf((await readAudience(sql, request)) ?? request);
  return { ...audience, version, isExclusive, room, key, value, searchPath };
}

/**
 * Resolves with the number of rows that are in a room, or with undefined if there was nothing to do. Nothing is stored while
 * `mustWait` resolves with true.
 */
export async function syncTable(
  pool: Pool,
  table: string,
  options: TableOptions,
  mustWait?: (sql: Queryable, called: Definition) => Promise<boolean>,
): Promise<number | undefined> {
  const [plain, copies] = [plainOf(options), Boolean(options.copy)];
  const rehearsed = await persisting(() =>
    reading(pool, (sql) => rehearse(sql, table, plain, copies)),
  );
  if (!rehearsed) return undefined;
  await interruptVacuum(pool, rehearsed.tables);
  const define = async (sql: Queryable): Promise<boolean | 'waits'> =>
    (await mustWait?.(sql, await definitionOfCall(sql, table, plain)))
      ? 'waits'
      : defineAudience(sql, table, plain, { copies });
  let outcome = await whileChanging(pool, define);
  while (outcome === 'waits') {
    await reading(pool, (sql) => sql.query(`select pg_sleep(${WAIT_STEP_MS / 1000})`));
    outcome = await whileChanging(pool, define);
  }
  if (!outcome) return undefined;
  await tidyTriggers(pool);
  return rehearsed.count;
}

/** Within `whileChanging`. Resolves with whether it was there. */
async function deleteAudience(sql: Queryable, key: AudienceKey): Promise<boolean> {
  if ((await sql.query(`select where ${idOfAudience(key)} is not null`)).rows.length === 0)
    return false;
  await sql.query(`do ${literal(`begin ${awaitingDelivery(key.topic)} end`)}`);
  const text = `table_name || ': ' || ${reasonInSql('it is no longer followed')}`;
  await sql.query(
    `delete from odradek.audiences where id = ${idOfAudience(key)}
    returning odradek.request_reconciliation(topic, ${markedIf(hasUndeliveredRows(key.topic), text)}, true)`,
  );
  await sql.query(droppingRowsOf(key.topic));
  return true;
}

/** Resolves with whether there was such an audience. The table may be gone. */
export async function unsyncTable(
  pool: Pool,
  table: string,
  options: Pick<TableOptions, 'topic' | 'name'>,
): Promise<boolean> {
  const { topic, name } = plainOf({ ...options, room: '' });
  const wasThere = await whileChanging(pool, async (sql) => {
    for (const { table_name } of await select<{ table_name: string }>(sql, CANDIDATES, [table])) {
      if (await deleteAudience(sql, { table_name, topic, name })) return true;
    }
    return false;
  });
  await tidyTriggers(pool);
  return wasThere;
}

/** What `syncTable` would run, for any database that has the same tables. */
export const tableSql = (pool: Pool, table: string, options: TableOptions): Promise<string> =>
  reading(pool, async (sql) => {
    const request = await requestOf(sql, table, plainOf(options));
    const planned = await plan(sql, request.subject);
    const marked = { ...planned.options, isOfMigration: true };
    return migrationOf({ ...planned, ...request, options: marked }, BY_MIGRATION);
  });

async function storedNow(
  sql: Queryable,
  topic: string,
): Promise<Pick<Said, 'atMs'> & { present: StoredDefinition[] }> {
  const { rows } = await sql.query<{ it: string }>(
    `select json_build_object('atMs', ${NOW_MS}, 'present', ${definitionsWhere(`topic = ${literal(topic)}`)})::text as it`,
  );
  return JSON.parse(rows[0]!.it);
}

/** Follows `syncTable`. The options are those of the call, because another process may have stored its own since. */
export const declareSynced = (
  pool: Pool,
  declarations: Declarations,
  table: string,
  options: TableOptions,
  hasStored: boolean,
): Promise<Definition> =>
  reading(pool, async (sql) => {
    const said = await definitionOfCall(sql, table, plainOf(options));
    const { topic } = said;
    const { atMs, present } = await storedNow(sql, topic);
    const own = hasStored ? present.find((it) => showsSame(it, said)) : undefined;
    const synced = { ...said, setAtMs: own?.setAtMs ?? atMs };
    declarations.add(topic, { atMs, present, synced, ended: [] });
    return synced;
  });

/** The audiences that a call of `unsyncTable` can mean, whether they exist or not. */
export const audiencesNamed = (
  pool: Pool,
  table: string,
  options: Pick<TableOptions, 'topic' | 'name'>,
): Promise<AudienceKey[]> =>
  reading(pool, async (sql) => {
    const { topic, name } = plainOf({ ...options, room: '' });
    const named: AudienceKey[] = [];
    for (const { table_name } of await select<{ table_name: string }>(sql, CANDIDATES, [table])) {
      const key = { table_name, topic, name };
      const stored = await readAudience(sql, key);
      if (stored) return [keyOf(stored)];
      named.push(key);
    }
    return named;
  });

export async function declareEnded(
  pool: Pool,
  declarations: Declarations,
  ended: readonly EndedAudience[],
): Promise<void> {
  const topic = ended[0]?.topic;
  if (topic === undefined) return;
  declarations.add(topic, { ...(await reading(pool, (sql) => storedNow(sql, topic))), ended });
}

/**
 * Makes the audiences of a topic the wanted ones, for as long as `isCurrent` holds for what the database has. Resolves with
 * whether it has changed one.
 */
export async function restoreAudiences(
  pool: Pool,
  topic: string,
  wanted: readonly Definition[],
  isCurrent: (present: readonly StoredDefinition[], sql: Queryable) => Promise<boolean>,
): Promise<boolean> {
  // Defining an audience commits, and so gives up the turn. Each pass therefore defines only one.
  const restoreOne = async (sql: Queryable): Promise<boolean> => {
    const { present } = await storedNow(sql, topic);
    const differences = differencesOf(wanted, present);
    if (differences === undefined || !(await isCurrent(present, sql))) return false;
    await sql.query(`do ${literal(`begin ${REFUSE_DURING_RESTORE} end`)}`);
    for (const key of differences.unwanted) await deleteAudience(sql, key);
    const [missing] = differences.missing;
    if (missing === undefined) return true;
    if (missing.searchPath !== undefined) await useSettings(sql, missing.searchPath);
    const table = (await readAudience(sql, missing))?.table_now ?? missing.table_name;
    const request = { ...(await requestOf(sql, table, missing)), ...keyOf(missing) };
    const planned = await plan(sql, request.subject);
    const options = { ...planned.options, setAtMs: missing.setAtMs };
    await storeAudience(sql, { ...planned, ...request, options }, 'the app has other options');
    return true;
  };
  let passes = 0;
  while (passes <= wanted.length && (await whileChanging(pool, restoreOne))) passes++;
  return passes > 0;
}
