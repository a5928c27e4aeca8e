/**
 * Finds what a call that may have waited would show, so that the room server can refuse it if a key that it names has gone to
 * a new row meanwhile (admission/outside-reuses.ts of the rooms).
 */
import type { ReuseCheck, WrittenValue } from '@odradek/rooms/bridges';
import type { Queryable } from '../pool.ts';
import { cursorsOfTopic } from '../schema/newest.ts';
import { tellingOfMissedChanges } from '../schema/reasons.ts';
import { GONE } from '../schema/replacements.ts';
import { select } from '../tables/catalog.ts';
import { restoringRole, type Refused } from './call-record.ts';
import {
  ARE_NOTES_FULL,
  IS_SHOWN_ALREADY,
  OWN_NOTES,
  PAUSE,
  audiencesOf,
  isIn,
  notedIn,
  shownPlacesOf,
  someIdsOf,
  tablesIn,
  type Noted,
} from './changed-rows.ts';
import type { OpenCall } from './created-parents.ts';
import { awaitingAudience, isUncompilable, parentsOf, unnotedTableOf } from './paused-parents.ts';
import { isSqlError, refusalOf } from './sql-errors.ts';

const ROWS_AT_ONCE = 500;
/** If the notes do not tell which rows of a table have changed, a call looks through so many. */
const UNTRACED_ROWS_MAX = 10_000;
/** If more rooms still show a row that is gone, a call waits in every room. */
const STALE_ROOMS_MAX = 1000;

const UNTRACED: Refused = {
  errorName: 'Superseded',
  reason:
    'this call may have waited, and the server cannot tell which rows it changes: a new row may have the key of one of them',
};

/** What the transaction has done to the guarded tables. */
interface Traces {
  readonly topics: readonly string[];
  readonly pause: string | null;
  readonly unnoted: string | null;
  readonly areFull: boolean | null;
}

/** Resolves with undefined if the call may commit. Rejects if it has to wait. */
export async function refusalOfReuse(
  open: OpenCall,
  check: ReuseCheck,
): Promise<Refused | undefined> {
  let traces: Traces | undefined;
  try {
    traces = await tracesOf(open, check.tables);
    return await decide(open, check, traces);
  } catch (error) {
    if (traces?.pause && isUncompilable(error)) throw awaitingAudience(traces.pause, error);
    if (isSqlError(error)) return refusalOf(open.name, error);
    throw error;
  }
}

async function decide(
  { sql, catchUp }: OpenCall,
  check: ReuseCheck,
  { topics, unnoted, areFull }: Traces,
): Promise<Refused | undefined> {
  if (unnoted !== null) throw awaitingAudience(`${unnoted}: its trigger is disabled or missing`);
  if (areFull) throw new Error('the triggers note no changes until a bridge has caught up');
  const tables = tablesIn(check.tables, topics);
  if (tables.length === 0) return undefined;
  // Only the rooms remember a reuse, so it has to have reached them. It passes these two places in this order.
  const stale = await staleRoomsOf(sql, tables);
  await catchUp.require(sql, tables);

  async function refusalOfValues(values: readonly WrittenValue[]): Promise<Refused | undefined> {
    const refusal = await check.refusalOf(values);
    if (refusal !== undefined) return refusal;
    const awaited = stale.find(
      ({ topic, room }) =>
        stale.length > STALE_ROOMS_MAX ||
        values.some((it) => it.topic === topic && it.room === room),
    );
    if (awaited !== undefined) throw awaitingAudience(awaited.cause);
    return undefined;
  }

  for (const noted of await notedIn(sql, OWN_NOTES, tables)) {
    if (noted.ids === null && noted.pause !== null) throw awaitingAudience(noted.pause);
    const ids = noted.ids ?? (await someIdsOf(sql, noted, UNTRACED_ROWS_MAX + 1));
    if (noted.ids === null && ids.length > UNTRACED_ROWS_MAX) return UNTRACED;
    for (let at = 0; at < ids.length; at += ROWS_AT_ONCE) {
      const values = await valuesOf(sql, check, {
        ...noted,
        ids: ids.slice(at, at + ROWS_AT_ONCE),
      });
      const refusal = await refusalOfValues(values);
      if (refusal !== undefined) return refusal;
    }
  }
  for (let after = '0'; ;) {
    const values = await publishedValues(sql, tables, after);
    const refusal = await refusalOfValues(values);
    if (refusal !== undefined || values.length < ROWS_AT_ONCE) return refusal;
    after = values.at(-1)!.number;
  }
}

