/**
 * Keeps read rules from being asked while the rows that they may read await a reconciliation. The pages are held (rechecks/holds.ts
 * of the rooms), and the changes flow on: a reconciliation writes new values itself, so no order of topics would do.
 *
 * Each cause of a hold stays in the database or the log until the hold is in force. So the next bridge repeats what one has left undone.
 */
import type { BridgePort, SourceLog } from '@odradek/rooms/bridges';
import { definitionsWhere, type StoredDefinition } from '../tables/declarations.ts';
import { bookkeeping, type ReservedConnection } from './connection.ts';
import { IS_COLLECTED, mayHaveLost } from './losses.ts';
import type { OptionsGuard } from './options-guard.ts';
import { delaysRechecks, isReconciled, topicStates, type TopicState } from './topic-states.ts';

/** The least time between two looks at the topics of a hold, unless the last step has ended a reconciliation. */
const LOOK_MS = 250;

/** A field in the `progress` of a log's cursor of rechecks. */
export const MISSED_RECHECKS = 'hasMissedRechecks';

type Selection = Parameters<BridgePort['recheck']>[0];

/** What this file needs of the class `Cursors`, which holds it. */
interface Cursors {
  readonly sql: ReservedConnection;
  readonly port: BridgePort;
  readonly log: SourceLog;
  readonly id: string;
  readonly guard: OptionsGuard;
  readonly rows: string;
  updating(changes: string, condition: string): string;
  checkIncarnation(incarnation: string): void;
}

interface Cursor {
  readonly topic: string;
  readonly generation: number;
  readonly goal: number;
  readonly progress: object | null;
}

export class StaleRights {
  readonly #cursors: Cursors;
  /** The topics that rules may read. */
  readonly #topics: readonly string[];
  /** Those of them that the app has named. */
  readonly #named: readonly string[];
  /** The named topics for whose first copy this bridge has held the pages. */
  readonly #copying = new Set<string>();
  #lookedMs = -Infinity;

  constructor(cursors: Cursors, rulesRead: readonly string[] | undefined) {
    this.#cursors = cursors;
    this.#topics = rulesRead ?? [...cursors.port.app.topics.keys()];
    this.#named = rulesRead ?? [];
  }

  /** To be called before the log notes a new incarnation. An ordinary restart has lost nothing, and holds nobody. */
  async holdAfterLoss(incarnation: string): Promise<void> {
    const lost: string[] = [];
    for (const topic of this.#topics) if (await mayHaveLost(this.#cursors, topic)) lost.push(topic);
    // Another bridge may have been faster, and what it has written since looks like a loss.
    if (lost.length === 0 || (await this.#cursors.log.incarnation()) === incarnation) return;
    await this.#hold(lost, [{}], 'Postgres has lost changes');
  }

  /** To be called with each poll, before a step uses it. */
  async holdForCopies(cursors: readonly Cursor[]): Promise<void> {
    const due = cursors.filter((it) => it.generation < it.goal && this.#topics.includes(it.topic));
    if (cursors.some(({ progress }) => progress !== null && MISSED_RECHECKS in progress)) {
      const topics = due.map(({ topic }) => topic);
      await this.#hold(topics, [{}], 'the log has missed rechecks');
      await this.#cursors.sql.run(
        bookkeeping(
          this.#cursors.updating(`progress = progress - '${MISSED_RECHECKS}'`, "topic = ''"),
        ),
      );
    }
    const empty = due
      .filter((it) => it.generation === 0 && this.#named.includes(it.topic))
      .map(({ topic }) => topic)
      .filter((topic) => !this.#copying.has(topic));
    await this.#hold(empty, [{}], 'the first copy of a topic in `rulesRead`');
    for (const topic of empty) this.#copying.add(topic);
  }

  /** The change that has come with a recheck may be one that only a reconciliation brings. */
  async holdForRechecks(selections: readonly Selection[]): Promise<void> {
    if (this.#topics.length === 0) return;
    const { sql, rows } = this.#cursors;
    const [states] = await sql.run<[TopicState[]]>(bookkeeping(topicStates(rows, this.#topics)));
    const delaying = states.filter((it) => delaysRechecks(it, this.#named.includes(it.topic)));
    const topics = delaying.map(({ topic }) => topic);
    await this.#hold(topics, selections, 'a recheck');
  }

  /** Makes the next `release` look at once. */
  onReconciled(): void {
    this.#lookedMs = -Infinity;
  }

  /**
   * Ends the hold if its topics are reconciled. It is for the bridge that has the turn, whose `rulesRead` decides: the
   * release that has begun the hold may have had a topic that nobody reconciles any more.
   */
  async release(): Promise<void> {
    const { sql, port, log, id, guard, rows } = this.#cursors;
    // A hold that is extended after this line has a higher position, and stays.
    const hold = log.reconciliationHold();
    if (hold === undefined || port.clock.monotonicMs() - this.#lookedMs < LOOK_MS) return;
    this.#lookedMs = port.clock.monotonicMs();
    const topics = hold.topics.filter((it) => this.#topics.includes(it));
    // The states come last, so that they have the requests for these options.
    const [[hasAsked, incarnation], definitions, states] = await sql.run<
      [[boolean, string], StoredDefinition[], TopicState[]]
    >(
      bookkeeping(
        `select json_build_array(${IS_COLLECTED}, odradek.incarnation())::text as answer`,
        `select (${definitionsWhere('true')})::text as answer`,
        topicStates(rows, topics),
      ),
    );
    this.#cursors.checkIncarnation(incarnation);
    // The first round of an incarnation is what asks for the reconciliations.
    if (!hasAsked || !states.every(isReconciled)) return;
    // A restore may have taken an audience, which the guard has yet to put back.
    if (!topics.every((it) => guard.admits(it, definitions))) return;
    if ((await log.id()) !== id) return;
    await log.endReconciliationHold(hold.position);
    port.logger.info('the topics that rules may read are reconciled: pages go on', {
      topics: hold.topics.join(),
    });
  }

  async #hold(topics: string[], selections: readonly Selection[], reason: string): Promise<void> {
    if (topics.length === 0) return;
    const { port, log } = this.#cursors;
    const isNew = log.reconciliationHold() === undefined;
    await log.holdUntilReconciled(topics, selections);
    await Promise.all(selections.map((it) => port.recheck(it)));
    if (isNew)
      port.logger.info('pages wait until the topics that rules may read are reconciled', {
        topics: topics.join(),
        reason,
      });
  }
}
