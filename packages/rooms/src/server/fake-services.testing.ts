/** Parts for the tests that run one piece of the server by itself. */
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { limitsOf } from '../app/limits.ts';
import { RefusalGuard } from '../refusals/refusal-guard.ts';
import { Counters } from './monitoring/counters.ts';
import { RuleCalls } from './users/rule-calls.ts';
import type { RuleHolds } from './users/rule-evaluator.ts';

/** Lets chains of promises run that wait for nothing else. */
export async function settle(): Promise<void> {
  for (let tick = 0; tick < 200; tick++) await undefined;
}

/** Keeps what becomes of a promise where a test can look at it without waiting. */
export function outcomeOf(promise: unknown): { state: string; result?: unknown } {
  const outcome = { state: 'pending' };
  Promise.resolve(promise).then(
    (result) => Object.assign(outcome, { state: 'resolved', result }),
    (result: unknown) => Object.assign(outcome, { state: 'rejected', result }),
  );
  return outcome;
}

export interface FakeServices {
  readonly app: { readonly limits: ReturnType<typeof limitsOf>; readonly authenticate: () => void };
  readonly clock: ManualClock;
  readonly random: ReturnType<typeof seededRandom>;
  readonly ruleCalls: RuleCalls;
  readonly holds: RuleHolds;
  readonly refusalGuard: RefusalGuard;
  readonly warnings: { warn(message: string, fields: object): void };
  /** The warnings so far, each with its fields. */
  readonly warned: { readonly message: string }[];
  /** Moves the clock, and lets promises run before and afterwards. */
  wait(ms: number): Promise<void>;
}

/** The services that it takes to call the rules of an app, of which `appFields` has what the test needs. */
export function fakeServices(appFields: object = {}): FakeServices {
  const clock = new ManualClock();
  const app = { limits: limitsOf(undefined), authenticate() {}, ...appFields };
  const warned: FakeServices['warned'] = [];
  return {
    app,
    clock,
    random: seededRandom(1),
    ruleCalls: new RuleCalls(app.limits, clock, new Counters([], clock)),
    holds: {
      exist: false,
      readCount: 0,
      covers: () => false,
      whenFree: () => Promise.resolve(true),
    },
    refusalGuard: new RefusalGuard({ clock }),
    warnings: { warn: (message, fields) => void warned.push({ message, ...fields }) },
    warned,
    async wait(ms) {
      await settle();
      clock.advance(ms);
      await settle();
    },
  };
}
