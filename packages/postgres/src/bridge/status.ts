/** How far a log is behind its database, for the app and as metrics. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import { counter, gauge } from '@odradek/ports/metrics';
import { joinName, keyInTable, tableOfKey, type BridgePort } from '@odradek/rooms/bridges';
import { NOW_MS } from '../tables/calls.ts';
import type { BridgeStatus, Reconciliation } from './api.ts';
import { bookkeeping } from './connection.ts';
import { isDue, storedDueTimes, type Cursor, type Cursors, type Polled } from './cursors.ts';
import type { Tallies } from './delivery.ts';
import { lagSecondsOf } from './due-times.ts';
import { emptyReport } from './progress.ts';
import type { Unwanted } from './roll-call.ts';

/** An older status means that the database does not answer, which counts as lag. */
const FRESH_MS = 5000;

/** An audience that an aborted deploy or an unclaimed call has ended is listed, too. */
function withUnwanted(
  tables: BridgeStatus['tables'],
  unwanted: readonly Unwanted[],
): BridgeStatus['tables'] {
  const all = [...tables];
  for (const { table_name: table, topic, name, problem } of unwanted) {
    const at = all.findIndex((it) => it.table === table && it.topic === topic && it.name === name);
    if (at < 0) all.push({ table, topic, name, problem });
    else all[at] = { table, topic, name, problem: all[at]!.problem ?? problem };
  }
  return all;
}

export async function statusOf(
  cursors: Cursors,
  unwanted: readonly Unwanted[] = cursors.guard.unwanted,
): Promise<BridgeStatus> {
  const [status, polled, nowMs] = await cursors.sql.run<[BridgeStatus, Polled, number]>(
    bookkeeping(
      `select odradek.status(${cursors.args}) as answer`,
      cursors.polling,
      `select ${NOW_MS}::text as answer`,
    ),
  );
  const tables = withUnwanted(status.tables, unwanted).map((it) => ({
    ...it,
    problem: it.problem ?? cursors.guard.problemOf(it.topic) ?? null,
    topic: joinName(it.topic, tableOfKey(it.name)),
    name: keyInTable(it.name),
  }));
  await cursors.storeDueTimes(polled);
  const dueSeconds = lagSecondsOf(storedDueTimes(polled), polled.cursors, nowMs);
  return {
    ...status,
    lagSeconds: Math.max(status.lagSeconds, dueSeconds),
    tables,
    reconciliations: polled.cursors.filter(isDue).map(reportOf),
  };
}

/** Of a cursor that is due. */
export const reportOf = ({ topic, progress }: Cursor): Reconciliation =>
  progress === null || progress.report.phase === 'done' ? emptyReport(topic) : progress.report;

class TopicCounts extends Map<string, number> {
  add(topic: string, count: number): void {
    this.set(topic, this.get(topic)! + count);
  }
}

export class BridgeMetrics implements Tallies {
  readonly written: TopicCounts;
  readonly rejected: TopicCounts;
  readonly #port: BridgePort;
  #status: BridgeStatus = { lagSeconds: 0, backlog: 0, tables: [], reconciliations: [] };
  #source = '';
  #readMs: number;

  constructor(port: BridgePort) {
    const zeros = Array.from(port.app.topics.keys(), (topic) => [topic, 0] as const);
    [this.written, this.rejected] = [new TopicCounts(zeros), new TopicCounts(zeros)];
    this.#port = port;
    this.#readMs = port.clock.monotonicMs();
  }

  /** Tells the series of a server's databases apart. */
  setSource(id: string): void {
    this.#source = id.slice(0, 8);
  }

  /** Logs each new problem of a table, and its end. */
  update(status: BridgeStatus): void {
    const { logger, clock } = this.#port;
    for (const it of status.tables) {
      const before = this.#status.tables.find(
        ({ table, topic, name }) => table === it.table && topic === it.topic && name === it.name,
      );
      if (before === undefined) this.#warnOfMutations(it.topic);
      if (it.problem === (before?.problem ?? null)) continue;
      if (it.problem === null)
        logger.info('a table is followed again', { table: it.table, topic: it.topic });
      else logger.error('a table cannot be followed, so its rooms are out of date', { ...it });
    }
    [this.#status, this.#readMs] = [status, clock.monotonicMs()];
  }

  #warnOfMutations(topic: string): void {
    const { app, logger } = this.#port;
    for (const it of app.mutations?.values() ?? [])
      if (it.topic.name === topic && it.runOutside === undefined)
        logger.warn(
          'a mutation changes rooms that follow a table, but not Postgres: list the result of db.mutation in the rules',
          { mutation: it.name, topic },
        );
  }

  read(): MetricFamily[] {
    const { lagSeconds, backlog, tables, reconciliations } = this.#status;
    const source = this.#source;
    const ageMs = this.#port.clock.monotonicMs() - this.#readMs;
    const one = (name: string, help: string, value: number): MetricFamily =>
      gauge(name, help, [{ labels: { source }, value }]);
    const byTopic = (name: string, help: string, counts: TopicCounts): MetricFamily =>
      counter(
        name,
        help,
        Array.from(counts, ([topic, value]) => ({ labels: { source, topic }, value })),
      );
    return [
      one(
        'odradek_postgres_lag_seconds',
        'Age of the oldest change that the rooms lack; also grows while Postgres does not answer',
        lagSeconds + (ageMs > FRESH_MS ? ageMs / 1000 : 0),
      ),
      one(
        'odradek_postgres_backlog_changes',
        'Changes that the rooms lack, counted up to 100,000',
        backlog,
      ),
      one(
        'odradek_postgres_table_problems',
        'Tables that cannot be followed',
        tables.filter(({ problem }) => problem !== null).length,
      ),
      one(
        'odradek_postgres_reconciliations',
        'Topics that are being reconciled',
        reconciliations.length,
      ),
      byTopic(
        'odradek_postgres_changes_total',
        'Changes that this server has written to rooms',
        this.written,
      ),
      byTopic(
        'odradek_postgres_rejected_total',
        'Changes that this server has rejected',
        this.rejected,
      ),
    ];
  }
}
