/** A query that describes the schema `odradek`, to compare an upgrade with an installation. */
export const SHAPE = `
select concat_ws(' ', relname, relowner::regrole, relreplident, reloptions, pg_get_indexdef(oid), array(
  select (attname, atttypid, attnotnull, atthasdef) from pg_attribute where attrelid = oid and attnum > 0 and not attisdropped order by attnum
), array(select (tgname, tgenabled) from pg_trigger where tgrelid = pg_class.oid))
from pg_class where relnamespace = 'odradek'::regnamespace
union select concat(pg_get_functiondef(oid), proowner, proacl) from pg_proc
where pronamespace = 'odradek'::regnamespace and proname !~ '^sync_' order by 1`;
