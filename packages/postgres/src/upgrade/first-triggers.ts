/** Turns the triggers of format 1 into audiences, each in three transactions. Any server can go on where another has ended. */
import type { Logger } from '@odradek/ports';
import { identifier, inTransaction, literal, type Pool, type Queryable } from '../pool.ts';
import { DDL_SETTINGS, whileChanging } from '../schema/install.ts';
import { COMMIT_AT_ONCE, INSTALL_LOCK } from '../schema/locks.ts';
import type { Reason } from '../schema/reasons.ts';
import { readAudience } from '../tables/audience.ts';
import { qualified, select } from '../tables/catalog.ts';
import type { Analysis } from '../tables/planner.ts';
import { SEARCH_PATH, isLasting, reading } from '../tables/session.ts';
import { defineAudience } from '../tables/sync-table.ts';
import { interruptVacuum } from '../tables/triggers.ts';
import { adoptionOf, bodyOf, optionsIn, type FirstOptions, type Stage } from './first-function.ts';
import { FIRST_FUNCTION } from './first-schema.ts';

interface Routine {
  readonly name: string;
  readonly body: string;
  readonly owner: string;
  readonly is_ours: boolean;
  readonly search_path: string;
  /** These three are null if its table or its trigger has been dropped. */
  readonly table_name: string | null;
  readonly relname: string | null;
  readonly tgname: string | null;
}

/** A table that was renamed and followed again has two. The one with its present name comes first. */
const ROUTINES = `
select 'odradek.' || proname as name, prosrc as body, pg_get_userbyid(proowner) as owner,
  pg_has_role(proowner, 'member') as is_ours, followed.*, coalesce(
    (select substr(setting, 13) from unnest(proconfig) as setting where setting ^@ 'search_path='),
    current_setting('search_path')
  ) as search_path
from pg_proc left join lateral (
  select ${qualified('relnamespace', 'relname')} as table_name, relname, tgname
  from pg_trigger join pg_class on pg_class.oid = tgrelid
  where tgfoid = pg_proc.oid and tgtype & 1 = 1 and tgparentid = 0 order by pg_trigger.oid limit 1
) as followed on true
where pronamespace = to_regnamespace('odradek') and proname ~ '${FIRST_FUNCTION}'
order by strpos(prosrc, ' from ' || table_name || ' as ') = 0, pg_proc.oid desc`;

/** The bridge reports it, and plans it as soon as it can be read. Until then its rows stay in their rooms. */
const STORE_BROKEN = `
insert into odradek.audiences (
  table_name, relation, topic, name, version, options, problem, relations, finders, lister, evaluator, search_path
) values ($1::text, $1::text::regclass, $2, '', $3, $4, $5, '{}', '{}', '', '', ${SEARCH_PATH})`;

type Step = (sql: Queryable, routine: Routine, options: FirstOptions) => Promise<void>;

/** Runs a step with the role and the search path of the function, unless another server has done it. */
async function atStage(sql: Queryable, name: string, stage: Stage, step: Step): Promise<void> {
  const routine = (await select<Routine>(sql, ROUTINES)).find((it) => it.name === name);
  if (!routine) return;
  const options = optionsIn(routine.body)!;
  if (stage !== (routine.table_name === null ? 'adopted' : options.stage)) return;
  await sql.query("select set_config('role', $1, true), set_config('search_path', $2, true)", [
    routine.owner,
    routine.search_path.endsWith('pg_temp')
      ? routine.search_path
      : `${routine.search_path || '""'}, pg_temp`,
  ]);
  await step(sql, routine, { ...options, table: routine.table_name ?? options.table });
}

const replacing = ({ name }: Routine, options: FirstOptions): string => `
  create or replace function ${name}() returns trigger language plpgsql
  security definer set search_path from current as ${literal(bodyOf(options))}`;

/** Resolves with whether it has run `last` and committed. */
async function define(
  sql: Queryable,
  routine: Routine,
  options: FirstOptions,
  last: string,
): Promise<boolean> {
  const { table, topic, version, room, key } = options;
  if (await readAudience(sql, { table_name: table, topic, name: '' })) return false;
  const alias = identifier(routine.relname!);
  const value =
    options.value === `to_jsonb(${options.alias}.*)` ? `to_jsonb(${alias}.*)` : options.value;
  await sql.query('savepoint defining');
  try {
    const plain = { topic, version, name: '', room, key, value, isExclusive: false };
    return await defineAudience(sql, table, plain, { last });
  } catch (error) {
    if (!isLasting(error)) throw error;
    await sql.query('rollback to defining');
    const analysis: Analysis = {
      ...{
        table,
        alias: options.alias,
        room,
        key,
        value: options.value,
        sources: [{ name: table }],
      },
      ...{ functions: [], identity: '', premises: '', warnings: [] },
    };
    await sql.query(STORE_BROKEN, [
      table,
      topic,
      version,
      JSON.stringify(analysis),
      (error as Error).message,
    ]);
    return false;
  }
}

const switchOver: Step = async (sql, routine, options) => {
  await sql.query(replacing(routine, { ...options, stage: 'adopting' }));
  // This waits for the transactions that have run the earlier body, and needs no right that the owner might lack.
  const last = `create or replace trigger ${identifier(routine.tgname!)} after update or delete
    on ${options.table} for each row execute function ${routine.name}()`;
  if (!(await define(sql, routine, options, last))) await sql.query(`${last}; ${COMMIT_AT_ONCE}`);
};

/** On a large table it may outlast the client's timeout, and must count even then. */
const adopt: Step = async (sql, routine, options) => {
  await sql.query(
    `${adoptionOf(options)}; ${replacing(routine, { ...options, stage: 'adopted' })}; ${COMMIT_AT_ONCE}`,
  );
};

const finish: Step = async (sql, { name }, { table, topic }) => {
  const reason = `${table}: ${'its triggers were upgraded' satisfies Reason}`;
  await sql.query('select odradek.request_reconciliation($1, $2, true)', [topic, reason]);
  await sql.query(`drop function ${name}() cascade; ${COMMIT_AT_ONCE}`);
};

function obstacleTo({ name, body, owner, is_ours }: Routine): string | undefined {
  if (!optionsIn(body))
    return `${name} of format 1 has been edited: drop it with cascade and call syncTable, or rename it to keep it`;
  return is_ours ? undefined : `${name} has format 1: call install() once as its owner, ${owner}`;
}

/**
 * A trigger that this role cannot upgrade goes on publishing by its old options. That is an error, or with a `logger`
 * a warning.
 */
export async function upgradeTriggers(pool: Pool, logger?: Logger): Promise<void> {
  const routines = await reading(pool, (sql) => select<Routine>(sql, ROUTINES));
  for (const { name, table_name } of routines.filter((it) => !obstacleTo(it))) {
    const change = async (stage: Stage, step: Step): Promise<void> => {
      if (table_name !== null) await interruptVacuum(pool, [table_name]);
      await whileChanging(pool, (sql) => atStage(sql, name, stage, step));
    };
    await change('publishing', switchOver);
    await inTransaction(pool, async (sql) => {
      await sql.query(`${DDL_SETTINGS}; select ${INSTALL_LOCK}`);
      await atStage(sql, name, 'adopting', adopt);
    });
    await change('adopted', finish);
  }
  for (const obstacle of routines.flatMap((it) => obstacleTo(it) ?? []))
    if (logger) logger.warn(obstacle);
    else throw new RangeError(obstacle);
}
