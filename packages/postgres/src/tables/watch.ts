/** Keeps plans and triggers right while the app's schema changes. */
import type { Logger } from '@odradek/ports';
import { literal, type Pool, type Queryable } from '../pool.ts';
import { IS_RESTORE_RUNNING, REFUSE_COPY } from '../schema/copies.ts';
import { DDL_SETTINGS } from '../schema/install.ts';
import type { Reason } from '../schema/reasons.ts';
import { readAudience, storeAudience, type AudienceKey, type StoredAudience } from './audience.ts';
import { select } from './catalog.ts';
import { NOW_MS } from './calls.ts';
import { differenceOf, digestOf, FINGERPRINT, TABLE } from './fingerprint.ts';
import { plan } from './planner.ts';
import { ignoreBusy, isLasting, reading, useSettings } from './session.ts';
import { HAS_EARLIER_BODY, interruptVacuum, ROUTINES, tidyTriggers } from './triggers.ts';

/** Pauses are counted in calls of `watchTables`. */
const PAUSE_MAX = 32;
const BUSY_CALLS_QUIET = 5;
const TURN_WAIT_MS = 1000;
const TABLE_WAIT_MS = 10;
/** A bridge of an earlier version puts its own body of a trigger back at once, so the next attempt waits for this long. */
const RENEWAL_MS = 60_000;

/** Doubles the pause between attempts, and forgets it after a long calm. */
class Backoff {
  #pause = 1;
  #waited = 0;
  #calm = 0;

