/** The functions of the schema `odradek`. */

import { COLLECTOR } from './collector.ts';
import { RETURN_ON_REPLICA } from './copies.ts';
import { CURSORS, ONE_CURSOR_EACH } from './cursors.ts';
import { EVALUATION } from './evaluation.ts';
import { GIVING_WAY } from './giving-way.ts';
import { AFTER_MISSED_CHANGES, markedIf, tellingOfMissedChanges } from './reasons.ts';
import { RECONCILIATION } from './reconciliation.ts';
import { UPKEEP } from './upkeep.ts';

const AS_DEFINER = 'security definer set search_path = pg_catalog, pg_temp';

/** A setting that `odradek.publish` turns on until the end of the transaction. A query would conflict under `serializable`. */
export const HAS_PUBLISHED = 'odradek.has_published';

/** `TOPIC/TABLE` becomes a stored key. What could reach another table gets the empty key, which a bridge rejects. */
export const PUBLISH: string = `
create or replace function odradek.publish(
  room text, topic text, key text, value jsonb, author text default null, version integer default 1
) returns void language sql ${AS_DEFINER} as $$
  select set_config('${HAS_PUBLISHED}', 'on', true);
  insert into odradek.changes (room, topic, key, value, author, version, sequence)
  values ($1, split_part($2, '/', 1), case
    when strpos($2, '/') = 0 then case when ascii($3) = 31 then '' else $3 end
    when $2 collate "C" ~ '^[^/]+/[A-Za-z0-9_.-]{1,64}$' then chr(31) || split_part($2, '/', 2) || chr(31) || coalesce($3, '')
    else ''
  end, nullif($4, 'null')::text, $5, $6, nextval('odradek.note_numbers'))
$$;
`;

export const NOTE_COMMIT: string = `
create or replace function odradek.note_commit() returns trigger language plpgsql ${AS_DEFINER} as $$
begin${RETURN_ON_REPLICA}
  insert into odradek.notes (sequence, tag) values (nextval('odradek.note_numbers'), 0);
  return null;
end $$;
`;

/** Finds a `note_commit` that also adds notes on a replica. */
export const EARLIER_NOTE_COMMIT = `select from pg_catalog.pg_proc
  where pronamespace = to_regnamespace('odradek') and proname = 'note_commit' and prosrc not like '%session_replication_role%'`;

/** Finds a `publish` that knows no tables. Replacing it needs no new format, which earlier servers would refuse. */
export const EARLIER_PUBLISH = `select from pg_catalog.pg_proc
  where pronamespace = to_regnamespace('odradek') and proname = 'publish' and prosrc like '%values ($1, $2, $3,%'`;

/** Finds a `publish` that does not set `HAS_PUBLISHED`. That includes those which know no tables. */
export const UNNOTED_PUBLISH: string = `select from pg_catalog.pg_proc
  where pronamespace = to_regnamespace('odradek') and proname = 'publish' and strpos(prosrc, '${HAS_PUBLISHED}') = 0`;

/** These run in the app's transactions. They only insert, so they neither wait nor conflict. */
const OF_WRITERS = `
${PUBLISH}
create function odradek.recheck(user_id text default null, room text default null)
returns void language sql ${AS_DEFINER} as $$
  insert into odradek.changes (room, topic, value)
  values ('', '', json_strip_nulls(json_build_object('user', $1, 'room', $2))::text)
$$;

${NOTE_COMMIT}
revoke all on function odradek.note_commit() from public;

create constraint trigger note_commit after insert on odradek.changes
deferrable initially deferred for each row execute function odradek.note_commit();
alter table odradek.changes enable always trigger note_commit;
`;

/** A log that keeps less than all gets a request of its own when it returns. */
const AWAITS_REPAIR = `${tellingOfMissedChanges('it.reason')} and exists (
    select from odradek.cursors where cursors.topic = $1 and keeps = 'all' and cursors.generation < it.generation + requests
  )`;

export const REQUEST_RECONCILIATION: string = `
-- The caller has locked odradek.turn.
create or replace function odradek.request_reconciliation(topic text, reason text, has_new_plan boolean default false)
returns void language sql as $$
  insert into odradek.topics as it (topic, reason) values ($1, $2) on conflict (topic)
  do update set generation = it.generation + 1, revision = it.revision + $3::integer,
  reason = ${markedIf(`not ${tellingOfMissedChanges('$2')} and ${AWAITS_REPAIR}`, '$2')}
$$;
`;

/** Finds a `request_reconciliation` whose new reason hides that a repair is due. */
export const EARLIER_REQUEST: string = `select from pg_catalog.pg_proc
  where pronamespace = to_regnamespace('odradek') and proname = 'request_reconciliation' and strpos(prosrc, '${AFTER_MISSED_CHANGES}') = 0`;

const SHARED = `
create function odradek.place(topic text, room text, key text) returns uuid language sql stable
return encode(substr(sha256(convert_to(topic || '|' || room || '|' || coalesce(key, ''), 'UTF8')), 1, 16), 'hex')::uuid;
${REQUEST_RECONCILIATION}`;

export const FUNCTIONS: string =
  OF_WRITERS +
  SHARED +
  GIVING_WAY +
  EVALUATION +
  COLLECTOR +
  RECONCILIATION +
  CURSORS +
  ONE_CURSOR_EACH +
  UPKEEP;
