/** Asks the app's rules, and turns their answers into reasons for refusals, and their failures into errors. */
import type { Clock } from '@odradek/ports';
import { reasonIn } from '../../app/refusal.ts';
import type { App, User, Verdict } from '../../app/rules.ts';
import { DroppedRefusal, type RefusalGuard } from '../../refusals/refusal-guard.ts';
import { RuleFailures } from '../failure-policy.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Late, andThen, type MaybePromise } from '../waiting.ts';
import { RuleFailed } from '../log/writes/write.ts';
import { Withdrawn, type Caller, type Invocation, type RuleCalls } from './rule-calls.ts';

/** The same for a room that no pattern matches, so that a page learns nothing from it. */
const MAY_NOT_READ = 'you may not read this room';

/** The result of `authenticate`, as the hosts pass it on. */
type Found = { readonly user: User } | undefined;

/** A returned refusal is no dropped one. `checkUser` reports it. */
const isRefusedUser = (found: Found): boolean =>
  found?.user?.id === undefined && reasonIn(found?.user) !== undefined;

/** Tells whose read rules have to wait for a bridge (rechecks/holds.ts). */
export interface RuleHolds {
  readonly exist: boolean;
  /** Increases when the app's code first reads a topic, which can make a hold count. */
  readonly readCount: number;
  covers(userId: string, room: string): boolean;
  /** Resolves with false after `timeoutMs`. */
  whenFree(userId: string, room: string, timeoutMs: number): Promise<boolean>;
}

interface RuleServices {
  readonly app: App;
  readonly explainUnmatched?: ((room: string) => string | undefined) | undefined;
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly ruleCalls: RuleCalls;
  readonly holds: RuleHolds;
  readonly refusalGuard: RefusalGuard;
}

/** Whoever asks rules. A write is its own, so that a rule which answers at once needs no further object. */
export interface RuleCaller extends Caller {
  readonly services: RuleServices;
  /** The rule that has last thrown, and what its failures show. */
  failedRule?: { readonly rule: object; readonly failures: RuleFailures } | undefined;
}

export interface Question<Subject> extends Invocation {
  readonly rule: (user: User, subject: Subject) => Verdict | PromiseLike<Verdict>;
  readonly user: User;
  readonly subject: Subject;
  readonly room: string;
  readonly usualReason: string;
}

/** Whose rights are in question. */
export interface Asking {
  user(): MaybePromise<User>;
}

/** The call is still open. Whoever asks again waits for the same one. */
export class RuleLate extends RuleFailed {}

/** The rule's error belongs to this write, so to ask again is in vain. */
export class RuleBroken extends RuleFailed {}

/** Returns the reason of a refusal, or undefined if the rule allows. Fails with `RuleFailed`. */
export function whyRefused<Subject>(
  caller: RuleCaller,
  question: Question<Subject>,
): MaybePromise<string | undefined> {
  try {
    const answer = caller.services.ruleCalls.call(caller, question, askGuarded);
    return answer instanceof Promise
      ? reasonLater(caller, question, answer)
      : reasonOf(caller, question, answer);
  } catch (cause) {
    throw failureOf(caller, question, cause);
  }
}

/** As `whyRefused`, for the right to read a room. */
export function whyUnreadable(
  caller: RuleCaller,
  asking: Asking,
  room: string,
): MaybePromise<string | undefined> {
  const rules = caller.services.app.rulesOf(room);
  if (rules === undefined) return caller.services.explainUnmatched?.(room) ?? MAY_NOT_READ;
  const { read: rule, params: subject } = rules;
  return andThen(asking.user(), caller, (_, user) => {
    const { holds } = caller.services;
    if (holds.covers(user.id, room)) return afterHold(caller, asking, user.id, room);
    const { readCount } = holds;
    const answer = whyRefused(caller, {
      kind: 'read',
      rule,
      about: room,
      user,
      subject,
      room,
      usualReason: MAY_NOT_READ,
    });
    if (!(answer instanceof Promise && holds.exist)) return answer;
    // This call may have been the first to read a topic that is not reconciled.
    return answer.then((reason) =>
      holds.readCount === readCount ? reason : whyUnreadable(caller, asking, room),
    );
  });
}

