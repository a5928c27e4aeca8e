/** The connection as a mutation's function sees it: its statements run in order, and its transactions are savepoints. */
import { isOutage } from '@odradek/rooms/bridges';
import type { Queryable, Statement } from '../pool.ts';
import { UNDO_FUNCTION } from './call-record.ts';
import { ISOLATIONS, type Isolation } from './options.ts';
import { isConflict, isLockTimeout, isSqlError, type SqlError } from './sql-errors.ts';
import { statementsOf, type Control } from './statements.ts';

type Result = Awaited<ReturnType<Queryable['query']>> & { readonly command?: string };

const FAILURES_KEPT = 16;
const SAVEPOINT = 'savepoint odradek_inner';

/** Postgres cannot raise the level of a transaction that has begun, so the call begins again. */
export class NeedsIsolation extends Error {
  readonly isolation: Isolation;

  constructor(isolation: Isolation) {
    super(`the mutation runs again as ${isolation}`);
    this.isolation = isolation;
  }
}

interface InnerTransaction {
  readonly client: object | undefined;
  access: string | undefined;
  /** Whether another client has sent a statement meanwhile. */
  isShared: boolean;
}

export class Session {
  /** The latest failures of statements. */
  readonly failures: SqlError[] = [];
  /** The failure that the function has not rolled back. */
  abortedBy: SqlError | undefined;
  /** Why this run is void, whatever the function makes of the error. */
  interruption: unknown;
  /** Why the call cannot be accepted. */
  misuse: Error | undefined;
  readonly #sql: Queryable;
  readonly #isolation: Isolation;
  /** The innermost last. */
  readonly #open: InnerTransaction[] = [];
  /** Clients that wait to begin a transaction. */
  readonly #waiting: (() => void)[] = [];
  /** The client of `tx.pool` that may have a transaction. */
  #holder: object | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #hasBegun = false;
  #hasOwnLockTimeout = false;
  /** 'draining': the function has returned, and its statements are awaited. */
  #phase: 'running' | 'draining' | 'ended' = 'running';

  constructor(sql: Queryable, isolation: Isolation) {
    this.#sql = sql;
    this.#isolation = isolation;
  }

  /** `client` stands for a connection that was taken from `tx.pool`. */
  queryOf(client?: object): Queryable['query'] {
    return (statement, values, ...more: unknown[]) => {
      const given = typeof statement === 'string' ? { text: statement } : statement;
      if (
        typeof given?.text !== 'string' ||
        'submit' in given ||
        [values, ...more].some((it) => typeof it === 'function')
      )
        throw new TypeError(
          'in a mutation, query takes a statement and its values, but no callback or cursor',
        );
      // These may be getters.
      const config = { ...given, text: given.text, values: values ?? given.values ?? [] };
      const answer = this.#query(client, config);
      // The verdict tells of a failure that the function does not await.
      answer.catch(() => {});
      return answer as never;
    };
  }

  release(client: object): void {
    this.#enqueue(async () => {
      if (this.#open.some((it) => it.client === client))
        this.misuse ??= new RangeError('a client of tx.pool was released in a transaction');
    })
      .catch(() => {})
      .finally(() => this.#pass(client));
  }

