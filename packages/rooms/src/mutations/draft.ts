/** Runs a mutation's function on stored rows, and collects what it writes. Pages and servers use the same code. */
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { serdes } from '@odradek/client/serdes';
import { lifted, type Valued } from '@odradek/client/versions';
import type { Clock } from '@odradek/ports';
import { RoomError } from '../client/errors.ts';
import { problemOfKey } from '../records/keys.ts';
import { applyPatch } from '../records/patch.ts';
import type { RefusalName } from '../wire/messages.ts';
import type { Mutation, MutationContext, RowTransaction } from './api.ts';
import { pacing } from './pacing.ts';
import { RowCodec } from './row-codec.ts';
import { Steps } from './steps.ts';

export const CHANGED_ROWS_MAX = 1000;
export const LISTED_ROWS_MAX = 10_000;
const BYTES_PER_STEP = 512;
const REASON_LENGTH_MAX = 1000;

/** A `RoomError` refuses the call. After any other failure it has no verdict. */
export interface StoredRows {
  get(key: string): Promise<Valued | undefined> | Valued | undefined;
  all(): Promise<ReadonlyMap<string, Valued>> | ReadonlyMap<string, Valued>;
}

export interface Drafted {
  /** In the topic's version. Null deletes a row. */
  readonly changes: ReadonlyMap<string, Uint8Array | null>;
  readonly result: unknown;
}

export interface DraftRefused {
  readonly errorName: RefusalName;
  readonly reason: string;
  /** What the app's code has thrown, or has done wrong. It is not for the user. */
  readonly cause?: unknown;
}

export type DraftContext = MutationContext &
  Pick<RowTransaction<never>, 'isServer' | 'timestampMs'>;

const refusal = (errorName: RefusalName, reason: string): RoomError =>
  new RoomError({ errorName, reason });

/** The refusal, if a mutation's function has returned one. */
export function refusalIn(result: unknown): DraftRefused | undefined {
  const reason = (result as { refused?: unknown } | null | undefined)?.refused;
  return typeof reason === 'string'
    ? { errorName: 'NotAllowed', reason: reason.slice(0, REASON_LENGTH_MAX) }
    : undefined;
}

/** A thrown `refuse(…)` counts as a returned one. */
export const failureOf = (name: string, cause: unknown): DraftRefused =>
  (cause instanceof Error ? undefined : refusalIn(cause)) ?? {
    errorName: 'MutationFailed',
    reason: `the mutation ${name} has failed`,
    cause,
  };

export interface DraftHost {
  readonly clock: Clock;
  /** Then the run fails with a cause that is `retriable`. */
  readonly timeoutMs: number;
  /** The function has used `tx` after its verdict, without effect. */
  onLateUse(error: Error): void;
}

/** `cause` is what `StoredRows` has thrown. */
class ReadFailed extends Error {}

/** Rejects only if `stored` does. */
export async function runDraft(
  { name, topic, run }: Mutation,
  args: unknown,
  context: DraftContext,
  stored: StoredRows,
  host?: DraftHost,
): Promise<Drafted | DraftRefused> {
  const pace = host && context.isServer ? pacing(host.clock, host.timeoutMs) : undefined;
  const steps = new Steps((error) => host?.onLateUse(error), pace);
  const draft = new Draft(topic, stored, steps);
  const timer = host?.clock.setTimeout(() => {
    const late = new Error(`${name} has not returned within ${host.timeoutMs} ms`);
    steps.fail(Object.assign(late, { retriable: true }));
  }, host.timeoutMs);
  let own: DraftRefused | undefined;
  try {
    return await steps.run(async () => {
      try {
        const result: unknown = await run(draft.transaction(context), args);
        return (own = refusalIn(result)) ?? { changes: draft.changes, result };
      } catch (cause) {
        return (own = failureOf(name, cause));
      }
    });
  } catch (cause) {
    if (cause instanceof ReadFailed) throw cause.cause;
    if (cause instanceof RoomError)
      return { errorName: cause.errorName as RefusalName, reason: cause.reason };
    if (!(cause instanceof SchemaMismatch)) return own ?? failureOf(name, cause);
    const reason = cause.message.slice(0, REASON_LENGTH_MAX);
    return { errorName: 'SchemaMismatch', reason, cause: context.isServer ? cause : undefined };
  } finally {
    if (timer !== undefined) host!.clock.clearTimeout(timer);
  }
}

