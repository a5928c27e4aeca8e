/** How a bridge talks to the database: whole transactions in one message each, which leave nothing behind in the session but its marks. */
import { literal, type Pool, type PoolClient, type Statement } from '../pool.ts';
import { REFUSE_UNFINISHED_COPY } from '../schema/copies.ts';
import { NO_BITMAP_SCANS, NO_TRANSACTION_TIMEOUT } from '../schema/settings.ts';
import { SessionMarks } from './session-marks.ts';

/** After this the connection counts as dead. If it is not, the transaction still runs to its end. */
const ANSWER_MS_MAX = 60_000;
/** Well below `deadlock_timeout`, so that it is never a migration which has to give way. */
export const TABLE_LOCK_MS = 100;
const TURN_LOCK_MS = 50_000;
/** Below `deadlock_timeout` too, so that Postgres never ends a restore that locks the tables of the schema in another order. */
const OWN_LOCK_MS = 500;
const LOCK_NOT_AVAILABLE = '55P03';

export const isLockTimeout = (error: unknown): boolean =>
  (error as { code?: unknown } | undefined)?.code === LOCK_NOT_AVAILABLE;

/** It takes a snapshot, so it has to follow the lock. */
const BEGINNING_TURN = `do ${literal(`begin perform ${NO_TRANSACTION_TIMEOUT}; ${REFUSE_UNFINISHED_COPY} end`)}`;

export const json = (value: unknown): string => literal(JSON.stringify(value));
export const texts = (all: readonly string[]): string =>
  `array[${all.map(literal).join()}]::text[]`;

/** A crash that takes it back only repeats work. */
export const bookkeeping = (...statements: string[]): string =>
  `begin isolation level read committed; set local synchronous_commit = off; set local statement_timeout = ${ANSWER_MS_MAX};
   set local lock_timeout = ${OWN_LOCK_MS}; select ${NO_TRANSACTION_TIMEOUT}, ${NO_BITMAP_SCANS};
   ${statements.join(';\n')}; commit;`;

/** The snapshot is taken after the lock, so it has what the last holder did. */
export const inTurn = (...statements: string[]): string => lockingTurn('exclusive', statements);

/** The two weaker modes exclude `inTurn`, but not each other. */
export const lockingTurn = (
  mode: 'exclusive' | 'row exclusive' | 'row share',
  statements: readonly string[],
): string =>
  `begin isolation level repeatable read; set local statement_timeout = 0; set local lock_timeout = ${TURN_LOCK_MS};
   lock table odradek.turn in ${mode} mode; set local lock_timeout = ${TABLE_LOCK_MS}; ${BEGINNING_TURN};
   ${statements.join(';\n')}; commit;`;

interface AnswerRow {
  readonly answer?: string;
  lines?: string | null;
}

function answersIn(row: AnswerRow): unknown[] {
  const { answer, lines } = row;
  const answers: unknown[] = answer === undefined ? [] : [JSON.parse(answer)];
  if (typeof lines === 'string') {
    answers.push(lines);
    // The result outlives the next minor garbage collection, and would keep this large text until a major one.
    row.lines = null;
  }
  return answers;
}

const lost = new WeakSet<PoolClient>();

function noteLoss(this: PoolClient): void {
  lost.add(this);
}

/** Keeps one connection of a pool, so that a busy app does not starve the bridge. Whoever finds it in use borrows another. */
export class ReservedConnection implements Pool {
  readonly marks: SessionMarks = new SessionMarks();
  readonly #pool: Pool;
  /** Each function releases a connection that is in use. */
  readonly #lent = new Set<(destroy: boolean) => void>();
  #kept: PoolClient | undefined;
  #waiting = 0;
  #isClosed = false;

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  async connect(): Promise<PoolClient> {
    const kept = this.#kept;
    this.#kept = undefined;
    if (kept && lost.has(kept)) this.#giveBack(kept, true);
    const client = kept && !lost.has(kept) ? kept : await this.#borrow();
    const release = (destroy = false): void => {
      if (!this.#lent.delete(release)) return;
      const isWanted = this.#kept === undefined || this.marks.isOn(client);
      if (destroy || !isWanted || this.#waiting > 0) return this.#giveBack(client, destroy);
      if (this.#kept !== undefined) this.#giveBack(this.#kept, false);
      this.#kept = client;
    };
    this.#lent.add(release);
    const lent: PoolClient = {
      query: (statement: string | Statement, values?: unknown[]) =>
        client.query({
          ...(typeof statement === 'string' ? { text: statement } : statement),
          ...(values && { values }),
          query_timeout: ANSWER_MS_MAX,
        }),
      on: (event, listener) => client.on(event, listener),
      off: (event, listener) => client.off(event, listener),
      release,
    };
    try {
      if (this.marks.areDueOn(client)) await this.marks.apply(client, lent);
    } catch (error) {
      release(true);
      throw error;
    }
    return lent;
  }

  /** Resolves with the parsed texts of all columns named `answer`, and with those of all columns named `lines` as they are. */
  async run<Answers extends unknown[] = []>(text: string): Promise<Answers> {
    const client = await this.connect();
    try {
      const results: { rows: AnswerRow[] }[] = [await client.query(text)].flat();
      client.release();
      return results.flatMap(({ rows }) => rows).flatMap(answersIn) as Answers;
    } catch (error) {
      client.release(true);
      throw error;
    }
  }

  /** It stays the same until some transaction that has written ends. */
  async snapshot(): Promise<string> {
    const [text] = await this.run<[string]>(
      'select to_json(concat(pg_current_snapshot(), pg_postmaster_start_time()))::text as answer',
    );
    return text;
  }

  close(): void {
    this.#isClosed = true;
    for (const release of this.#lent) release(true);
    // Nobody waits for the removal of marks now, and they end with the session.
    if (this.#kept !== undefined) this.#giveBack(this.#kept, this.marks.isOn(this.#kept));
    this.#kept = undefined;
  }

  #giveBack(client: PoolClient, destroy: boolean): void {
    if (destroy) this.marks.forget(client);
    if (!this.marks.isOn(client)) return giveBack(client, destroy);
    this.marks.remove().then(
      () => giveBack(client, false),
      () => giveBack(client, true),
    );
  }

  async #borrow(): Promise<PoolClient> {
    if (this.#isClosed) throw stopped();
    this.#waiting++;
    const client = await this.#pool.connect().finally(() => this.#waiting--);
    // Without a listener a lost connection would end the process.
    client.on('error', noteLoss);
    if (!this.#isClosed) return client;
    giveBack(client, false);
    throw stopped();
  }
}

function giveBack(client: PoolClient, destroy: boolean): void {
  if (!destroy) client.off('error', noteLoss);
  client.release(destroy);
}

export const stopped = (): Error => new RangeError('the bridge has stopped');
