/**
 * Decides when the stores of a server are written, and makes their owners wait while the memory is used up.
 *
 * Seven eighths of the memory are common, so one busy store can make large commits. The rest is divided equally among the
 * stores. A store that stays within its own share never waits for another, and each is written independently.
 */
import { backoffMs, type Clock, type Logger, type TimerHandle } from '@odradek/ports';
import { DamagedStore } from './engine/port.ts';
import { StoreRetired } from './table/buffered-table.ts';

/** A start after a crash reads about this much of all logs together again. */
const UNWRITTEN_LOG_BYTES_MAX = 32 * 1024 * 1024;
const UNREPORTED_BYTES_MAX = 64 * 1024;
/** A burst has ended when the buffer of its store has hardly changed for this long. */
const QUIET_MS = 2000;
/** The rest of a burst is not worth a commit up to this size. */
const SMALL_BUFFER_BYTES = 64 * 1024;
const RETRY = { firstMs: 500, maxMs: 4000 };
/** A full store stops the server's writes, but needs memory for those on their way, because readers wait for them. */
const OVERDRAFT = 1.5;

export interface Buffered {
  readonly name: string;
  readonly bufferedBytes: number;
  readonly unwrittenLogBytes: number;
  /** Whether it is to be written however little it has. */
  readonly isUrgent: boolean;
  readonly isRetired: boolean;
  /** A store is full while it cannot be written and has used up its memory. */
  onFull(isFull: boolean): void;
  write(hasTime?: () => boolean): Promise<void>;
}

interface Account {
  /** What the store contributes to the two sums. */
  bytes: number;
  logBytes: number;
  /** How many of its writes have failed in a row. */
  failures: number;
  isFull: boolean;
}

export class WriteBehind {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #commonBytes: number;
  readonly #reservedBytes: number;
  readonly #stores = new Map<Buffered, Account>();
  /** The stores that are being written, and those that pause after a failure. */
  readonly #writing = new Map<Buffered, Promise<void>>();
  readonly #pausing = new Map<Buffered, TimerHandle>();
  /** The stores that have been written for lack of memory, until their burst has ended. */
  readonly #bursting = new Map<Buffered, TimerHandle>();
  readonly #waiting = new Map<Buffered, (() => void)[]>();
  #bytes = 0;
  #logBytes = 0;
  #isClosed = false;

  constructor(clock: Clock, logger: Logger, memoryBytes: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.#reservedBytes = memoryBytes / 8;
    this.#commonBytes = memoryBytes - this.#reservedBytes;
  }

