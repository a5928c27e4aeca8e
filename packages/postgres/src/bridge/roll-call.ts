/**
 * Finds the options that no running server of a log wants any more, as after an aborted deploy.
 *
 * A server that disagrees with an audience puts a *question* into the log's claims, and any server that agrees removes it. So
 * nothing is written while all agree. If the question stays, the server that has asked reports a problem. Later it returns
 * to its own options, unless they may show more. A server whose call is held (held-calls.ts) returns to them in any case, and sooner,
 * but not while a session shows that the server which would answer is only frozen (session-marks.ts).
 */
import { joinName, tableOfKey, topicOrTable, type BridgePort } from '@odradek/rooms/bridges';
import type { AudienceKey } from '../tables/audience.ts';
import { agreeOn, definitionIn, isAmong, isSameAudience } from '../tables/declarations.ts';
import { keyOf, namedBy, textOf } from '../tables/declarations.ts';
import type { Declaration, Declarations, Definition } from '../tables/declarations.ts';
import { entryOf, shapesOf, type Claims, type Survey } from './claims.ts';
import { digestOf, mayShowMore } from './history.ts';
import { DEPLOY_MS } from './put-backs.ts';

/** A running bridge answers within two seconds. */
const REPORT_MS = 10_000;
/** This leaves time for a restart of the only new server. */
const RETURN_MS = 60_000;
/** A longer pause between two surveys counts as this much, because an outage may have kept the others from answering. */
const PAUSE_MS_MAX = 5000;

const ABANDONED =
  'a server that has started later has set other options, and no running server wants them, as after an aborted deploy or the restart of an old server';
const WILL_RETURN = `${ABANDONED}: this server returns to its own within a minute`;
const CANNOT_RETURN = `${ABANDONED}. Those of this server may show what the later ones hide, so it does not return to them: restart a server with the options that you want`;
const ROLLED_BACK =
  'no running server wants the later options of a table any more: the rooms follow the earlier ones of this server, which lack any field that the later ones had added, and may show again what those had hidden';
const ONLY_MIGRATED =
  'a migration has set options that may hide something, and no running server has made that call. The rooms follow the migration: deploy the call, or apply the earlier options as a migration';

const isFrozen = (sessions: readonly number[]): string =>
  `a server with the later options does not answer, but is still connected. The earlier options of this server could show what those hide, so they wait: stop that server or let it go on. If its machine is gone, run: select ${sessions.map((pid) => `pg_terminate_backend(${pid})`).join(', ')}`;

/** The processes in Postgres whose servers would answer a question. */
export type SessionsOf = (question: string) => readonly number[];

/** The mark of a session (session-marks.ts) whose server would answer this question in this log. */
export const markOf = (log: string, question: string): number =>
  digestOf(`${log} ${question}`) >>> 1;

/** The questions that a server with these calls answers. */
export const questionsOf = (own: Declaration): string[] =>
  namedBy(own).map((it) => questionOfCall(own, it));

/** An audience whose options no running server has confirmed. */
export interface Unwanted extends AudienceKey {
  readonly problem: string;
}

/** What this server makes of one question. */
interface Stance extends AudienceKey {
  readonly question: string;
  /** Undefined if it agrees. */
  readonly problem: string | undefined;
  /** Set if it disagrees, and may return to its own options when the question has stayed for so long. */
  readonly returnMs?: number | undefined;
  /** For how long the question may stay before it is a problem, unless that is `REPORT_MS`. */
  readonly reportMs?: number;
  /** Set if it is about the version of the accepted rows, and not about a call. */
  readonly isOfVersion?: true;
  /** Set if a server that would answer is still connected. */
  readonly hasSession?: true;
}

interface Wait {
  readonly stance: Stance;
  /** Tells a question that has stayed from one that was answered and asked again. */
  readonly askedAtMs: number;
  readonly waitedMs: number;
}

/** A call of this server that waits until nobody answers its question. */
interface Held extends AudienceKey {
  /** Whether this server has seen the question in the claims, and whether somebody has removed it since. */
  state: 'new' | 'asked' | 'answered';
}

const namedByBoth = (one: Declaration, other: Declaration): AudienceKey[] =>
  namedBy(one).filter((it) => isAmong(namedBy(other), it));

/** The claim with the own calls for these audiences. It is later than the claim, but not than a call that is on its way. */
function returning(claim: Declaration, own: Declaration, to: readonly AudienceKey[]): Declaration {
  const merge = <T extends AudienceKey>(claimed: readonly T[], said: readonly T[]): T[] => [
    ...claimed.filter((it) => !isAmong(to, it)),
    ...said.filter((it) => isAmong(to, it)),
  ];
  const { abandoned = claim, atMs } = claim;
  return {
    atMs: atMs + 1,
    synced: merge(claim.synced, own.synced),
    ended: merge(claim.ended, own.ended),
    abandoned,
  };
}