  /** Waits for the statements that were sent. Later ones fail, because the connection may serve another call by then. */
  async end(isAccepted: boolean): Promise<void> {
    const last = this.#enqueue(async () => {
      if (this.#holder)
        this.misuse ??= new RangeError('the mutation has not awaited its transaction');
      // At the commit a violation would also roll back the verdict.
      if (isAccepted && !this.abortedBy)
        await this.#send({ text: 'set constraints all immediate' });
    });
    this.#phase = 'draining';
    await last.catch(() => {});
    this.#phase = 'ended';
  }

  async #query(client: object | undefined, config: Statement): Promise<Result | Result[]> {
    if (this.#phase === 'draining') {
      this.misuse ??= new RangeError(
        'the mutation has returned before its last query: add `await`, and use for…of',
      );
      // Nobody awaits the code that asks, so a rejection would end the process.
      return new Promise(() => {});
    }
    const parts = statementsOf(config.text);
    this.#hasOwnLockTimeout ||= /\block_timeout\b/i.test(config.text);
    // Savepoints cannot overlap, so the clients' transactions take turns.
    if (
      client &&
      parts.some((it) => it.control?.kind === 'begin') &&
      (this.#holder ??= client) !== client
    )
      await new Promise<void>((resolve) =>
        this.#waiting.push(() => ((this.#holder = client), resolve())),
      );
    return this.#enqueue(
      async () => {
        if (parts.length <= 1) return this.#execute(client, config, parts[0]?.control);
        // Postgres rejects this.
        if (config.name || config.values?.length) return this.#send(config);
        const results: Result[] = [];
        for (const { text, control } of parts)
          results.push(await this.#execute(client, { ...config, text }, control));
        return results;
      },
      () => {
        if (parts.some((it) => it.control) && !this.#open.some((it) => it.client === client))
          this.#pass(client);
      },
    );
  }

  #pass(client: object | undefined): void {
    if (this.#holder !== client) return;
    this.#holder = undefined;
    this.#waiting.shift()?.();
  }

  #enqueue<T>(work: () => Promise<T>, onEnd?: () => void): Promise<T> {
    const done = (
      this.#phase !== 'running'
        ? Promise.reject(new RangeError('the mutation has ended'))
        : this.#queue.then(work)
    ).finally(onEnd);
    this.#queue = done.catch(() => {});
    return done;
  }

  async #execute(
    client: object | undefined,
    statement: Statement,
    control: Control | undefined,
  ): Promise<Result> {
    switch (control?.kind) {
      case undefined: {
        for (const it of this.#open) it.isShared ||= it.client !== client;
        const result = await this.#send(statement);
        if (result.command !== 'ROLLBACK' && result.command !== 'COMMIT') return result;
        throw (this.interruption = new RangeError('the mutation has ended its own transaction'));
      }
      case 'rollback to':
        this.#checkRollback();
        return this.#send(statement);
      case 'forbidden':
        throw (this.misuse = new RangeError(
          `a mutation cannot run: ${statement.text.slice(0, 100)}`,
        ));
      case 'begin':
      case 'set':
        if (
          control.isolation &&
          ISOLATIONS.indexOf(control.isolation) > ISOLATIONS.indexOf(this.#isolation)
        )
          throw (this.interruption ??= new NeedsIsolation(control.isolation));
        if (control.kind === 'begin') await this.#begin(client);
        await this.#setAccess(control.access);
        break;
      case 'commit':
      case 'rollback':
        await this.#finish(client, control.kind === 'rollback', control.isChained);
    }
    return { command: control.kind.toUpperCase(), rowCount: null, rows: [], fields: [] } as Result;
  }

  async #begin(client: object | undefined): Promise<void> {
    this.#hasBegun = true;
    await this.#send({ text: SAVEPOINT });
    this.#open.push({ client, access: undefined, isShared: false });
  }

  async #setAccess(access: string | undefined): Promise<void> {
    if (access === undefined) return;
    await this.#send({ text: `set transaction ${access}` });
    if (this.#open.length > 0) this.#open.at(-1)!.access = access;
  }

  async #finish(
    client: object | undefined,
    isRollback: boolean,
    isChained: boolean,
  ): Promise<void> {
    const inner = this.#open.findLast((it) => it.client === client);
    if (inner === undefined) {
      // The first one can only mean the call's own transaction. Postgres, too, ignores one that follows an end.
      if (isRollback && !client && !this.#hasBegun) await this.#send({ text: UNDO_FUNCTION });
      this.#hasBegun ||= !isRollback;
    } else {
      if (inner !== this.#open.at(-1))
        throw (this.misuse = new RangeError('two transactions of the mutation overlap'));
      if (isRollback) {
        this.#checkRollback();
        await this.#send({ text: `rollback to ${SAVEPOINT}` });
      }
      await this.#send({ text: `release ${SAVEPOINT}` });
      this.#open.pop();
    }
    if (!isChained) return;
    await this.#begin(client);
    await this.#setAccess(inner?.access);
  }

  #checkRollback(): void {
    const inner = this.#open.at(-1);
    if (inner?.client && inner.isShared)
      this.misuse ??= new RangeError(
        'a rollback in the mutation has also undone a statement from outside its transaction',
      );
  }

  async #send(statement: Statement): Promise<Result> {
    if (this.interruption !== undefined) throw this.interruption;
    try {
      // In this mode Postgres takes only one statement, so none can follow a rollback unseen.
      const result: Result = await this.#sql.query({
        ...statement,
        queryMode: 'extended',
      } as Statement);
      if (result.command) this.abortedBy = undefined;
      return result;
    } catch (error) {
      if (!isSqlError(error)) {
        if (isOutage(error)) this.interruption = error;
      } else if (isConflict(error) || (isLockTimeout(error) && !this.#hasOwnLockTimeout))
        this.interruption = error;
      else if (this.abortedBy === undefined) {
        this.abortedBy = error;
        if (this.failures.push(error) > FAILURES_KEPT) this.failures.shift();
      }
      throw error;
    }
  }
}
