/**
 * Manages the connection to the IndexedDB database in which a broker stores its files. All writes go through the class
 * `Database`, which provides fencing: once another web page has taken over the database, writes by the previous owner
 * fail.
 */
import { VolumeError } from '@odradek/ports';
import type { IDBPDatabase, StoreNames } from 'idb';
import { connect, type ConnectOptions, type EndListener } from './connect.ts';
import { recoverJournal, type JournalEntry } from './journal.ts';
import {
  ignoreRejection,
  stores,
  type ReadTransaction,
  type Schema,
  type WriteTransaction,
} from './schema.ts';
import { beginInTurn, isWebKitWorker } from './turns.ts';

export type Durability = 'strict' | 'relaxed';

export interface DatabaseOptions extends ConnectOptions {
  readonly durability: Durability;
}

/**
 * Operations fail with these errors when the browser ends the connection. The `close` event with the reason follows
 * shortly after.
 */
const UNSPECIFIC_ERRORS: ReadonlySet<string> = new Set([
  'AbortError',
  'InvalidStateError',
  'UnknownError',
]);
const CLOSE_EVENT_WAIT_MS = 200;
/**
 * A transaction that has not ended after a minute ends the connection. The minute is counted in steps, so that a
 * laptop's sleep counts as one step only.
 */
const ANSWER_STEP_MS = 5_000;
const ANSWER_STEPS = 12;
const journalStores: StoreNames<Schema>[] = ['journal', 'owner'];

export class Database {
  readonly #db: IDBPDatabase<Schema>;
  readonly #options: DatabaseOptions;
  readonly #reads = new Set<Promise<void>>();
  /** The functions that reject the calls which wait for the browser. */
  readonly #waiting = new Set<(reason: unknown) => void>();
  readonly #isWebKitWorker = isWebKitWorker();
  #owner = 0;
  #durability: Durability = 'relaxed';
  #end: VolumeError | undefined;
  #resolveEnded!: () => void;
  readonly #ended = new Promise<void>((resolve) => (this.#resolveEnded = resolve));

  private constructor(db: IDBPDatabase<Schema>, options: DatabaseOptions) {
    this.#db = db;
    this.#options = options;
  }

