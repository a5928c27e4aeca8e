/** The functions that keep each table of the schema within its limit. */
import { DELETED_MAX } from './cursors.ts';
import { ON_OWN_TABLES } from './settings.ts';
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
  from odradek.collector
)`;

export const UPKEEP: string = `
-- Needs the lock on odradek.turn. After an overflow it takes three calls: to raise the limit, to get an id above that of
-- each transaction that has met the old one, and to reconcile when those have ended.
create function odradek.renew_note_limit() returns void language plpgsql as $$
declare
  state odradek.collector := (select collector from odradek.collector);
  raised bigint := setval('odradek.note_limit', nextval('odradek.note_numbers') + ${NOTES_MAX});
begin
  if pg_sequence_last_value('odradek.note_numbers') > state.note_limit then
    state.overflow := '0';
  elsif state.overflow = '0' or state.overflow > pg_current_xact_id() then
    state.overflow := pg_current_xact_id();
  elsif state.overflow < pg_snapshot_xmin(pg_current_snapshot()) then
    perform odradek.request_reconciliation(topic, 'too many changes were waiting') from odradek.topics;
    state.overflow := null;
  end if;
  update odradek.collector set note_limit = raised, overflow = state.overflow;
end $$;

-- Returns whether there is more to do.
create function odradek.purge() returns boolean language plpgsql ${ON_OWN_TABLES} as $$
declare
  most bigint;
  deleted bigint;
  former integer := (select min(audience) from odradek.shown);
begin
  update odradek.cursors set keeps = case keeps when 'all' then 'published' else 'nothing' end
  where keeps <> 'nothing' and case
    when seen_at > now() - interval '${SILENCE}' then false
    when seen_at < now() - case keeps when 'all' then interval '${ROWS_KEPT}' else interval '${PUBLISHED_KEPT}' end then true
    else exists (
      select from odradek.outbox where topic = cursors.topic and position > cursors.position and (keeps = 'all' or not is_of_table)
      offset ${CHANGES_KEPT}
    )
  end;
  select max(odradek.trim(topic, 0)) into most from (select distinct topic from odradek.cursors order by 1) as it;
  delete from odradek.cursors where seen_at < now() - interval '1 year';

  delete from odradek.calls where id = any(array(
    select id from odradek.calls where called_at < now() - interval '${CALLS_KEPT}' order by called_at limit ${DELETED_MAX}
  ));
  get diagnostics deleted = row_count;
  most := greatest(most, deleted);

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
