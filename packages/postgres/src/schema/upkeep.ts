/** The functions that keep each table of the schema within its limit. */
import { DELETED_MAX, passedIn } from './cursors.ts';
import { ALL_CURSORS, COLLECTOR_ROW, CURSOR_OF_EACH_TOPIC } from './newest.ts';
import { changingCursors, updatingCollector } from './newest.ts';
import { reasonInSql } from './reasons.ts';
import { ON_NEWEST_ROWS } from './settings.ts';
import { NOTES_MAX } from './tables.ts';

/** Longer than browsers keep accepted writes. */
const CALLS_KEPT = '30 days';
/** Rows of tables, which a reconciliation finds again. */
const REJECTS_KEPT = 10_000;
const ROWS_KEPT = '1 hour';
const PUBLISHED_KEPT = '7 days';
/** For a log that has been silent for `SILENCE`. */
const CHANGES_KEPT = 1_000_000;
const SILENCE = '5 minutes';

/** Whether `odradek.renew_note_limit` has something to do. */
export const IS_LIMIT_DUE: string = `(
  select overflow is not null or note_limit - pg_sequence_last_value('odradek.note_numbers') < ${NOTES_MAX * 0.9}
  from ${COLLECTOR_ROW} as it
)`;

/**
 * A setting in which `odradek.purge` leaves how far it has got. If the caller passes that to the next purge, it does not visit
 * the deleted rows again, which an old snapshot may keep.
 */
export const PURGED = 'odradek.purged';

const KEEPING_LESS = changingCursors(
  "update odradek.cursors set keeps = case keeps when 'all' then 'published' else 'nothing' end",
  ALL_CURSORS,
  `keeps <> 'nothing' and case
    when seen_at > now() - interval '${SILENCE}' then false
    when seen_at < now() - case keeps when 'all' then interval '${ROWS_KEPT}' else interval '${PUBLISHED_KEPT}' end then true
    else exists (
      select from odradek.outbox where topic = cursors.topic and position > cursors.position and (keeps = 'all' or not is_of_table)
      offset ${CHANGES_KEPT}
    )
  end`,
  'perform',
);

export const UPKEEP: string = `
-- Needs the lock on odradek.turn. After an overflow it takes three calls: to raise the limit, to get an id above that of
-- each transaction that has met the old one, and to reconcile when those have ended.
create or replace function odradek.renew_note_limit() returns void language plpgsql ${ON_NEWEST_ROWS} as $$
declare
  state record;
  raised bigint := setval('odradek.note_limit', nextval('odradek.note_numbers') + ${NOTES_MAX});
begin
  select * into state from ${COLLECTOR_ROW} as it;
  if pg_sequence_last_value('odradek.note_numbers') > state.note_limit then
    state.overflow := '0';
  elsif state.overflow = '0' or state.overflow > pg_current_xact_id() then
    state.overflow := pg_current_xact_id();
  elsif state.overflow < pg_snapshot_xmin(pg_current_snapshot()) then
    perform odradek.request_reconciliation(topic, ${reasonInSql('too many changes were waiting')}) from odradek.topics;
    state.overflow := null;
  end if;
  ${updatingCollector('note_limit = raised, overflow = state.overflow')};
end $$;

-- Returns whether there is more to do.
create or replace function odradek.purge() returns boolean language plpgsql ${ON_NEWEST_ROWS} as $$
declare
  before jsonb := nullif(current_setting('${PURGED}', true), '');
  passed jsonb := '{}';
  name text;
  of_tables bigint;
  of_all bigint;
  last jsonb;
  most bigint := 0;
  deleted bigint;
  former integer := (select min(audience) from odradek.shown);
begin
  if before ->> 'incarnation' <> odradek.incarnation() then before := null; end if;
  ${KEEPING_LESS};
  for name in select topic from ${CURSOR_OF_EACH_TOPIC} as it order by 1 loop
    ${passedIn('name')} into of_tables, of_all;
    -- Published changes lie between the two positions, and have to be visited only when the second has moved.
    last := before -> 'topics' -> name;
    most := greatest(most, odradek.trim(name, coalesce(last ->> case when last -> 1 = to_jsonb(of_all) then 0 else 1 end, '0')::bigint));
    passed := passed || jsonb_build_object(name, array[of_tables, of_all]);
  end loop;
  ${changingCursors('delete from odradek.cursors', ALL_CURSORS, "seen_at < now() - interval '1 year'", 'perform')};

  delete from odradek.calls where id = any(array(
    select id from odradek.calls
    where called_at >= coalesce(before ->> 'calls', '-infinity')::timestamptz and called_at < now() - interval '${CALLS_KEPT}'
    order by called_at limit ${DELETED_MAX}
  ));
  get diagnostics deleted = row_count;
  most := greatest(most, deleted);
  if most < ${DELETED_MAX} then
    perform set_config('${PURGED}', jsonb_build_object(
      'incarnation', odradek.incarnation(), 'topics', passed, 'calls', now() - interval '${CALLS_KEPT}'
    )::text, true);
  end if;

  delete from odradek.rejected where position = any(array(
    select position from odradek.rejected where is_of_table order by position desc offset ${REJECTS_KEPT} limit ${DELETED_MAX}
  ));
  get diagnostics deleted = row_count;

  while exists (select from odradek.audiences where id = former) loop
    former := (select min(audience) from odradek.shown where audience > former);
  end loop;
  delete from odradek.shown where ctid = any(array(
    select ctid from odradek.shown where audience = former order by id limit ${DELETED_MAX}
  ));
  return former is not null or greatest(most, deleted) = ${DELETED_MAX};
end $$;
`;
