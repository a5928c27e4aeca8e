/** What the check for orphans can still know of parents whose audience is paused. */
import { CallInDoubt } from '@odradek/rooms/bridges';
import type { Queryable } from '../pool.ts';
import { familyOf, oidOf, select } from '../tables/catalog.ts';
import { IS_ROW_TRIGGER, SOURCES } from '../tables/fingerprint.ts';
import { textOfValue } from '../tables/identity.ts';
import { isNeverNull } from './never-null.ts';
import { rowsOf, type Noted, type PlacedChange } from './changed-rows.ts';
import { isSqlError } from './sql-errors.ts';

/** A name is unknown, a type does not fit, or a privilege is missing. */
export const isUncompilable = (error: unknown): boolean =>
  isSqlError(error) && /^(42...|3F000)$/.test(error.code);

/** Makes a call wait. `pause` has the table and its problem. */
export const awaitingAudience = (pause: string, cause?: unknown): CallInDoubt =>
  new CallInDoubt(
    'schema',
    `the call waits, because it cannot be checked while an audience is paused (${pause})`,
    { cause },
  );

/**
 * An SQL expression for a table of these audiences that this transaction has written without notes. Only a lock tells of
 * that. Locks are costly to read, so it looks at them only if a trigger is missing. A source without a tag needs none.
 */
export const unnotedTableOf = (audiences: string): string => `(
  select min(class.oid::regclass::text) from (${audiences}) as audience, lateral (
    select oid from pg_class where oid = any((audience.relations || audience.relation)::oid[]) and relkind = 'r' offset 0
  ) as class
  where case when not exists (select from pg_trigger where tgrelid = class.oid and tgenabled in ('O', 'A') and ${IS_ROW_TRIGGER})
    then exists (select from pg_locks where pid = pg_backend_pid() and relation = class.oid and mode = 'RowExclusiveLock')
      and not exists (select from ${SOURCES} where source.tag is null and class.oid = any(${familyOf(oidOf('source.name'))})) end)`;

/** The noted rows of an audience of parents. */
export interface NotedParents {
  readonly noted: Noted;
  /** Their places in the call's transaction. If `isExact` is false, a row may have no value there. */
  readonly places: readonly PlacedChange[];
  readonly isExact: boolean;
}

export async function parentsOf(sql: Queryable, noted: Noted): Promise<NotedParents> {
  if (noted.pause === null) return { noted, places: await rowsOf(sql, noted), isExact: true };
  await sql.query('savepoint odradek_parents');
  try {
    return { noted, places: await rowsOf(sql, noted), isExact: true };
  } catch (error) {
    if (!isUncompilable(error)) throw error;
    await sql.query('rollback to savepoint odradek_parents');
    return { noted, places: await placesOf(sql, noted, await valueOf(sql, noted)), isExact: false };
  }
}

/** The places that these rows certainly have without the call. */
export async function committedPlacesOf(
  committed: Queryable,
  { noted, isExact }: NotedParents,
): Promise<PlacedChange[]> {
  if (isExact) return rowsOf(committed, noted);
  const value = await valueOf(committed, noted);
  // A row is in no room while its value is null, or while that expression fails on it. `shown` lacks a row of the second kind.
  return isNeverNull(value) ? placesOf(committed, noted, value, IS_SHOWN) : [];
}

async function valueOf(sql: Queryable, { audience }: Noted): Promise<string> {
  const [row] = await select<{ value: string }>(
    sql,
    "select options ->> 'value' as value from odradek.audiences where id = $1",
    [audience],
  );
  return row?.value ?? 'null';
}

const IS_SHOWN = `exists (
  select from odradek.shown where shown.audience = $1 and shown.id = it.id collate "C"
    and shown.room = it.room collate "C" and shown.key = it.key collate "C" offset 0)`;

/** Runs the evaluator with a constant in the place of `value`. It rejects if the room or the key does not compile. */
const placesOf = (
  sql: Queryable,
  { audience, ids }: Noted,
  value: string,
  condition = 'true',
): Promise<PlacedChange[]> =>
  select(
    sql,
    `select room, topic, key, null as value, version from odradek.audiences as audience, odradek.evaluate(
       jsonb_populate_record(audience, jsonb_build_object('evaluator', replace(evaluator, $3, $4))), $2::text[]
     ) as it where audience.id = $1 and value is not null and ${condition}`,
    [audience, ids ?? [], textOfValue(value), textOfValue("'true'")],
  );
