/**
 * Collects a bulk change beside the changes of other topics.
 *
 * A *full round* collects all topics, and locks `odradek.turn` against all other rounds. A *partial round* collects some
 * topics, also from one snapshot. It locks the turn only against full rounds, and takes an advisory lock for each of its
 * topics. So one partial round can spend seconds on a bulk change, while short ones bring the other topics up to date.
 *
 * Partial rounds are statements of the bridge and no functions of the schema, so they work with every schema of format 2.
 */
import type { BridgePort } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { intoOutbox } from '../schema/collector.ts';
import {
  COLLECTOR_ROW,
  CURSOR_OF_EACH_TOPIC,
  NEW_CHANGES,
  cursorsOfTopic,
} from '../schema/newest.ts';
import { LOCALLY_ON_OWN_TABLES, NO_BITMAP_SCANS } from '../schema/settings.ts';
import { TABLE_LOCK_MS, bookkeeping, inTurn, lockingTurn, texts } from './connection.ts';
import type { ReservedConnection } from './connection.ts';
import { FANNED_OUT, findingFanOuts, mayFanOut } from './fan-out.ts';

/** So many notes of one table, or published changes of one topic, are a *bulk change*. So are fewer notes that affect so many rows. */
export const BULK_NOTES = 4000;
/** Only a full round deletes the notes of commits, and moves the snapshot behind which new notes are sought. */
const BULK_ROUNDS_IN_A_ROW_MAX = 8;
const PAUSE_MS_MAX = 1000;
/** The first key of the advisory locks. The second is the hash of a topic. */
const TOPIC_LOCKS = 0x6f647274;

/** Notes are numbered in one sequence, so the distance from the first that waits to this is a cheap estimate of their count. */
export const LAST_NOTE = "coalesce(pg_sequence_last_value('odradek.note_numbers'), 0)";

const IS_BULK_RUNNING = `exists (
  select from pg_locks where relation = 'odradek.turn'::regclass and mode = 'RowExclusiveLock'
    and database = (select oid from pg_database where datname = current_database())
)`;

const HAS_RECHECK = `exists (select from ${NEW_CHANGES} as it where topic = '')`;

/**
 * A condition on the result of `surveying`. A restart of Postgres concerns all topics. And a recheck must not enter the outbox
 * before earlier changes that a rule may read. All logs share the outbox, so that is each topic which one of them has not ruled out.
 */
const NEEDS_FULL_ROUND = `(
  (select incarnation is distinct from odradek.incarnation() from ${COLLECTOR_ROW} as it)
  or ${HAS_RECHECK} and exists (
    select from waiting join ${cursorsOfTopic("''")} as cursors on keeps = 'all'
    where (waiting.topic in (select topic from bulk) or waiting.topic not in (select topic from wanted))
      and (waiting.topic = '' or (progress -> 'rulesRead' ? waiting.topic) is not false)
  )
)`;

/** What a poll has seen of the notes that wait. If both are false, there is no bulk change among them. */
export interface BulkSigns {
  readonly hasManyNotes: boolean;
  readonly mayFanOut: boolean;
}

/**
 * `wanted` has the topics for which something waits, except the `busy` ones, and `bulk` has those of them with a bulk
 * change. Topics that read the same changed table share its notes, so each of the two sets takes all of them or none.
 * It has to follow `findingFanOuts` in its transaction.
 */
const surveying = (busy: readonly string[]): string => `
  with recursive noted as materialized (
    select tag, count(*) as count, min(noted_at) as noted_at from odradek.new_notes() group by tag
  ), readers as (
    select topic, tag, count from noted join odradek.audiences on finders ? tag::text
  ), waiting as (
    select topic, count from readers
    union all
    select topic, count(*) from ${NEW_CHANGES} as it
    where topic in (select topic collate "default" from ${CURSOR_OF_EACH_TOPIC} as it) group by topic
  ), wanted as (
    select topic from waiting where topic <> all(${texts(busy)})
    union
    select other.topic from wanted join readers using (topic) join readers as other using (tag)
  ), bulk as (
    select topic from waiting join wanted using (topic) where count >= ${BULK_NOTES} or topic = any(${FANNED_OUT})
    union
    select other.topic from bulk join readers using (topic) join readers as other using (tag)
  )`;

/**
 * It does nothing if another partial round has one of its topics. A round for a bulk change also does nothing while a recheck
 * waits, because a short round has to put that in front of all later changes first.
 */
