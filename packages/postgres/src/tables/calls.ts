/** What the database does when a call of `syncTable` or a migration sets options, unlike when a bridge plans them again. */

/** Conditions on a row of `odradek.cursors`. A running bridge renews its cursors every minute. */
export const IS_HEARD = "seen_at > now() - interval '150 seconds'";
export const IS_RUNNING: string = `holder is not null and ${IS_HEARD}`;

export const NOW_MS = '(1000 * extract(epoch from clock_timestamp()))::float8';

/** PL/pgSQL for the audience `made`. It notes the time, and warns if a running server has declared other options (bridge/claims.ts). */
export const NOTING_CALL: string = `
  made.options := made.options || jsonb_build_object('setAtMs', ${NOW_MS});
  if exists (
    select from odradek.cursors, jsonb_array_elements(report::jsonb #> array['topics', made.topic, 'synced']) as it
    where cursors.topic = '' and ${IS_RUNNING} and (it ->> 'table_name', it ->> 'name') = (made.table_name, made.name)
    and exists (select from unnest('{room,key,value}'::text[]) as field where it -> field <> made.options -> field)
  ) then
    raise warning 'a running server has called syncTable for % with other options, and will put them back unless the new ones hide something: change that call', made.table_name;
  end if;`;
