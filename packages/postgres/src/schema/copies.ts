/**
 * Recognises a schema `odradek` that has come from another database: by a restore, as a dump without data, or by logical
 * replication. Nothing may write to it while it is being restored or replicated, because that would collide with what arrives.
 */
import { COLLECTOR_ROW } from './newest.ts';

/** The SQLSTATE of these refusals: `cannot_connect_now`. */
export const NOT_NOW = '57P03';

export const IS_RESTORE_RUNNING = `exists (
  select from pg_stat_activity where application_name = 'pg_restore' and datname = current_database()
)`;

/** A restore drops triggers first, and creates them after all data and indexes. */
const IS_INCOMPLETE = `to_regclass('odradek.turn') is not null and not exists (
  select from pg_trigger where tgrelid = to_regclass('odradek.changes') and tgname = 'note_commit'
)`;

const IS_SUBSCRIBED = `exists (
  select from pg_subscription_rel join pg_subscription on pg_subscription.oid = srsubid
  where srrelid = to_regclass('odradek.notes') and subenabled
)`;

const RESTORING = `raise using errcode = '${NOT_NOW}', message = 'the database is being restored, or its restore has not been completed: try again afterwards';`;

/** PL/pgSQL. It comes before anything that changes the schema or collects. */
export const REFUSE_COPY: string = `
if ${IS_INCOMPLETE} then ${RESTORING}
elsif ${IS_SUBSCRIBED} then
  raise using errcode = '${NOT_NOW}', message = 'the schema odradek is a logical replica: connect to its publisher, or end the subscription';
end if;`;

/** PL/pgSQL. For a schema that is missing or has just been replaced, of which `pg_restore` may have more to bring. */
export const REFUSE_DURING_RESTORE: string = `if ${IS_RESTORE_RUNNING} then ${RESTORING} end if;`;

/** PL/pgSQL for a schema of the current format. A parallel restore may complete this schema before the tables of the app. */
export const REFUSE_UNFINISHED_COPY: string = `${REFUSE_COPY}
if (select incarnation = odradek.incarnation() from ${COLLECTOR_ROW} as it) is not true then ${REFUSE_DURING_RESTORE} end if;`;

/** Neither a dump without data nor a subscription brings the values of sequences. */
export const LACKS_STATE = `exists (
  select from to_regclass('odradek.note_limit') as it where it is not null and pg_sequence_last_value(it) is null
)`;

/** PL/pgSQL for the start of a trigger. On a replica no bridge would ever delete the note. */
export const RETURN_ON_REPLICA: string = `
  if current_setting('session_replication_role') = 'replica' then
    if pg_sequence_last_value('odradek.note_limit') is null or ${IS_SUBSCRIBED} then
      return new;
    end if;
  end if;`;