  isDue(isFailing: boolean): boolean {
    this.#calm = isFailing ? 0 : this.#calm + 1;
    if (this.#calm > this.#pause) this.#pause = 1;
    if (!isFailing || this.#waited++ < this.#pause) return false;
    this.#waited = 0;
    this.#pause = Math.min(2 * this.#pause, PAUSE_MAX);
    return true;
  }
}

interface Watched {
  readonly retries: Backoff;
  warned: readonly string[];
  busyCalls: number;
}

interface Memory {
  audiences: Map<number, Watched>;
  readonly tidying: Backoff;
  tidied?: string;
  /** The database's time at which this process last replaced the body of an earlier version. */
  renewedMs?: number;
  undone?: string | undefined;
}

interface Glance extends AudienceKey {
  readonly id: number;
  readonly has_changed: boolean;
  readonly has_problem: boolean;
  readonly warnings: readonly string[];
  readonly tables: readonly string[];
}

const GLANCE = `select array(select to_json(it) from (
  select id, table_name, topic, name, problem is not null as has_problem, options -> 'warnings' as warnings,
    jsonb_path_query_array(options, '$.sources[*].name') as tables, fingerprint is distinct from ${FINGERPRINT} as has_changed
  from odradek.audiences as audience order by id
) as it) as audiences, concat(
  ${digestOf('id, fingerprint from odradek.audiences')},
  ${digestOf(`oid, xmin, array(select objid from pg_depend where refclassid = pg_proc.tableoid and refobjid = pg_proc.oid order by 1) from ${ROUTINES}`)}
) as triggers, ${HAS_EARLIER_BODY} as has_earlier_body, ${NOW_MS} as now_ms`;

const memories = new WeakMap<Pool, Memory>();

async function renew(sql: Queryable, stored: StoredAudience, reason: Reason): Promise<void> {
  if (stored.table_now === null)
    throw new RangeError(`the table ${stored.table_name} does not exist`);
  await useSettings(sql, stored.search_path);
  const planned = await plan(sql, { ...stored.options, table: stored.table_now }, stored);
  await storeAudience(sql, { ...stored, ...planned }, reason);
}

/** A trigger that `pg_restore` has dropped, or has yet to create, must stay away: it would make the restore fail. */
const YIELD_TO_RESTORE = `begin
  ${REFUSE_COPY}
  if ${IS_RESTORE_RUNNING} then raise lock_not_available using message = 'pg_restore is running'; end if;
end`;

/** One attempt, unlike `whileChanging`: a migration may take hours, and the next call comes soon. */
async function repair(sql: Queryable, key: AudienceKey): Promise<void> {
  await sql.query(`${DDL_SETTINGS}; set local lock_timeout = ${TURN_WAIT_MS}; lock table odradek.turn in exclusive mode;
    set local lock_timeout = ${TABLE_WAIT_MS}; do ${literal(YIELD_TO_RESTORE)}; savepoint repairing`);
  const stored = await readAudience(sql, key);
  if (!stored) return;
  const reason =
    stored.problem === null
      ? differenceOf(stored.fingerprint, stored.fingerprint_now)
      : 'it can be read again';
  if (reason === undefined) return;
  try {
    await renew(sql, stored, reason);
  } catch (error) {
    if (!isLasting(error)) throw error;
    await sql.query('rollback to repairing');
    // After a restore, the oid of a dropped table may be that of another.
    await sql.query(
      `update odradek.audiences as audience set problem = $2, fingerprint = $3, relation = ${TABLE} where id = $1`,
      [stored.id, (error as Error).message, stored.fingerprint_now],
    );
  }
}

/** Resolves with whether it has tried a repair. */
async function watch(
  pool: Pool,
  audience: Glance,
  watched: Watched,
  logger: Logger,
): Promise<boolean> {
  const fields = { table: audience.table_name, topic: audience.topic };
  for (const warning of audience.warnings)
    if (!watched.warned.includes(warning)) logger.warn(warning, fields);
  watched.warned = audience.warnings;
  const isDue = watched.retries.isDue(audience.has_problem);
  if (!isDue && !audience.has_changed && watched.busyCalls === 0) return false;
  try {
    if (watched.busyCalls > 0) await interruptVacuum(pool, audience.tables);
    await reading(pool, (sql) => repair(sql, audience));
    watched.busyCalls = 0;
  } catch (error) {
    ignoreBusy(error);
    if (++watched.busyCalls === BUSY_CALLS_QUIET)
      logger.warn(
        'a lock or pg_restore keeps the bridge from adapting to a changed table, whose rooms may be behind',
        fields,
      );
  }
  return true;
}

/** Plans again where the schema has changed, and sets or clears `problem`. 'blocked' means that a lock has prevented that. */
export async function watchTables(
  pool: Pool,
  logger: Logger,
): Promise<'settled' | 'unsettled' | 'blocked'> {
  const memory: Memory = memories.get(pool) ?? { audiences: new Map(), tidying: new Backoff() };
  memories.set(pool, memory);
  const [seen] = await reading(pool, (sql) =>
    select<{ audiences: Glance[]; triggers: string; has_earlier_body: boolean; now_ms: number }>(
      sql,
      GLANCE,
    ),
  );
  const { audiences, triggers, has_earlier_body, now_ms } = seen!;
  const watched = new Map(
    audiences.map(({ id }) => [
      id,
      memory.audiences.get(id) ?? { retries: new Backoff(), warned: [], busyCalls: 0 },
    ]),
  );
  memory.audiences = watched;
  const isRenewalDue = has_earlier_body && now_ms - (memory.renewedMs ?? -Infinity) >= RENEWAL_MS;
  let needsTidying =
    memory.tidying.isDue(memory.undone !== undefined) || triggers !== memory.tidied || isRenewalDue;
  for (const audience of audiences)
    if (await watch(pool, audience, watched.get(audience.id)!, logger)) needsTidying = true;
  if (!needsTidying)
    return memory.undone === undefined && !audiences.some((it) => it.has_problem)
      ? 'settled'
      : 'unsettled';
  const [restore] = await reading(pool, (sql) =>
    select(sql, `select true as is_running where ${IS_RESTORE_RUNNING}`),
  );
  const isBlocked = (): boolean => [...watched.values()].some((it) => it.busyCalls > 0);
  if (restore !== undefined) return isBlocked() ? 'blocked' : 'unsettled';
  const [statement] = await tidyTriggers(pool, isRenewalDue);
  if (isRenewalDue) memory.renewedMs = now_ms;
  if (statement !== undefined && statement !== memory.undone)
    logger.warn('a lock or a lack of rights delays the upkeep of triggers', { statement });
  memory.undone = statement;
  memory.tidied = triggers;
  return isBlocked() ? 'blocked' : 'unsettled';
}
