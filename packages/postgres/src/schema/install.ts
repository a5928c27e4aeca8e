/** Creates or upgrades the schema `odradek`, and guards each later change of it. */
import { inTransaction, literal, type Pool, type Queryable } from '../pool.ts';
import { AS_FIRST_OWNER, fromFirstSchema } from '../upgrade/first-schema.ts';
import { MAY_RENEW_ROUNDS, ROUNDS } from '../upgrade/replacements.ts';
import { MAY_RENEW_SECOND, RENEW_SECOND } from '../upgrade/second-schema.ts';
import {
  LACKS_STATE,
  REFUSE_COPY,
  REFUSE_UNFINISHED_COPY,
  REFUSE_DURING_RESTORE,
} from './copies.ts';
import {
  EARLIER_NOTE_COMMIT,
  EARLIER_REQUEST,
  FUNCTIONS,
  NOTE_COMMIT,
  PUBLISH,
  REQUEST_RECONCILIATION,
  UNNOTED_PUBLISH,
} from './functions.ts';
import {
  COMMIT_AT_ONCE,
  GIVING_UP,
  INSTALL_LOCK,
  LOCK_MS,
  PATIENCE_MS,
  PAUSE,
  READ_COMMITTED,
} from './locks.ts';
import { block, executing } from './locks.ts';
import { NO_TRANSACTION_TIMEOUT } from './settings.ts';
import { FIRST_TABLES, NOTES_MAX, SECOND_TABLES } from './tables.ts';

export const FORMAT = 2;
/** So that a server which hangs holds no locks for ever. */
const IDLE_MS_MAX = 10_000;
const LOCK_NOT_AVAILABLE = '55P03';
const DEADLOCK = '40P01';

export const IS_INSTALLED =
  "exists (select from pg_tables where schemaname = 'odradek' and tablename = 'source')";

/** Begins a transaction that changes the schema, whatever the defaults of the pool are. */
export const DDL_SETTINGS: string = `set transaction isolation level read committed; set local statement_timeout = 0; set local jit = off;
  set local idle_in_transaction_session_timeout = ${IDLE_MS_MAX}; select ${NO_TRANSACTION_TIMEOUT}`;

const tooNew = (format: string): string =>
  `the schema odradek has format ${format}: use a newer version of Odradek`;

/** PL/pgSQL. It keeps no lock on the table, which the server that upgrades is about to alter. */
export const READ_FORMAT: string = `
if ${IS_INSTALLED} then
  begin
    select format into strict found_format from odradek.source;
    raise sqlstate 'ODUND';
  exception when sqlstate 'ODUND' then
  end;
  if found_format > ${FORMAT} then raise '${tooNew('%')}', found_format; end if;
end if;`;

/** Under a publication of all tables, one without a key could be neither updated nor deleted from. */
const REPLICA_IDENTITIES = executing(`
  select format('alter table %s replica identity full', oid::regclass) from pg_class
  where relnamespace = to_regnamespace('odradek') and relkind = 'r' and relreplident = 'd'
    and relname = any('{${namesOf('table')}}')
    and not exists (select from pg_index where indrelid = pg_class.oid and indisprimary)`);

/** What an installation creates in the schema. */
export function namesOf(
  kinds: string,
  statements: string = FIRST_TABLES + SECOND_TABLES + FUNCTIONS,
): string[] {
  const pattern = new RegExp(
    `^create (?:or replace |unlogged )?(?:${kinds}) odradek\\.(\\w+)`,
    'gm',
  );
  return Array.from(statements.matchAll(pattern), (it) => it[1]!);
}

const run = (statements: string): string => `execute $odradek_sql$${statements}$odradek_sql$;`;

const mayRenew = (earlier: string): string => `exists (${earlier}
  and pg_has_role(proowner, 'usage') and has_schema_privilege(pronamespace, 'create'))`;

const MAY_RENEW_PUBLISH = mayRenew(UNNOTED_PUBLISH);
const MAY_RENEW_NOTE_COMMIT = mayRenew(EARLIER_NOTE_COMMIT);
const MAY_RENEW_REQUEST = mayRenew(EARLIER_REQUEST);

/**
 * PL/pgSQL that gives a copy of the schema what an installation would have put there. A former replica has its rows, but its
 * triggers may have left notes out, as after an overflow.
 */
const ADD_STATE = `
if ${LACKS_STATE} then
  ${REFUSE_DURING_RESTORE}
  perform ${INSTALL_LOCK};
  lock table odradek.turn in exclusive mode;
  update odradek.collector set overflow = '0' where snapshot is not null;
  insert into odradek.source (format) select ${FORMAT} where not exists (select from odradek.source);
  insert into odradek.collector (snapshot) select null where not exists (select from odradek.collector);
  update odradek.collector set note_limit = setval('odradek.note_limit', nextval('odradek.note_numbers') + ${NOTES_MAX});
end if;`;

