/**
 * Keeps the rooms to the options that the running app has declared (tables/declarations.ts).
 *
 * Each read of rows also returns the options of its snapshot. Where they differ from the declaration, the topic is *disputed*:
 * its rows are not written, and the bridge stores its own options again, which starts a reconciliation.
 *
 * So that two apps do not take turns for ever, each log publishes its declarations as *claims*. Among the servers of one log
 * the latest declaration holds, as a deploy needs it. Among logs the one that came first wins, which is production.
 */
import type { Clock, Logger } from '@odradek/ports';
import { literal } from '../pool.ts';
import { cursorsOfTopic } from '../schema/newest.ts';
import { NOT_NOW } from '../schema/copies.ts';
import type { AudienceKey } from '../tables/audience.ts';
import { NOW_MS, definitionsWhere, differencesOf, isAmong, keyOf } from '../tables/declarations.ts';
import type { Declaration, Declarations, StoredDefinition } from '../tables/declarations.ts';
import { isLasting, stateOf } from '../tables/session.ts';
import { restoreDeclaration } from '../tables/sync-table.ts';
import { bookkeeping, json, texts, type ReservedConnection } from './connection.ts';

/** A running bridge renews its cursors every minute. */
const SILENCE = '150 seconds';
const OTHER_LOGS_MAX = 100;
const RETRY_MS = 30_000;
const IS_CLAIMED =
  'an older log of this database runs with other options for it: give this server a database of its own, or stop the other';

/** What the guard needs of `Cursors`, which holds it. */
interface OwnCursors {
  readonly sql: ReservedConnection;
  readonly port: { readonly clock: Clock };
  readonly topics: readonly string[];
  readonly own: string;
  updating(changes: string, condition: string): string;
}

/** It is stored as the `report` of a log's cursor of rechecks, which has no other use for that column. */
interface Claims {
  readonly sinceMs: number;
  readonly topics: Readonly<Record<string, Declaration>>;
}

interface OtherLog extends Claims {
  readonly isRunning: boolean;
}

interface Survey {
  readonly nowMs: number;
  readonly stored: readonly StoredDefinition[];
  readonly own: Claims | null;
  readonly others: readonly OtherLog[];
}

interface Dispute {
  /** Why it cannot be ended now. */
  problem?: string;
  retryMs?: number;
}

export class OptionsGuard {
  readonly #declarations: Declarations;
  readonly #logger: Logger;
  readonly #disputes = new Map<string, Dispute>();
  #lastSettling: Promise<unknown> = Promise.resolve();

  constructor(declarations: Declarations, logger: Logger) {
    this.#declarations = declarations;
    this.#logger = logger;
  }

  /** An expression for the definitions that `admits` needs. It has to be in the statement that reads the rows. */
  definitions(): string {
    const { topics, isChanging } = this.#declarations;
    return topics.length > 0 || isChanging ? definitionsWhere('true') : 'null::json';
  }

