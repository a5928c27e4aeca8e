/** Asks the app's code about one thing, such as a page's room or a write, for as long as that needs an answer. */
import type { Clock } from '@odradek/ports';
import { reasonIn } from '../../app/refusal.ts';
import type { App, User, Verdict } from '../../app/rules.ts';
import { DroppedRefusal, type RefusalGuard } from '../../refusals/refusal-guard.ts';
import { RuleFailures } from '../failure-policy.ts';
import type { Counters, RuleKind } from '../monitoring/counters.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Late, andThen, type MaybePromise } from '../waiting.ts';
import { RuleFailed } from '../log/writes/write.ts';
import { Call, Withdrawn, type RuleCalls } from './rule-calls.ts';

/** The same for a room that no pattern matches, so that a page learns nothing from it. */
const MAY_NOT_READ = 'you may not read this room';

/** The result of `authenticate`, as the hosts pass it on. */
type Found = { readonly user: User } | undefined;

/** A returned refusal is no dropped one. `checkUser` reports it. */
const isRefusedUser = (found: Found): boolean =>
  found?.user?.id === undefined && reasonIn(found?.user) !== undefined;

export interface AskerServices {
  readonly app: App;
  readonly explainUnmatched?: ((room: string) => string | undefined) | undefined;
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly counters: Counters;
  readonly ruleCalls: RuleCalls;
  readonly refusalGuard: RefusalGuard;
}

export interface Question {
  /** The app's function. */
  readonly rule: object;
  readonly room: string;
  readonly usualReason: string;
  /** What else the answer depends on. A late answer serves only the same question. */
  readonly about?: unknown;
  readonly invoke: () => Verdict | PromiseLike<Verdict>;
}

/** Whose rights are in question. */
export interface Asking {
  user(): MaybePromise<User>;
}

/** The call is still open. Whoever asks again waits for the same one. */
export class RuleLate extends RuleFailed {}

/** The rule's error belongs to this write, so to ask again is in vain. */
export class RuleBroken extends RuleFailed {}

export class Asker {
  readonly #services: AskerServices;
  readonly #who: unknown;
  readonly #onLateAnswer: (() => void) | undefined;
  /** By rule. */
  #open: Map<object, { readonly about: unknown; readonly call: Call<unknown> }> | undefined;
  #waiterCount = 0;
  #failed: { readonly rule: object; readonly failures: RuleFailures } | undefined;

  /**
   * @param who - whose turns the calls take
   * @param onLateAnswer - without it, nobody asks a second time, and so a late call is forgotten
   */
  constructor(services: AskerServices, who: unknown, onLateAnswer?: () => void) {
    this.#services = services;
    this.#who = who;
    this.#onLateAnswer = onLateAnswer;
  }

  /** Returns the reason of a refusal, or undefined if the rule allows. Fails with `RuleFailed`. */
  whyRefused(kind: RuleKind, question: Question): MaybePromise<string | undefined> {
    const { rule, invoke, about } = question;
    try {
      const guarded = (): unknown => this.#services.refusalGuard.call(rule, invoke);
      const answer = this.call(kind, rule, guarded, about);
      return answer instanceof Promise
        ? this.#reasonLater(kind, question, answer)
        : this.#reasonOf(question, answer);
    } catch (cause) {
      throw this.#failureOf(kind, question, cause);
    }
  }

  /** As `whyRefused`, for the right to read a room. */
  whyUnreadable(asking: Asking, room: string): MaybePromise<string | undefined> {
    const rules = this.#services.app.rulesOf(room);
    if (rules === undefined) return this.#services.explainUnmatched?.(room) ?? MAY_NOT_READ;
    const { read, params } = rules;
    return andThen(asking.user(), this, (asker, user) => {
      const invoke = (): ReturnType<typeof read> => read(user, params);
      return asker.whyRefused('read', {
        rule: read,
        room,
        usualReason: MAY_NOT_READ,
        about: room,
        invoke,
      });
    });
  }

  /** Calls `identify`, which calls `authenticate`. If that has called `refuse(…)`, nobody is signed in. Fails as `call` does. */
  identity<T extends Found>(
    identify: () => MaybePromise<T>,
    about?: unknown,
  ): MaybePromise<T | undefined> {
    const { app, refusalGuard } = this.#services;
    const guarded = (): MaybePromise<T | undefined> =>
      andThen(refusalGuard.call(app.authenticate, identify, isRefusedUser), undefined, (_, found) =>
        found instanceof DroppedRefusal ? undefined : found,
      );
    return this.call('authenticate', app.authenticate, guarded, about);
  }

