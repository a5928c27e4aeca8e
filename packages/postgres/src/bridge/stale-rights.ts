/**
 * Keeps read rules from being asked while the rows that they may read await a reconciliation. The pages are held (rechecks/holds.ts
 * of the rooms), and the changes flow on: a reconciliation writes new values itself, so no order of topics would do.
 *
 * Each cause of a hold stays in the database or the log until the hold is in force. So the next bridge repeats what one has left undone.
 */
import type {
  AwaitedTopics,
  BridgePort,
  ReconciliationHold,
  SourceLog,
} from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { definitionsWhere, type StoredDefinition } from '../tables/declarations.ts';
import { bookkeeping, type ReservedConnection } from './connection.ts';
import { IS_COLLECTED, mayHaveLost } from './losses.ts';
import type { OptionsGuard } from './options-guard.ts';
import type { Progress } from './progress.ts';
import { linkedTopicsOf, type StaleParents } from './stale-parents.ts';
import { isReconciled, topicStates, whereRechecksWait, type TopicState } from './topic-states.ts';

/** The least time between two looks at the topics of a hold, unless the last step has ended a reconciliation. */
const LOOK_MS = 250;

/** A field in the `progress` of a log's cursor of rechecks. */
export const MISSED_RECHECKS = 'hasMissedRechecks';

const RECHECK = 'a recheck';

type Selection = Parameters<BridgePort['recheck']>[0];

/** What this file needs of the class `Cursors`, which holds it. */
interface Cursors {
  readonly sql: ReservedConnection;
  readonly port: BridgePort;
  readonly log: SourceLog;
  readonly id: string;
  readonly guard: OptionsGuard;
  readonly staleParents: StaleParents;
  readonly rows: string;
  readonly hasLogRestarted: boolean;
  updating(changes: string, condition: string): string;
  checkIncarnation(incarnation: string): void;
}

interface Cursor {
  readonly topic: string;
  readonly generation: number;
  readonly goal: number;
  readonly revision: number;
  readonly holder: string | null;
  readonly progress: Progress | null;
}

export class StaleRights {
  readonly #cursors: Cursors;
  /** The topics that rules may read. */
  readonly #topics: readonly string[];
  /** These, and the topics whose views read parents. After a restore of the log, everybody waits for them. */
  readonly #awaited: readonly string[];
  /** Those that the app has named. */
  readonly #named: readonly string[];
  /** The revision of each topic in which this bridge has looked for a first copy, and has held the pages if there was one. */
  readonly #examined = new Map<string, number>();
  /** The bridge that had the turn at the last poll. */
  #holder: string | null = null;
  #lookedMs = -Infinity;
  /** The holds as JSON, if the last `release` has found that each of them waits for a change in the database. */
  #waiting: string | undefined;

  constructor(cursors: Cursors, rulesRead: readonly string[] | undefined) {
    this.#cursors = cursors;
    this.#topics = rulesRead ?? [...cursors.port.app.topics.keys()];
    this.#awaited = [...new Set([...this.#topics, ...linkedTopicsOf(cursors.port)])];
    this.#named = rulesRead ?? [];
  }

  /** Whether `release` may have something to do, even if the database has not changed since its last call. */
  get isLookDue(): boolean {
    const holds = this.#cursors.log.reconciliationHolds();
    return holds.length > 0 && JSON.stringify(holds) !== this.#waiting;
  }

