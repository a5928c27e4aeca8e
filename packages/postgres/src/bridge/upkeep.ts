/** What each bridge does now and then, beside relaying. */
import { guardedTablesOf } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { install } from '../schema/install.ts';
import { MARK_AS_SEEN } from '../schema/newest.ts';
import { IS_LIMIT_DUE, PURGED } from '../schema/upkeep.ts';
import { IS_EARLIER_BODY, ROUTINES } from '../tables/triggers.ts';
import { watchTables } from '../tables/watch.ts';
import { MISSES_REPLACEMENTS } from '../upgrade/replacements.ts';
import { IS_EARLIER_SECOND } from '../upgrade/second-schema.ts';
import type { BridgeStatus } from './api.ts';
import { bookkeeping, inTurn, type ReservedConnection } from './connection.ts';
import type { Cursors } from './cursors.ts';
import { noteMending } from './losses.ts';
import { isBulkRunning } from './partial-rounds.ts';
import { statusOf, type BridgeMetrics } from './status.ts';

const PURGE_MS = 60_000;

/** Resolves with whether there was something to do. */
export async function renewNoteLimit(sql: ReservedConnection): Promise<boolean> {
  const [isDue] = await sql.run<[boolean]>(bookkeeping(`select ${IS_LIMIT_DUE}::text as answer`));
  if (isDue && !(await isBulkRunning(sql)))
    await sql.run(inTurn('select odradek.renew_note_limit()'));
  return isDue;
}

const holds = async (sql: ReservedConnection, condition: string): Promise<boolean> =>
  (await sql.run<[boolean]>(`select (${condition})::text as answer`))[0];

export class Upkeep {
  readonly #metrics: BridgeMetrics;
  #purgedMs = -Infinity;
  /** The value of `PURGED`. */
  #purged = '';
  #hasWarned = false;
  #missesReplacements = false;
  /** Set if there is nothing to do until the snapshot changes. */
  #calm: { readonly snapshot: string; readonly status: BridgeStatus } | undefined;

  constructor(metrics: BridgeMetrics) {
    this.#metrics = metrics;
  }

  async run(cursors: Cursors): Promise<void> {
    const { sql, port, guard } = cursors;
    await noteMending(cursors);
    const snapshot = await sql.snapshot();
    const isPurgeDue = port.clock.monotonicMs() - this.#purgedMs >= PURGE_MS;
    const isGuardBusy = guard.hasDisputes || guard.rollCall.isOpen;
    if (snapshot === this.#calm?.snapshot && !isPurgeDue && !isGuardBusy)
      return this.#metrics.update(this.#calm.status);
    const status = await statusOf(cursors);
    this.#metrics.update(status);
    await guard.settle(cursors);
    const isLimitDue = await renewNoteLimit(sql);
    if (isPurgeDue && !(await this.#purge(cursors))) {
      this.#purgedMs = port.clock.monotonicMs();
      await this.#renewSchema(cursors);
    }
    const isSettled = (await watchTables(sql, port.logger)) === 'settled';
    if (isPurgeDue) await this.#warnOfMissedReplacements(cursors);
    const isBehind = status.backlog > 0 || status.reconciliations.length > 0;
    this.#calm =
      isSettled && !isLimitDue && !isBehind && !isGuardBusy ? { snapshot, status } : undefined;
  }

  /** Resolves with whether there is more to do. */
  async #purge(cursors: Cursors): Promise<boolean> {
    const [hasMore, purged] = await cursors.sql.run<[boolean, string]>(
      bookkeeping(cursors.updating(MARK_AS_SEEN)) +
        bookkeeping(
          `set local ${PURGED} = ${literal(this.#purged)}`,
          'select odradek.purge()::text as answer',
          `select to_json(current_setting('${PURGED}'))::text as answer`,
        ),
    );
    this.#purged = purged;
    return hasMore;
  }

  /** A lock may have kept `install` from this when the bridge registered. */
  async #renewSchema({ sql, port }: Cursors): Promise<void> {
    if (!(await holds(sql, MISSES_REPLACEMENTS))) return;
    await install(sql);
    if (this.#hasWarned || !(await holds(sql, IS_EARLIER_SECOND))) return;
    this.#hasWarned = true;
    port.logger.warn(
      'a lock or a lack of rights delays an upgrade of the schema odradek, without which an old snapshot slows the bridge: call install() as its owner',
    );
  }

  async #warnOfMissedReplacements({ sql, port }: Cursors): Promise<void> {
    if (guardedTablesOf(port.app).length === 0) return;
    const hasEarlierBody = `exists (select from ${ROUTINES} and ${IS_EARLIER_BODY})`;
    const misses = await holds(sql, `${MISSES_REPLACEMENTS} or ${hasEarlierBody}`);
    if (misses && !this.#missesReplacements)
      port.logger.warn(
        'Postgres has functions of an earlier release, so a late write can reach a new row that has the key of a deleted one: stop the servers of that release, and apply db.sql.install() and db.sql.syncTable(…) as the owner if this role may not',
      );
    this.#missesReplacements = misses;
  }
}
