/** Tells which accepted calls `odradek.calls` lacks. A call commits with its row there, so a restore takes back both. */
import { Turns, type AcceptedCall, type CallRecords } from '@odradek/rooms/bridges';
import { inTransaction, literal, type Pool } from '../pool.ts';
import { REFUSE_UNFINISHED_COPY } from '../schema/copies.ts';
import { idOf } from './call-record.ts';

/** A week less than `odradek.purge` keeps a call, because the log may have accepted it long after its commit. */
const CERTAINLY_KEPT = '23 days';
const STATEMENT_MS_MAX = 5000;
/** Below `deadlock_timeout`, so that it is never a restore which has to give way. */
const LOCK_MS_MAX = 500;

const FIND = `
  select (select id::text from odradek.source) as source, odradek.incarnation() as incarnation, array(
    select (place - 1)::integer from unnest($1::text[], $2::float8[]) with ordinality as it (id, accepted_ms, place)
    where accepted_ms > extract(epoch from now() - interval '${CERTAINLY_KEPT}') * 1000
      and not exists (select from odradek.calls where id = it.id)
  ) as places`;

const recordsByPool = new WeakMap<Pool, CallRecords>();

export function callRecordsOf(pool: Pool): CallRecords {
  if (!recordsByPool.has(pool)) {
    // After a restart all pages ask at once, and must leave the pool to the app.
    const turns = new Turns(1);
    recordsByPool.set(pool, {
      findMissing: (calls) => turns.run(calls[0]!.user.id, () => findMissing(pool, calls)),
    });
  }
  return recordsByPool.get(pool)!;
}

function findMissing(
  pool: Pool,
  calls: readonly AcceptedCall[],
): ReturnType<CallRecords['findMissing']> {
  return inTransaction(pool, async (sql) => {
    // The lock keeps a restore from emptying the table after the check.
    await sql.query({
      text: `set local statement_timeout = ${STATEMENT_MS_MAX}; set local lock_timeout = ${LOCK_MS_MAX};
        lock table odradek.calls in access share mode; do ${literal(`begin ${REFUSE_UNFINISHED_COPY} end`)}`,
      query_timeout: 2 * STATEMENT_MS_MAX,
    });
    const { rows } = await sql.query<{ source: string; incarnation: string; places: number[] }>({
      text: FIND,
      values: [calls.map(idOf), calls.map(({ acceptedMs }) => acceptedMs)],
      query_timeout: 2 * STATEMENT_MS_MAX,
    });
    const { source, incarnation, places } = rows[0]!;
    return { source, incarnation, missing: places.map((place) => calls[place]!) };
  });
}
