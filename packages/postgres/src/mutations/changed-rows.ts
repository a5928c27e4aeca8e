/** Reads changes that no bridge has brought to the rooms yet. Tables are named `TOPIC/TABLE`, or by their topic. */
import { splitName, type RowChange } from '@odradek/rooms/bridges';
import { literal, type Queryable } from '../pool.ts';
import { NEW_CHANGES, cursorOf } from '../schema/newest.ts';
import { NO_BITMAP_SCANS } from '../schema/settings.ts';
import { tableNameOf } from '../schema/table-names.ts';
import { select } from '../tables/catalog.ts';
import { SOURCES } from '../tables/fingerprint.ts';
import { UNFOLLOWED_RESULT, UNFOLLOWED_TABLE } from '../tables/planner.ts';

/** While more changes than this wait for a bridge, a call that has to know them waits, too. */
const WAITING_MAX = 10_000;

export const OWN_NOTES = 'select * from odradek.notes where transaction = pg_current_xact_id()';
export const COMMITTED_NOTES = 'select * from odradek.new_notes()';

export interface PlacedChange extends RowChange {
  readonly room: string;
  readonly topic: string;
}

/** The rows of an audience to which the notes of one table of Postgres lead. */
export interface Noted {
  readonly audience: number;
  readonly table: string;
  /** False if the notes are of another table, which the audience's expressions read. */
  readonly isDirect: boolean;
  /** Null if any row may have changed. */
  readonly ids: readonly string[] | null;
  /** As `PAUSE`. */
  readonly pause: string | null;
}

/** An SQL expression for the table and the problem of an audience. It is null unless the audience is paused. */
export const PAUSE = "table_name || ': ' || problem";

/** Whether a stored key, or the name of an audience, belongs to one of the tables. */
export const isIn = (topic: string, key: string, tables: readonly string[]): string =>
  `${tableNameOf(topic, key)} = any(array[${tables.map(literal).join(', ')}])`;

export const topicsOf = (tables: readonly string[]): string[] => [
  ...new Set(tables.map((it) => splitName(it)[0])),
];

export const tablesIn = (tables: readonly string[], topics: readonly string[]): string[] =>
  tables.filter((it) => topics.includes(splitName(it)[0]));

export const audiencesOf = (tables: readonly string[]): string =>
  `select * from odradek.audiences where ${isIn('topic', 'name', tables)}`;

/** An SQL condition. While it holds, the triggers add no notes. */
export const ARE_NOTES_FULL =
  "pg_sequence_last_value('odradek.note_numbers') > pg_sequence_last_value('odradek.note_limit')";

/**
 * An SQL condition on `it`, an evaluated row of `audience`. A value that its room has been shown already reveals nothing. The
 * digest is that of `odradek.refresh`.
 */
export const IS_SHOWN_ALREADY = `exists (
  select from odradek.shown
  where shown.audience = audience.id and shown.id = it.id collate "C" and shown.room = it.room collate "C"
    and shown.key = it.key collate "C" and digest = hashtextextended(it.value collate "C", audience.version)
  offset 0)`;

/** An SQL expression for a warning that a row of these audiences can change without a note, and so without any check. */
export const blindSpotOf = (audiences: string): string => `(
  select min(table_name || ': ' || warning)
  from (${audiences}) as audience, jsonb_array_elements_text(options -> 'warnings') as warning
  where starts_with(warning, ${literal(UNFOLLOWED_RESULT)}) or starts_with(warning, ${literal(UNFOLLOWED_TABLE)}))`;

/** Without `tables`, it covers all audiences. */
export const notedIn = (
  sql: Queryable,
  notes: string,
  tables?: readonly string[],
): Promise<Noted[]> =>
  select<Noted>(
    sql,
    `select audience.id as audience, audience.table_name as table, is_direct as "isDirect", ${PAUSE} as pause,
       case when audience.finders ->> noted.tag::text is not null and is_readable and (is_direct or not is_truncated) then array(
         select distinct id from odradek.find(audience, audience.finders ->> noted.tag::text, texts)
       ) end as ids
     from odradek.audiences as audience, lateral (
       select tag, array_agg(distinct columns collate "default") as texts, every(columns is not null) as is_readable,
         bool_or(columns = '') as is_truncated
       from (${notes}) as it where audience.finders ? tag::text group by tag
     ) as noted, lateral (
       select exists (select from ${SOURCES} where source.tag = noted.tag and source.name = audience.options ->> 'table')
     ) as origin (is_direct)
     where ${tables ? isIn('audience.topic', 'audience.name', tables) : 'true'}`,
  );

/** The rows as this connection sees them, each with its id. One that is in no room is left out. */
export const rowsOf = (
  sql: Queryable,
  { audience, ids }: Noted,
  hasValues = false,
): Promise<(PlacedChange & { readonly id: string })[]> =>
  select(
    sql,
    `select it.id, room, topic, key, case when $3 then value end as value, version
     from odradek.audiences as audience, odradek.evaluate(audience, $2::text[]) as it
     where audience.id = $1 and value is not null`,
    [audience, ids ?? [], hasValues],
  );

/** Where the last round has left the rows. */
export const shownPlacesOf = (sql: Queryable, { audience, ids }: Noted): Promise<PlacedChange[]> =>
  select(
    sql,
    `select room, topic, key, null as value, version from odradek.shown join odradek.audiences on audiences.id = audience
     where audience = $1 and shown.id = any($2::text[]) and key is not null`,
    [audience, ids ?? []],
  );

