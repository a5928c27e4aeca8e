/** The PL/pgSQL that brings the tables of format 1 to format 2. */
import { executing, locking, retrying } from '../schema/locks.ts';

/** So many changes are copied while writers wait. */
const LAST_COPY_MAX = 500;

/** The name of the function that `syncTable` has made in format 1. */
export const FIRST_FUNCTION = '^sync_[0-9a-f]{16}$';

/** What an administrator adds must belong to the role that has the rest. */
export const AS_FIRST_OWNER = `
declare
  first_owner name := (select tableowner from pg_tables where schemaname = 'odradek' and tablename = 'source');
begin
  if not pg_has_role(first_owner, 'member') then
    raise insufficient_privilege using message =
      format('the schema odradek has format 1: call install() once as its owner, %I', first_owner);
  end if;
  perform set_config('role', first_owner, true);
end;`;

/** Who could read the changes can read the new tables. Who could relay them, or has followed a table, can write there. */
const GRANTS = executing(`
  select format('grant %s on %s to %s %s',
    case when privilege_type = 'SELECT' then 'select'
      when relkind = 'S' then 'usage, select, update' else 'select, insert, update, delete' end,
    oid::regclass, case grantee when 0 then 'public' else grantee::regrole::text end,
    case when is_grantable then 'with grant option' end)
  from pg_class, (
    select grantee, privilege_type, is_grantable from pg_class, aclexplode(relacl)
    where oid = to_regclass('odradek.changes') and privilege_type in ('SELECT', 'DELETE')
    union select proowner, 'DELETE', false from pg_proc
    where pronamespace = to_regnamespace('odradek') and proname ~ '${FIRST_FUNCTION}'
  ) as granted
  where relnamespace = to_regnamespace('odradek') and relkind in ('r', 'S') and grantee <> relowner
    and (relname = any(second_names) or privilege_type = 'DELETE' and relname in ('positions', 'rejected'))`);

/**
 * Positions became visible in their order, so each pass goes on behind the last. The log recognises what a bridge of
 * format 1 relays meanwhile. A change has no position if its session had switched triggers off, and was never relayed.
 */
const COPY = `
with copied as (
  insert into odradek.outbox (position, transaction, version, topic, room, key, value, author, call, change, has_more)
  select position, transaction, version, topic, room, key, value, author, call, case when call is not null then id end,
    lead(true, 1, false) over (partition by transaction, topic collate "C", room collate "C" order by position)
  from odradek.changes where position > 0 and position > last_position returning position
), set_aside as (
  insert into odradek.rejected (position, problem, room, topic, key, value, version, author)
  select -id, 'it was published while triggers were off', room, topic, key, value, version, author
  from odradek.changes where id > last_id and position is null
)
select coalesce(max(position), last_position), coalesce((select max(id) from odradek.changes where id > last_id), last_id)
into last_position, last_id from copied;`;

/**
 * Runs when the new tables exist, and ends with the writers locked out. Without its column `position` a bridge of format 1
 * fails, while mutations and triggers of format 1 go on.
 */
export const fromFirstSchema = (secondNames: readonly string[]): string => `
declare
  second_names name[] := '{${secondNames}}';
  last_position bigint := 0;
  last_id bigint := 0;
  given_settings text[] := array[current_setting('enable_seqscan'), current_setting('jit')];
begin
  ${GRANTS}
  -- Whatever the statistics say, the last pass must not read the whole table.
  set local enable_seqscan = off;
  set local jit = off;
  ${retrying(
    `${locking("values ('odradek.source'), ('odradek.changes'), ('odradek.rejected')")}
    perform from odradek.changes where position > 0 and position > last_position
    order by position offset ${LAST_COPY_MAX} limit 1;
    if found then raise lock_not_available; end if;`,
    `for pass in 1..3 loop ${COPY} end loop;`,
  )}
  ${COPY}
  drop trigger take_position on odradek.changes;
  drop function odradek.take_position();
  alter table odradek.changes drop position, add sequence bigint, set (vacuum_truncate = off);
  truncate odradek.changes;
  create index on odradek.changes (transaction);
  alter table odradek.rejected add is_of_table boolean not null default false;
  perform set_config('enable_seqscan', given_settings[1], true), set_config('jit', given_settings[2], true);
end;`;
