/** Runs a mutation's function on stored rows, and collects what it writes. Pages and servers use the same code. */
import { SchemaMismatch } from '@odradek/client/client-errors';
import type { Clock } from '@odradek/ports';
import { reasonIn } from '../app/refusal.ts';
import { RoomError } from '../client/errors.ts';
import { splitName } from '../queries/tables.ts';
import { DroppedRefusal, RefusalInDoubt, type RefusalGuard } from '../refusals/refusal-guard.ts';
import type { RefusalName } from '../wire/messages.ts';
import type { Mutation, MutationContext, RowTransaction, TableTransaction } from './api.ts';
import { pacing } from './pacing.ts';
import { Steps } from './steps.ts';
import { ReadFailed, draftOf, type Run, type StoredRows } from './table-draft.ts';

export { QUERY_ROWS_MAX as LISTED_ROWS_MAX } from '../queries/selection.ts';
export { CHANGED_ROWS_MAX, type StoredRows } from './table-draft.ts';

const REASON_LENGTH_MAX = 1000;

export interface Drafted {
  /** By stored key, each in its table's version. Null deletes a row. */
  readonly changes: ReadonlyMap<string, Uint8Array | null>;
  readonly removals: Run['removals'];
  /** The descriptions that have encoded them, by the name of the table. */
  readonly tables: ReadonlyMap<string, Mutation['topic']>;
  readonly result: unknown;
}

export interface DraftRefused {
  readonly errorName: RefusalName;
  readonly reason: string;
  /** What the app's code has thrown, or has done wrong. It is not for the user. */
  readonly cause?: unknown;
}

export type DraftContext = MutationContext &
  Pick<RowTransaction<never>, 'isServer' | 'timestampMs'> & {
    /** The key of the run's event with this number, from 0, in the table `TOPIC/TABLE`. */
    readonly eventKeyOf: (number: number, table: string) => string;
  };

/** The refusal, if a mutation's function has returned one. */
export function refusalIn(result: unknown): DraftRefused | undefined {
  const reason = reasonIn(result);
  return reason === undefined ? undefined : { errorName: 'NotAllowed', reason };
}

/** A thrown `refuse(…)` counts as a returned one. */
export const failureOf = (name: string, cause: unknown): DraftRefused =>
  (cause instanceof Error ? undefined : refusalIn(cause)) ?? {
    errorName: 'MutationFailed',
    reason: `the mutation ${name} has failed`,
    cause,
  };

/** Makes one run of a mutation's function, and may be repeated. */
export type MutationRun<T> = () => Promise<T | DraftRefused>;

/** Refuses a call whose function has called `refuse(…)` without `return`. Rejects as `run` does, or with `RefusalInDoubt`. */
export async function guardedRun<T extends object>(
  guard: RefusalGuard,
  mutation: Mutation,
  run: MutationRun<T>,
): Promise<T | DraftRefused> {
  const verdict = await guard.call(mutation, run, isNotAllowed);
  return verdict instanceof DroppedRefusal ? refusalIn(verdict)! : verdict;
}

const isNotAllowed = (verdict: object): boolean =>
  'errorName' in verdict && verdict.errorName === 'NotAllowed';

export interface DraftHost {
  readonly clock: Clock;
  readonly guard: RefusalGuard;
  /** Then the run fails with a cause that is `retriable`. */
  readonly timeoutMs: number;
  /** The function has used `tx` after its verdict, without effect. */
  onLateUse(error: Error): void;
  /** The call is refused for another reason, which a read that was never awaited may have caused. */
  onForgottenRead?(error: Error): void;
}

/** Rejects only if `stored` does. */
export function runDraft(
  mutation: Mutation,
  args: unknown,
  context: DraftContext,
  stored: StoredRows,
  host?: DraftHost,
): Promise<Drafted | DraftRefused> {
  const run = (): Promise<Drafted | DraftRefused> => runOnce(mutation, args, context, stored, host);
  if (host === undefined) return run();
  return guardedRun(host.guard, mutation, run).catch((error: unknown) => {
    if (error instanceof RefusalInDoubt) return failureOf(mutation.name, error);
    throw error;
  });
}

async function runOnce(
  mutation: Mutation,
  args: unknown,
  context: DraftContext,
  stored: StoredRows,
  host?: DraftHost,
): Promise<Drafted | DraftRefused> {
  const { name, run } = mutation;
  const pace = host && context.isServer ? pacing(host.clock, host.timeoutMs) : undefined;
  const steps = new Steps((error) => host?.onLateUse(error), pace);
  const changes: Run['changes'] = new Map();
  const removals: Run['removals'] = new Map();
  const tables = new Map<string, Mutation['topic']>();
  const tx = transactionOf(mutation, context, { stored, steps, changes, removals }, tables);
  const timer = host?.clock.setTimeout(() => {
    const late = new Error(`${name} has not returned within ${host.timeoutMs} ms`);
    steps.fail(Object.assign(late, { retriable: true }));
  }, host.timeoutMs);
  let own: DraftRefused | undefined;
  try {
    return await steps.run(async () => {
      try {
        const result: unknown = await run(tx, args);
        return (own = refusalIn(result)) ?? { changes, removals, tables, result };
      } catch (cause) {
        return (own = failureOf(name, cause));
      }
    });
  } catch (cause) {
    if (cause instanceof ReadFailed) throw cause.cause;
    const hasOtherReason = own || cause instanceof RoomError || cause instanceof SchemaMismatch;
    const forgotten = hasOtherReason && steps.forgottenRead();
    if (forgotten) host?.onForgottenRead?.(forgotten);
    if (cause instanceof RoomError)
      return { errorName: cause.errorName as RefusalName, reason: cause.reason };
    if (!(cause instanceof SchemaMismatch)) return own ?? failureOf(name, cause);
    const reason = cause.message.slice(0, REASON_LENGTH_MAX);
    return { errorName: 'SchemaMismatch', reason, cause: context.isServer ? cause : undefined };
  } finally {
    if (timer !== undefined) host!.clock.clearTimeout(timer);
  }
}

/** It adds each table that is used to `tables`. */
function transactionOf(
  { topic, table: own = topic }: Mutation,
  { eventKeyOf, ...context }: DraftContext,
  run: Run,
  tables: Map<string, Mutation['topic']>,
): RowTransaction<unknown> {
  const drafts = new Map<string, TableTransaction<unknown>>();
  let events = 0;
  const table = (of: Mutation['topic']): TableTransaction<unknown> => {
    const [topicName, name] = splitName(`${of?.name}`);
    if (topicName !== topic.name) throw new RangeError(`${of?.name} is no table of ${topic.name}`);
    if (!tables.has(name)) {
      tables.set(name, of);
      drafts.set(name, draftOf(of, run));
    }
    return drafts.get(name)!;
  };
  return {
    ...context,
    ...table(own),
    table: table as never,
    append(to, value) {
      if (!to?.events) throw new RangeError('`append` needs a table with `events: true`');
      return table(to).set(eventKeyOf(events++, to.name), value);
    },
  };
}