/** Whether the last round has left a row in one of these places. A paused audience has no rounds, so it does not count. */
export async function isAnyShown(
  sql: Queryable,
  places: readonly PlacedChange[],
): Promise<boolean> {
  const found = await select(
    sql,
    `select from unnest($1::text[], $2::text[], $3::text[]) as asked (topic, room, key), lateral (
       select audience from odradek.shown where place = odradek.place(asked.topic, asked.room, asked.key) offset 0
     ) as it join odradek.audiences on audiences.id = it.audience where problem is null limit 1`,
    [places.map((it) => it.topic), places.map((it) => it.room), places.map((it) => it.key)],
  );
  return found.length > 0;
}

/** What this transaction has published to the tables. */
export const publishedBy = (sql: Queryable, tables: readonly string[]): Promise<PlacedChange[]> =>
  select(
    sql,
    `select room, topic, key, null as value, version from odradek.changes
     where transaction = pg_current_xact_id() and key is not null and ${isIn('topic', 'key', tables)}`,
  );

/**
 * A statement that gives an author to the rows that this transaction has published to the tables without one. Under
 * serializable it would conflict with every other call, so there it runs only if a lock shows that something was published.
 */
export const namingAuthor = (author: string, tables: readonly string[]): string =>
  `do ${literal(`begin
    if current_setting('transaction_isolation') <> 'serializable'
      or exists (select from pg_locks where pid = pg_backend_pid() and relation = 'odradek.changes'::regclass and mode = 'RowExclusiveLock')
    then
      update odradek.changes set author = ${literal(author)}
      where transaction = pg_current_xact_id() and author is null and value is not null and ${isIn('topic', 'key', tables)};
    end if;
  end`)}`;

function checkWaiting(count: number): void {
  if (count > WAITING_MAX)
    throw new Error(
      'the call creates a parent row, and waits until a bridge has brought the children',
    );
}

/** The committed changes of the tables that a log may lack in these rooms, the latest last. It needs one snapshot. */
export async function waitingFor(
  sql: Queryable,
  log: string,
  tables: readonly string[],
  rooms: readonly string[],
): Promise<PlacedChange[]> {
  await sql.query(`select ${NO_BITMAP_SCANS}`);
  const isWanted = `room = any($2) and key is not null and ${isIn('it.topic', 'key', tables)}`;
  const changes = await select<PlacedChange>(
    sql,
    `select room, topic, key, value, version from (
       select 1 as stage, it.position, room, it.topic, key, value, version
       from unnest($3::text[]) as asked (topic) left join lateral ${cursorOf('$1', 'asked.topic')} as cursors on true
       join odradek.outbox as it on it.topic = asked.topic and it.position > coalesce(cursors.position, -1) where ${isWanted}
       union all
       select 2, id, room, topic, key, value, version from ${NEW_CHANGES} as it where ${isWanted}
       limit ${WAITING_MAX + 1}
     ) as it order by stage, position`,
    [log, rooms, topicsOf(tables)],
  );
  checkWaiting(changes.length);
  const notes = `select * from (${COMMITTED_NOTES}) as it where audience.finders ? tag::text`;
  const [counted] = await select<{ count: number }>(
    sql,
    `select count(*)::integer from (
       select from (${audiencesOf(tables)}) as audience, lateral (${notes}) as it limit ${WAITING_MAX + 1}
     ) as it`,
  );
  checkWaiting(counted!.count);
  const left: PlacedChange[][] = [];
  const present: PlacedChange[][] = [];
  const all = [
    ...(await notedIn(sql, COMMITTED_NOTES, tables)),
    ...(await unreconciled(sql, log, tables)),
  ];
  for (const noted of all) {
    const ids = noted.ids ?? (await allIdsOf(sql, noted));
    checkWaiting(ids.length);
    left.push(await shownPlacesOf(sql, { ...noted, ids }));
    present.push(await rowsOf(sql, { ...noted, ids }, true));
  }
  return [changes, ...left, ...present].flat();
}

/** The audiences of which the log may lack any row, because a copy or a reconciliation is due. */
const unreconciled = (sql: Queryable, log: string, tables: readonly string[]): Promise<Noted[]> =>
  select(
    sql,
    `select id as audience, table_name as table, true as "isDirect", null as ids, ${PAUSE} as pause from (${audiencesOf(tables)}) as it
     where problem is not null or not exists (
       select from ${cursorOf('$1', 'it.topic')} as cursors join odradek.topics using (topic)
       where keeps = 'all' and cursors.generation >= topics.generation + requests
     )`,
    [log],
  );

/** The first ids of the audience's table. */
export async function someIdsOf(
  sql: Queryable,
  { audience }: Noted,
  count: number,
): Promise<string[]> {
  const rows = await select<{ id: string }>(
    sql,
    `select it.id from odradek.audiences as audience, odradek.list(audience, null, ${count}) as it (id)
     where audience.id = $1`,
    [audience],
  );
  return rows.map(({ id }) => id);
}

async function allIdsOf(sql: Queryable, noted: Noted): Promise<string[]> {
  const ids = await someIdsOf(sql, noted, WAITING_MAX + 1);
  checkWaiting(ids.length);
  return [...new Set(ids)];
}