/** It waits only as long as for a rule, because a write that waits can have the turn that the bridge needs. */
async function afterHold(
  caller: RuleCaller,
  asking: Asking,
  userId: string,
  room: string,
): Promise<string | undefined> {
  const { app, holds } = caller.services;
  if (!(await holds.whenFree(userId, room, app.limits.ruleTimeoutMs)))
    throw new RuleFailed('the read rule waits for changes from a database');
  return whyUnreadable(caller, asking, room);
}

/** Calls `identify`, which calls `authenticate`. If that has called `refuse(…)`, nobody is signed in. Fails as `RuleCalls.call` does. */
export function authenticate<T extends Found>(
  caller: RuleCaller,
  identify: () => MaybePromise<T>,
  about?: unknown,
): MaybePromise<T | undefined> {
  const { app, refusalGuard, ruleCalls } = caller.services;
  const guarded = (): MaybePromise<T | undefined> =>
    andThen(refusalGuard.call(app.authenticate, identify, isRefusedUser), undefined, (_, found) =>
      found instanceof DroppedRefusal ? undefined : found,
    );
  return ruleCalls.call(caller, { kind: 'authenticate', rule: app.authenticate, about }, guarded);
}

const askGuarded = <Subject>({ services }: RuleCaller, question: Question<Subject>): unknown =>
  services.refusalGuard.call(question.rule, askRule<Subject>, undefined, question);

const askRule = <Subject>({
  rule,
  user,
  subject,
}: Question<Subject>): Verdict | PromiseLike<Verdict> => rule(user, subject);

const reasonLater = <Subject>(
  caller: RuleCaller,
  question: Question<Subject>,
  answer: Promise<unknown>,
): Promise<string | undefined> =>
  answer.then(
    (verdict) => reasonOf(caller, question, verdict),
    (cause: unknown) => Promise.reject(failureOf(caller, question, cause)),
  );

function reasonOf<Subject>(
  { services }: RuleCaller,
  { room, usualReason }: Question<Subject>,
  verdict: unknown,
): string | undefined {
  if (verdict === true) return undefined;
  const reason = reasonIn(verdict);
  if (reason !== undefined) return reason;
  if (verdict)
    services.warnings.warn('a rule has returned neither true nor a refusal, so it refuses', {
      room,
      type: typeof verdict,
    });
  return usualReason;
}

function failureOf<Subject>(
  caller: RuleCaller,
  { kind, rule, room }: Question<Subject>,
  cause: unknown,
): RuleFailed {
  const { warnings } = caller.services;
  if (cause instanceof Late) {
    warnings.warn('a rule is slow, or waits for its turn', { room, error: cause });
    return new RuleLate('a rule of the app has not answered yet', { cause });
  }
  if (kind === 'write' && !(cause instanceof Withdrawn) && belongsToWrite(caller, rule, cause)) {
    warnings.warn('a rule keeps failing on one write, which is refused', { room, error: cause });
    return new RuleBroken('a rule of the app keeps failing', { cause });
  }
  if (!(cause instanceof Withdrawn))
    warnings.warn('a rule has failed, and will be asked again', { room, error: cause });
  return new RuleFailed('a rule of the app has failed: the server tries again', { cause });
}

function belongsToWrite(caller: RuleCaller, rule: object, error: unknown): boolean {
  const { clock, ruleCalls } = caller.services;
  if (caller.failedRule?.rule !== rule) caller.failedRule = { rule, failures: new RuleFailures() };
  return caller.failedRule.failures.add(error, ruleCalls.healthOf(rule), clock.monotonicMs());
}