/** The rooms that show a row which is gone, until a reconciliation. No index finds those, so it looks only while one is awaited. */
const staleRoomsOf = (
  sql: Queryable,
  tables: readonly string[],
): Promise<{ topic: string; room: string; cause: string }[]> =>
  select(
    sql,
    `select topic, room, coalesce(${PAUSE}, table_name || ': it is being reconciled') as cause from (
       select audience.* from (${audiencesOf(tables)}) as audience join odradek.topics using (topic)
       where problem is not null or ${tellingOfMissedChanges('topics.reason')} and exists (
         select from ${cursorsOfTopic('audience.topic')} as it where keeps = 'all' and it.generation < topics.generation + requests
       ) offset 0
     ) as awaiting, lateral (select distinct room from odradek.shown where audience = awaiting.id and digest = ${GONE}) as gone
     limit ${STALE_ROOMS_MAX + 1}`,
  );

/** It also ends a role that the function has set, which may not read the schema. */
async function tracesOf({ sql, opened }: OpenCall, tables: readonly string[]): Promise<Traces> {
  const results: unknown = await sql.query(`${restoringRole(opened)};
    with noted as (
      select * from (${audiencesOf(tables)}) as audience
      where exists (select from (${OWN_NOTES}) as note where audience.finders ? note.tag::text)
    )
    select array(
        select topic from noted union select topic from odradek.changes where transaction = pg_current_xact_id()
      ) as topics,
      (select min(${PAUSE}) from noted) as pause, ${unnotedTableOf(audiencesOf(tables))} as unnoted,
      ${ARE_NOTES_FULL} and exists (${audiencesOf(tables)}) as "areFull"`);
  return (results as { rows: Traces[] }[]).at(-1)!.rows[0]!;
}

/** If the `value` of a paused audience does not compile, the places are enough for rows that have no parents. */
async function valuesOf(sql: Queryable, check: ReuseCheck, noted: Noted): Promise<WrittenValue[]> {
  const paused = noted.pause === null ? undefined : await parentsOf(sql, noted);
  if (paused === undefined || paused.isExact) return changedValues(sql, noted);
  const places = [...paused.places, ...(await shownPlacesOf(sql, noted))];
  if (places.some((it) => check.hasParent(it))) throw awaitingAudience(noted.pause!);
  return places.map((it) => ({ ...it, isOfTable: true }));
}

/**
 * A row that the call has given another room or key also comes with its former place, since that is what the call has named.
 * A deleted row comes without a value.
 */
const changedValues = (sql: Queryable, { audience, ids }: Noted): Promise<WrittenValue[]> =>
  select(
    sql,
    `with present as materialized (
       select it.id, it.room, topic, it.key, it.value, version, not ${IS_SHOWN_ALREADY} as is_new
       from odradek.audiences as audience, odradek.evaluate(audience, $2::text[]) as it
       where audience.id = $1 and it.value is not null
     )
     select room, topic, key, value, version, true as "isOfTable" from present where is_new
     union all
     select former.room collate "default", topic, former.key collate "default", value, version, true
     from (select distinct on (id) * from present where is_new) as it, lateral (
       select room, key from odradek.shown where audience = $1 and shown.id = it.id collate "C" offset 0
     ) as former
     where not exists (
       select from present
       where present.id = it.id and present.room = former.room collate "C" and present.key = former.key collate "C"
     )
     union all
     select room collate "default", topic, key collate "default", null, version, true
     from odradek.shown join odradek.audiences on audiences.id = audience
     where audience = $1 and shown.id = any($2::text[]) and key is not null
       and shown.id not in (select id collate "C" from present where id is not null)`,
    [audience, ids],
  );

const publishedValues = (
  sql: Queryable,
  tables: readonly string[],
  after: string,
): Promise<(WrittenValue & { readonly number: string })[]> =>
  select(
    sql,
    `select id::text as number, room, topic, key, value, version, false as "isOfTable" from odradek.changes
     where transaction = pg_current_xact_id() and id > $1::bigint and ${isIn('topic', 'key', tables)}
     order by id limit ${ROWS_AT_ONCE}`,
    [after],
  );
