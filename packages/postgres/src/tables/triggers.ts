/**
 * Brings the triggers in line with `odradek.audiences`. This is SQL because a printed migration cannot know which
 * partitions and other audiences the database has where it runs.
 */
import { literal, type Pool } from '../pool.ts';
import { RETURN_ON_REPLICA } from '../schema/copies.ts';
import { FIXED_SETTINGS } from '../schema/settings.ts';
import { whileChanging } from '../schema/install.ts';
import { COMMIT_AT_ONCE, LOCK_MS } from '../schema/locks.ts';
import { NOTE_MARK } from '../schema/replacements.ts';
import { familyOf, oidOf, select } from './catalog.ts';
import { SOURCES } from './fingerprint.ts';
import { dollarQuoted, ignoreBusy, reading } from './session.ts';

/** The bodies of earlier versions lack it. */
const MARK_DECLARATION = 'mark constant text';

/**
 * The first branch is a faster way to the note of an update that leaves the noted columns alone. The inner block writes
 * nothing, so it needs no id of a subtransaction.
 */
const BODY = `
declare
  noted text;
  other text;
  number bigint;
  ${MARK_DECLARATION} := ${NOTE_MARK};
begin${RETURN_ON_REPLICA}
  begin
    if %4$s then
      noted := concat('{', %5$s'}');
    elsif tg_op = 'INSERT' then
      noted := json_build_object(%3$s)::text || mark;
    elsif tg_op = 'DELETE' then
      noted := json_build_object(%2$s)::text || mark;
    elsif tg_op = 'UPDATE' then
      noted := json_build_object(%2$s)::text;
      other := nullif(json_build_object(%3$s)::text, noted);
      if json_build_array(%6$s)::text <> json_build_array(%7$s)::text then
        noted := noted || mark;
        other := other || mark;
      end if;
    else
      noted := '';
    end if;
  exception when others then
    noted := null;
  end;
  loop
    number := nextval('odradek.note_numbers');
    exit when number > pg_sequence_last_value('odradek.note_limit');
    insert into odradek.notes (sequence, tag, columns) values (number, %1$s, noted);
    exit when other is null;
    noted := other;
    other := null;
  end loop;
  return new;
end`;

export const FIELDS = `jsonb_to_recordset(source.fields) as field (name text, declared text, key text, read text, needs_settings boolean)`;

export const HAS_FIELD: string = `exists (
  select from pg_attribute where attrelid = ${oidOf('source.name')} and attname = field.name::name
  and (select typname from pg_type where oid = atttypid) = field.declared)`;

export const ROUTINES = `pg_proc where proname ~ '^note_[0-9]+$' and pronamespace = 'odradek'::regnamespace`;

/** A condition on a row of `ROUTINES`. */
export const IS_EARLIER_BODY: string = `strpos(prosrc, '${MARK_DECLARATION}') = 0`;

/** Whether this role could replace a function that has the body of an earlier version. */
export const HAS_EARLIER_BODY: string = `exists (
  select from ${ROUTINES} and pg_has_role(proowner, 'usage') and ${IS_EARLIER_BODY})`;

/** A condition on `field` of `source`. `meaningOf` in identity.ts makes the stored text. */
const IS_OF_ID = `source.name = audience.options ->> 'table' and exists (
  select from jsonb_array_elements((audience.options ->> 'identity')::jsonb) as part where part ->> 0 = field.name)`;

/**
 * The statements that are due, in their order. Without one that `is_urgent`, changes would be missed. One that `is_renewal`
 * only replaces the body of an earlier version.
 */
