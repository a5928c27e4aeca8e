/** Gives one input to a parser, and checks that the parser accepts or clearly refuses it, within its budget. */
import { Script, createContext } from 'node:vm';
import { collectGarbage, costOf, type Cost } from './cost.ts';
import type { Budget, Input, Outcome, Target } from './target.ts';

/** Code that is linear in its input stays far below this. Quadratic code exceeds it with a few dozen KiB. */
const BUDGET: Budget = {
  allocatedBytes: 2 ** 20,
  allocatedBytesPerByte: 1_000,
  processorMs: 50,
  processorMsPerKib: 2,
};
/** A first call also pays for compiling, and any call may pay for collecting the garbage of earlier ones. */
const ATTEMPTS = 4;
/** Ends a call that would never return, so that the report can name its input. */
const WATCHDOG_MS = 120_000;
const ENGINE_ERRORS = ['TypeError', 'RangeError', 'ReferenceError'];

/** Throws an error that begins with `label` and shows the input. */
export async function check<T extends Input>(
  target: Target<T>,
  input: T,
  label: string,
): Promise<Outcome> {
  const failure = (what: string, cause?: unknown): Error =>
    new Error(`${label}: ${what}. The input has the size ${input.length}: ${shown(input)}`, {
      cause,
    });
  const run = async (): Promise<Outcome> => {
    try {
      return await watched(() => target.run(input));
    } catch (error) {
      if (isClear(error) && target.isRefusal?.(error) === true) return 'refused';
      throw failure(`${String(error)} is not a clear refusal`, error);
    }
  };
  for (let attempt = 1; ; attempt++) {
    const { result, ...cost } = await costOf(run);
    const excess = excessOf(cost, { ...BUDGET, ...target.budget }, input.length);
    if (excess === undefined) return result;
    if (attempt === ATTEMPTS) throw failure(excess);
    collectGarbage();
  }
}

function excessOf(cost: Cost, budget: Budget, size: number): string | undefined {
  const bytesMax = budget.allocatedBytes + budget.allocatedBytesPerByte * size;
  if (cost.allocatedBytes > bytesMax)
    return `${cost.allocatedBytes} bytes were allocated, and the budget is ${bytesMax}`;
  const msMax = Math.ceil(budget.processorMs + (budget.processorMsPerKib * size) / 1024);
  if (cost.processorMs > msMax)
    return `${Math.ceil(cost.processorMs)} ms of processor time were used, and the budget is ${msMax}`;
  return undefined;
}

function isClear(error: unknown): error is Error {
  if (!(error instanceof Error) || error.message === '') return false;
  if (ENGINE_ERRORS.includes(error.name)) return false;
  return error.cause === undefined || isClear(error.cause);
}

const context = createContext({});
const script = new Script('call()');

function watched<T>(call: () => T): T {
  context['call'] = call;
  return script.runInContext(context, { timeout: WATCHDOG_MS, displayErrors: false }) as T;
}

const shown = (input: Input): string =>
  typeof input === 'string'
    ? JSON.stringify(input.slice(0, 1_000))
    : Buffer.from(input.subarray(0, 1_000)).toString('hex');
