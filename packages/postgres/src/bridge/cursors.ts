/** A log's rows in `odradek.cursors`, and the proof that the log still has what they say. */
import { WorkSlices } from '@odradek/ports';
import { Changes, type BridgePort, type SourceLog, type Witness } from '@odradek/rooms/bridges';
import { guardedTablesOf } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import { REFUSE_COPY, REFUSE_UNFINISHED_COPY } from '../schema/copies.ts';
import {
  MARK_AS_SEEN,
  changingCursors,
  cursorOf,
  cursorsOfLog,
  cursorsOfTopic,
} from '../schema/newest.ts';
import { reasonInSql, type Reason } from '../schema/reasons.ts';
import { LOCALLY_ON_OWN_TABLES } from '../schema/settings.ts';
import { NOW_MS } from '../tables/calls.ts';
import type { Reconciliation } from './api.ts';
import { bookkeeping, json, texts, type ReservedConnection } from './connection.ts';
import { dueTimesOf, type DueTimes } from './due-times.ts';
import { mayFanOut } from './fan-out.ts';
import { findLoss } from './losses.ts';
import type { OptionsGuard } from './options-guard.ts';
import { BULK_NOTES, LAST_NOTE, type BulkSigns } from './partial-rounds.ts';
import type { Progress } from './progress.ts';
import { StaleParents } from './stale-parents.ts';
import { MISSED_RECHECKS, StaleRights } from './stale-rights.ts';
import type { TopicState } from './topic-states.ts';
import { watching } from './watch.ts';

/** The topic of rechecks. */
export const RECHECKS = '';

/** A run with this reason alerts nobody: with an expression such as `now()`, each run finds differences. */
export const ALERTED: Reason = 'another log has found differences';

/** A statement whose answer is for `Cursors.checkIncarnation`. */
export const READING_INCARNATION = 'select to_json(odradek.incarnation())::text as answer';

const MARK_OF_MISSED = `${json({ [MISSED_RECHECKS]: true })}::jsonb`;

/** How long a bridge may go on under an id that another server has given up. */
const ID_MS = 1000;
/** For so long the store remembers a write. A position is at least 100 times the time at which it was given. */
const WITNESS_MS = 30 * 24 * 60 * 60 * 1000;

export interface StoredWitness extends Witness {
  /** The last write to the partition with a change that no reconciliation brings back. Earlier versions store none. */
  readonly published?: Witness | undefined;
}

export interface Cursor {
  readonly topic: string;
  readonly holder: string | null;
  /** The position of the first change that waits. */
  readonly change: number | null;
  readonly witnesses: Readonly<Record<number, StoredWitness>>;
  /** A reconciliation is due while this is below `goal`. */
  readonly generation: number;
  readonly goal: number;
  readonly revision: number;
  readonly reason: string;
  readonly progress: Progress | null;
  /** Of the last reconciliation that has ended. */
  readonly report: Reconciliation | null;
}

type Witnessed = Pick<Cursor, 'topic' | 'witnesses'>;

/** A result of `odradek.poll`. */
export interface Polled {
  /** Null if there is nothing to collect. */
  readonly note: number | null;
  readonly cursors: readonly Cursor[];
}

/** A result of `Cursors.poll`. */
export interface Surveyed extends Polled, BulkSigns {
  /** Whether there is any of these signs. */
  readonly mayHaveBulk: boolean;
}

export const isDue = ({ generation, goal }: Cursor): boolean => generation < goal;

export function storedDueTimes({ cursors }: Polled): DueTimes {
  const progress: object | null | undefined = cursors.find((it) => it.topic === RECHECKS)?.progress;
  return (progress as { dueTimes?: DueTimes } | null | undefined)?.dueTimes ?? [];
}

/** The bridge has to register again. */
export class CursorsOutdated extends Error {}

/** What a bridge keeps from one registration to the next. */
export interface BridgeMemory {
  readonly rulesRead: readonly string[] | undefined;
  readonly guard: OptionsGuard;
}

export class Cursors {
  readonly sql: ReservedConnection;
  readonly port: BridgePort;
  readonly log: SourceLog;
  readonly id: string;
  readonly guard: OptionsGuard;
  readonly staleRights: StaleRights;
  readonly staleParents: StaleParents;
  /** Those of the app, and `RECHECKS`. */
  readonly topics: readonly string[];
  /** `RECHECKS`, and the topics whose earlier changes a recheck waits for. */
  readonly orderedWithRechecks: readonly string[];
  /** Paces the work on the rows of a step. */
  readonly slices: WorkSlices;
  /** The log and its topics, as the arguments of a function and as a condition. */
  readonly args: string;
  readonly own: string;
  /** A subquery for the log's cursors. */
  readonly rows: string;
  /** A subquery that locks its cursor of rechecks. */
  readonly lockedRechecks: string;
  readonly polling: string;
  readonly #restarts: number;
  readonly #rulesRead: readonly string[] | undefined;
  /** The position of the last witness that the log had, by `TOPIC/PARTITION`. */
  readonly #verified = new Map<string, number>();
  /** The latest `published` of a witness, by `TOPIC/PARTITION`. */
  readonly #published = new Map<string, Witness>();
  #idAskedMs = -Infinity;
  /** The one that the log has been told. */
  #incarnation: string | undefined;

