/** The functions that run an audience's statements, and keep `odradek.shown` equal to the result. */
import { givingWay } from './giving-way.ts';
import { ON_APP_TABLES, ON_OWN_TABLES } from './settings.ts';

/** Of the values that are in memory at once. No topic takes a single value of this size. */
const BYTES_MAX = 16 * 1024 * 1024;
const USE_PATH = "perform set_config('search_path', audience.search_path, true)";

const STATEMENTS = `
create type odradek.evaluated as (id text, room text, key text, value text, problem text);

create function odradek.find(audience odradek.audiences, finder text, notes text[])
returns table (id text, note bigint) language plpgsql ${ON_APP_TABLES} as $$
begin
  ${USE_PATH};
  return query execute finder using notes;
end $$;

create function odradek.list(audience odradek.audiences, after text, count integer)
returns setof text language plpgsql ${ON_APP_TABLES} as $$
begin
  ${USE_PATH};
  return query execute audience.lister using after, count;
end $$;

-- Halves the ids until it has found the row on which an expression fails.
create function odradek.evaluate(audience odradek.audiences, ids text[])
returns setof odradek.evaluated language plpgsql ${ON_APP_TABLES} as $$
declare
  evaluated odradek.evaluated[];
  problem text;
  half integer := cardinality(ids) / 2;
begin
  ${USE_PATH};
  begin
    execute format($sql$
      select array_agg(row(id, room, coalesce(key, ''), value, null)::odradek.evaluated) filter (where bytes <= ${BYTES_MAX}),
        case when max(bytes) > ${BYTES_MAX} then 'the value has ' || max(bytes) || ' bytes' end
      from (
        select *, sum(octet_length(value)) over (rows unbounded preceding) as bytes
        from (${givingWay('(%s) offset 0')}) as it (id, room, key, value) where value is not null
      ) as it$sql$, audience.evaluator) into evaluated, problem using ids;
  exception when others or assert_failure then
    -- These are not about one row. Functions and extensions raise any other code.
    if sqlstate ~ '^(08|0A|25|28|3D|3F|40|42|53|55|57|58|72|F0|HV|XX00[12])' then raise; end if;
    problem := sqlerrm;
  end;
  if problem is null then
    return query select * from unnest(evaluated);
  elsif half = 0 then
    return next row(ids[1], '', ids[1], null, audience.table_name || ': ' || problem)::odradek.evaluated;
  else
    return query select * from odradek.evaluate(audience, ids[:half]);
    return query select * from odradek.evaluate(audience, ids[half + 1:]);
  end if;
end $$;
`;

const REFRESH = `
-- Gives each row of the ids, and what is now in each place that one of them has left.
create function odradek.refresh(source odradek.audiences, ids text[], is_dry boolean)
returns table (id text, room text, key text, value text, version integer, problem text, is_new boolean)
language plpgsql ${ON_OWN_TABLES} as $$
#variable_conflict use_column
begin
  return query
  with present as (
    select distinct on (1, 2, 3) id collate "C", room collate "C", key collate "C", value, problem,
      hashtextextended(value collate "C", source.version) as digest
    from odradek.evaluate(source, ids) order by 1, 2, 3, digest
  ), pairs as (
    select id, room, key, value, problem, present.digest, before.digest as old_digest, before.tuple, before.place
    from present full join (
      -- With "= any", Postgres may read all rows of the audience.
      select it.* from unnest(ids) as asked,
      lateral (select ctid as tuple, * from odradek.shown where audience = source.id and id = asked offset 0) as it offset 0
    ) as before using (id, room, key)
  ), vacated as (
    select id, room, key, tuple, place from pairs where tuple is not null and value is null
  ), removed as (
    delete from odradek.shown where not is_dry and ctid = any(array(select tuple from vacated))
  ), changed as (
    update odradek.shown set digest = pairs.digest from pairs
    where not is_dry and shown.ctid = pairs.tuple and pairs.digest <> pairs.old_digest
  ), added as (
    insert into odradek.shown (place, digest, audience, id, room, key)
    select odradek.place(source.topic, room, key), digest, source.id, id, room, key
    from pairs where not is_dry and tuple is null and value is not null
  )
  select id, room, key, value, source.version, problem, digest is distinct from old_digest
  from pairs where value is not null or problem is not null
  union all
  select it.id, it.room, it.key, coalesce(it.value, other.value), coalesce(other.version, source.version), null, true
  from (
    -- Unlike a left join, this cannot become a nested loop.
    select vacated.*, present.value from (select distinct on (room, key) * from vacated) as vacated
    full join present using (room, key) offset 0
  ) as it left join lateral (
    select taken.value, audiences.version
    from (
      -- Usually the first is still there, but all may have gone. So the batches grow.
      select audience, array_agg(id collate "default") as ids from (
        select audience, id, ceil(ln(row_number() over ())) as batch from odradek.shown where place = it.place and ctid <> it.tuple
      ) as it group by batch, audience order by batch
    ) as rival
    join odradek.audiences on audiences.id = rival.audience and audiences.problem is null,
    lateral odradek.evaluate(audiences, rival.ids) as taken
    where it.value is null and (taken.room, taken.key) = (it.room, it.key) limit 1
  ) as other on true
  where it.tuple is not null;

  -- To a snapshot from before, such a table looks empty.
  if exists (
    select from pg_class where oid = any(source.relations::oid[])
      and relfilenode <> 0 and relfilenode is distinct from pg_relation_filenode(oid)
  ) then
    raise serialization_failure using message = source.table_name || ' has just been rewritten';
  end if;
end $$;

-- Stops following an audience, so that it does not hold up the others. Returns false if the error will pass.
create function odradek.suspend(audience integer, code text, message text, skips_locked boolean)
returns boolean language plpgsql as $$
begin
  if code ~ '^(40|53|57|58)' or (code = '55P03' and not skips_locked) then
    return false;
  end if;
  update odradek.audiences set problem = case code when '55P03' then 'a table is locked' else message end
  where id = audience;
  return true;
end $$;
`;

export const EVALUATION: string = STATEMENTS + REFRESH;
