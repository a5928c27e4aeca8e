/** Reads and writes a row of `odradek.audiences`. */
import { literal, type Queryable } from '../pool.ts';
import { POSITIONS_PER_SECOND } from '../schema/collector.ts';
import { COMMIT_AT_ONCE, retrying } from '../schema/locks.ts';
import { kindOf, markedIf, type Reason } from '../schema/reasons.ts';
import { GONE, REPLACES } from '../schema/replacements.ts';
import { FIRST_FUNCTION } from '../upgrade/first-schema.ts';
import { oidOf, qualified, select } from './catalog.ts';
import { NOTING_CALL } from './calls.ts';
import {
  FINGERPRINT,
  IS_ROW_TRIGGER,
  MAY_HAVE_MISSED_CHANGES,
  ONLY_INDEXES,
  RELATIONS,
  SOURCES,
  TABLE,
  withoutIndexes,
} from './fingerprint.ts';
import type { Planned } from './planner.ts';
import { dollarQuoted, stateOf } from './session.ts';
import { allChores, FIELDS, HAS_FIELD, urgentChores } from './triggers.ts';

const NOT_PERMITTED = '42501';
const DELIVERY_MS_MAX = 2000;
const DELIVERY_STEP_MS = 10;

export interface AudienceKey {
  /** As `syncTable` has found it. It stays when the table is renamed, since another may take that name. */
  readonly table_name: string;
  readonly topic: string;
  readonly name: string;
}

export interface Audience extends AudienceKey, Planned {
  readonly version: number;
  readonly is_exclusive: boolean;
  readonly search_path: string;
}

export interface StoredAudience extends Audience {
  readonly id: number;
  readonly problem: string | null;
  readonly fingerprint: string | null;
  readonly fingerprint_now: string;
  readonly table_now: string | null;
}

/** The id of the audience that was made under this name, or else of one whose table has been renamed to it. */
export const idOfAudience = ({ table_name, topic, name }: AudienceKey): string => `(
  select id from odradek.audiences as audience where topic = ${literal(topic)} and name = ${literal(name)}
  and (table_name = ${literal(table_name)} or ${TABLE} = ${oidOf(literal(table_name))})
  order by table_name = ${literal(table_name)} desc limit 1)`;

export async function readAudience(
  sql: Queryable,
  key: AudienceKey,
): Promise<StoredAudience | undefined> {
  const [found] = await select<StoredAudience>(
    sql,
    `select *, ${FINGERPRINT} as fingerprint_now,
      (select ${qualified('relnamespace', 'relname')} from pg_class where oid = ${TABLE}) as table_now
    from odradek.audiences as audience where id = ${idOfAudience(key)}`,
  );
  return found;
}

/**
 * Rows that wait in the outbox may show what the new options hide. The reconciliation that follows writes them again, and
 * learns from `odradek.shown` which places have had a replacement or a deletion that some log lacks.
 */
export const droppingRowsOf = (topic: string): string => `
  with dropped as (delete from odradek.outbox where topic = ${literal(topic)} and is_of_table returning *)
  update odradek.shown set digest = ${GONE} where place = any(array(
    select odradek.place(topic, room, key) from dropped where (change = ${REPLACES} or value is null)
      and position > (select min(position) from odradek.cursors where topic = ${literal(topic)} and keeps = 'all')))`;

/** An SQL condition: `droppingRowsOf` would take a change that a log has yet to get. */
export const hasUndeliveredRows = (topic: string, condition = 'true'): string => `exists (
  select from odradek.cursors join odradek.outbox using (topic)
  where topic = ${literal(topic)} and keeps = 'all' and ${condition} and is_of_table and outbox.position > cursors.position)`;

/** An SQL condition on a row of the outbox. Its position tells about when it was collected. */
const IS_OVERDUE = `outbox.position < (extract(epoch from clock_timestamp()) - ${DELIVERY_MS_MAX / 1000}) * ${POSITIONS_PER_SECOND}`;

/**
 * PL/pgSQL for who holds `odradek.turn`, so that nothing more is collected. In a busy app some change is nearly always on its way,
 * and to drop it would make rooms with `childOf` wait for the reconciliation. It does not wait for a log that is stuck, as behind a
 * killed bridge: the caller may hold locks of the app's tables, and may try many times.
 */
export const awaitingDelivery = (topic: string): string => `
  for attempt in 1..${DELIVERY_MS_MAX / DELIVERY_STEP_MS} loop
    exit when not ${hasUndeliveredRows(topic, 'holder is not null')} or ${hasUndeliveredRows(topic, IS_OVERDUE)};
    perform pg_sleep(${DELIVERY_STEP_MS / 1000});
  end loop;`;

