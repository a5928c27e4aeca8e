/** The functions with which a log reads the outbox. `$1` is the log, and `$2` has the topics of the server. */
import { COLLECTOR_ROW, cursorOf, cursorsOfLog, cursorsOfTopic } from './newest.ts';
import { REPLACES } from './replacements.ts';
import { ON_NEWEST_ROWS } from './settings.ts';

const ROWS_MAX = 4000;
const BYTES_MAX = 8 * 1024 * 1024;
const COUNTED_MAX = 100_000;
export const DELETED_MAX = 20_000;
/** The first key of an advisory lock. The second is the hash of a log. */
const LOG_LOCKS = 0x6f64726c;

const ASKED = cursorsOfLog('$1', 'array(select distinct unnest($2))');

/** Gives the positions up to which no log waits for a topic's rows of tables, and for any of its changes. */
export const passedIn = (topic: string): string => `
  select coalesce(min(position) filter (where keeps = 'all'), pg_sequence_last_value('odradek.positions')),
    coalesce(min(position) filter (where keeps <> 'nothing'), max(position))
  from ${cursorsOfTopic(topic)} as it`;

/**
 * A unique index on the log and the topic would visit each version of the row at each update. So a trigger skips the insert
 * of a second cursor. Its function has a name from format 1, which is why earlier versions can uninstall it.
 */
export const ONE_CURSOR_EACH: string = `
create or replace function odradek.take_position() returns trigger language plpgsql ${ON_NEWEST_ROWS} as $$
begin
  perform pg_advisory_xact_lock(${LOG_LOCKS}, hashtext(new.log));
  perform from ${cursorOf('new.log', 'new.topic')} as it;
  return case when not found then new end;
end $$;

create trigger take_position before insert on odradek.cursors for each row execute function odradek.take_position();
alter table odradek.cursors enable always trigger take_position;
`;

export const CURSORS: string = `
-- 'note' and 'change' name the first of each that waits, so that others can tell whether the holder gets on.
create or replace function odradek.poll(text, text[]) returns text language plpgsql stable ${ON_NEWEST_ROWS} as $$
begin
  return json_build_object(
    'note', coalesce(
      (select sequence from odradek.new_notes() limit 1),
      (select 0 from ${COLLECTOR_ROW} as it where incarnation is distinct from odradek.incarnation())
    ),
    'cursors', array(
      select json_build_object(
        'topic', it.topic, 'holder', holder, 'witnesses', witnesses, 'progress', progress, 'reason', coalesce(it.reason, topics.reason),
        'generation', it.generation, 'goal', coalesce(topics.generation + requests, 0), 'revision', revision, 'report', report,
        'change', (select position from odradek.outbox where topic = it.topic and position > it.position order by 1 limit 1)
      )
      from ${ASKED} as it left join odradek.topics on topics.topic = it.topic
      where keeps = 'all' order by it.topic
    )
  );
end $$;

create or replace function odradek.status(text, text[]) returns text language plpgsql stable ${ON_NEWEST_ROWS} as $$
begin
  return (
    select json_build_object(
      'lagSeconds', greatest(0, extract(epoch from now() - min(noted_at))), 'backlog', count(*),
      'tables', array(
        select json_build_object('table', table_name, 'topic', topic, 'name', name, 'problem', problem)
        from odradek.audiences where topic = any($2) order by table_name, topic, name
      )
    )
    from (
      select it.noted_at from ${ASKED} as cursors, lateral (
        select noted_at from odradek.outbox where topic = cursors.topic and position > cursors.position order by position limit ${COUNTED_MAX}
      ) as it
      union all select noted_at from odradek.new_notes() limit ${COUNTED_MAX}
    ) as waiting
  );
end $$;

-- One text costs the server less than many rows. bridge/relay.ts has its form.
create or replace function odradek.read(text, text[], last bigint, value_bytes integer)
returns text language plpgsql stable ${ON_NEWEST_ROWS} as $$
begin
  return (
    select json_build_object(
      'isAll', count(*) < ${ROWS_MAX} and coalesce(max(total), 0) <= ${BYTES_MAX} + value_bytes,
      'rows', coalesce(json_agg(json_build_array(
        position, transaction, room, topic, key, case when bytes <= value_bytes then value end, version, author, call, is_of_table,
        has_more, case when bytes > value_bytes then format('the value has %s bytes, and may have %s', bytes, value_bytes) else problem end,
        change = ${REPLACES}
      )) filter (where total <= ${BYTES_MAX} + value_bytes), '[]')
    )
    from (
      select *, sum(least(bytes, value_bytes)) over (order by position rows unbounded preceding) as total from (
        select it.*, coalesce(octet_length(value), 0) as bytes from ${ASKED} as cursors, lateral (
          select * from odradek.outbox where topic = cursors.topic and position > cursors.position and position <= last
          order by position limit ${ROWS_MAX}
        ) as it
        order by it.position limit ${ROWS_MAX}
      ) as it
    ) as it
  );
end $$;

-- Deletes what no log waits for. What was published stays until some log has it.
create or replace function odradek.trim(topic text, after bigint) returns bigint language plpgsql ${ON_NEWEST_ROWS} as $$
#variable_conflict use_column
declare
  of_tables bigint;
  of_all bigint;
  deleted bigint;
begin
  ${passedIn('$1')} into of_tables, of_all;
  delete from odradek.outbox where ctid = any(array(
    select ctid from odradek.outbox
    where topic = $1 and position > after and position <= of_tables and (is_of_table or position <= of_all)
    order by position limit ${DELETED_MAX}
  ));
  get diagnostics deleted = row_count;
  return deleted;
end $$;

create or replace function odradek.advance(log text, topic text, reached bigint, written jsonb)
returns void language plpgsql ${ON_NEWEST_ROWS} as $$
#variable_conflict use_column
declare
  before bigint;
begin
  select position into before from ${cursorOf('$1', '$2', 'for update')} as it;
  update odradek.cursors set position = greatest(position, reached), witnesses = witnesses || written, seen_at = clock_timestamp()
  where ctid = (select tuple from ${cursorOf('$1', '$2')} as it);
  if reached > before then perform odradek.trim($2, before); end if;
end $$;
`;
