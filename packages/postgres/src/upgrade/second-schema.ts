/**
 * Gives an earlier schema of format 2 the indexes and functions of `schema/newest.ts`.
 *
 * The format stays the same, because earlier bridges work with the result, and later ones work without it. It adds no table
 * and no column, either of which would stop the subscribers of a publication of all tables.
 */
import { COLLECTOR } from '../schema/collector.ts';
import { IS_RESTORE_RUNNING } from '../schema/copies.ts';
import { CURSORS, ONE_CURSOR_EACH } from '../schema/cursors.ts';
import { PAUSE } from '../schema/locks.ts';
import { COLLECTOR_INDEX, CURSORS_KEY } from '../schema/tables.ts';
import { UPKEEP } from '../schema/upkeep.ts';

const ATTEMPTS = 5;
/** Only bridges queue behind these locks, and they wait longer than this for two of them. */
const WAIT_MS = 200;

const READING_APP_TABLES = ['find', 'list', 'evaluate'];

const EARLIER_COLLECTOR = `pg_catalog.pg_class join pg_catalog.pg_attribute on attrelid = pg_class.oid
  where relnamespace = to_regnamespace('odradek') and relname = 'collector'
  and attname = 'snapshot' and atttypid = 'pg_catalog.pg_snapshot'::regtype`;

export const IS_EARLIER_SECOND: string = `exists (select from ${EARLIER_COLLECTOR})`;

export const MAY_RENEW_SECOND: string = `exists (
  select from ${EARLIER_COLLECTOR} and pg_has_role(relowner, 'member')
  and has_schema_privilege(relowner, relnamespace, 'create') and not ${IS_RESTORE_RUNNING}
)`;

/** PL/pgSQL for a `block`. It leaves the schema as it is while something else, such as `pg_dump`, keeps one of the tables locked. */
export const RENEW_SECOND: string = `
for attempt in 1..${ATTEMPTS} loop
  begin
    perform set_config('role', pg_get_userbyid(relowner), true) from ${EARLIER_COLLECTOR};
    set local lock_timeout = ${WAIT_MS};
    lock table odradek.turn in exclusive mode;
    lock table odradek.collector, odradek.cursors;
    if ${IS_EARLIER_SECOND} then
      execute $odradek_sql$
        alter table odradek.collector alter snapshot type text;
        ${COLLECTOR_INDEX};
        alter table odradek.cursors drop constraint cursors_pkey, add ${CURSORS_KEY};
        ${READING_APP_TABLES.map((it) => `alter function odradek.${it} set enable_bitmapscan = on;`).join(' ')}
        ${COLLECTOR + CURSORS + ONE_CURSOR_EACH + UPKEEP}
      $odradek_sql$;
    end if;
    exit;
  exception
    when lock_not_available or deadlock_detected then perform ${PAUSE};
    when insufficient_privilege then exit;
  end;
end loop;`;