  /** By how much a store may grow before it has to call `changed` again. That is a small part of its own share. */
  get unreportedBytesMax(): number {
    return Math.min(UNREPORTED_BYTES_MAX, this.#reservedBytes / (8 * this.#stores.size));
  }

  /** Returns a promise while the store has no memory left. */
  changed(store: Buffered): Promise<void> | undefined {
    const account = this.#count(store);
    const mustWait = this.#bytes > this.#commonBytes && this.#mustWait(account);
    if (mustWait || store.isUrgent) this.#write(store);
    else this.#writeLargestIfDue();
    if (!mustWait) return undefined;
    return new Promise((wake) => {
      this.#waiting.set(store, [...(this.#waiting.get(store) ?? []), wake]);
    });
  }

  /** Tries once to write each store. What fails is read from the log again at the next start. */
  async close(isWorthStoring?: (unwrittenLogBytes: number) => boolean): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#pausing.values()) this.#clock.clearTimeout(timer);
    for (const timer of this.#bursting.values()) this.#clock.clearTimeout(timer);
    this.#wakeOwners();
    await Promise.all(this.#writing.values());
    const last = async (store: Buffered): Promise<void> => {
      const { name, bufferedBytes, unwrittenLogBytes, isUrgent } = store;
      const hasChanged = bufferedBytes + unwrittenLogBytes > 0;
      try {
        if (isUrgent || (hasChanged && isWorthStoring?.(unwrittenLogBytes) !== false))
          await store.write();
      } catch (error) {
        const fields = { store: name, error };
        this.#logger.warn('a store of rooms was not written: the next start takes longer', fields);
      }
    };
    await Promise.all(Array.from(this.#stores.keys(), last));
  }

  #isOver({ bytes }: Account, factor: number): boolean {
    const ownBytes = this.#reservedBytes / this.#stores.size;
    return this.#bytes > factor * this.#commonBytes && bytes > factor * ownBytes;
  }

  #mustWait(account: Account): boolean {
    return !this.#isClosed && this.#isOver(account, account.failures > 0 ? OVERDRAFT : 1);
  }

  #count(store: Buffered): Account {
    const account = this.#stores.get(store) ?? this.#add(store);
    const { bufferedBytes, unwrittenLogBytes } = store;
    this.#bytes += bufferedBytes - account.bytes;
    this.#logBytes += unwrittenLogBytes - account.logBytes;
    account.bytes = bufferedBytes;
    account.logBytes = unwrittenLogBytes;
    if (account.isFull !== (account.failures > 0 && this.#isOver(account, 1)))
      store.onFull((account.isFull = !account.isFull));
    if (this.#waiting.size > 0) this.#wakeOwners();
    if (bufferedBytes === 0 && store.isRetired) this.#stores.delete(store);
    return account;
  }

  #add(store: Buffered): Account {
    const account = { bytes: 0, logBytes: 0, failures: 0, isFull: false };
    this.#stores.set(store, account);
    return account;
  }

  #wakeOwners(): void {
    for (const [store, owners] of this.#waiting) {
      if (this.#mustWait(this.#stores.get(store)!)) continue;
      this.#waiting.delete(store);
      for (const wake of owners) wake();
    }
  }

  /** Writing begins at half of the memory, so that records can be applied meanwhile. */
  #writeLargestIfDue(): void {
    const needsMemory = this.#bytes > this.#commonBytes / 2;
    if (!needsMemory && this.#logBytes < UNWRITTEN_LOG_BYTES_MAX) return;
    if (this.#writing.size + this.#pausing.size > 0) return;
    const sizeOf = ({ bytes, logBytes }: Account): number => (needsMemory ? bytes : logBytes);
    const [largest] = [...this.#stores].reduce((a, b) => (sizeOf(b[1]) > sizeOf(a[1]) ? b : a));
    this.#write(largest);
    if (needsMemory) this.#writeAfterBurst(largest);
  }

  /** Otherwise the last changes of a burst, such as an import, would keep their large buffer until the next burst. */
  #writeAfterBurst(store: Buffered): void {
    if (this.#isClosed || this.#bursting.has(store)) return;
    const before = store.bufferedBytes;
    const check = (): void => {
      this.#bursting.delete(store);
      if (store.bufferedBytes <= SMALL_BUFFER_BYTES) return;
      const hasChanged = Math.abs(store.bufferedBytes - before) > this.unreportedBytesMax;
      if (hasChanged || this.#writing.size > 0) this.#writeAfterBurst(store);
      else this.#write(store);
    };
    this.#bursting.set(store, this.#clock.setTimeout(check, QUIET_MS));
  }

  #write(store: Buffered): void {
    if (this.#isClosed || this.#writing.has(store) || this.#pausing.has(store)) return;
    const account = this.#stores.get(store)!;
    // The engine has no time if changes gather so quickly that their owners would soon wait.
    const hasTime = (): boolean =>
      !this.#isClosed && !store.isUrgent && this.#bytes < 0.875 * this.#commonBytes;
    const succeeded = (): void => {
      if (account.failures > 0)
        this.#logger.info('a store of rooms can be written again', { store: store.name });
      account.failures = 0;
    };
    const written = store
      .write(hasTime)
      .then(succeeded, (error: unknown) => this.#pause(store, account, error))
      .then(() => {
        this.#writing.delete(store);
        this.#goOn(store);
      });
    this.#writing.set(store, written);
  }

  #goOn(store: Buffered): void {
    const { failures } = this.#count(store);
    if (failures > 0 || store.isUrgent || this.#waiting.has(store)) this.#write(store);
    else this.#writeLargestIfDue();
  }

  /** The owner of a damaged store builds it again, so that write is not repeated. */
  #pause(store: Buffered, account: Account, error: unknown): void {
    if (error instanceof StoreRetired || error instanceof DamagedStore) return;
    const message = 'a store of rooms cannot be written: writes wait once its memory is used up';
    if (account.failures === 0) this.#logger.error(message, { store: store.name, error });
    if (this.#isClosed) return;
    const retry = (): void => {
      this.#pausing.delete(store);
      this.#goOn(store);
    };
    this.#pausing.set(store, this.#clock.setTimeout(retry, backoffMs(RETRY, account.failures++)));
  }
}
