/** What each bridge does now and then, beside relaying. */
import { IS_LIMIT_DUE } from '../schema/upkeep.ts';
import { watchTables } from '../tables/watch.ts';
import { bookkeeping, inTurn } from './connection.ts';
import type { Cursors } from './cursors.ts';
import { statusOf, type BridgeMetrics } from './status.ts';

const PURGE_MS = 60_000;

export class Upkeep {
  readonly #metrics: BridgeMetrics;
  #purgedMs = -Infinity;

  constructor(metrics: BridgeMetrics) {
    this.#metrics = metrics;
  }

  async run(cursors: Cursors): Promise<void> {
    const { sql, port } = cursors;
    this.#metrics.update(await statusOf(cursors));
    const [isLimitDue] = await sql.run<[boolean]>(
      bookkeeping(`select ${IS_LIMIT_DUE}::text as answer`),
    );
    if (isLimitDue) await sql.run(inTurn('select odradek.renew_note_limit()'));
    if (port.clock.monotonicMs() - this.#purgedMs >= PURGE_MS) {
      const [hasMore] = await sql.run<[boolean]>(
        bookkeeping(cursors.updating('seen_at = now()')) +
          bookkeeping('select odradek.purge()::text as answer'),
      );
      if (!hasMore) this.#purgedMs = port.clock.monotonicMs();
    }
    await watchTables(sql, port.logger);
  }
}