/** Whether this server had only been silent when another one gave up its options. */
function wasGivenUp(claim: Declaration, own: Declaration): boolean {
  const { abandoned } = claim;
  if (abandoned === undefined) return false;
  const changed = namedByBoth(own, abandoned).filter((it) => !agreeOn(it, claim, abandoned));
  return changed.length > 0 && changed.every((it) => agreeOn(it, own, abandoned));
}

export class RollCall {
  readonly #declarations: Declarations;
  readonly #port: Pick<BridgePort, 'app' | 'clock' | 'logger'>;
  /** By question. */
  #waits = new Map<string, Wait>();
  /** By question. */
  readonly #heldCalls = new Map<string, Held>();
  #heldMs = 0;

  constructor(declarations: Declarations, port: Pick<BridgePort, 'app' | 'clock' | 'logger'>) {
    this.#declarations = declarations;
    this.#port = port;
  }

  /** Whether it has to be held again although the database has not changed. */
  get isOpen(): boolean {
    return this.#waits.size > 0;
  }

  get unwanted(): Unwanted[] {
    return [...this.#waits.values()]
      .filter(({ stance, waitedMs }) => waitedMs >= (stance.reportMs ?? REPORT_MS))
      .map(({ stance }) => ({ ...keyOf(stance), problem: stance.problem! }));
  }

  /** Whether this server has yet to learn if a running one wants the options that its held call would replace. */
  isUndecided(topic: string): boolean {
    return [...this.#heldCalls.values()].some(
      (it) => it.topic === topic && it.state !== 'answered',
    );
  }

  get hasHeldCalls(): boolean {
    return this.#heldCalls.size > 0;
  }

  isHeld(audience: AudienceKey): boolean {
    return isAmong([...this.#heldCalls.values()], audience);
  }

  /** `claim` has the options that stay in force instead of this server's calls for these audiences. */
  addHeldCalls(claim: Declaration, audiences: readonly AudienceKey[]): void {
    for (const it of audiences)
      this.#heldCalls.set(questionOfCall(claim, it), { ...it, state: 'new' });
  }

  /** Asks, answers, and returns to the own options. The result is the claims to publish, or undefined if they stay. */
  hold(
    claims: Claims,
    survey: Survey,
    topics: readonly string[],
    sessionsOf: SessionsOf,
  ): Claims | undefined {
    const nowMs = this.#port.clock.monotonicMs();
    const pauseMs = Math.min(PAUSE_MS_MAX, nowMs - this.#heldMs);
    const earlierWaits = this.#waits;
    this.#heldMs = nowMs;
    this.#waits = new Map();
    let next = claims;
    for (const topic of topics) {
      const asked = entryOf(claims.questions, topic) ?? {};
      const questions = this.#stillAsked(asked, claims, topic);
      const stances = this.#stancesOn(topic, claims, survey).map((it) =>
        this.#withSessions(it, sessionsOf),
      );
      this.#reviewHeldCalls(topic, stances, asked);
      for (const stance of stances) {
        const { question, problem } = stance;
        if (problem === undefined) {
          delete questions[question];
          continue;
        }
        const askedAtMs = (questions[question] ??= survey.nowMs);
        const earlier = earlierWaits.get(question);
        // A server that goes on may lose its session before it can answer.
        const isSame =
          earlier?.askedAtMs === askedAtMs && (stance.hasSession || !earlier.stance.hasSession);
        const waitedMs = isSame ? earlier.waitedMs + pauseMs : 0;
        this.#waits.set(question, { stance, askedAtMs, waitedMs });
      }
      if (JSON.stringify(questions) !== JSON.stringify(asked))
        next = { ...next, questions: { ...next.questions, [topic]: questions } };
      const declaration = this.#nextDeclaration(topic, claims);
      if (declaration) next = { ...next, topics: { ...next.topics, [topic]: declaration } };
    }
    return next === claims ? undefined : next;
  }

  #withSessions(stance: Stance, sessionsOf: SessionsOf): Stance {
    const { question, returnMs } = stance;
    if (returnMs === undefined || !this.#heldCalls.has(question)) return stance;
    const sessions = sessionsOf(question);
    if (sessions.length === 0) return stance;
    return { ...keyOf(stance), question, problem: isFrozen(sessions), hasSession: true };
  }

  #reviewHeldCalls(
    topic: string,
    stances: readonly Stance[],
    asked: Readonly<Record<string, number>>,
  ): void {
    for (const [question, held] of this.#heldCalls) {
      if (held.topic !== topic) continue;
      const stance = stances.find((it) => it.question === question);
      const isAsked = Object.hasOwn(asked, question);
      if (stance?.problem === undefined) {
        this.#heldCalls.delete(question);
        const isInForce = stances.every(
          (it) => !isSameAudience(it, held) || !it.problem || it.isOfVersion,
        );
        if (isInForce) this.#port.logger.warn(ROLLED_BACK, { topic, table: held.table_name });
      } else if (stance.returnMs === undefined) held.state = 'answered';
      else if (held.state === 'new' && isAsked) held.state = 'asked';
      else if (held.state === 'asked' && !isAsked) held.state = 'answered';
    }
  }

  /** Leaves out the questions about options that have been replaced since. */
  #stillAsked(
    asked: Readonly<Record<string, number>>,
    claims: Claims,
    topic: string,
  ): Record<string, number> {
    const claim = entryOf(claims.topics, topic);
    const possible = new Set([
      ...(claim ? namedBy(claim).map((it) => questionOfCall(claim, it)) : []),
      ...(entryOf(claims.accepted, topic)?.definitions ?? []).map(questionOfVersion),
    ]);
    return Object.fromEntries(Object.entries(asked).filter(([it]) => possible.has(it)));
  }

  #stancesOn(topic: string, claims: Claims, survey: Survey): Stance[] {
    const own = this.#declarations.ownOf(topic);
    const claim = entryOf(claims.topics, topic);
    const ofCalls =
      own && claim
        ? namedByBoth(own, claim).map((it) => this.#stanceOnCall(it, own, claim, survey))
        : [];
    const disputed = ofCalls.filter(({ problem }) => problem !== undefined);
    const others = (entryOf(claims.accepted, topic)?.definitions ?? []).filter(
      (it) => !isAmong(disputed, it),
    );
    return [...ofCalls, ...others.flatMap((it) => this.#stanceOnVersion(it) ?? [])];
  }

  #stanceOnCall(
    audience: AudienceKey,
    own: Declaration,
    claim: Declaration,
    survey: Survey,
  ): Stance {
    const about = { ...keyOf(audience), question: questionOfCall(claim, audience) };
    if (agreeOn(audience, own, claim)) return { ...about, problem: undefined };
    const wanted = definitionIn(own, audience);
    const shapes = shapesOf(survey);
    // Without the columns of its table, a whole row would count as showing nothing.
    const mayReturn =
      wanted === undefined ||
      (shapes.has(wanted.table_name) &&
        !mayShowMore({ definitions: claim.synced }, wanted, shapes));
    const isHeld = this.#heldCalls.has(about.question);
    if (mayReturn && !isHeld) return { ...about, returnMs: RETURN_MS, problem: WILL_RETURN };
    if (!mayReturn && isAmong(survey.own?.unadopted ?? [], audience))
      return { ...about, problem: ONLY_MIGRATED, reportMs: isHeld ? REPORT_MS : DEPLOY_MS };
    if (isHeld) return { ...about, returnMs: REPORT_MS, problem: WILL_RETURN, reportMs: RETURN_MS };
    return { ...about, problem: CANNOT_RETURN };
  }

  /** A migration, or a call that this server does not make, can also leave rows that no server can read. */
  #stanceOnVersion(definition: Definition): Stance | undefined {
    const { topic, name, version } = definition;
    const table = topicOrTable(this.#port.app, joinName(topic, tableOfKey(name)));
    if (table === undefined) return undefined;
    const problem =
      version > (table.version ?? 1)
        ? `its rows have version ${version}, which no running server has: finish the deploy, set the earlier options again, or end the audience`
        : undefined;
    return {
      ...keyOf(definition),
      question: questionOfVersion(definition),
      problem,
      isOfVersion: true,
    };
  }

  #nextDeclaration(topic: string, claims: Claims): Declaration | undefined {
    const own = this.#declarations.ownOf(topic);
    const claim = entryOf(claims.topics, topic);
    if (own === undefined || claim === undefined) return undefined;
    if (wasGivenUp(claim, own)) return { ...claim.abandoned!, atMs: claim.atMs + 1 };
    const due = [...this.#waits.values()]
      .filter((it) => it.stance.topic === topic && it.waitedMs >= (it.stance.returnMs ?? Infinity))
      .map(({ stance }) => stance);
    return due.length > 0 ? returning(claim, own, due) : undefined;
  }
}

function questionOfCall(claim: Declaration, audience: AudienceKey): string {
  const definition = definitionIn(claim, audience);
  return definition ? `wants ${textOf(definition)}` : `ends ${JSON.stringify(keyOf(audience))}`;
}

const questionOfVersion = (definition: Definition): string =>
  `has version ${definition.version} of ${JSON.stringify(keyOf(definition))}`;
