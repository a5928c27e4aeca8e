/** The functions for the steps of a reconciliation. Each follows `odradek.collect` in its transaction. */
import { IS_REPLACEMENT, REPLACED_COUNT, REPLACES, isGuarded } from './replacements.ts';
import { ON_OWN_TABLES } from './settings.ts';

/** Of the values that one step returns. */
export const STEP_BYTES_MAX: number = 8 * 1024 * 1024;

export const WALK: string = `
-- Reads the next ids of a table, or of odradek.shown, and gives what their places should have. Of the latter it gives only
-- what is new. A row without a room has the id behind which to go on, unless the walk is at its end.
-- A replacement also goes to the outbox: the walk ends its mark, but the step may never be written, and serves only one log.
create or replace function odradek.walk(
  source odradek.audiences, is_of_table boolean, after text, count integer, is_dry boolean, skips_locked boolean
) returns table (room text, key text, value text, version integer, problem text, is_new boolean)
language plpgsql ${ON_OWN_TABLES} as $$
#variable_conflict use_column
declare
  ids text[];
  is_last boolean;
  is_guarded boolean := not is_dry and ${isGuarded('source')};
  last_position bigint := coalesce(pg_sequence_last_value('odradek.positions'), 0);
begin
  if is_of_table then
    ids := array(select odradek.list(source, after, count));
  else
    ids := array(
      select id from odradek.shown where audience = source.id and id >= coalesce(after, '') and id is distinct from after
      order by id limit count
    );
  end if;
  is_last := cardinality(ids) < count;
  ids := array(select id from unnest(ids) with ordinality as it (id, at) group by id order by min(at));
  return query
  with sized as (
    select *, sum(octet_length(value)) over (order by at range between unbounded preceding and 1 preceding) > ${STEP_BYTES_MAX} as is_over
    from (
      select * from odradek.refresh(source, ids, is_dry) full join unnest(ids) with ordinality as asked (id, at) using (id) offset 0
    ) as it
    where room is not null and (is_of_table or is_new)
  ), replaced as (
    insert into odradek.outbox (position, transaction, version, is_of_table, topic, room, key, value, change)
    select nextval('odradek.positions'), '0', version, true, source.topic, room, key, value, ${REPLACES}
    from (select distinct on (room, key) * from sized as it where is_guarded and ${IS_REPLACEMENT}) as it
  )
  select room, key, value, version, problem, is_new from sized where is_over is not true
  union all
  select null, ids[coalesce(min(at) - 1, cardinality(ids))], null, null, null, bool_or(is_new)
  from sized where is_over having min(at) is not null or not is_last;
  perform set_config('${REPLACED_COUNT}', count(*)::text, true) from odradek.outbox where topic = source.topic and position > last_position;
exception when others then
  if not odradek.suspend(source.id, sqlstate, sqlerrm, skips_locked) then raise; end if;
end $$;
`;

export const RECONCILIATION: string = `${WALK}
-- Takes [[room, key, adopts], …], and gives those places that have no row of a table, or several. A record that already
-- had the value of its row was not written again, so its place is adopted.
create function odradek.sweep(topic text, places json)
returns table (at bigint, owners bigint, is_adopted boolean) language sql ${ON_OWN_TABLES} as $$
  insert into odradek.adopted select place
  from (select odradek.place($1, it ->> 0, it ->> 1) as place from json_array_elements($2) as it where it ->> 2 = 'true' offset 0) as asked
  where (select true from odradek.shown where place = asked.place limit 1)
    and (select true from odradek.adopted where place = asked.place limit 1) is null;

  select at - 1, owners, (select true from odradek.adopted where place = asked.place limit 1) is not null
  from (
    select at, odradek.place($1, it ->> 0, it ->> 1) as place from json_array_elements($2) with ordinality as given (it, at) offset 0
  ) as asked, lateral (
    select count(*) filter (where audience = any(array(select id from odradek.audiences))) as owners
    from odradek.shown where place = asked.place
  ) as counted
  where owners <> 1
$$;
`;