function partialRound(isForBulk: boolean, busy: readonly string[], skipsLocked: boolean): string {
  const block = `declare
    skips_locked boolean := ${skipsLocked};
    topics text[];
    tags integer[];
    oldest timestamptz;
    ended record;
    has_to_wait boolean;
  begin
    ${surveying(busy)}, chosen as (
      select topic from wanted where (topic in (select topic from bulk)) = ${isForBulk}
    )
    select array(select topic from chosen), array_agg(tag), min(noted_at), ${NEEDS_FULL_ROUND} or ${isForBulk} and ${HAS_RECHECK}
    into topics, tags, oldest, has_to_wait
    from noted where tag = 0 or tag in (select tag from readers join chosen using (topic));
    if has_to_wait then return; end if;
    if (select bool_and(pg_try_advisory_xact_lock(${TOPIC_LOCKS}, hashtext(it))) from unnest(topics) as it) is not true then
      return;
    end if;
    -- A crash must not take back positions that a log has.
    if current_setting('synchronous_commit') = 'off' then set local synchronous_commit = on; end if;
    ${intoOutbox("nextval('odradek.positions')", 'topic = any(topics)')}
    -- The notes of commits stay for the next full round, because their transactions may have published to other topics.
    -- If a round with these topics has ended between the snapshot and the locks, this one fails to serialize.
    for ended in select * from odradek.new_transactions() loop
      delete from odradek.notes where transaction between ended.low and ended.high and tag = any(tags) and tag <> 0;
    end loop;
  end`;
  const mode = isForBulk ? 'row exclusive' : 'row share';
  return lockingTurn(mode, [
    LOCALLY_ON_OWN_TABLES,
    `select ${NO_BITMAP_SCANS}`,
    findingFanOuts(BULK_NOTES),
    `do ${literal(block)}`,
  ]);
}

/** It does nothing if a sign of a bulk change has appeared since the last poll, which has `seen` the others. */
export function fullRound(skipsLocked: boolean, seen: BulkSigns): string {
  const areFew = `${LAST_NOTE} - coalesce((select sequence from odradek.new_notes() limit 1), ${LAST_NOTE}) < ${BULK_NOTES}`;
  return inTurn(
    LOCALLY_ON_OWN_TABLES,
    `select odradek.collect(${skipsLocked}) 
     where ${seen.hasManyNotes || areFew} and ${seen.mayFanOut || `not ${mayFanOut(BULK_NOTES)}`}`,
  );
}

/** Whoever waited for the turn meanwhile would hold up the short rounds, because Postgres grants locks in order. */
export async function isBulkRunning(sql: ReservedConnection): Promise<boolean> {
  const [isRunning] = await sql.run<[boolean]>(`select ${IS_BULK_RUNNING}::text as answer`);
  return isRunning;
}

/** 'bulk': some bridge is collecting a bulk change. 'backlog': the notes of some topics wait. 'usual': a full round may run. */
export type Situation = 'usual' | 'backlog' | 'bulk';

/** 'running': this or another bridge is collecting a bulk change. 'waiting': this bridge may begin to. */
type BulkState = 'running' | 'waiting' | 'none';

export class PartialRounds {
  readonly #sql: ReservedConnection;
  readonly #port: BridgePort;
  /** Of this bridge's round for a bulk change. After 'failed' comes a full round, which handles or reports each error. */
  #state: 'idle' | 'running' | 'failed' = 'idle';
  #bulkRoundsInARow = 0;
  /** Each short round passes over all notes that wait, so a pause of its own length follows it. */
  #pause: { readonly untilMs: number; readonly situation: Situation } | undefined;

  constructor(sql: ReservedConnection, port: BridgePort) {
    this.#sql = sql;
    this.#port = port;
  }

  /**
   * Unless the situation is usual, it collects for the topics that are not `busy`. A bulk change goes on in the
   * background, on a connection of its own.
   */
  async collect(
    mayHaveBulk: boolean,
    busy: readonly string[],
    skipsLocked: boolean,
  ): Promise<Situation> {
    const { clock } = this.#port;
    const startMs = clock.monotonicMs();
    if (!mayHaveBulk && this.#state === 'failed') this.#state = 'idle';
    if (mayHaveBulk && this.#pause && startMs < this.#pause.untilMs) return this.#pause.situation;
    let bulk: BulkState = this.#state === 'running' ? 'running' : 'none';
    if (bulk === 'none' && mayHaveBulk) bulk = await this.#findBulk(busy);
    const hasBulk = bulk !== 'none';
    if (!hasBulk && busy.length === 0) {
      this.#bulkRoundsInARow = 0;
      return 'usual';
    }
    await this.#sql.run(partialRound(false, busy, skipsLocked));
    if (bulk === 'waiting') void this.#collectBulk(busy);
    const situation = hasBulk ? 'bulk' : 'backlog';
    const endMs = clock.monotonicMs();
    this.#pause = { untilMs: endMs + Math.min(endMs - startMs, PAUSE_MS_MAX), situation };
    return situation;
  }

  async #findBulk(busy: readonly string[]): Promise<BulkState> {
    const mayStart = this.#state === 'idle' && this.#bulkRoundsInARow < BULK_ROUNDS_IN_A_ROW_MAX;
    const [found] = await this.#sql.run<[BulkState]>(
      bookkeeping(
        LOCALLY_ON_OWN_TABLES,
        `set local lock_timeout = ${TABLE_LOCK_MS}`,
        findingFanOuts(BULK_NOTES),
        `select case
           when ${IS_BULK_RUNNING} then '"running"'
           when ${mayStart} and exists (${surveying(busy)} select from bulk where not ${NEEDS_FULL_ROUND}) then '"waiting"'
           else '"none"'
         end as answer`,
      ),
    );
    return found;
  }

  async #collectBulk(busy: readonly string[]): Promise<void> {
    this.#state = 'running';
    this.#bulkRoundsInARow++;
    try {
      await this.#sql.run(partialRound(true, busy, false));
      this.#state = 'idle';
    } catch (error) {
      this.#state = 'failed';
      this.#port.logger.debug('a bulk change is left to a round for all topics', { error });
    }
  }
}