  static async open(options: DatabaseOptions): Promise<Database> {
    let onEnd: EndListener = () => {};
    const db = await connect(options, (reason, isAbrupt) => onEnd(reason, isAbrupt));
    const database = new Database(db, options);
    onEnd = (reason, isAbrupt) => (isAbrupt ? database.#abandon(reason) : database.end(reason));
    try {
      await database.#takeOver();
    } catch (error) {
      db.close();
      throw error;
    }
    return database;
  }

  /** The actual durability. Browsers without support for the option `durability` do not wait for the disk. */
  get durability(): Durability {
    return this.#durability;
  }

  /**
   * The reason why the connection has ended, or undefined. All later errors contain this reason.
   *
   * The connection can end without a call of `end`: the user or the browser clears the storage (`close` event), another
   * page deletes or upgrades the database (`versionchange` event), or the lock is stolen. Then the volume is closed.
   */
  get ended(): VolumeError | undefined {
    return this.#end;
  }

  /**
   * Resolves when the transactions of all reads have ended, which is later than their results arrive. Until then the
   * browser delays closing the connection, and WebKit never closes it if the worker ends meanwhile.
   */
  async readsEnded(): Promise<void> {
    await Promise.allSettled(this.#reads);
  }

  /** Starts no more transactions. Transactions in progress finish. */
  end(reason: string): void {
    if (this.#end !== undefined) return;
    this.#end = new VolumeError('closed', `${this.#options.location} ${reason}`);
    this.#db.close();
    this.#resolveEnded();
  }

  async read<T>(work: (transaction: ReadTransaction) => Promise<T>): Promise<T> {
    if (this.#end !== undefined) throw this.#end;
    try {
      const begun = Promise.resolve(
        beginInTurn(this.#db.name, () => this.#db.transaction(stores, 'readonly')),
      );
      // The error of `done` is not needed: if the transaction fails, a request that `work` awaits fails, too.
      const done = this.#answerTo(begun.then((transaction) => transaction.done));
      const forget = (): void => void this.#reads.delete(done);
      this.#reads.add(done);
      done.then(forget, forget);
      return await this.#answerTo(begun.then(work));
    } catch (error) {
      throw await this.#explain(error);
    }
  }

  /**
   * Runs `work` in one transaction and resolves after the commit. `work` may await only requests of the transaction. If
   * it throws, nothing is changed.
   */
  async change<T>(
    work: (transaction: WriteTransaction, owner: number) => Promise<T> | T,
  ): Promise<T> {
    if (this.#end !== undefined) throw this.#end;
    try {
      return await this.#commit(stores, async (transaction) => {
        const owner = ownerIn(transaction);
        const result = await work(transaction, this.#owner);
        if ((await owner) !== this.#owner) throw this.#takenOverError();
        return result;
      });
    } catch (error) {
      throw await this.#explain(error);
    }
  }

  /**
   * Writes entries to this owner's part of the journal. Resolves after the commit if this is still the owner.
   *
   * The owner checks its number only after the commit, because an earlier check would slow down small appends. If an
   * old owner still appends, this does no harm, because each owner appends to its own part of the journal (journal.ts).
   */
  async writeJournal(entries: readonly JournalEntry[]): Promise<void> {
    if (this.#end !== undefined) throw this.#end;
    try {
      const { owner } = await this.#commit(journalStores, (transaction) => {
        const store = transaction.objectStore('journal');
        for (const { name, position, bytes } of entries)
          ignoreRejection(store.put(bytes, [this.#owner, name, position]));
        // In an object, so that the promise is not awaited before the commit.
        return { owner: ownerIn(transaction) };
      });
      if ((await owner) !== this.#owner) throw this.#takenOverError();
    } catch (error) {
      throw await this.#explain(error);
    }
  }

  /**
   * Settles as `request` does, unless the connection is abandoned first. If the site's data is cleared during a
   * transaction, Chromium may fire none of its events, nor those of its requests.
   */
  #answerTo<T>(request: Promise<T>): Promise<T> {
    let steps = 0;
    const timer = setInterval(() => {
      if (++steps === ANSWER_STEPS) this.#abandon('was closed, because IndexedDB does not answer');
    }, ANSWER_STEP_MS);
    let giveUp!: (reason: unknown) => void;
    return new Promise<T>((resolve, reject) => {
      giveUp = reject;
      this.#waiting.add(giveUp);
      request.then(resolve, reject);
    }).finally(() => {
      clearInterval(timer);
      this.#waiting.delete(giveUp);
    });
  }

  /** Ends the connection without waiting for its transactions. Only the next owner learns which of them have committed. */
  #abandon(reason: string): void {
    this.end(reason);
    for (const giveUp of this.#waiting) giveUp(this.#end);
  }

  #commit<T>(
    scope: StoreNames<Schema>[],
    work: (transaction: WriteTransaction) => Promise<T> | T,
  ): Promise<T> {
    return this.#answerTo(this.#write(scope, work));
  }

  /**
   * A change has happened only after the `complete` event of its transaction. Before this event the browser may still
   * undo the change, for example when the quota is used up or the disk fails.
   */
  async #write<T>(
    scope: StoreNames<Schema>[],
    work: (transaction: WriteTransaction) => Promise<T> | T,
  ): Promise<T> {
    const { durability } = this.#options;
    const transaction = await beginInTurn(this.#db.name, () =>
      this.#db.transaction(scope, 'readwrite', { durability }),
    );
    // `done` is awaited below. Without a handler, an earlier failure would be an unhandled rejection.
    transaction.done.catch(() => {});
    let result: T;
    try {
      result = await work(transaction);
      // Without this call, the browser commits only when it notices that no more requests follow.
      if (!this.#isWebKitWorker) transaction.commit();
    } catch (error) {
      try {
        transaction.abort();
      } catch {
        // The transaction has already ended. Its own error has the reason.
      }
      await transaction.done.catch(() => {});
      throw transaction.error ?? error;
    }
    await transaction.done;
    return result;
  }

  /**
   * Stores a new owner number, for fencing. An owner may hang, and another owner may steal its Web Lock. When the old
   * owner continues, it must not change anything. So before an owner commits a change, it checks that its number is
   * still the stored one. Appends are an exception (`writeJournal`).
   */
  async #takeOver(): Promise<void> {
    await this.#commit(stores, async (transaction) => {
      const { durability } = transaction as { readonly durability?: string };
      if (durability === 'strict') this.#durability = 'strict';
      const predecessor = (await ownerIn(transaction)) ?? 0;
      this.#owner = predecessor + 1;
      ignoreRejection(transaction.objectStore('owner').put(this.#owner, 'owner'));
      await recoverJournal(transaction, predecessor);
    });
  }

  /** Returns the reason for the end of the connection, or `error`. Waits a moment for the `close` event if needed. */
  async #explain(error: unknown): Promise<unknown> {
    const isUnspecific = error instanceof DOMException && UNSPECIFIC_ERRORS.has(error.name);
    if (this.#end === undefined && isUnspecific)
      await Promise.race([
        this.#ended,
        new Promise((resolve) => setTimeout(resolve, CLOSE_EVENT_WAIT_MS)),
      ]);
    return this.#end ?? error;
  }

  #takenOverError(): VolumeError {
    this.end('was taken over by another page or worker');
    return this.#end!;
  }
}

function ownerIn(transaction: WriteTransaction): Promise<number | undefined> {
  const owner = transaction.objectStore('owner').get('owner');
  ignoreRejection(owner);
  return owner;
}