/** One statement that installs the schema, upgrades it, or does nothing if it is current. */
export const installSql = (): string =>
  block(`
declare
  found_format integer;
begin
${REFUSE_COPY}
${ADD_STATE}
${READ_FORMAT}
if found_format = ${FORMAT} then
  if ${MAY_RENEW_NOTE_COMMIT} then
    perform ${INSTALL_LOCK};
    ${run(NOTE_COMMIT)}
  end if;
  if ${MAY_RENEW_PUBLISH} then
    perform ${INSTALL_LOCK};
    ${run(PUBLISH)}
  end if;
  if ${MAY_RENEW_REQUEST} then
    perform ${INSTALL_LOCK};
    ${run(REQUEST_RECONCILIATION)}
  end if;
  if ${MAY_RENEW_SECOND} then
    perform ${INSTALL_LOCK};
    ${RENEW_SECOND}
  end if;
  if ${MAY_RENEW_ROUNDS} then
    perform ${INSTALL_LOCK};
    ${run(ROUNDS)}
  end if;
  return;
end if;
if found_format = 1 then ${READ_COMMITTED}
end if;
perform ${INSTALL_LOCK};
${READ_FORMAT}
if found_format is distinct from ${FORMAT} then
  set local lock_timeout = ${PATIENCE_MS};
  if found_format is null then
    ${REFUSE_DURING_RESTORE}
    -- "if not exists" would need the right to create schemas.
    if not exists (select from pg_namespace where nspname = 'odradek') then create schema odradek; end if;
    ${run(FIRST_TABLES)}
    insert into odradek.source (format) values (${FORMAT});
  else ${AS_FIRST_OWNER}
  end if;
  ${run(SECOND_TABLES)}
  if found_format = 1 then ${fromFirstSchema(namesOf('table|sequence', SECOND_TABLES))}
  end if;
  ${run(FUNCTIONS)}
  ${REPLICA_IDENTITIES}
  update odradek.source set format = ${FORMAT};
end if;
end;`);

export async function install(pool: Pool): Promise<void> {
  const isCurrent = await inTransaction(pool, async (sql) => {
    const { rows } = await sql.query(`select where ${IS_INSTALLED}`);
    if (rows.length === 0) return false;
    await sql.query(`do ${literal(`begin ${REFUSE_COPY} end`)}`);
    const due = `select where ${LACKS_STATE} or ${MAY_RENEW_PUBLISH} or ${MAY_RENEW_NOTE_COMMIT} or ${MAY_RENEW_REQUEST} or ${MAY_RENEW_SECOND} or ${MAY_RENEW_ROUNDS}`;
    return (await sql.query(due)).rows.length === 0 && (await readSource(sql)).format === FORMAT;
  });
  if (!isCurrent) await runBlock(pool, installSql());
}

export async function runBlock(pool: Pool, statement: string): Promise<void> {
  await inTransaction(pool, (sql) => sql.query(`${DDL_SETTINGS}; ${statement} ${COMMIT_AT_ONCE}`));
}

/** Runs `work` while no bridge collects and no other server changes an audience. Repeats it until it gets its locks. */
export const whileChanging = <T>(
  pool: Pool,
  work: (sql: Queryable) => Promise<T>,
  patienceMs: number = PATIENCE_MS,
): Promise<T> =>
  inTransaction(pool, async (sql) => {
    for (let firstMs: number | undefined; ;)
      try {
        await sql.query(`${DDL_SETTINGS}; set local lock_timeout = ${patienceMs};
          lock table odradek.turn in exclusive mode; set local lock_timeout = ${LOCK_MS};
          do ${literal(`begin ${REFUSE_UNFINISHED_COPY} end`)}`);
        return await work(sql);
      } catch (cause) {
        const { code } = cause as { code?: unknown };
        if (code !== LOCK_NOT_AVAILABLE && code !== DEADLOCK) throw cause;
        await sql.query(`rollback; begin; ${DDL_SETTINGS}; select ${PAUSE}`);
        const nowMs = Number(await textOf(sql, '1000 * extract(epoch from clock_timestamp())'));
        if (nowMs - (firstMs ??= nowMs) < patienceMs) continue;
        throw Object.assign(new Error(await textOf(sql, GIVING_UP), { cause }), { code });
      }
  });

const textOf = async (sql: Queryable, expression: string): Promise<string> =>
  (await sql.query<{ it: string }>(`select (${expression})::text as it`)).rows[0]!.it;

async function readSource(sql: Queryable): Promise<{ format: number; id: string }> {
  const { rows } = await sql.query<{ format: string; id: string }>(
    'select format::text, id::text from odradek.source',
  );
  if (rows.length !== 1)
    throw new RangeError(
      'odradek.source must have one row: if it was copied in part, drop the schema with cascade',
    );
  const { format, id } = rows[0]!;
  if (Number(format) > FORMAT) throw new RangeError(tooNew(format));
  return { format: Number(format), id };
}

/** The id of the database. Rejects if the schema is missing, or of another format. */
export async function sourceOf(sql: Queryable): Promise<string> {
  const { format, id } = await readSource(sql);
  if (format === FORMAT) return id;
  throw new RangeError(`the schema odradek has format ${format}: call install() as its owner`);
}
