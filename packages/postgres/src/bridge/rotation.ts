/** Shares a bridge among the topics, so that a bulk change or a first copy of one does not hold up the others. */
import { RECHECKS, isDue, type Cursors, type Surveyed } from './cursors.ts';
import type { Tallies } from './delivery.ts';
import { PartialRounds, fullRound, type Situation } from './partial-rounds.ts';
import type { ReadyTopics } from './ready-topics.ts';
import { Reconciliations } from './reconciliations.ts';
import { relay } from './relay.ts';

/**
 * A backlog can grow when other topics need a round that includes its topic. After this time nothing is collected until
 * it has ended, which limits the outbox.
 */
const BACKLOG_MS_MAX = 300_000;

export class Rotation {
  readonly #cursors: Cursors;
  readonly #ready: ReadyTopics;
  readonly #startMs: number;
  readonly #tallies: Tallies;
  readonly #reconciliations: Reconciliations;
  readonly #partialRounds: PartialRounds;
  /** The topics that had more changes in the outbox than one step takes, each with the time at which that began. */
  readonly #backlogs = new Map<string, number>();

  constructor(cursors: Cursors, ready: ReadyTopics, tallies: Tallies) {
    this.#cursors = cursors;
    this.#ready = ready;
    this.#startMs = this.#nowMs();
    this.#tallies = tallies;
    this.#reconciliations = new Reconciliations(cursors, tallies);
    this.#partialRounds = new PartialRounds(cursors.sql, cursors.port);
  }

  /**
   * Takes one step for all topics that have little to do, then one for each backlog, then one for each reconciliation.
   * Resolves with whether there is more to do at once.
   */
  async run(polled: Surveyed, skipsLocked: boolean): Promise<boolean> {
    const cursors = polled.cursors.filter(({ topic }) => this.#ready.has(topic));
    const backlogs = [...this.#backlogs.keys()];
    const busy = [...backlogs, ...this.#longUnready(polled)];
    const isOverdue = this.#nowMs() - Math.min(...this.#backlogs.values()) > BACKLOG_MS_MAX;
    const situation: Situation =
      polled.note === null || isOverdue
        ? 'usual'
        : await this.#partialRounds.collect(polled.mayHaveBulk, busy, skipsLocked);
    // The step of a reconciliation includes a full round, which must neither wait for a bulk change nor take one.
    const mayReconcile = (): boolean =>
      situation !== 'bulk' && !isOverdue && !(polled.mayHaveBulk && this.#backlogs.size > 0);
    const due = cursors.filter((it) => isDue(it) && !this.#cursors.guard.isDisputed(it.topic));

    // A reconciliation that has read its next step relays the changes of its topic itself.
    const ahead = mayReconcile() ? due.filter((it) => this.#reconciliations.hasRead(it.topic)) : [];
    const usual = cursors.filter((it) => !backlogs.includes(it.topic) && !ahead.includes(it));
    const topics = usual.map(({ topic }) => topic);
    // While the outbox has changes, the notes wait. So those of one row merge, and a slow log gets less to write.
    const isBehind = usual.some(({ change }) => change !== null);
    const isRoundDue = polled.note !== null && situation === 'usual' && !isOverdue;
    if (isBehind || polled.note !== null) {
      const first = isRoundDue && !isBehind ? fullRound(skipsLocked, polled) : '';
      for (const topic of await relay(this.#cursors, this.#tallies, { first, topics }))
        if (topic !== RECHECKS && topics.includes(topic)) this.#backlogs.set(topic, this.#nowMs());
    }

    for (const topic of backlogs) {
      const waiting = await relay(this.#cursors, this.#tallies, { topics: [topic] });
      if (!waiting.includes(topic)) this.#backlogs.delete(topic);
    }

    const ready = mayReconcile() ? due.filter(({ topic }) => !this.#backlogs.has(topic)) : [];
    for (const cursor of ready) await this.#reconciliations.step(cursor, skipsLocked);
    const hasBacklogs = backlogs.length > 0 || this.#backlogs.size > 0;
    return hasBacklogs || ready.length > 0 || (isRoundDue && isBehind);
  }

  /** The outbox would grow for as long as such a topic is not ready. Its notes merge and have a limit, so they wait instead. */
  #longUnready({ cursors }: Surveyed): string[] {
    if (this.#nowMs() - this.#startMs <= BACKLOG_MS_MAX) return [];
    return cursors
      .filter(({ topic, change }) => change !== null && !this.#ready.has(topic))
      .map(({ topic }) => topic);
  }

  #nowMs(): number {
    return this.#cursors.port.clock.monotonicMs();
  }
}