  constructor(
    sql: ReservedConnection,
    port: BridgePort,
    log: SourceLog,
    id: string,
    { rulesRead, guard }: BridgeMemory,
  ) {
    this.sql = sql;
    this.port = port;
    this.log = log;
    this.guard = guard;
    this.id = id;
    this.topics = [RECHECKS, ...port.app.topics.keys()];
    this.orderedWithRechecks = rulesRead ? [RECHECKS, ...rulesRead] : this.topics;
    this.#rulesRead = rulesRead;
    this.staleRights = new StaleRights(this, rulesRead);
    this.staleParents = new StaleParents(this);
    this.#restarts = port.restarts();
    this.slices = new WorkSlices(port.clock);
    this.args = this.argsFor(this.topics);
    this.own = `log = ${literal(id)} and topic = any(${texts(this.topics)})`;
    this.rows = cursorsOfLog(literal(id), texts(this.topics));
    this.lockedRechecks = cursorOf(literal(id), literal(RECHECKS), 'for update');
    this.polling = `select odradek.poll(${this.args}) as answer`;
  }

  /** Whether the server has read the log anew since these were made. */
  get hasLogRestarted(): boolean {
    return this.port.restarts() !== this.#restarts;
  }

  /** As `args`, for some of the topics. */
  argsFor(topics: readonly string[]): string {
    return `${literal(this.id)}, ${texts(topics)}`;
  }

  /** A new log begins with what no other has. */
  async register(): Promise<void> {
    await this.#prepareReturn();
    const lost = await this.sql.run<string[]>(
      bookkeeping(
        // This locks the cursors, so that none is given up between the next statements.
        this.updating(MARK_AS_SEEN),
        `select to_json(topic)::text as answer from ${this.rows} as it where keeps = 'nothing' and topic <> ''`,
        this.updating(
          `progress = coalesce(progress, '{}') || ${MARK_OF_MISSED}`,
          "topic = '' and keeps = 'nothing'",
        ),
        this.requesting('the log was away for long', "keeps <> 'all'"),
        this.updating("keeps = 'all'", "keeps <> 'all'"),
        // A log without claims comes from release 0.3.0, whose reconciliations have left such rows open to other writes.
        this.requesting(
          'rows of format 1 have to be protected',
          `topic <> '' and generation > 0 and exists (select from odradek.adopted)
           and exists (select from ${cursorOf(literal(this.id), "''")} as it where it.report is null)`,
        ),
        `insert into odradek.cursors (log, topic, position, reason, progress)
         select ${literal(this.id)}, name, coalesce((select max(position) from ${cursorsOfTopic('name')} as it), 0), ${reasonInSql('the log is new')},
           case when name = '' and exists ${cursorsOfTopic("''")} then ${MARK_OF_MISSED} end
         from unnest(${texts(this.topics.toSorted())}) as name
         where not exists ${cursorOf(literal(this.id), 'name')} on conflict do nothing`,
      ),
    );
    if (lost.length > 0)
      this.port.logger.error(
        'this log was away for too long: it lacks what odradek.publish has sent to other logs meanwhile',
        { topics: lost.join() },
      );
  }

