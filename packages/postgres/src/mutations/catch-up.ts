/**
 * Lets a call wait until the rooms have what is committed in some tables. It waits between two runs, so it holds no locks, and
 * has a connection only while it looks. It waits only for the changes that were there at first, so a busy table cannot keep it waiting.
 */
import type { OutsideCall } from '@odradek/rooms/bridges';
import { literal, type Queryable } from '../pool.ts';
import { NEW_CHANGES, cursorOf } from '../schema/newest.ts';
import { NO_BITMAP_SCANS } from '../schema/settings.ts';
import { select } from '../tables/catalog.ts';
import { WaitedInVain, type Pause } from './call-pool.ts';
import { COMMITTED_NOTES, audiencesOf, isIn, topicsOf } from './changed-rows.ts';

/** Of the time of one attempt. After that the call waits as in an outage. */
const WAIT_SHARE = 0.4;
const FIRST_PAUSE_MS = 5;
const PAUSE_MS_MAX = 200;

/** How far the awaited changes have come. A change passes these stages in their order. */
type Awaited =
  | { readonly stage: 'any' }
  /** Notes and published changes up to this number. */
  | { readonly stage: 'uncollected'; readonly last: string }
  /** The outbox up to this position. */
  | { readonly stage: 'collected'; readonly last: string };

/** What a call keeps from one attempt to the next. */
export interface Lag {
  /** Those for which it has had to wait. Its later attempts wait before their first run. */
  tables: readonly string[];
  awaited: Awaited;
}

export const noLag = (): Lag => ({ tables: [], awaited: { stage: 'any' } });

/** The call has to roll back, wait as `nextPause` says, and run again. */
export class RoomsBehind extends Error {}

/** It belongs to one attempt of a call. */
export class CatchUp {
  readonly #call: OutsideCall<unknown>;
  readonly #lag: Lag;
  readonly #deadlineMs: number;
  /** The tables for which this attempt has waited. */
  #current: readonly string[] = [];
  #log: string | undefined;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(call: OutsideCall<unknown>, lag: Lag) {
    this.#call = call;
    this.#lag = lag;
    this.#deadlineMs = call.clock.monotonicMs() + WAIT_SHARE * call.timeoutMs;
  }

  /** Call it in the call's transaction. Rejects with `RoomsBehind`. */
  async require(sql: Queryable, tables: readonly string[]): Promise<void> {
    const open = tables.filter((it) => !this.#current.includes(it));
    if (open.length === 0 || (await this.#look(sql, open, { stage: 'any' })) === undefined) return;
    this.#lag.tables = [...new Set([...this.#lag.tables, ...tables])];
    throw new RoomsBehind('the call waits until a bridge has brought earlier changes');
  }

  /** Call it outside a transaction. Resolves with undefined if the call may run, and rejects with `WaitedInVain` if the time is over. */
  async nextPause(sql: Queryable): Promise<Pause | undefined> {
    const lag = this.#lag;
    if (lag.tables.every((it) => this.#current.includes(it))) return undefined;
    const awaited = await this.#look(sql, lag.tables, lag.awaited);
    lag.awaited = awaited ?? { stage: 'any' };
    if (awaited === undefined) {
      this.#current = lag.tables;
      return undefined;
    }
    const pauseMsMax = this.#deadlineMs - this.#call.clock.monotonicMs();
    if (pauseMsMax <= 0)
      throw new WaitedInVain(
        'the call waits for earlier changes: does a bridge run? Is it behind?',
      );
    const pauseMs = this.#pauseMs;
    this.#pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    return { pauseMs, pauseMsMax: Math.ceil(pauseMsMax) };
  }

  /** Resolves with undefined if the log has all that was awaited. */
  async #look(
    sql: Queryable,
    tables: readonly string[],
    awaited: Awaited,
  ): Promise<Awaited | undefined> {
    if (this.#log === undefined) {
      const [source] = await select<{ id: string }>(sql, 'select id::text from odradek.source');
      this.#log = await this.#call.logId(source!.id);
    }
    const results: unknown = await sql.query(`select ${NO_BITMAP_SCANS};
      select ${lastUncollected(tables, awaited)}::text as uncollected,
        ${lastCollected(tables, awaited, this.#log)}::text as collected`);
    type Row = Record<'uncollected' | 'collected', string | null>;
    const { uncollected, collected } = (results as { rows: Row[] }[]).at(-1)!.rows[0]!;
    if (uncollected !== null) return { stage: 'uncollected', last: uncollected };
    return collected === null ? undefined : { stage: 'collected', last: collected };
  }
}

/** An SQL expression for a number that no awaited note exceeds, or for null if there is none. */
function lastUncollected(tables: readonly string[], awaited: Awaited): string {
  if (awaited.stage === 'collected') return 'null';
  const last =
    awaited.stage === 'any'
      ? "pg_sequence_last_value('odradek.note_numbers')"
      : `${literal(awaited.last)}::bigint`;
  const isAwaited = `sequence <= ${last} and transaction is distinct from pg_current_xact_id_if_assigned()`;
  return `(select ${last} where exists (
      select from (${COMMITTED_NOTES}) as it where ${isAwaited}
        and tag::text = any(array(select jsonb_object_keys(finders) from (${audiencesOf(tables)}) as audience))
    ) or exists (select from ${NEW_CHANGES} as it where ${isAwaited} and ${isIn('topic', 'key', tables)}))`;
}

/** The same for the positions of the outbox that the log has not passed. */
const lastCollected = (tables: readonly string[], awaited: Awaited, log: string): string => `(
  select max(found.position) from unnest(array[${topicsOf(tables).map(literal).join(', ')}]) as asked (topic)
  left join lateral ${cursorOf(literal(log), 'asked.topic')} as cursors on true, lateral (
    select position from odradek.outbox as it
    where it.topic = asked.topic and it.position > coalesce(cursors.position, -1) and ${isIn('it.topic', 'key', tables)}
      ${awaited.stage === 'collected' ? `and it.position <= ${literal(awaited.last)}::bigint` : ''}
    order by position desc limit 1
  ) as found)`;
