/** Runs a mutation's function on stored rows, and collects what it writes. Pages and servers use the same code. */
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { serdes } from '@odradek/client/serdes';
import { lifted, type Valued } from '@odradek/client/versions';
import { RoomError } from '../client/errors.ts';
import { problemOfKey } from '../records/keys.ts';
import { applyPatch } from '../records/patch.ts';
import type { RefusalName } from '../wire/messages.ts';
import type { Mutation, MutationContext, RowTransaction } from './api.ts';

export const CHANGED_ROWS_MAX = 1000;
export const LISTED_ROWS_MAX = 10_000;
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
  /** What the function has thrown. It is not for the user. */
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

export const failureOf = (name: string, cause: unknown): DraftRefused => ({
  errorName: 'MutationFailed',
  reason: `the mutation ${name} has failed`,
  cause,
});

/** Rejects only if `stored` does. */
export async function runDraft(
  { name, topic, run }: Mutation,
  args: unknown,
  context: DraftContext,
  stored: StoredRows,
): Promise<Drafted | DraftRefused> {
  const draft = new Draft(topic, stored);
  let verdict: Drafted | DraftRefused;
  try {
    const result: unknown = await run(draft.transaction(context), args);
    verdict = refusalIn(result) ?? { changes: draft.changes, result };
  } catch (cause) {
    verdict = failureOf(name, cause);
  }
  try {
    await draft.end();
    return verdict;
  } catch (error) {
    if (error instanceof RoomError)
      return { errorName: error.errorName as RefusalName, reason: error.reason };
    if (!(error instanceof SchemaMismatch)) throw error;
    return { errorName: 'SchemaMismatch', reason: error.message.slice(0, REASON_LENGTH_MAX) };
  }
}

class Draft {
  readonly changes = new Map<string, Uint8Array | null>();
  readonly #topic: Mutation['topic'];
  readonly #stored: StoredRows;
  /** Rejects from the first failure on, also if the function has caught or ignored that. */
  #last: Promise<unknown> = Promise.resolve();
  #hasEnded = false;

  constructor(topic: Mutation['topic'], stored: StoredRows) {
    this.#topic = topic;
    this.#stored = stored;
  }

  transaction(context: DraftContext): RowTransaction<unknown> {
    const { user, room, params, isServer, timestampMs } = context;
    return {
      ...{ user, room, params, isServer, timestampMs },
      get: (key) => this.#step(() => this.#get(key)),
      list: () => this.#step(() => this.#list()),
      set: (key, value) => this.#step(() => this.#set(key, value)),
      update: (key, fields) => this.#step(() => this.#update(key, fields)),
      delete: (key) => this.#step(async () => this.#change(key, null)),
    };
  }

  end(): Promise<unknown> {
    this.#hasEnded = true;
    return this.#last;
  }

  #step<T>(work: () => Promise<T>): Promise<T> {
    if (this.#hasEnded) return Promise.reject(new RangeError('the mutation has ended'));
    const result = this.#last.then(work);
    result.catch(() => {});
    return (this.#last = result);
  }

  async #get(key: string): Promise<unknown> {
    const bytes = await this.#bytesOf(key);
    return bytes === null ? undefined : this.#topic.value.decode(bytes);
  }

  async #list(): Promise<Map<string, unknown>> {
    const stored = await this.#stored.all();
    const rows = new Map<string, unknown>();
    for (const key of [...new Set([...stored.keys(), ...this.changes.keys()])].sort()) {
      const changed = this.changes.get(key);
      const bytes = changed === undefined ? lifted(this.#topic, stored.get(key)!).value : changed;
      if (bytes !== null) rows.set(key, await this.#topic.value.decode(bytes));
    }
    return rows;
  }

  async #set(key: string, value: unknown): Promise<void> {
    if (value == null) throw new SchemaMismatch('a row needs a value: use `delete`');
    this.#change(key, await this.#topic.value.encode(value));
  }

  async #update(key: string, fields: object): Promise<void> {
    const row = await this.#bytesOf(key);
    if (row === null) throw refusal('RowMissing', 'the row does not exist any more');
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
    this.#change(key, merged);
  }

  async #bytesOf(key: string): Promise<Uint8Array | null> {
    checkKey(key);
    const changed = this.changes.get(key);
    if (changed !== undefined) return changed;
    const row = await this.#stored.get(key);
    return row === undefined ? null : lifted(this.#topic, row).value;
  }

  #change(key: string, value: Uint8Array | null): void {
    checkKey(key);
    if (this.changes.set(key, value).size > CHANGED_ROWS_MAX)
      throw refusal('RecordTooLarge', `a mutation may change ${CHANGED_ROWS_MAX} rows`);
  }
}

function checkKey(key: unknown): void {
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw refusal('InvalidRecord', problem);
}
