/**
 * Keeps the rooms to the options that the running app has declared (tables/declarations.ts), and for all other audiences to
 * those that the log has accepted (accepted-options.ts).
 *
 * Each read of rows also returns the options of its snapshot. Where they differ, the topic is *disputed*, and its rows are not
 * written. The bridge then accepts the change, or stores the wanted options again. Either starts a reconciliation. If nobody has
 * claimed the change, and the wanted options may show what it hides, the bridge does neither, however long that lasts.
 *
 * So that two apps do not take turns for ever, each log publishes what it wants (claims.ts). Among the servers of one log
 * the latest declaration holds, as a deploy needs it, while a server wants it (roll-call.ts). Among logs the senior one wins.
 */
import type { Clock, Logger } from '@odradek/ports';
import type { BridgePort, SourceLog } from '@odradek/rooms/bridges';
import type { Queryable } from '../pool.ts';
import { NOT_NOW } from '../schema/copies.ts';
import { tablesOf, type AudienceKey } from '../tables/audience.ts';
import { differencesOf, isAmong, showsSame } from '../tables/declarations.ts';
import { keyOf, textOf, withDeclared } from '../tables/declarations.ts';
import type { Declaration, Declarations, Definition } from '../tables/declarations.ts';
import type { StoredDefinition } from '../tables/declarations.ts';
import { isLasting, stateOf } from '../tables/session.ts';
import { restoreAudiences } from '../tables/sync-table.ts';
import { UNCLAIMED_MS, acceptedOf, accepting, withoutLateClaims } from './accepted-options.ts';
import { readMemory, writeMemory, type Memory } from './accepted-options.ts';
import { entryOf, lockDeclaration, publish, seniorsOf, storedOf, surveyOf } from './claims.ts';
import type { Claims, OwnRows, Survey } from './claims.ts';
import { lacksFieldOfLaterVersion } from './held-calls.ts';
import { judgeTopic, wants, type Judgement } from './judgement.ts';
import { OwnClaims } from './own-claims.ts';
import { PutBacks, deviationsOf, mayReveal, type Deviation } from './put-backs.ts';
import { RollCall, markOf, questionsOf, type SessionsOf, type Unwanted } from './roll-call.ts';
import { MARKED_SESSIONS } from './session-marks.ts';

const RETRY_MS = 30_000;
/** A senior log has judged a change after this time. */
const SENIOR_MS = 3 * UNCLAIMED_MS;
const IS_CLAIMED =
  'an older log of this database runs with other options for it: give this server a database of its own, or stop the other. A log that was killed, or that a recent dump has brought back, counts as running for up to 150 s';
const AWAITS_CLAIM =
  'a program has set other options that may hide something, and has started no bridge. The earlier options could reveal that, so the topic pauses until it starts one. If it will not, restart a server that calls syncTable with the options that you want, or apply the result of db.sql.syncTable as a migration';

/** What the guard needs of `Cursors`, which holds it. */
interface OwnCursors extends OwnRows {
  readonly port: { readonly clock: Clock };
  readonly log: SourceLog;
  readonly id: string;
}

interface Dispute {
  /** Why it cannot be ended now. */
  readonly problem?: string;
  readonly retryMs?: number;
  /** The audiences that the problem is about. The database may no longer have them. */
  readonly audiences?: readonly AudienceKey[];
  /** Set while it waits for another log to claim or to judge a change. `options` is a text of all that the database had then. */
  readonly wait?: { readonly options: string; readonly sinceMs: number };
}

/** A judgement by which the stored options have to change. */
interface Refusal extends Judgement {
  readonly deviations: readonly Deviation[];
  /** The declaration that the log had published. */
  readonly claim: Declaration | undefined;
}

const textOfStored = (survey: Survey, topic: string): string =>
  storedOf(survey, topic).map(textOf).sort().join();