  /**
   * For a log whose changes the database has stopped keeping. Only its next registration learns of that, so a copy must take an
   * id of its own first. The rechecks that it has missed are made up for.
   */
  async #prepareReturn(): Promise<void> {
    const cursors = await this.sql.run<Witnessed[]>(
      bookkeeping(
        `select json_build_object('topic', topic, 'witnesses', witnesses)::text as answer from ${this.rows} as it
         where exists (select from ${this.rows} as it where keeps = 'nothing')`,
      ),
    );
    if (cursors.length === 0) return;
    await this.#verifyAll(cursors);
    await this.port.recheck({});
  }

  /** Statements for `bookkeeping`. */
  updating(changes: string, condition = 'true'): string {
    return changingCursors(`update odradek.cursors set ${changes}`, this.rows, condition);
  }

  /** Tells the rounds of all logs what this log's rules and views read. The cursor of rechecks needs no `progress` for itself. */
  declaringRules(): string {
    const guarded = guardedTablesOf(this.port.app);
    return this.updating(
      `progress = coalesce(progress - 'rulesRead', '{}') || ${json({ rulesRead: this.#rulesRead, guarded })}`,
      `topic = ${literal(RECHECKS)}`,
    );
  }

  /** It writes only if a reconciliation has become due or has ended, and no other bridge has been faster. */
  async storeDueTimes(polled: Polled): Promise<void> {
    const stored = storedDueTimes(polled);
    if (json(dueTimesOf(stored, polled.cursors, 0)) === json(stored)) return;
    const [nowMs] = await this.sql.run<[number]>(`select ${NOW_MS}::text as answer`);
    const dueTimes = dueTimesOf(stored, polled.cursors, nowMs);
    await this.sql.run(
      bookkeeping(
        `do ${literal(`begin ${REFUSE_COPY} end`)}`,
        this.updating(
          `progress = coalesce(progress, '{}') || ${json({ dueTimes })}`,
          `topic = ${literal(RECHECKS)} and coalesce(progress -> 'dueTimes', '[]') = ${json(stored)}`,
        ),
      ),
    );
  }

  requesting(reason: Reason, condition?: string): string {
    return this.updating(`requests = requests + 1, reason = ${literal(reason)}`, condition);
  }

  /** `witnesses` are in the order in which their writes ended. */
  advancing(topic: string, position: number, witnesses: readonly StoredWitness[]): string {
    if (this.hasLogRestarted) throw new CursorsOutdated('the log has changed');
    const last = new Map(witnesses.map((it) => [it.partition, this.#withPublished(topic, it)]));
    for (const it of last.values()) this.#verified.set(`${topic}/${it.partition}`, it.position);
    return `select odradek.advance(${literal(this.id)}, ${literal(topic)}, ${position}, ${json(Object.fromEntries(last))})
      where odradek.incarnation() = ${literal(this.#incarnation ?? '')}`;
  }

  /**
   * For each read whose rows are written. If the database has been restored since the last poll, a step would write before
   * anybody has looked for a loss, and its positions would hide that loss.
   */
  checkIncarnation(incarnation: string): void {
    if (incarnation !== this.#incarnation)
      throw new CursorsOutdated('Postgres was restarted or restored');
  }

  #withPublished(topic: string, witness: StoredWitness): StoredWitness {
    const key = `${topic}/${witness.partition}`;
    if (witness.published) this.#published.set(key, witness.published);
    return { ...witness, published: this.#published.get(key) };
  }

  /** For the other logs, when this one has found changes that no trigger has noted. */
  alerting(topic: string): string {
    return changingCursors(
      `update odradek.cursors set requests = requests + 1, reason = ${literal(ALERTED)}`,
      cursorsOfTopic(literal(topic)),
      `log <> ${literal(this.id)}
       and generation >= requests + (select generation from odradek.topics where topic = ${literal(topic)})`,
    );
  }

  /** Waits up to `waitMs` for something to collect. */
  async poll(waitMs = 0): Promise<Surveyed> {
    const first = waitMs > 0 ? [watching(this.args, waitMs)] : [];
    const [polled, [lastNote, hasSignOfFanOut, incarnation], states] = await this.sql.run<
      [Polled, [number, boolean, string], TopicState[]?]
    >(
      bookkeeping(
        ...first,
        this.polling,
        LOCALLY_ON_OWN_TABLES,
        `select json_build_array(${LAST_NOTE}, ${mayFanOut(BULK_NOTES)}, odradek.incarnation())::text as answer`,
        ...this.staleParents.looking,
      ),
    );
    // This comes before a reconciliation, because pages forget the calls whose rows it deletes.
    if (incarnation !== this.#incarnation) await this.#noteIncarnation(incarnation);
    this.#incarnation = incarnation;
    const hasManyNotes = polled.note !== null && lastNote - polled.note >= BULK_NOTES;
    await this.verified(polled);
    await this.staleRights.holdForCopies(polled.cursors);
    await this.staleParents.noteLacks(states);
    return {
      ...polled,
      hasManyNotes,
      mayFanOut: hasSignOfFanOut,
      mayHaveBulk: hasManyNotes || hasSignOfFanOut,
    };
  }

  async #noteIncarnation(incarnation: string): Promise<void> {
    const loss = await this.log.noteIncarnation(incarnation, async () => {
      await this.#recheckAfterRestart(incarnation);
      return findLoss(this);
    });
    if (loss !== undefined)
      this.port.logger.warn(
        'Postgres lacks changes that the rooms have shown, as after a restore or a failover: calls that pages have made on them are refused',
        { topics: loss.topics.join() },
      );
  }

  /**
   * A restore or a failover can take back rights that rules read from any table. This comes before the log notes the
   * incarnation, so a crash repeats it. Rules must not be asked while a restore has left their tables empty.
   */
  async #recheckAfterRestart(incarnation: string): Promise<void> {
    await this.sql.run(bookkeeping(`do ${literal(`begin ${REFUSE_UNFINISHED_COPY} end`)}`));
    await this.staleRights.holdAfterLoss(incarnation);
    await this.port.recheck({});
  }

  async verified(polled: Polled): Promise<Polled> {
    if (polled.cursors.length < this.topics.length)
      throw new CursorsOutdated('the database has no cursor for this log');
    await this.#checkLog();
    await this.storeDueTimes(polled);
    if (polled.cursors.some(({ topic, change }) => topic === RECHECKS && change === null))
      await this.log.endSilentHold();
    await this.#verifyAll(polled.cursors);
    return polled;
  }

  async #verifyAll(cursors: readonly Witnessed[]): Promise<void> {
    for (const { topic, witnesses } of cursors)
      for (const witness of Object.values(witnesses))
        if (this.#verified.get(`${topic}/${witness.partition}`) !== witness.position)
          await this.#verify(topic, witness, cursors);
  }

  /**
   * Rejects soon after the log has restarted, also if `step` still waits for a store that is being built. The step may go on
   * later, as that of a second bridge would, but it moves no cursor any more.
   */
  async unlessOutdated<T>(step: Promise<T>): Promise<T> {
    const changes = new Changes(this.port.clock);
    let hasEnded = false;
    const end = (): void => {
      hasEnded = true;
      changes.notify();
    };
    step.then(end, end);
    while (!(await changes.until(() => hasEnded, ID_MS))) await this.#checkLog();
    return step;
  }

  async #checkLog(): Promise<void> {
    if (this.hasLogRestarted || (await this.#hasNewId()))
      throw new CursorsOutdated('the log has changed');
  }

  async #hasNewId(): Promise<boolean> {
    const nowMs = this.port.clock.monotonicMs();
    if (nowMs - this.#idAskedMs < ID_MS) return false;
    if ((await this.log.id()) !== this.id) return true;
    this.#idAskedMs = nowMs;
    return false;
  }

  /** A log that is behind its cursors may be a copy of one that goes on using them. So it takes a new id. */
  async #verify(
    topic: string,
    witness: StoredWitness,
    cursors: readonly Witnessed[],
  ): Promise<void> {
    const { partition, room, position } = witness;
    if (!(await this.log.hasWritten(topic, witness))) {
      // The cursors of the new id have no witnesses, so nobody could find this out later.
      await this.#reportLostPublished(cursors);
      const id = await this.log.id(this.id);
      this.#idAskedMs = -Infinity;
      await this.sql.run(
        bookkeeping(
          `insert into odradek.cursors (log, topic, position, keeps, reason, progress)
           select ${literal(id)}, topic, position, keeps, ${reasonInSql('the log may have been restored')}, case when topic = '' then ${MARK_OF_MISSED} end
           from ${this.rows} as it where not exists ${cursorOf(literal(id), 'it.topic')} order by topic on conflict do nothing`,
        ),
      );
      if (this.port.clock.wallTimeMs() - position / 100 < WITNESS_MS)
        this.port.logger.warn(
          'the log lacks changes from Postgres, as after a restore: tables are reconciled, but odradek.publish is not repeated',
          { topic, room },
        );
      throw new CursorsOutdated('the log was restored');
    }
    this.#verified.set(`${topic}/${partition}`, position);
    if (witness.published) this.#published.set(`${topic}/${partition}`, witness.published);
  }

  /** Logs one error for each topic, with its last lost change. */
  async #reportLostPublished(cursors: readonly Witnessed[]): Promise<void> {
    const { clock, logger } = this.port;
    for (const { topic, witnesses } of cursors) {
      const lost: Witness[] = [];
      for (const { published } of Object.values(witnesses)) {
        const isRemembered =
          published && clock.wallTimeMs() - published.position / 100 < WITNESS_MS;
        if (isRemembered && !(await this.log.hasWritten(topic, published))) lost.push(published);
      }
      const [last] = lost.sort((one, other) => other.position - one.position);
      if (last === undefined) continue;
      logger.error(
        'the log lacks what odradek.publish and mutations have sent to a topic since its backup: publish that again from your tables',
        {
          topic,
          partitions: lost.map(({ partition }) => partition).join(),
          lastRoom: last.room,
          lastAtMs: Math.floor(last.position / 100),
        },
      );
    }
  }
}