const CHORES = `
with fields as (
  select tag, key, declared, read, needs_settings, bool_or(${IS_OF_ID}) as is_of_id
  from odradek.audiences as audience, ${SOURCES}, ${FIELDS} where ${HAS_FIELD} group by 1, 2, 3, 4, 5
), routines as (
  select oid as routine, substr(proname, 6) as suffix, prosrc, pg_has_role(proowner, 'usage') as is_own from ${ROUTINES}
), tables as materialized (
  select tag, root, routine, prosrc, is_own, format($body$${BODY}$body$, tag, olds, news, same, pieces, old_id, new_id) as body, needs_settings, lacks_field,
    strpos(prosrc, format('json_build_object(%s)', news)) > 0 as has_same_fields
  from (select distinct tag, ${oidOf('source.name')} as root from odradek.audiences as audience, ${SOURCES}) as it
  left join routines on suffix = tag::text, lateral (
    select string_agg(format('%L, old.%s', key, read), ', ' order by key collate "C") as olds,
      string_agg(format('%L, new.%s', key, read), ', ' order by key collate "C") as news,
      coalesce(string_agg(format(case when declared in ('int2', 'int4', 'int8', 'uuid') then 'old.%1$s = new.%1$s'
        else 'old.%1$s::text = new.%1$s::text collate "C"' end, read), ' and ' order by key collate "C"), 'false') as same,
      string_agg(format('%L, to_json(new.%s), ', to_json(key)::text || ' : ', read), ''', '', ' order by key collate "C") as pieces,
      string_agg('old.' || read, ', ' order by key collate "C") filter (where is_of_id) as old_id,
      string_agg('new.' || read, ', ' order by key collate "C") filter (where is_of_id) as new_id,
      bool_or(needs_settings) as needs_settings, bool_or(strpos(prosrc, quote_literal(key)) = 0) as lacks_field
    from fields where fields.tag = it.tag
  ) as noted
  where tag is not null and root is not null
), wanted as materialized (
  select tag, class.oid::regclass as member, routine, is_row, class.oid = root as is_root,
    is_row and relispartition and class.oid <> root as is_clone, pg_has_role(relowner, 'usage') as is_ours
  from tables, lateral (select * from pg_class where oid = any (${familyOf('root')}) offset 0) as class,
    unnest(array[true, false]) as is_row
  where relkind in ('r', 'p') or relkind = 'f' and is_row
), present as materialized (
  select tgrelid::regclass as member, routine, tgtype & 1 = 1 as is_row, tgparentid <> 0 as is_clone, tgname, tgenabled
  from pg_trigger join routines on routine = tgfoid
)
select 1 as step, tag, routine is null or lacks_field is true as is_urgent, format(
  'create or replace function odradek.note_%1$s() returns trigger language plpgsql
  security definer set search_path = pg_catalog, pg_temp %2$s as %3$L;
  revoke all on function odradek.note_%1$s() from public',
  tag, case when needs_settings then ${literal(FIXED_SETTINGS.map((it) => `set ${it}`).join(' '))} end, body
) as statement, is_earlier as is_renewal
-- The body of earlier versions misses no change. Only its owner can replace it.
from tables, coalesce(${IS_EARLIER_BODY} and has_same_fields, false) as is_earlier
where prosrc is distinct from body and (is_own or not is_earlier)
union all
-- Transactions that have noted too few columns must end before the reconciliation begins.
select 2, tag, true, case when has_table_privilege(member, 'update, delete, truncate')
  then format('lock table %s in share mode', member)
  else format('create or replace trigger %I after insert or update or delete on %s for each row execute function odradek.note_%s()', tgname, member, tag)
end, false from tables join present using (routine) where lacks_field and is_row and not is_clone
union all
select 3, tag, is_row or is_root, concat(
  case when tgname is null then format('create trigger %I after %s on %s for each %s execute function odradek.note_%s();',
    name, case when is_row then 'insert or update or delete' else 'truncate' end, member,
    case when is_row then 'row' else 'statement' end, tag) end,
  case when is_ours then format('alter table %s enable always trigger %I', member, name) end
), false from wanted left join present using (member, routine, is_row, is_clone), coalesce(tgname, case when is_row then (
  -- The table that had this name before may become a partition, which fails if its trigger has the same name.
  select format('!odradek_%s_rows_%s', tag, coalesce(max(substring(other.tgname from '_rows_([0-9]+)$')::integer), 0) + 1)
  from present as other where other.routine = wanted.routine
) else format('!odradek_%s_truncate', tag) end) as name
where tgname is null and not is_clone or tgenabled = 'O' and is_ours
union all
select 4, null, false, format('drop trigger %I on %s', tgname, member), false
from present left join wanted using (member, routine, is_row, is_clone)
where tag is null and not is_clone and (routine in (select routine from tables)
  or (select pg_has_role(relowner, 'usage') from pg_class where oid = member))
union all
select 5, null, false, format('drop function odradek.note_%s() cascade', suffix), false
from routines where not exists (select from tables where tables.routine = routines.routine)
order by 1, 4`;

