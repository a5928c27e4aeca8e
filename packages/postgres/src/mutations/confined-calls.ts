/**
 * Finds what a call would show if a restore may have undone a change that had made its rows private. The room server
 * decides which calls are confined in this way, and what they may show (admission/mutations/undone-calls.ts of the rooms).
 */
import type { Confinement, ShownValue } from '@odradek/rooms/bridges';
import type { Queryable } from '../pool.ts';
import { select } from '../tables/catalog.ts';
import { restoringRole, type Refused } from './call-record.ts';
import {
  ARE_NOTES_FULL,
  IS_SHOWN_ALREADY,
  OWN_NOTES,
  PAUSE,
  blindSpotOf,
  notedIn,
  type Noted,
} from './changed-rows.ts';
import type { OpenCall } from './created-parents.ts';
import { awaitingAudience, unnotedTableOf } from './paused-parents.ts';
import { isSqlError, refusalOf } from './sql-errors.ts';

/** A call with more new values is refused. */
const VALUES_MAX = 1000;

interface NewValue extends ShownValue {
  /** Set if an expression fails on a row, whose room is then unknown. */
  readonly problem: string | null;
}

/** A page gets only the reason, and the server's log gets the details. */
const escaping = (details: string): Refused => ({
  errorName: 'Superseded',
  reason: 'this call was made before a restore, and might now show what a lost change had hidden',
  cause: new Error(details),
});

/** Resolves with undefined if the call may commit. Rejects if it has to wait. */
export async function refusalOfEscape(
  open: OpenCall,
  confinement: Confinement,
): Promise<Refused | undefined> {
  try {
    const details = await findEscape(open, confinement);
    return details === undefined ? undefined : escaping(details);
  } catch (error) {
    if (isSqlError(error)) return refusalOf(open.name, error);
    throw error;
  }
}

async function findEscape(
  { sql, opened }: OpenCall,
  confinement: Confinement,
): Promise<string | undefined> {
  // A role that the function has set may not read the schema.
  await sql.query(restoringRole(opened));
  const [notes] = await select<{
    areFull: boolean | null;
    pause: string | null;
    blindSpot: string | null;
    unnoted: string | null;
  }>(
    sql,
    `select ${ARE_NOTES_FULL} as "areFull", (select min(${PAUSE}) from odradek.audiences) as pause,
       ${blindSpotOf('select * from odradek.audiences')} as "blindSpot",
       ${unnotedTableOf('select * from odradek.audiences')} as unnoted`,
  );
  if (notes!.blindSpot !== null) return `its changes cannot be traced in ${notes!.blindSpot}`;
  if (notes!.pause !== null) throw awaitingAudience(notes!.pause);
  if (notes!.unnoted !== null)
    throw awaitingAudience(`${notes!.unnoted}: its trigger is disabled or missing`);
  if (notes!.areFull) throw new Error('the triggers note no changes until a bridge has caught up');

  const values = await publishedValues(sql);
  for (const noted of await notedIn(sql, OWN_NOTES)) {
    if (noted.ids === null) return `it may have changed any row of ${noted.table}`;
    if (values.length <= VALUES_MAX) values.push(...(await changedValues(sql, noted)));
  }
  if (values.length > VALUES_MAX) return `it would show more than ${VALUES_MAX} values`;
  const failed = values.find(({ problem }) => problem !== null);
  // The text of a problem may quote the row.
  return failed
    ? `an expression of syncTable fails on a row that it has changed in the topic ${failed.topic}`
    : confinement.whyExceeded(values);
}

/** A recheck has no topic. */
const publishedValues = (sql: Queryable): Promise<NewValue[]> =>
  select(
    sql,
    `select room, topic, key, value, version, false as "isOfTable", null as problem from odradek.changes
     where transaction = pg_current_xact_id() and topic <> '' and value is not null limit ${VALUES_MAX + 1}`,
  );

const changedValues = (sql: Queryable, { audience, ids }: Noted): Promise<NewValue[]> =>
  select(
    sql,
    `select it.room, topic, it.key, it.value, version, true as "isOfTable", it.problem
     from odradek.audiences as audience, odradek.evaluate(audience, $2::text[]) as it
     where audience.id = $1 and not ${IS_SHOWN_ALREADY} limit ${VALUES_MAX + 1}`,
    [audience, ids],
  );