export class OptionsGuard {
  readonly rollCall: RollCall;
  readonly #declarations: Declarations;
  readonly #logger: Logger;
  readonly #ownClaims: OwnClaims;
  readonly #putBacks: PutBacks;
  readonly #disputes = new Map<string, Dispute>();
  /** The stored options of the disputed topics that a senior log has wanted. If that has removed an audience, nothing else shows who it was. */
  readonly #ofSeniors = new Map<string, string>();
  /** What this bridge has last read of the log's memory, by topic. */
  readonly #memories = new Map<string, Memory>();
  /** The log of that memory. Each registration has another, perhaps for another database. */
  #log: SourceLog | undefined;
  #lastSettling: Promise<unknown> = Promise.resolve();

  constructor(declarations: Declarations, port: BridgePort) {
    this.rollCall = new RollCall(declarations, port);
    this.#declarations = declarations;
    this.#logger = port.logger;
    this.#ownClaims = new OwnClaims(declarations, this.rollCall, port.logger);
    this.#putBacks = new PutBacks(port);
  }

  /** Whether the rooms may get the rows of tables that were read together with `stored`. */
  admits(topic: string, stored: readonly StoredDefinition[]): boolean {
    if (this.#isWanted(topic, stored) && !this.#mayBeHeld(topic, stored)) return true;
    if (!this.#disputes.has(topic)) this.#disputes.set(topic, {});
    return false;
  }

  get hasDisputes(): boolean {
    return this.#disputes.size > 0;
  }

  /** Whether `settle` has yet to look at a dispute. */
  get hasNewDisputes(): boolean {
    return [...this.#disputes.values()].some(({ problem, wait }) => !problem && !wait);
  }

  get unwanted(): Unwanted[] {
    const awaited = [...this.#disputes.values()].flatMap(({ audiences = [] }) => audiences);
    return [...awaited.map((it) => ({ ...it, problem: AWAITS_CLAIM })), ...this.rollCall.unwanted];
  }

  isDisputed(topic: string): boolean {
    return this.#disputes.has(topic);
  }

  problemOf(topic: string): string | undefined {
    return this.#disputes.get(topic)?.problem;
  }

  /** Publishes this log's claims, and ends the disputes that can be ended. */
  settle(cursors: OwnCursors): Promise<void> {
    const settling = this.#lastSettling.then(async () => {
      // After a change, all is surveyed anew. What is left after these passes waits for the next call.
      for (let pass = 0; pass < 6; pass++) if (await this.#settle(cursors)) break;
      this.#markSession(cursors);
    });
    this.#lastSettling = settling.catch(() => {});
    return settling;
  }

  /** Only a topic that has had other options can have a held call. A session has few marks, so the latest changes come first. */
  #markSession({ sql, id }: OwnCursors): void {
    const questions = [...this.#memories]
      .filter(([, { former = [] }]) => former.length > 0)
      .sort(([, one], [, other]) => other.latestMs - one.latestMs)
      .flatMap(([topic]) => this.#declarations.ownOf(topic) ?? [])
      .flatMap(questionsOf);
    sql.marks.want(questions.map((it) => markOf(id, it)));
  }

  async #readSessions({ sql, id }: OwnCursors): Promise<SessionsOf> {
    if (!this.rollCall.hasHeldCalls) return () => [];
    const [marked] = await sql.run<[[mark: number, pid: number][]]>(MARKED_SESSIONS);
    return (question) =>
      marked.filter(([mark]) => mark === markOf(id, question)).map(([, pid]) => pid);
  }

  #isWanted(topic: string, stored: readonly StoredDefinition[]): boolean {
    const memory = this.#memories.get(topic);
    if (memory === undefined || this.rollCall.isUndecided(topic)) return false;
    const wanted = withDeclared(memory.definitions, this.#declarations.get(topic));
    const ofTopic = stored.filter((it) => it.topic === topic);
    return differencesOf(wanted, ofTopic) === undefined;
  }

  /** A call that is made while the bridge runs is declared before `settle` can hold it (held-calls.ts). */
  #mayBeHeld(topic: string, stored: readonly StoredDefinition[]): boolean {
    const accepted = this.#memories.get(topic)!.definitions;
    return stored.some(
      (one) =>
        one.topic === topic &&
        this.#declarations.isStartingWith(one) &&
        !accepted.some((it) => showsSame(it, one)),
    );
  }

  /** Resolves with false if the survey has become out of date. */
  async #settle(cursors: OwnCursors): Promise<boolean> {
    const declarations = this.#declarations;
    const topics = cursors.topics.filter((topic) => topic !== '');
    if (cursors.log !== this.#log) this.#memories.clear();
    this.#log = cursors.log;
    const before = topics.map((topic) => declarations.get(topic));
    const sessionsOf = await this.#readSessions(cursors);
    const survey = await surveyOf(cursors);
    if (declarations.isChanging) return true;
    if (topics.some((topic, at) => declarations.get(topic) !== before[at])) return false;

    this.#putBacks.review(survey);
    const claims = this.#ownClaims.withDeclarations(survey, topics);
    const afterRollCall =
      claims === survey.own && this.rollCall.hold(claims, survey, topics, sessionsOf);
    if (afterRollCall) {
      await publish(cursors, survey.own, afterRollCall);
      return false;
    }
    const takenBack = this.#takenBack(survey, topics, claims.sinceMs);
    const open = topics.filter((topic) => takenBack.has(topic) || !this.#isSettled(survey, topic));
    for (const topic of topics.filter((it) => !open.includes(it))) {
      this.#disputes.delete(topic);
      this.#ofSeniors.delete(topic);
    }
    if (await this.#learnsOfLater(cursors.log, survey, open)) return false;
    if (takenBack.size > 0) {
      // The next pass finds other options in the database than in the memory, and refuses them.
      await this.#accept(cursors, survey, claims, takenBack);
      return false;
    }

    const accepted = new Map<string, Memory>();
    const refused = new Map<string, Judgement>();
    for (const topic of open) {
      if (this.rollCall.isUndecided(topic)) {
        this.#wait(cursors.port.clock, survey, topic);
        continue;
      }
      const stored = storedOf(survey, topic);
      const memory = this.#memories.get(topic);
      // A log takes what it finds when it first follows a topic.
      const judgement = memory
        ? judgeTopic({ topic, memory, survey, sinceMs: claims.sinceMs }, declarations.get(topic))
        : { wanted: withDeclared(stored, declarations.get(topic)), unclaimed: [], reasons: [] };
      const { wanted, unclaimed } = judgement;
      if (differencesOf(wanted, stored)) refused.set(topic, judgement);
      else if (this.#isSettled(survey, topic)) this.#disputes.delete(topic);
      else if (!this.#waitsForClaim(cursors, survey, topic, unclaimed))
        accepted.set(topic, accepting(memory, wanted, survey, unclaimed));
    }
    if (!(await this.#accept(cursors, survey, claims, accepted))) return false;

    let hasRestored = false;
    for (const [topic, judgement] of refused) {
      if (!this.#disputes.has(topic)) this.#disputes.set(topic, {});
      if (this.#yieldsToSenior(cursors, survey, topic, claims.sinceMs)) continue;
      const memory = this.#memories.get(topic);
      const situation = { topic, memory, survey, sinceMs: claims.sinceMs };
      const deviations = deviationsOf(situation, judgement.wanted);
      if (this.#waitsForDeploy(cursors, survey, topic, deviations)) continue;
      const claim = entryOf(claims.topics, topic);
      if (await this.#restore(cursors, survey, topic, { ...judgement, deviations, claim }))
        hasRestored = true;
    }
    return !hasRestored;
  }

  /** The new memories of the topics in which a preview has claimed what had counted as the change of a script. */
  #takenBack(survey: Survey, topics: readonly string[], sinceMs: number): Map<string, Memory> {
    const memories = new Map<string, Memory>();
    for (const topic of topics) {
      const memory = this.#memories.get(topic);
      if (memory === undefined || !this.#isSettled(survey, topic)) continue;
      const definitions = withoutLateClaims({ topic, memory, survey, sinceMs });
      if (definitions) memories.set(topic, accepting(memory, definitions, survey));
    }
    return memories;
  }

  /** Whether the stored options, the log's memory, its claims and the declarations agree. */
  #isSettled(survey: Survey, topic: string): boolean {
    const stored = storedOf(survey, topic);
    const memory = this.#memories.get(topic);
    return (
      this.#isWanted(topic, stored) &&
      differencesOf(memory!.definitions, stored) === undefined &&
      memory!.revision === entryOf(survey.own?.accepted, topic)?.revision
    );
  }

  /** Reads the log's memory. Resolves with true if another server may have changed that since the survey. */
  async #learnsOfLater(log: SourceLog, survey: Survey, topics: string[]): Promise<boolean> {
    const memories = await Promise.all(topics.map((topic) => readMemory(log, topic)));
    let isLater = false;
    for (const [at, topic] of topics.entries()) {
      const memory = memories[at];
      if (memory === undefined) continue;
      const published = entryOf(survey.own?.accepted, topic)?.revision ?? 0;
      isLater ||= memory.revision > Math.max(published, this.#memories.get(topic)?.revision ?? 0);
      this.#memories.set(topic, memory);
    }
    return isLater;
  }

  /** A senior that has yet to judge a change may accept it, as it does a migration. So this log must not undo it. */
  #yieldsToSenior({ port }: OwnCursors, survey: Survey, topic: string, sinceMs: number): boolean {
    const seniors = seniorsOf(survey, sinceMs, topic).filter(
      (other) => entryOf(other.accepted, topic) ?? entryOf(other.topics, topic),
    );
    if (seniors.length === 0) return false;
    const isClaimed = seniors.some((other) => wants(other, topic, survey));
    if (isClaimed) this.#ofSeniors.set(topic, textOfStored(survey, topic));
    if (
      isClaimed ||
      this.problemOf(topic) === IS_CLAIMED ||
      this.#wait(port.clock, survey, topic) > SENIOR_MS
    )
      this.#report(topic, { problem: IS_CLAIMED });
    return true;
  }

  /** A server claims its call as soon as its bridge starts, which may take any time. */
  #waitsForDeploy(
    { port }: OwnCursors,
    survey: Survey,
    topic: string,
    deviations: readonly Deviation[],
  ): boolean {
    const own = this.#declarations.ownOf(topic)?.synced ?? [];
    const isOwnHeldCall = ({ stored }: Deviation): boolean =>
      stored !== undefined &&
      this.rollCall.isHeld(stored) &&
      own.some((it) => showsSame(it, stored));
    // Its server's claim would keep the present options, and that server may stop before it has put them back.
    const willBeHeld = ({ stored, cause }: Deviation): boolean =>
      cause === 'unclaimed' &&
      stored !== undefined &&
      !stored.isOfMigration &&
      isAmong(own, stored) &&
      lacksFieldOfLaterVersion(stored, survey);
    const audiences = deviations
      .filter((it) => mayReveal(it, survey) && !isOwnHeldCall(it) && !willBeHeld(it))
      .map(keyOf);
    if (audiences.length === 0 || this.#ofSeniors.get(topic) === textOfStored(survey, topic))
      return false;
    // A topic that has been paused for another reason must not seem to be followed during the wait.
    const isOverdue =
      this.problemOf(topic) !== undefined || this.#wait(port.clock, survey, topic) >= UNCLAIMED_MS;
    if (isOverdue) this.#report(topic, { problem: AWAITS_CLAIM, audiences });
    return true;
  }

  /** Returns for how long the dispute has waited for another log, with the options that the database has now. */
  #wait(clock: Clock, survey: Survey, topic: string): number {
    const nowMs = clock.monotonicMs();
    const options = textOfStored(survey, topic);
    const earlier = this.#disputes.get(topic)?.wait;
    const wait = earlier?.options === options ? earlier : { options, sinceMs: nowMs };
    this.#disputes.set(topic, { wait });
    return nowMs - wait.sinceMs;
  }

  /** Warns when the wait is over. */
  #waitsForClaim(
    { port }: OwnCursors,
    survey: Survey,
    topic: string,
    changes: Judgement['unclaimed'],
  ): boolean {
    if (changes.length === 0) return false;
    const isRecent = changes.some((it) => survey.nowMs - (it.setAtMs ?? Infinity) < UNCLAIMED_MS);
    if (isRecent && this.#wait(port.clock, survey, topic) < UNCLAIMED_MS) return true;
    this.#logger.warn(
      'a program without a bridge has changed the options of a table, or has ended an audience: the rooms follow that',
      { topic, tables: tablesOf(changes) },
    );
    return false;
  }

  /** Resolves with false if another server has published other claims meanwhile. */
  async #accept(
    cursors: OwnCursors,
    survey: Survey,
    claims: Claims,
    memories: ReadonlyMap<string, Memory>,
  ): Promise<boolean> {
    if (claims === survey.own && memories.size === 0) return true;
    const entries = Array.from(memories, ([topic, memory]) => [topic, acceptedOf(memory)]);
    const accepted = { ...claims.accepted, ...Object.fromEntries(entries) };
    if (!(await publish(cursors, survey.own, { ...claims, accepted }))) return false;
    await Promise.all(Array.from(memories, ([topic, it]) => writeMemory(cursors.log, topic, it)));
    for (const [topic, memory] of memories) {
      this.#memories.set(topic, memory);
      this.#disputes.delete(topic);
    }
    return true;
  }

  /** Resolves with whether it has had its turn. */
  async #restore(
    cursors: OwnCursors,
    survey: Survey,
    topic: string,
    { wanted, reasons, deviations, claim }: Refusal,
  ): Promise<boolean> {
    const { sql, port } = cursors;
    const nowMs = port.clock.monotonicMs();
    if (nowMs < (this.#disputes.get(topic)?.retryMs ?? -Infinity)) return false;
    const declarations = this.#declarations;
    const declaration = declarations.get(topic);
    const surveyed = storedOf(survey, topic);
    const judged = [...wanted, ...surveyed];
    const staying = surveyed.filter((it) => isAmong(wanted, it));
    // A later server may have published its call since the survey, and may be writing rows by it.
    const isCurrent = async (present: readonly Definition[], within: Queryable): Promise<boolean> =>
      (await lockDeclaration(within, cursors, topic))?.atMs === claim?.atMs &&
      !declarations.isChanging &&
      declarations.get(topic) === declaration &&
      staying.every((it) => isAmong(present, it)) &&
      present.every((one) => judged.some((it) => showsSame(it, one)));
    try {
      const reason = [...new Set(reasons)].join('; ') || 'a server has declared the audience';
      if (await restoreAudiences(sql, topic, wanted, isCurrent))
        this.#putBacks.note(topic, deviations, reason);
      this.#disputes.set(topic, {});
      return true;
    } catch (error) {
      // The other topics go on while `pg_restore` runs.
      if (!isLasting(error) && stateOf(error) !== NOT_NOW) throw error;
      const problem = `the database has other options than this app, and does not take its own: ${(error as Error).message}`;
      this.#report(topic, { problem, retryMs: nowMs + (isLasting(error) ? RETRY_MS : 0) });
      return false;
    }
  }

  #report(topic: string, dispute: Dispute): void {
    const { problem } = dispute;
    if (problem !== this.problemOf(topic))
      this.#logger.error('a topic does not follow its tables, so its rooms are out of date', {
        topic,
        problem,
      });
    this.#disputes.set(topic, dispute);
  }
}