  /** Whether the rooms may get the rows of tables that were read together with `stored`. Null stands for no declarations. */
  admits(topic: string, stored: readonly StoredDefinition[] | null): boolean {
    const declaration = this.#declarations.get(topic);
    if (declaration === undefined) return true;
    const ofTopic = stored?.filter((it) => it.topic === topic);
    if (ofTopic !== undefined && differencesOf(declaration, ofTopic) === undefined) return true;
    if (!this.#disputes.has(topic)) this.#disputes.set(topic, {});
    return false;
  }

  get hasDisputes(): boolean {
    return this.#disputes.size > 0;
  }

  /** Whether `settle` has yet to look at a dispute. */
  get hasNewDisputes(): boolean {
    return [...this.#disputes.values()].some(({ problem }) => problem === undefined);
  }

  isDisputed(topic: string): boolean {
    return this.#disputes.has(topic);
  }

  problemOf(topic: string): string | undefined {
    return this.#disputes.get(topic)?.problem;
  }

  /** Publishes this log's claims, and ends the disputes that can be ended. */
  settle(cursors: OwnCursors): Promise<void> {
    const settling = this.#lastSettling.then(() => this.#settle(cursors));
    this.#lastSettling = settling.catch(() => {});
    return settling;
  }

  async #settle(cursors: OwnCursors): Promise<void> {
    const declarations = this.#declarations;
    const before = new Map(declarations.topics.map((topic) => [topic, declarations.get(topic)]));
    if (before.size === 0) return this.#disputes.clear();
    const survey = await surveyOf(cursors);
    const sinceMs = survey.own?.sinceMs ?? survey.nowMs;
    const topics = cursors.topics.filter((topic) => before.has(topic));
    const isOutdated = (topic: string): boolean =>
      declarations.isChanging || declarations.get(topic) !== before.get(topic);
    if (topics.some(isOutdated)) return;

    const claims = { ...survey.own?.topics };
    const storedOf = (topic: string): StoredDefinition[] =>
      survey.stored.filter((it) => it.topic === topic);
    let hasNewClaims = false;
    for (const topic of topics) {
      const claim = Object.hasOwn(claims, topic) ? claims[topic] : undefined;
      const ofJuniors = survey.others
        .filter((other) => other.sinceMs > sinceMs && Object.hasOwn(other.topics, topic))
        .flatMap((other) => other.topics[topic]!.synced);
      const own = withoutPreviews(declarations.get(topic)!, claim, ofJuniors);
      const latest = withMigrations(claim && claim.atMs > own.atMs ? claim : own, storedOf(topic));
      declarations.set(topic, latest);
      claims[topic] = latest;
      if (claim?.atMs !== latest.atMs) hasNewClaims = true;
    }
    if (hasNewClaims) await publish(cursors, survey.own, { sinceMs, topics: claims });

    for (const topic of topics) {
      const stored = storedOf(topic);
      const isOfSenior = (other: OtherLog): boolean =>
        other.isRunning &&
        other.sinceMs < sinceMs &&
        Object.hasOwn(other.topics, topic) &&
        differencesOf(other.topics[topic]!, stored) === undefined;
      if (this.admits(topic, stored)) this.#disputes.delete(topic);
      else if (survey.others.some(isOfSenior)) this.#report(topic, { problem: IS_CLAIMED });
      else await this.#restore(cursors, topic);
    }
  }

  async #restore({ sql, port }: OwnCursors, topic: string): Promise<void> {
    const nowMs = port.clock.monotonicMs();
    if (nowMs < (this.#disputes.get(topic)?.retryMs ?? -Infinity)) return;
    try {
      if (await restoreDeclaration(sql, this.#declarations, topic))
        this.#logger.warn(
          'the database had other options for a table than this app, as after a preview or a restore: the bridge has put them back',
          { topic },
        );
      this.#disputes.delete(topic);
    } catch (error) {
      // The other topics go on while `pg_restore` runs.
      if (!isLasting(error) && stateOf(error) !== NOT_NOW) throw error;
      const problem = `the database has other options than this app, and does not take its own: ${(error as Error).message}`;
      this.#report(topic, { problem, retryMs: nowMs + (isLasting(error) ? RETRY_MS : 0) });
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

/** A server that starts inherits no audience that a later log has added since the last claim of its own log. */
function withoutPreviews(
  declaration: Declaration,
  claim: Declaration | undefined,
  ofJuniors: readonly AudienceKey[],
): Declaration {
  if (claim === undefined) return declaration;
  const known = [...claim.synced, ...claim.inherited];
  const inherited = declaration.inherited.filter(
    (it) => isAmong(known, it) || !isAmong(ofJuniors, it),
  );
  return { ...declaration, inherited };
}

/** The mark of a migration does not outlast a new plan, so such an audience is remembered. */
function withMigrations(
  declaration: Declaration,
  stored: readonly StoredDefinition[],
): Declaration {
  const added = stored.filter((it) => it.isOfMigration && !isAmong(declaration.inherited, it));
  if (added.length === 0) return declaration;
  return { ...declaration, inherited: [...declaration.inherited, ...added.map(keyOf)] };
}

async function surveyOf({ sql, own, topics }: OwnCursors): Promise<Survey> {
  const [survey] = await sql.run<[Survey]>(
    bookkeeping(`select json_build_object(
      'nowMs', ${NOW_MS},
      'stored', ${definitionsWhere(`topic = any(${texts(topics)})`)},
      'own', (select report from ${cursorsOfTopic("''")} as it where ${own}),
      'others', array(
        select report::jsonb || jsonb_build_object('isRunning', holder is not null and seen_at > now() - interval ${literal(SILENCE)})
        from ${cursorsOfTopic("''")} as it where not (${own}) and report is not null
        order by seen_at desc limit ${OTHER_LOGS_MAX}
      )
    )::text as answer`),
  );
  return survey;
}

/** It does nothing if another server of the log has been faster. The next survey has that server's claims. */
async function publish(cursors: OwnCursors, before: Claims | null, claims: Claims): Promise<void> {
  const isUnchanged = `topic = '' and coalesce(report::jsonb, 'null') = ${json(before)}`;
  await cursors.sql.run(bookkeeping(cursors.updating(`report = ${json(claims)}`, isUnchanged)));
}