async function reading<T>(read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    throw cause instanceof RoomError ? cause : new ReadFailed('', { cause });
  }
}

class Draft {
  readonly changes = new Map<string, Uint8Array | null>();
  readonly #topic: Mutation['topic'];
  readonly #codec: RowCodec;
  readonly #stored: StoredRows;
  readonly #steps: Steps;

  constructor(topic: Mutation['topic'], stored: StoredRows, steps: Steps) {
    this.#topic = topic;
    this.#codec = new RowCodec(topic.value);
    this.#stored = stored;
    this.#steps = steps;
  }

  transaction(context: DraftContext): RowTransaction<unknown> {
    const { user, room, params, isServer, timestampMs } = context;
    const steps = this.#steps;
    return {
      ...{ user, room, params, isServer, timestampMs },
      get: (key) => steps.add('read', () => this.#get(key)),
      list: () => steps.add('read', () => this.#list()),
      set: (key, value) => steps.add('write', () => this.#set(key, value)),
      update: (key, fields) => steps.add('write', () => this.#update(key, fields)),
      delete: (key) => steps.add('write', async () => this.#change(key, null)),
    };
  }

  async #get(key: string): Promise<unknown> {
    const bytes = await this.#bytesOf(key);
    return bytes === null ? undefined : this.#codec.decode(key, bytes);
  }

  async #list(): Promise<Map<string, unknown>> {
    const stored = await reading(() => this.#stored.all());
    const rows = new Map<string, unknown>();
    for (const key of [...new Set([...stored.keys(), ...this.changes.keys()])].sort()) {
      this.#steps.spend(1);
      const bytes = this.#current(key, stored.get(key));
      if (bytes !== null) rows.set(key, await this.#codec.decode(key, bytes));
    }
    return rows;
  }

  async #set(key: string, value: unknown): Promise<void> {
    if (value == null) throw new SchemaMismatch('a row needs a value: use `delete`');
    this.#change(key, await this.#codec.encode(key, value));
  }

  async #update(key: string, fields: object): Promise<void> {
    const row = await this.#bytesOf(key);
    if (row === null) throw refusal('RowMissing', 'the row does not exist any more');
    this.#change(key, await this.#codec.encode(key, fields, (input) => this.#merged(row, input)));
  }

  async #merged(row: Uint8Array, fields: object): Promise<Uint8Array> {
    let merged: Uint8Array;
    try {
      const removed = Object.entries(fields).flatMap(([name, it]) =>
        it === undefined ? name : [],
      );
      merged = applyPatch(row, serdes.json.serialize(fields), removed);
    } catch (error) {
      throw refusal('InvalidRecord', `the fields cannot be merged: ${messageOf(error)}`);
    }
    await this.#topic.value.decode(merged);
    return merged;
  }

  async #bytesOf(key: string): Promise<Uint8Array | null> {
    checkKey(key);
    const row = this.changes.has(key) ? undefined : await reading(() => this.#stored.get(key));
    return this.#current(key, row);
  }

  /** The mutation's own change, or else the stored row in the topic's version. */
  #current(key: string, row: Valued | undefined): Uint8Array | null {
    const changed = this.changes.get(key);
    this.#steps.spend(((changed ?? row?.value)?.length ?? 0) / BYTES_PER_STEP);
    if (changed !== undefined || row === undefined) return changed ?? null;
    try {
      return lifted(this.#topic, row).value;
    } catch (cause) {
      throw new SchemaMismatch(`the row ${key} cannot be migrated`, { cause });
    }
  }

  #change(key: string, value: Uint8Array | null): void {
    checkKey(key);
    this.#steps.spend((value?.length ?? 0) / BYTES_PER_STEP);
    if (this.changes.set(key, value).size > CHANGED_ROWS_MAX)
      throw refusal('RecordTooLarge', `a mutation may change ${CHANGED_ROWS_MAX} rows`);
  }
}

function checkKey(key: unknown): void {
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw refusal('InvalidRecord', problem);
}
