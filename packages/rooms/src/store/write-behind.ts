/** Decides when the stores of a server are written, and makes their owners wait while the memory is used up. */
import { backoffMs, type Clock, type Logger, type TimerHandle } from '@odradek/ports';
import { StoreRetired } from './table/buffered-table.ts';

/** A start after a crash reads about this much of all logs together again. */
const UNWRITTEN_LOG_BYTES_MAX = 32 * 1024 * 1024;
const RETRY = { firstMs: 500, maxMs: 4000 };

export interface Buffered {
  readonly name: string;
  readonly bufferedBytes: number;
  readonly unwrittenLogBytes: number;
  /** Whether it is to be written however little it has. */
  readonly isUrgent: boolean;
  write(hasTime?: () => boolean): Promise<void>;
}

export class WriteBehind {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #memoryBytes: number;
  /** Each store, with what it contributes to the two sums. */
  readonly #stores = new Map<Buffered, { bytes: number; logBytes: number }>();
  readonly #urgent = new Set<Buffered>();
  readonly #waiting: (() => void)[] = [];
  #bytes = 0;
  #logBytes = 0;
  #failures = 0;
  #writing: Promise<void> | undefined;
  #retry: TimerHandle | undefined;
  #isClosed = false;

  constructor(clock: Clock, logger: Logger, memoryBytes: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.#memoryBytes = memoryBytes;
  }

  /** Returns a promise while the memory is used up. */
  changed(store: Buffered): Promise<void> | undefined {
    this.#count(store);
    this.#writeIfDue();
    return this.#hasMemory ? undefined : new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Tries once to write each store. What fails is read from the log again at the next start. */
  async close(isWorthStoring?: (unwrittenLogBytes: number) => boolean): Promise<void> {
    this.#isClosed = true;
    if (this.#retry !== undefined) this.#clock.clearTimeout(this.#retry);
    for (const wake of this.#waiting.splice(0)) wake();
    await this.#writing;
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

  /** Not if changes gather so quickly that their owners would soon wait. */
  readonly #hasTime = (): boolean =>
    !this.#isClosed && this.#urgent.size === 0 && this.#bytes < 0.875 * this.#memoryBytes;

  get #hasMemory(): boolean {
    return this.#isClosed || this.#bytes <= this.#memoryBytes;
  }

  #count(store: Buffered): void {
    let counted = this.#stores.get(store);
    if (counted === undefined) this.#stores.set(store, (counted = { bytes: 0, logBytes: 0 }));
    const { bufferedBytes, unwrittenLogBytes } = store;
    this.#bytes += bufferedBytes - counted.bytes;
    this.#logBytes += unwrittenLogBytes - counted.logBytes;
    counted.bytes = bufferedBytes;
    counted.logBytes = unwrittenLogBytes;
    if (store.isUrgent) this.#urgent.add(store);
    else this.#urgent.delete(store);
    while (this.#hasMemory && this.#waiting.length > 0) this.#waiting.shift()!();
  }

  /** Writing begins at half of the memory, so that records can be applied meanwhile. */
  #due(): Buffered | undefined {
    const needsMemory = this.#bytes > this.#memoryBytes / 2;
    if (!needsMemory && this.#logBytes < UNWRITTEN_LOG_BYTES_MAX) return undefined;
    let [largest, largestSize]: [Buffered | undefined, number] = [undefined, 0];
    for (const [store, { bytes, logBytes }] of this.#stores) {
      const size = needsMemory ? bytes : logBytes;
      if (size > largestSize) [largest, largestSize] = [store, size];
    }
    return largest;
  }

  #writeIfDue(): void {
    if (this.#isClosed || this.#writing !== undefined || this.#retry !== undefined) return;
    const due = this.#due();
    if (due === undefined && this.#urgent.size === 0) return;
    this.#writing = this.#write(new Set([...this.#urgent, ...(due ? [due] : [])])).then(() => {
      this.#writing = undefined;
      this.#writeIfDue();
    });
  }

  async #write(stores: Iterable<Buffered>): Promise<void> {
    let failure: { store: string; error: unknown } | undefined;
    for (const store of stores) {
      await store.write(this.#hasTime).catch((error: unknown) => {
        if (!(error instanceof StoreRetired)) failure = { store: store.name, error };
      });
      this.#count(store);
    }
    if (failure !== undefined) return this.#pause(failure);
    if (this.#failures > 0) this.#logger.info('the stores of rooms can be written again');
    this.#failures = 0;
  }

  #pause(failure: { store: string; error: unknown }): void {
    const message = 'a store of rooms cannot be written: rooms wait once its memory is used up';
    if (this.#failures === 0) this.#logger.error(message, failure);
    if (this.#isClosed) return;
    const retry = (): void => {
      this.#retry = undefined;
      this.#writeIfDue();
    };
    this.#retry = this.#clock.setTimeout(retry, backoffMs(RETRY, this.#failures++));
  }
}
