/** Makes concurrent calls through a guard, of which some drop a refusal. It runs in any runtime. */
import type { AsyncContext, Clock } from '@odradek/ports';
import { reasonIn, refuse } from '../../../packages/rooms/src/app/refusal.ts';
import { RefusalInDoubt } from '../../../packages/rooms/src/refusals/refusal-guard.ts';
import type { RefusalGuard } from '../../../packages/rooms/src/refusals/refusal-guard.ts';
import type { Trace } from '../../../packages/rooms/src/refusals/tracer.ts';
import { createServerGuard } from '../../../packages/rooms/src/server/users/server-guard.ts';

const CALLS = 24;
const NO = refuse('constant');

export const clock = {
  monotonicMs: () => performance.now(),
  setTimeout: (callback: () => void, delayMs: number) => setTimeout(callback, delayMs),
  clearTimeout: (timer: number) => clearTimeout(timer),
} as unknown as Clock;

export const io = (delayMs = 0): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, delayMs));

export function guardWith(
  context: AsyncContext<Trace> | undefined,
  ruleTimeoutMs = 5000,
): {
  readonly guard: RefusalGuard;
  readonly warnings: unknown[];
} {
  const warnings: unknown[] = [];
  const logger = { warn: (_: string, fields: unknown) => warnings.push(fields) };
  return { guard: createServerGuard(clock, logger as never, context, ruleTimeoutMs), warnings };
}

type Pause = () => Promise<void>;

interface Kind {
  rule(reason: string, before: Pause, after: Pause): Promise<unknown>;
  /** By default it is the call's own reason. */
  readonly verdict?: string;
}

const KINDS: readonly Kind[] = [
  { verdict: 'allowed', rule: async (_, before) => (await before(), true) },
  {
    verdict: 'allowed',
    rule: (_, before, after) =>
      before()
        .then(after)
        .then(() => true),
  },
  { verdict: 'constant', rule: async (_, before) => (await before(), NO) },
  { rule: async (reason, before) => (await before(), refuse(reason)) },
  {
    async rule(reason, before, after) {
      await before();
      const refusal = refuse(reason);
      await after();
      return refusal;
    },
  },
  { rule: async (reason, _, after) => (refuse(reason), await after(), true) },
  { rule: async (reason, before, after) => (await before(), refuse(reason), await after(), true) },
  { rule: (reason, before) => before().then(() => void refuse(reason)) },
  {
    async rule(reason, before) {
      await before();
      refuse(reason);
      throw new TypeError('the row is missing');
    },
  },
];

/** Asks again while the call is in doubt, as a server does. */
async function verdictOf(
  guard: RefusalGuard,
  subject: object,
  work: () => unknown,
): Promise<string> {
  for (let asked = 0; asked < 20; asked++) {
    try {
      const result = await guard.call(subject, work);
      return reasonIn(result) ?? (result === true ? 'allowed' : 'no reason');
    } catch (error) {
      if (!(error instanceof RefusalInDoubt)) return String(error);
    }
  }
  return 'in doubt';
}

/** Returns the wrong verdicts. Code outside of any call makes refusals meanwhile, as an HTTP route would. */
export async function runCrowd(guard: RefusalGuard, seed: number): Promise<string[]> {
  let state = seed * 7919;
  const below = (count: number): number => {
    state = (state * 48_271) % (2 ** 31 - 1);
    return state % count;
  };
  const pauseOf = (): Pause => {
    const [delayMs, ticks] = [below(4) - 1, below(50)];
    return async () => {
      if (delayMs >= 0) await io(delayMs);
      for (let tick = 0; tick < ticks; tick++) await undefined;
    };
  };
  const subjects = [{}, {}, {}];
  const route = async (): Promise<void> => {
    for (let count = 0; count < 5; count++) {
      await io(count);
      refuse('of a route');
    }
  };
  const call = async (_: unknown, number: number): Promise<string[]> => {
    const at = below(KINDS.length);
    const { rule, verdict: expected = `reason ${number}` } = KINDS[at]!;
    const [start, before, after] = [pauseOf(), pauseOf(), pauseOf()];
    const subject = subjects[below(subjects.length)]!;
    await start();
    const verdict = await verdictOf(guard, subject, () => rule(`reason ${number}`, before, after));
    return verdict === expected ? [] : [`seed ${seed}, kind ${at}: ${verdict}, not ${expected}`];
  };
  const [wrong] = await Promise.all([Promise.all(Array.from({ length: CALLS }, call)), route()]);
  return wrong.flat();
}
