/** Removes the schema `odradek` and its triggers, all or nothing. It uses no `cascade`, so what the app has built on them stops it. */
import type { Pool } from '../pool.ts';
import { FIRST_FUNCTION } from '../upgrade/first-schema.ts';
import { IS_INSTALLED, READ_FORMAT, namesOf, runBlock } from './install.ts';
import { INSTALL_LOCK, PATIENCE_MS, READ_COMMITTED } from './locks.ts';
import { block, executing, locking, retrying } from './locks.ts';

/** The options of `uninstall`. */
export interface UninstallOptions {
  /** Also if calls, or what `odradek.publish` has added, have not reached a room. They are lost. */
  readonly discard?: boolean;
}

const FUNCTIONS = `
  select oid from pg_proc where pronamespace = to_regnamespace('odradek')
  and (proname = any('{${namesOf('function')}}') or proname ~ '${FIRST_FUNCTION}|^note_\\d+$')`;

const RELATIONS = `
  select oid from pg_class where relnamespace = to_regnamespace('odradek')
  and relname = any('{${namesOf('table|sequence|type')}}')`;

/** Postgres does not know what the body of a function uses, and drops the triggers of a table without a word. */
const REFUSE_IF_USED = String.raw`
select string_agg(name, ', ' order by name) into users from (
  select pg_describe_object(tableoid, oid, 0) as name from pg_proc
  where oid <> all(functions) and (
    prosrc ~* '\modradek"?\s*\.\s*"?(${namesOf('function|table').join('|')})\M'
    or prosrc ~* '\m(publish|recheck)"?\s*\(' and concat(
      proconfig, current_setting('search_path'), array(select unnest(setconfig) from pg_db_role_setting)
    ) ~ '\modradek\M'
  )
  union all select pg_describe_object(tableoid, oid, 0) from pg_trigger
  where tgrelid = any(relations) and tgfoid <> all(functions) and not tgisinternal
) as used;
if users is not null then
  raise dependent_objects_still_exist using message = 'the app still uses the schema odradek: first change or drop ' || users;
end if;`;

/** Rows of tables do not count: they stay in their tables. */
const refuseIfIn = (from: string): string => `
if exists (select from ${from} and topic <> '') then
  raise object_in_use using message = 'changes have not reached their rooms: let a bridge relay them, or pass { discard: true }';
end if;`;

const UNRELAYED = `odradek.outbox where not is_of_table and not exists (
  select from odradek.cursors where cursors.topic = outbox.topic and cursors.position >= outbox.position)`;

const dropping = (kind: string, relkind: string): string =>
  executing(`select 'drop ${kind} ' || string_agg(oid::regclass::text, ', ') from pg_class
    where oid = any(relations) and relkind = '${relkind}' having count(*) > 0`);

/** One statement. It does nothing if nothing is installed. */
export const uninstallSql = ({ discard }: UninstallOptions = {}): string =>
  block(`
declare
  found_format integer;
  functions oid[];
  relations oid[];
  users text;
begin
${READ_COMMITTED}
${retrying(`
  perform ${INSTALL_LOCK};
  exit when not ${IS_INSTALLED};
  ${READ_FORMAT}
  set local lock_timeout = ${PATIENCE_MS};
  if found_format > 1 then
    lock table odradek.turn;
    ${discard === true ? '' : refuseIfIn(UNRELAYED)}
  end if;
  functions := array(${FUNCTIONS});
  relations := array(${RELATIONS});
  ${REFUSE_IF_USED}
  ${locking(`select oid from pg_class where relkind in ('r', 'p')
    and (oid = any(relations) or oid in (select tgrelid from pg_trigger where tgfoid = any(functions)))
    order by oid = any(relations), oid`)}
  ${discard === true ? '' : refuseIfIn('odradek.changes where true')}
  ${executing(`select format('drop trigger %I on %s', tgname, tgrelid::regclass) from pg_trigger
    where tgfoid = any(functions) and tgparentid = 0`)}
  execute 'drop function ' || array_to_string(functions::regprocedure[], ', ');
  ${dropping('table', 'r')}
  ${dropping('sequence', 'S')}
  ${dropping('type', 'c')}
  -- An administrator may have made it for this role.
  if (select pg_has_role(nspowner, 'usage') from pg_namespace where nspname = 'odradek') then
    drop schema odradek;
  end if;`)}
end;`);

export const uninstall = (pool: Pool, options?: UninstallOptions): Promise<void> =>
  runBlock(pool, uninstallSql(options));
