/**
 * A room that a page has joined, and whether the page may read it. Nothing of the room is sent unless the state is
 * 'granted'. While the rule is asked again, the room's subscriptions fall behind, and catch up afterwards. A page that is
 * resumed with an old decision is 'dormant' in the room: the rule is asked only when something is to be sent.
 */
import type { JoinedRoom } from '../../operator/user-report.ts';
import { SmallMap } from '../small-map.ts';
import { COSTS } from '../users/accounts.ts';
import { forgetCalls } from '../users/rule-calls.ts';
import { RuleLate, whyUnreadable, type RuleCaller } from '../users/rule-evaluator.ts';
import { retryPauseMs, type MaybePromise } from '../waiting.ts';
import { RuleFailed } from '../log/writes/write.ts';
import type { Page } from './page.ts';
import { deny } from './refusing.ts';
import type { SavedRight } from './saved-page.ts';
import type { Request, RoomAccess } from '../readers/recipient.ts';

const RETRY_MS_MAX = 10_000;
const DESCRIBED_SUBSCRIPTIONS_MAX = 20;

export interface MembershipOwner {
  onDecided(membership: Membership): void;
}

/** In place of the error, whose stack a waiting loop would keep in memory. */
interface NoAnswer {
  readonly reason: string;
  readonly isLate: boolean;
}

function noAnswer(error: unknown): NoAnswer {
  if (!(error instanceof RuleFailed)) throw error;
  return { reason: error.message, isLate: error instanceof RuleLate };
}

/** A text is the reason of a denial. */
type Answer = string | undefined | NoAnswer;

function answerOf(caller: RuleCaller, page: Page, room: string): MaybePromise<Answer> {
  try {
    const answer = whyUnreadable(caller, page, room);
    return answer instanceof Promise ? answer.catch(noAnswer) : answer;
  } catch (error) {
    return noAnswer(error);
  }
}

export class Membership implements RoomAccess {
  readonly page: Page;
  readonly room: string;
  state: RoomAccess['state'] = 'checking';
  /** By the id that the page has given them. */
  readonly requests = new SmallMap<number, Request>();
  /** Why the state is 'denied'. */
  #reason: string | undefined;
  #told: 'granted' | 'denied' | undefined;
  #version = 0;
  /** Set while the rule is asked. */
  #caller: RuleCaller | undefined;
  readonly #owner: MembershipOwner;

  constructor(page: Page, room: string, owner: MembershipOwner) {
    this.page = page;
    this.room = room;
    this.#owner = owner;
  }

  get maySend(): boolean {
    return this.state === 'granted' && !this.page.output.isBlocked;
  }

  /** False from a denial until the page is told that it has joined again. */
  get acceptsRequests(): boolean {
    return this.#told !== 'denied';
  }

  /**
   * Asks the read rule. An answer to an earlier call does not count any more. With `isJoining`, a right that is granted at
   * once counts at once, so the requests behind the join need not wait.
   */
  check(isJoining = false): void {
    const { services, account, changes } = this.page;
    const isAsking = this.state === 'checking' && this.#version > 0;
    this.state = 'checking';
    this.#version++;
    forgetCalls(this.#caller);
    if (isAsking) return changes.notify();
    this.#caller = { services, who: account.id, onLateAnswer() {} };
    this.#ask(this.#caller, isJoining).catch((error: unknown) => {
      if (!changes.isClosed) services.warnings.warn('a read rule cannot be asked', { error });
    });
  }

  doubtViews(): void {
    for (const request of this.requests.values()) request.doubtView?.();
  }

  /** To be called before the room is used. */
  rouse(): void {
    if (this.state === 'dormant') this.check();
  }

  /** Undefined while the rule is asked. */
  save(): SavedRight | undefined {
    if (this.state === 'checking') return undefined;
    if (this.state === 'denied') return { denial: this.#reason };
    return this.state === 'dormant' ? { isDormant: true } : {};
  }

  resume({ denial, isDormant }: SavedRight, isOld: boolean): void {
    this.#reason = denial;
    this.state = this.#told = denial === undefined ? 'granted' : 'denied';
    if (!isOld && isDormant !== true) return;
    // Nothing would ever rouse a room that is denied.
    if (denial === undefined) this.state = 'dormant';
    else this.check();
  }

  describe(): JoinedRoom {
    const { room, state } = this;
    const subscriptions = this.requests.values().flatMap((request) => request.describe?.() ?? []);
    return {
      room,
      access: state === 'denied' || state === 'checking' ? state : 'granted',
      subscriptions: subscriptions.slice(0, DESCRIBED_SUBSCRIPTIONS_MAX),
    };
  }

  /** For a page that joins a room a second time. */
  tellAgain(): void {
    this.#told = undefined;
    this.check();
  }

  /** Whether the last decision has granted the right. It stays true after `leave`. */
  get wasGranted(): boolean {
    return this.#told === 'granted';
  }

  /** Does not ask if the answer is known. */
  whyUnreadable(caller: RuleCaller): MaybePromise<string | undefined> {
    if (this.state === 'granted') return undefined;
    return this.state === 'denied' ? this.#reason : whyUnreadable(caller, this.page, this.room);
  }

  leave(): void {
    this.state = 'left';
    this.#version++;
    forgetCalls(this.#caller);
    this.#endRequests();
  }

  async #ask(caller: RuleCaller, isJoining: boolean): Promise<void> {
    const { page, room } = this;
    const { account, output, changes, services } = page;
    account.heldBytes += COSTS.question;
    try {
      for (let failures = 0; this.state === 'checking'; isJoining = false) {
        const version = this.#version;
        const asked = answerOf(caller, page, room);
        if (isJoining && asked !== undefined) output.expectMore();
        // A denial comes later, and then ends the requests behind the join without an answer to each.
        const answer = isJoining && asked === undefined ? asked : await asked;
        if (version !== this.#version) continue;
        if (typeof answer !== 'object') return this.#decide(answer);
        if (failures++ === 0)
          output.send({ type: 'delayed', room, errorName: 'RuleFailed', reason: answer.reason });
        // The page must hear that the waiting is over.
        if (this.#told === 'granted') this.#told = undefined;
        if (answer.isLate) continue;
        const pauseMs = retryPauseMs(services.random, failures, RETRY_MS_MAX);
        await changes.until(() => version !== this.#version, pauseMs);
      }
    } finally {
      account.heldBytes -= COSTS.question;
    }
  }

  #decide(reason: string | undefined): void {
    const { page, room } = this;
    const state = reason === undefined ? 'granted' : 'denied';
    this.state = state;
    this.#reason = reason;
    this.#caller = undefined;
    // The requests that have waited for the first decision go on in this turn.
    if (this.#told === undefined && this.requests.size > 0) page.output.expectMore();
    if (this.#told !== state) {
      if (reason === undefined) page.output.send({ type: 'joined', room });
      else deny(page, { room, errorName: 'NotAllowed', reason });
    }
    this.#told = state;
    if (state === 'denied') this.#endRequests();
    this.#owner.onDecided(this);
    page.changes.notify();
  }

  #endRequests(): void {
    for (const request of this.requests.values()) request.end();
  }
}
