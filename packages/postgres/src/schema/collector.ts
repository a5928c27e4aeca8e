/** The functions that turn what has committed since the last snapshot into the outbox. */
import { COLLECTOR_ROW, cursorsOfTopic, updatingCollector } from './newest.ts';
import { reasonInSql } from './reasons.ts';
import {
  HAS_MOVED,
  IS_REPLACEMENT,
  MARKING,
  REPLACES,
  WAS_MARKED,
  isGuarded,
} from './replacements.ts';
import { ON_NEWEST_ROWS, ON_OWN_TABLES } from './settings.ts';

const NOTES_AT_ONCE = 20_000;
const IDS_AT_ONCE = 2000;
/** All other changes wait meanwhile. */
const ROUND_MAX = '30 seconds';

/** A full round takes its first position from the clock. */
export const POSITIONS_PER_SECOND = 100_000;

const NEW_NOTES = `
create or replace function odradek.incarnation() returns text language sql stable
return concat_ws(' ', extract(epoch from pg_postmaster_start_time()), current_database(), 'odradek.notes'::regclass::oid);

-- Those that have ended since the last snapshot. To leave out the open ones spares reading their notes again and again.
create or replace function odradek.new_transactions() returns table (low xid8, high xid8) language plpgsql stable rows 3 as $$
declare
  present pg_snapshot := pg_current_snapshot();
  last pg_snapshot := (select snapshot from ${COLLECTOR_ROW} as it where incarnation = odradek.incarnation());
  running xid8;
begin
  return query select it, it from pg_snapshot_xip(last) as it where pg_visible_in_snapshot(it, present);
  low := coalesce(pg_snapshot_xmax(last), '0');
  for running in select pg_snapshot_xip(present) loop
    continue when last is null or running < low;
    high := (running::text::bigint - 1)::text;
    return next;
    low := (running::text::bigint + 1)::text;
  end loop;
  -- Restored notes can have any id.
  high := coalesce(case when last is not null then pg_snapshot_xmax(present)::text::bigint - 1 end, ~(1::bigint << 63))::text;
  return next;
end $$;

create or replace function odradek.new_notes() returns setof odradek.notes language sql stable as $$
  select it.* from odradek.new_transactions(),
  lateral (select * from odradek.notes where transaction between low and high offset 0) as it
$$;
`;

const CHANGED_ROWS = `
-- Each comes with the last note that has led to it. A replacement also comes as a deletion.
create or replace function odradek.changed_rows(source odradek.audiences, tags integer[], skips_locked boolean) returns table (
  room text, key text, value text, version integer, problem text, transaction xid8, sequence bigint
) language plpgsql ${ON_OWN_TABLES} as $$
#variable_conflict use_column
declare
  noted record;
  part record;
  finder text;
  is_truncated boolean;
  is_guarded boolean := ${isGuarded('source')};
  deadline timestamptz := clock_timestamp() + interval '${ROUND_MAX}';
begin
  for noted in
    select tag, array_agg(columns collate "default") as notes, array_agg(transaction) as transactions, array_agg(sequence) as sequences
    from (
      select *, (row_number() over (order by sequence desc) - 1) / ${NOTES_AT_ONCE} as batch from (
        select distinct on (columns, tag) * from odradek.new_notes() where tag = any(tags) order by columns, tag, sequence desc
      ) as it
    ) as it
    group by batch, tag, columns = '' order by max(sequence) desc
  loop
    finder := source.finders ->> noted.tag::text;
    is_truncated := noted.notes[1] = '';
    if finder is null or is_truncated is not false then
      perform odradek.request_reconciliation(source.topic, 'any row of ' || source.table_name || ' may have changed');
      continue when is_truncated is not true;
    end if;
    for part in
      select array_agg(id collate "default") as ids, array_agg(note) as notes from (
        select *, (row_number() over () - 1) / ${IDS_AT_ONCE} as batch from (
          select id collate "C", min(note) as note from odradek.find(source, finder, noted.notes) where not is_truncated group by 1
          union all
          select distinct id, 1 from odradek.shown where is_truncated and audience = source.id
          order by 1
        ) as it
      ) as it group by batch
    loop
      if clock_timestamp() > deadline then
        perform odradek.request_reconciliation(source.topic, 'a change of ' || source.table_name || ' takes too long');
        return;
      end if;
      return query
      select room, key, case when not is_deletion then value end, version, problem, noted.transactions[note], noted.sequences[note] from (
        select * from odradek.refresh(source, part.ids, false) full join unnest(part.ids, part.notes) as asked (id, note) using (id)
        offset 0
      ) as it, unnest(case when is_guarded and ${IS_REPLACEMENT} then array[true, false] else array[false] end) as is_deletion
      where is_new or problem is not null;
    end loop;
  end loop;
exception when others then
  if not odradek.suspend(source.id, sqlstate, sqlerrm, skips_locked) then raise; end if;
end $$;
`;

/**
 * A block of PL/pgSQL that adds the rows of a round to the outbox, in its last statement. It reads the variables `tags`, `oldest`
 * and `skips_locked`. `isChosen` is a condition on the topic of a published change.
 */