/** A block of PL/pgSQL, for who holds `odradek.turn`. What follows the chores is short, because writers wait for it. */
function storing(
  audience: Audience,
  reason: Reason,
  chores: typeof allChores,
  isOfCall: boolean,
): string {
  const {
    table_name,
    topic,
    name,
    version,
    is_exclusive,
    search_path,
    options,
    finders,
    lister,
    evaluator,
  } = audience;
  const text = literal(`${table_name}: ${reason}`);
  return `declare
  former odradek.audiences;
  made odradek.audiences;
  fault text;
  has_new_plan boolean;
  has_missed_changes boolean;
begin
  made.table_name := ${literal(table_name)};
  made.topic := ${literal(topic)};
  made.name := ${literal(name)};
  made.version := ${version};
  made.is_exclusive := ${is_exclusive};
  made.search_path := ${literal(search_path)};
  made.relation := ${literal(options.table)}::regclass;
  made.options := ${dollarQuoted(JSON.stringify(options))};
  ${isOfCall ? NOTING_CALL : ''}
  made.finders := ${dollarQuoted(JSON.stringify(finders))};
  made.lister := ${dollarQuoted(lister)};
  made.evaluator := ${dollarQuoted(evaluator)};
  select ${RELATIONS} into made.relations from (select made.*) as audience;

  delete from odradek.audiences where id = ${idOfAudience(audience)} returning * into former;
  select former.id is not null and (former.problem is not null or ${MAY_HAVE_MISSED_CHANGES})
  into has_missed_changes from (select former.*) as audience;
  if exists (select from unnest('{room,key,value}'::text[]) as it where former.options -> it <> made.options -> it) then
    ${awaitingDelivery(topic)}
    has_missed_changes := has_missed_changes or ${hasUndeliveredRows(topic)};
    ${droppingRowsOf(topic)};
  end if;
  made.id := case when former.options -> 'identity' = made.options -> 'identity'
    then former.id else nextval('odradek.audiences_id_seq') end;
  insert into odradek.audiences select made.*;
  ${chores(Object.keys(finders))}
  update odradek.audiences as audience set fingerprint = ${FINGERPRINT}
  where id = made.id and relations::oid[] = ${RELATIONS} returning fingerprint into made.fingerprint;
  if not found then
    raise lock_not_available using message = 'partitions are being changed';
  end if;

  -- What goes wrong after this check differs from the fingerprint.
  select format('%s has no column %I of the type %s', source.name, field.name, field.declared) into fault
  from (select made.*) as audience, ${SOURCES}, ${FIELDS} where not ${HAS_FIELD}
  union all select format('the trigger %I on %s is disabled', tgname, tgrelid::regclass)
  from (select made.*) as audience, pg_trigger
  where tgrelid = any (made.relations::oid[]) and tgenabled in ('D', 'R') and ${IS_ROW_TRIGGER}
  union all select format('%s would fail each write: its owner %s needs INSERT on odradek.notes and USAGE on the sequences', oid::regproc, proowner::regrole)
  from jsonb_object_keys(made.finders) as tag join pg_proc on oid = to_regproc('odradek.note_' || tag)
  where not (has_table_privilege(proowner, 'odradek.notes', 'insert')
    and has_sequence_privilege(proowner, 'odradek.note_numbers', 'usage, update')
    and has_sequence_privilege(proowner, 'odradek.note_limit', 'usage, select'));
  if found then
    raise object_not_in_prerequisite_state using message = fault;
  end if;

  has_new_plan := (former.id, former.version, former.is_exclusive, former.lister, former.evaluator, former.problem)
    is distinct from (made.id, made.version, made.is_exclusive, made.lister, made.evaluator, made.problem);
  if ${reason !== ONLY_INDEXES} or has_new_plan or former.finders <> made.finders
    or ${withoutIndexes('former.fingerprint')} <> ${withoutIndexes('made.fingerprint')} then
    perform odradek.request_reconciliation(made.topic, ${kindOf(reason) === 'repair' ? text : markedIf('has_missed_changes', text)}, has_new_plan);
  end if;
end;`;
}

/** Stores an audience, makes its triggers, requests a reconciliation, runs `last`, and commits. */
export async function storeAudience(
  sql: Queryable,
  audience: Audience,
  reason: Reason,
  { last = '', isOfCall = false } = {},
): Promise<void> {
  const body = `begin ${storing(audience, reason, urgentChores, isOfCall)} end`;
  await sql.query(`do ${dollarQuoted(body)}; ${last}; ${COMMIT_AT_ONCE}`).catch((error: Error) => {
    if (stateOf(error) === NOT_PERMITTED)
      error.message += `. If the triggers for ${audience.table_name} have to change, apply db.sql.syncTable(…) as its owner`;
    throw error;
  });
}

/** The reason for the reconciliation that a migration starts. The files of earlier releases have the same text. */
export const BY_MIGRATION: Reason = 'a migration has set the options';

/** The same as one statement, which takes the turn and repeats itself while a table is busy. */
export const migrationOf = (audience: Audience, reason: Reason): string =>
  `do ${dollarQuoted(`declare
  timeout text := current_setting('lock_timeout');
  jit text := current_setting('jit');
begin
set local jit = off;
if exists (
  select from pg_trigger join pg_proc on pg_proc.oid = tgfoid where tgrelid = ${literal(audience.table_name)}::regclass
  and pronamespace = 'odradek'::regnamespace and proname ~ '${FIRST_FUNCTION}'
) then
  raise 'the table has a trigger of format 1, which would go on by its old options: call install() once';
end if;
${retrying(`lock table odradek.turn in exclusive mode;\n${storing(audience, reason, allChores, true)}`)}
perform set_config('lock_timeout', timeout, true), set_config('jit', jit, true);
end`)};\n`;

/** For a line in the log. */
export const tablesOf = (audiences: readonly AudienceKey[]): string =>
  audiences.map((it) => it.table_name).join();