  /** To be called before the log notes a new incarnation. An ordinary restart has lost nothing, and holds nobody. */
  async holdAfterLoss(incarnation: string): Promise<void> {
    const lost: string[] = [];
    for (const topic of this.#awaited)
      if (await mayHaveLost(this.#cursors, topic)) lost.push(topic);
    // Another bridge may have been faster, and what it has written since looks like a loss.
    if (lost.length === 0 || (await this.#cursors.log.incarnation()) === incarnation) return;
    await this.#cursors.staleParents.noteLoss(lost);
    const readByRules = lost.filter((it) => this.#topics.includes(it));
    await this.#hold(readByRules, [], [{}], 'Postgres has lost changes');
  }

  /** To be called with each poll, before a step uses it. */
  async holdForCopies(cursors: readonly Cursor[]): Promise<void> {
    const due = cursors.filter((it) => it.generation < it.goal);
    if (cursors.some(({ progress }) => progress !== null && MISSED_RECHECKS in progress)) {
      const topics = due.map(({ topic }) => topic).filter((it) => this.#awaited.includes(it));
      await this.#hold(topics, [], [{}], 'the log has missed rechecks');
      await this.#cursors.sql.run(
        bookkeeping(
          this.#cursors.updating(`progress = progress - '${MISSED_RECHECKS}'`, "topic = ''"),
        ),
      );
    }
    // A bridge of the previous release ends the hold for a topic that it does not know, until it has lost the turn.
    const { holder } = cursors[0]!;
    if (this.#holder !== null && holder !== this.#holder) this.#examined.clear();
    this.#holder = holder;
    const unexamined = due.filter(
      ({ topic, revision }) =>
        this.#topics.includes(topic) && this.#examined.get(topic) !== revision,
    );
    const named: string[] = [];
    const others: string[] = [];
    for (const it of unexamined)
      if (await this.#lacksFirstCopy(it))
        (this.#named.includes(it.topic) ? named : others).push(it.topic);
    await this.#hold(named, others, [{}], 'the first copy of a table');
    for (const { topic, revision } of unexamined) this.#examined.set(topic, revision);
  }

  /** A reconciliation reads the audiences in the order of their ids, and a new audience has the highest. */
  async #lacksFirstCopy({ topic, generation, revision, progress }: Cursor): Promise<boolean> {
    if (generation === 0) return true;
    // The bridge that has begun this run has looked before.
    if (progress?.revision === revision) return false;
    const [hasNew] = await this.#cursors.sql.run<[boolean]>(
      bookkeeping(
        `select exists (
           select from odradek.audiences where topic = ${literal(topic)} and id > ${progress?.audience ?? 0}
         )::text as answer`,
      ),
    );
    return hasNew;
  }

  /** The change that has come with a recheck may be one that only a reconciliation brings. */
  async holdForRechecks(selections: readonly Selection[]): Promise<void> {
    if (this.#topics.length === 0) return;
    const { sql, rows } = this.#cursors;
    const [states] = await sql.run<[TopicState[]]>(bookkeeping(topicStates(rows, this.#topics)));
    const waitingOn = (where: 'readers' | 'all'): string[] =>
      states
        .filter((it) => whereRechecksWait(it, this.#named.includes(it.topic)) === where)
        .map(({ topic }) => topic);
    await this.#hold(waitingOn('all'), waitingOn('readers'), selections, RECHECK);
  }

  /** Makes the next `release` look at once. */
  onReconciled(): void {
    this.#lookedMs = -Infinity;
  }

  /**
   * Ends the holds whose topics are reconciled, if the bridge `name` still has the turn. Its `rulesRead` decides: the
   * release that has begun a hold may have had a topic that nobody reconciles any more.
   */
  async release(name: string): Promise<void> {
    const { port, log, id, rows } = this.#cursors;
    this.#waiting = undefined;
    // A hold that is extended after this line has a higher position, and stays.
    const holds = log.reconciliationHolds();
    if (holds.length === 0 || port.clock.monotonicMs() - this.#lookedMs < LOOK_MS) return;
    this.#lookedMs = port.clock.monotonicMs();
    const hasTurn = `exists (select from ${rows} as it where holder = ${literal(name)})`;
    const { ended, areWaiting } = await this.#judge(holds, hasTurn);
    if (areWaiting) this.#waiting = JSON.stringify(holds);
    if (ended.length === 0 || (await log.id()) !== id || this.#cursors.hasLogRestarted) return;
    await Promise.all(ended.map((it) => log.endReconciliationHold(it)));
    for (const { topics, cause } of ended.filter((it) => !it.isForReaders))
      port.logger.info(
        cause === 'parents'
          ? 'the parents of rows are reconciled: their rooms go on'
          : 'the topics that rules may read are reconciled: pages go on',
        { topics: topics.join() },
      );
  }

  /** Whether this bridge would end a hold if it had the turn. */
  async couldRelease(): Promise<boolean> {
    const holds = this.#cursors.log.reconciliationHolds();
    return holds.length > 0 && (await this.#judge(holds, 'true')).ended.length > 0;
  }

  /** No hold has ended unless the SQL expression `condition` is true. `areWaiting` says that each has a topic that is not reconciled. */
  async #judge(
    holds: readonly ReconciliationHold[],
    condition: string,
  ): Promise<{ ended: ReconciliationHold[]; areWaiting: boolean }> {
    const { sql, guard, rows, staleParents } = this.#cursors;
    const unreconciled = await staleParents.unrepaired();
    const topics = this.#awaited.filter((topic) => holds.some((it) => it.topics.includes(topic)));
    // The states come last, so that they have the requests for these options.
    const [[mayJudge, incarnation], definitions, states] = await sql.run<
      [[boolean, string], StoredDefinition[], TopicState[]]
    >(
      bookkeeping(
        // The first round of an incarnation is what asks for the reconciliations.
        `select json_build_array(${IS_COLLECTED} and ${condition}, odradek.incarnation())::text as answer`,
        `select (${definitionsWhere('true')})::text as answer`,
        topicStates(rows, topics),
      ),
    );
    this.#cursors.checkIncarnation(incarnation);
    for (const state of states) if (!isReconciled(state)) unreconciled.push(state.topic);
    // A restore may have taken an audience, which the guard has yet to put back.
    const isAwaited = (topic: string): boolean =>
      topics.includes(topic) && (unreconciled.includes(topic) || !guard.admits(topic, definitions));
    return {
      ended: mayJudge ? holds.filter((it) => !it.topics.some(isAwaited)) : [],
      areWaiting: holds.every((it) => it.topics.some((topic) => unreconciled.includes(topic))),
    };
  }

  /** Pages wait for `topics` on all servers, and for one of `ofReaders` only where the app's code has read it. */
  async #hold(
    topics: readonly string[],
    ofReaders: readonly string[],
    selections: readonly Selection[],
    reason: string,
  ): Promise<void> {
    const holds = ofReaders.map((topic): AwaitedTopics => ({
      topics: [topic],
      isForReaders: true,
    }));
    if (reason === RECHECK)
      for (const topic of topics) holds.push({ topics: [topic], cause: 'recheck' });
    else if (topics.length > 0) holds.push({ topics });
    if (holds.length === 0) return;
    const { port, log } = this.#cursors;
    const known = log.reconciliationHolds().filter((it) => !it.isForReaders);
    const isNew = holds.some(
      ({ isForReaders, cause }) => !isForReaders && known.every((it) => it.cause !== cause),
    );
    await Promise.all(holds.map((it) => log.holdUntilReconciled(it, selections)));
    await Promise.all(selections.map((it) => port.recheck(it)));
    if (isNew)
      port.logger.info('pages wait until the topics that rules may read are reconciled', {
        topics: topics.join(),
        reason,
      });
  }
}
