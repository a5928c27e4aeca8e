/** Begins, changes and ends the following of a table. All but `tableSql` need the installed schema. */
import { identifier, type Pool, type Queryable } from '../pool.ts';
import { givingWay } from '../schema/giving-way.ts';
import { whileChanging } from '../schema/install.ts';
import {
  idOfAudience,
  migrationOf,
  readAudience,
  storeAudience,
  type Audience,
  type StoredAudience,
} from './audience.ts';
import { qualified, select } from './catalog.ts';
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
): string | undefined {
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
  await storeAudience(sql, { ...planned, ...request }, reason, last);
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

/** Resolves with the number of rows that are in a room, or with 0 if there was nothing to do. */
export async function syncTable(pool: Pool, table: string, options: TableOptions): Promise<number> {
  const [plain, copies] = [plainOf(options), Boolean(options.copy)];
  const rehearsed = await persisting(() =>
    reading(pool, (sql) => rehearse(sql, table, plain, copies)),
  );
  if (!rehearsed) return 0;
  await interruptVacuum(pool, rehearsed.tables);
  if (!(await whileChanging(pool, (sql) => defineAudience(sql, table, plain, { copies }))))
    return 0;
  await tidyTriggers(pool);
  return rehearsed.count;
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
      const { rows } = await sql.query(
        `delete from odradek.audiences where id = ${idOfAudience({ table_name, topic, name })}
        returning odradek.request_reconciliation(topic, table_name || ': it is no longer followed', true)`,
      );
      if (rows.length > 0) return true;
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
    return migrationOf({ ...planned, ...request }, 'a migration has set the options');
  });
