/** Runs the reconciliations that are due, stores their progress, and logs it. */
import { literal } from '../pool.ts';
import { reasonIn, type Reason } from '../schema/reasons.ts';
import { TABLE_REPLACED } from '../tables/fingerprint.ts';
import type { Reconciliation } from './api.ts';
import { bookkeeping, json } from './connection.ts';
import { ALERTED, type Cursor, type Cursors } from './cursors.ts';
import type { Tallies } from './delivery.ts';
import { Reconciler } from './reconciler.ts';

const REPORT_MS = 10_000;
/** A restore gives these reasons in any order, and a cursor has only the last. */
const SIGNS_OF_RESTORE: readonly Reason[] = [
  'Postgres was restarted or restored',
  'the log was ahead of Postgres',
  TABLE_REPLACED,
];

const hasDifferences = ({ added, changed, deleted }: Reconciliation): boolean =>
  added + changed + deleted > 0;

interface OfTopic {
  readonly reconciler: Reconciler;
  reportedMs: number;
  last?: Reconciliation;
}

export class Reconciliations {
  readonly #cursors: Cursors;
  readonly #tallies: Tallies;
  readonly #topics = new Map<string, OfTopic>();

  constructor(cursors: Cursors, tallies: Tallies) {
    this.#cursors = cursors;
    this.#tallies = tallies;
  }

  /** See `Reconciler.hasRead`. */
  hasRead(topic: string): boolean {
    return this.#topics.get(topic)?.reconciler.hasRead === true;
  }

  async step(cursor: Cursor, skipsLocked: boolean): Promise<void> {
    const [cursors, { topic }] = [this.#cursors, cursor];
    const ofTopic = this.#topics.get(topic) ?? {
      reconciler: new Reconciler(cursors, this.#tallies, false),
      reportedMs: -Infinity,
    };
    this.#topics.set(topic, ofTopic);
    const before = ofTopic.reconciler.resume(cursor, cursor.progress);
    const {
      progress,
      witnesses = [],
      hasDrifted,
    } = await ofTopic.reconciler.step(before, skipsLocked);
    // It does not wait for the end, because a run that begins again forgets its counts.
    if (hasDifferences(progress.report) && !hasDifferences(before.report))
      this.#warnOfRestore(cursor);
    const changes = [`progress = ${json({ ...progress, steps: progress.steps + 1 })}`];
    // The first step reads no row.
    if (before !== cursor.progress) changes.push('has_rejects = false');
    if (progress.report.phase === 'done')
      changes.push(
        `generation = ${progress.goal}`,
        `report = ${json(progress.report)}`,
        'reason = null',
      );
    // Another bridge may have got further.
    const isUnchanged = `topic = ${literal(topic)} and coalesce(progress, 'null') = ${json(cursor.progress)}`;
    await cursors.sql.run(
      (hasDrifted && cursor.reason !== ALERTED ? bookkeeping(cursors.alerting(topic)) : '') +
        bookkeeping(
          cursors.advancing(topic, 0, witnesses),
          cursors.updating(changes.join(), isUnchanged),
        ),
    );
    if (progress.report.phase === 'done') cursors.staleRights.onReconciled();
    this.#log(ofTopic, progress.report, cursor.reason);
  }

  #warnOfRestore({ topic, reason, generation }: Cursor): void {
    if (generation > 0 && SIGNS_OF_RESTORE.some((it) => it === reasonIn(reason)))
      this.#cursors.port.logger.warn(
        'rooms differ from their tables. If only Postgres was restored, the accepted mutations since its backup are lost, and pages report theirs as refused: see docs/operating/postgres.md',
        { topic, reason },
      );
  }

  #log(ofTopic: OfTopic, report: Reconciliation, reason: string): void {
    const { logger, clock } = this.#cursors.port;
    const { topic, foreign, duplicates } = report;
    if (report.phase !== 'done') {
      if (clock.monotonicMs() - ofTopic.reportedMs < REPORT_MS) return;
      ofTopic.reportedMs = clock.monotonicMs();
      return logger.info('rooms are being reconciled with Postgres', { ...report, reason });
    }
    logger.info('rooms have been reconciled with Postgres', { ...report, reason });
    if (foreign > 0 && !ofTopic.last?.foreign)
      logger.warn('rooms have rows that are from no table: `exclusive: true` would delete them', {
        topic,
        count: foreign,
      });
    if (duplicates > 0 && !ofTopic.last?.duplicates)
      logger.error('several rows in Postgres have the same room and key, so only one is shown', {
        topic,
        count: duplicates,
      });
    ofTopic.last = report;
  }
}