/** All tables share one timeout: the writers of the first wait while the last is being locked. */
const choresBlock = (condition: string, run: string): string => `declare
  chore record;
  deadline timestamptz;
begin
  for chore in select * from (${CHORES}) as chores where ${condition} loop
    if chore.step > 1 then
      deadline := coalesce(deadline, clock_timestamp() + interval '${LOCK_MS} ms');
      perform set_config('lock_timeout', greatest(1, extract(epoch from deadline - clock_timestamp()) * 1000)::integer::text, true);
    end if;
    ${run}
  end loop;
end;`;

/** A block of PL/pgSQL that makes the triggers which these tags cannot do without. */
export const urgentChores = (tags: readonly string[]): string =>
  choresBlock(`is_urgent and tag in (${tags.join(', ')})`, 'execute chore.statement;');

/** The same, with what `tidyTriggers` would do. */
export const allChores = (tags: readonly string[]): string =>
  choresBlock(`tag is null or tag in (${tags.join(', ')})`, 'execute chore.statement;');

const someChores = (condition: string): string =>
  choresBlock(
    condition,
    `begin
    execute chore.statement;
  exception when lock_not_available or insufficient_privilege then null;
  end;
  exit when clock_timestamp() > deadline;`,
  );

/**
 * Removes what is unused and gives partitions their triggers for truncate, in short transactions. Resolves with the
 * statements that a lock or a lack of rights has prevented.
 */
export async function tidyTriggers(pool: Pool, mayRenew = true): Promise<string[]> {
  const isMinor = `not is_urgent and (${mayRenew} or not is_renewal)`;
  for (let before = Infinity; ;) {
    const due = await reading(pool, (sql) =>
      select<{ statement: string }>(
        sql,
        `select statement from (${CHORES}) as chores where ${isMinor}`,
      ),
    );
    if (due.length === 0 || due.length >= before) return due.map((it) => it.statement);
    before = due.length;
    await whileChanging(pool, (sql) =>
      sql.query(`do ${dollarQuoted(`begin ${someChores(isMinor)} end`)}; ${COMMIT_AT_ONCE}`),
    );
  }
}

/**
 * Autovacuum keeps a trigger from being made, and yields only to who has waited for `deadlock_timeout`. Waiting for this
 * mode holds up no writer.
 */
export async function interruptVacuum(pool: Pool, tables: readonly string[]): Promise<void> {
  await reading(pool, async (sql) => {
    const held = await select<{ name: string }>(
      sql,
      `select distinct relation::regclass as name from pg_locks join pg_stat_activity using (pid)
      where mode = 'ShareUpdateExclusiveLock' and usesysid is null and datname = current_database()
      and relation in (select unnest(${familyOf(oidOf('name'))}) from unnest($1::text[]) as name)
      and has_table_privilege(relation, 'update, delete, truncate')`,
      [tables],
    );
    for (const { name } of held)
      await sql.query(`select set_config('lock_timeout', (setting::integer + 1000)::text, true) from pg_settings where name = 'deadlock_timeout';
        lock table only ${name} in share update exclusive mode`);
  }).catch(ignoreBusy);
}