  /** Calls any function of the app in its turn. Rejects with `Late` after `ruleTimeoutMs`, or with `Withdrawn`. */
  call<T>(
    kind: RuleKind,
    rule: object,
    invoke: () => T | PromiseLike<T>,
    about?: unknown,
  ): T | Promise<T> {
    const open = this.#open?.get(rule);
    if (open !== undefined && open.about === about)
      return this.#await(kind, rule, open.call as Call<T>);
    open?.call.withdraw();
    this.#open?.delete(rule);
    const call = this.#services.ruleCalls.start(kind, rule, this.#who, invoke);
    if (!(call instanceof Call)) return call;
    (this.#open ??= new Map()).set(rule, { about, call });
    return this.#await(kind, rule, call, true);
  }

  /** No call that is open answers a later question. Those that wait for their turn are never made. */
  forget(): void {
    const open = this.#open;
    this.#open = undefined;
    for (const { call } of open?.values() ?? []) call.withdraw();
  }

  async #reasonLater(
    kind: RuleKind,
    question: Question,
    answer: Promise<unknown>,
  ): Promise<string | undefined> {
    try {
      return this.#reasonOf(question, await answer);
    } catch (cause) {
      throw this.#failureOf(kind, question, cause);
    }
  }

  #reasonOf({ room, usualReason }: Question, verdict: unknown): string | undefined {
    if (verdict === true) return undefined;
    const reason = reasonIn(verdict);
    if (reason !== undefined) return reason;
    if (verdict)
      this.#services.warnings.warn(
        'a rule has returned neither true nor a refusal, so it refuses',
        { room, type: typeof verdict },
      );
    return usualReason;
  }

  #failureOf(kind: RuleKind, { rule, room }: Question, cause: unknown): RuleFailed {
    const { warnings } = this.#services;
    if (cause instanceof Late) {
      warnings.warn('a rule is slow, or waits for its turn', { room, error: cause });
      return new RuleLate('a rule of the app has not answered yet', { cause });
    }
    if (kind === 'write' && !(cause instanceof Withdrawn) && this.#belongsToWrite(rule, cause)) {
      warnings.warn('a rule keeps failing on one write, which is refused', { room, error: cause });
      return new RuleBroken('a rule of the app keeps failing', { cause });
    }
    if (!(cause instanceof Withdrawn))
      warnings.warn('a rule has failed, and will be asked again', { room, error: cause });
    return new RuleFailed('a rule of the app has failed: the server tries again', { cause });
  }

  #belongsToWrite(rule: object, error: unknown): boolean {
    const { clock, ruleCalls } = this.#services;
    if (this.#failed?.rule !== rule) this.#failed = { rule, failures: new RuleFailures() };
    return this.#failed.failures.add(error, ruleCalls.healthOf(rule), clock.monotonicMs());
  }

  /** Whoever waits already gets the answer, and would throw it away if they began anew. */
  #tellLateAnswer(rule: object, call: Call<unknown>): void {
    if (this.#open?.get(rule)?.call === call && this.#waiterCount === 0) this.#onLateAnswer!();
  }

  async #await<T>(kind: RuleKind, rule: object, call: Call<T>, isFirstWait = false): Promise<T> {
    const { app, clock, ruleCalls, counters } = this.#services;
    let isKept = false;
    this.#waiterCount++;
    try {
      return await call.within(clock, app.limits.ruleTimeoutMs);
    } catch (error) {
      if (!(error instanceof Late)) throw error;
      counters.rules[kind].failures.add('Timeout');
      isKept = this.#onLateAnswer !== undefined;
      if (!isKept) call.withdraw();
      else if (isFirstWait) {
        const tell = this.#tellLateAnswer.bind(this, rule, call);
        call.answer.then(tell, tell);
      }
      ruleCalls.giveUpOld();
      throw error;
    } finally {
      this.#waiterCount--;
      const isOpen = this.#open?.get(rule)?.call === call;
      if (!isKept && isOpen && this.#open!.delete(rule) && this.#open!.size === 0)
        this.#open = undefined;
    }
  }
}
