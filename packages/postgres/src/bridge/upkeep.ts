/** What each bridge does now and then, beside relaying. */
import { IS_LIMIT_DUE } from '../schema/upkeep.ts';
import { watchTables } from '../tables/watch.ts';
import type { BridgeStatus } from './api.ts';
import { bookkeeping, inTurn, type ReservedConnection } from './connection.ts';
import type { Cursors } from './cursors.ts';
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

export class Upkeep {
  readonly #metrics: BridgeMetrics;
  #purgedMs = -Infinity;
  /** Set if there is nothing to do until the snapshot changes. */
  #calm: { readonly snapshot: string; readonly status: BridgeStatus } | undefined;

  constructor(metrics: BridgeMetrics) {
    this.#metrics = metrics;
  }

  async run(cursors: Cursors): Promise<void> {
    const { sql, port, guard } = cursors;
    const snapshot = await sql.snapshot();
    const isPurgeDue = port.clock.monotonicMs() - this.#purgedMs >= PURGE_MS;
    if (snapshot === this.#calm?.snapshot && !isPurgeDue && !guard.hasDisputes)
      return this.#metrics.update(this.#calm.status);
    const status = await statusOf(cursors);
    this.#metrics.update(status);
    await guard.settle(cursors);
    const isLimitDue = await renewNoteLimit(sql);
    if (isPurgeDue) {
      const [hasMore] = await sql.run<[boolean]>(
        bookkeeping(cursors.updating('seen_at = now()')) +
          bookkeeping('select odradek.purge()::text as answer'),
      );
      if (!hasMore) this.#purgedMs = port.clock.monotonicMs();
    }
    const isSettled = (await watchTables(sql, port.logger)) === 'settled';
    const isBehind = status.backlog > 0 || status.reconciliations.length > 0;
    this.#calm = isSettled && !isLimitDue && !isBehind ? { snapshot, status } : undefined;
  }
}