export const intoOutbox = (position: string, isChosen = 'true'): string => `
declare
  replacers jsonb := '{}';
begin
  ${MARKING}
  with commits as (
    select transaction, max(sequence) as sequence from odradek.new_notes() where tag = 0 and 0 = any(tags) group by 1
  ), published as (
    delete from odradek.changes where transaction = any(array(select transaction from commits)) and ${isChosen} returning *
  ), merged as (
    select distinct on (3, 2, 1) topic collate "C", room collate "C", key collate "C", value, it.version, it.problem,
      transaction, sequence, (source).id as audience,
      is_guarded and value is not null and bool_or(value is null) over place as was_vacated,
      min(transaction::text) over place = max(transaction::text) over place as has_one_writer
    from (
      select audiences as source, topic, array(select tag from unnest(tags) as tag where finders ? tag::text) as own,
        ${isGuarded('audiences')} as is_guarded
      from odradek.audiences where problem is null and finders ?| tags::text[] offset 0
    ) as affected, lateral odradek.changed_rows(source, own, skips_locked) as it
    window place as (
      partition by it.key collate "C", it.room collate "C", topic collate "C" order by value is null, sequence desc
      rows between unbounded preceding and unbounded following
    )
    order by 3, 2, 1, value is null, sequence desc
  ), of_tables as (
    -- The user of a call counts as the maker of the new row, so a call that has only changed it afterwards must not get it.
    select topic, room, key, value, version, problem, case
      when not replaces or replacers ->> odradek.place(topic, room, key)::text = transaction::text then transaction
      when has_one_writer and not ${WAS_MARKED} then transaction
      else '0'
    end as transaction, sequence, replaces
    from (select *, case when was_vacated then not ${HAS_MOVED} else false end as replaces from merged as it offset 0) as it
  ), collected as (
    select it.*, coalesce(commits.sequence, it.sequence) as turn from (
      select *, null::bigint as id, null::text as author, null::json as call from of_tables
      union all
      -- No topic has so long a name, and the index of the outbox might not take it.
      select left(topic, 256), room, key, value, version, null, transaction, sequence, false, id, author, call from published
    ) as it full join commits using (transaction) offset 0
  )
  insert into odradek.outbox
    (position, transaction, noted_at, version, is_of_table, has_more, topic, room, key, value, author, call, change, problem)
  select ${position}, transaction, oldest, version, id is null, has_more, topic, room, key, value, author, call,
    case when replaces then ${REPLACES} when call is not null then id end, problem
  from (
    -- A row has the effects of all these transactions, so none of them may be shown alone.
    select *, lead(transaction) over lane is not null
      and (lead(transaction) over lane = transaction or bool_or(id is null) over lane) as has_more
    from collected
    where id is not null or topic = any(array(
      select name from (select distinct topic from of_tables) as changed (name)
      where (select true from ${cursorsOfTopic('changed.name')} as it where keeps = 'all' limit 1)
    ))
    window lane as (
      partition by room, topic order by turn, sequence, id, key rows between unbounded preceding and unbounded following
    )
    order by room, topic, turn, sequence, id, key offset 0
  ) as it
  where case when random() < 0.001 and not skips_locked then odradek.give_way() else true end;
end;`;

const COLLECT = `
-- Needs repeatable read, and the lock on odradek.turn. Returns a position that is behind the whole outbox.
create or replace function odradek.collect(skips_locked boolean) returns bigint language plpgsql ${ON_NEWEST_ROWS} as $$
declare
  tags integer[];
  oldest timestamptz;
  first bigint;
  added bigint := 0;
  ended record;
begin
  -- A crash must not take back positions that a log has.
  if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;
  if (select incarnation <> odradek.incarnation() from ${COLLECTOR_ROW} as it) then
    perform odradek.request_reconciliation(topic, ${reasonInSql('Postgres was restarted or restored')}) from odradek.topics;
  end if;
  -- With the clock, positions also increase after a restore.
  first := greatest(nextval('odradek.positions'), (extract(epoch from clock_timestamp()) * ${POSITIONS_PER_SECOND})::bigint);
  select array_agg(tag), min(noted_at) into tags, oldest
  from (select tag, min(noted_at) as noted_at from odradek.new_notes() group by tag) as it;

  if tags is not null then
    ${intoOutbox('first + row_number() over ()')}
    get diagnostics added = row_count;
    for ended in select * from odradek.new_transactions() loop
      delete from odradek.notes where transaction between ended.low and ended.high;
    end loop;
  end if;

  ${updatingCollector('snapshot = pg_current_snapshot(), incarnation = odradek.incarnation()')};
  return setval('odradek.positions', first + added);
exception when configuration_limit_exceeded or disk_full then
  -- Each later round would be larger still, whereas a reconciliation works in steps.
  delete from odradek.notes where tag <> 0;
  if not found then raise; end if;
  perform odradek.request_reconciliation(topic, 'a change was too large: ' || sqlerrm) from odradek.topics;
  return odradek.collect(skips_locked);
end $$;
`;

export const COLLECTOR: string = NEW_NOTES + CHANGED_ROWS + COLLECT;
