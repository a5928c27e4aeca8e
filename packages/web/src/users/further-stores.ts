/**
 * A user can have several stores. A page that opens without a user gets the store for guests, and that store becomes the
 * user's at the login, even if the user already has one. Later pages open only the user's first store. The others are its
 * *further stores*. This module opens those that have unsent records, so that these are sent.
 */
import type { WaitOptions } from '@odradek/client';
import { ClientClosed } from '@odradek/client/client-errors';
import { abortable } from '@odradek/client/retry';
import type { DataPart, Unsent } from './data-part.ts';
import type { OpenedStore } from './open-store.ts';
import type { UserGuard } from './user-guard.ts';

/** The rooms or the bus of one store. */
export interface StoreClient {
  flush(options?: WaitOptions): Promise<void>;
  close(): Promise<void>;
}

/** Looks into a store for which this tab has no client. */
export interface StoreReader {
  /**
   * Whether the store may have something that this page can send.
   *
   * @param isSeen - a look that is expensive need not be repeated then
   */
  hasWork(storageName: string, isSeen: boolean): Promise<boolean>;
  /** Undefined if only a client can count the unsent records. */
  count(storageName: string): Promise<Unsent[] | undefined>;
  /** Whether a store without a user was written with a token of this page's user. */
  isOfToken(storageName: string): Promise<boolean>;
}

type FurtherClient = StoreClient & Pick<DataPart, 'unsent'>;

interface FurtherHost extends StoreReader {
  open(store: OpenedStore): Promise<FurtherClient>;
  report(error: unknown): void;
}

export const isAny = (counts: readonly Unsent[]): boolean =>
  counts.some(({ pending, refused, unverified = 0 }) => pending + refused + unverified > 0);

export class FurtherStores implements DataPart {
  readonly #guard: UserGuard;
  readonly #host: FurtherHost;
  readonly #clients = new Map<string, FurtherClient>();
  /** The stores whose failure has been reported. */
  readonly #failed = new Set<string>();
  /** The stores that a look has opened, or has found empty. */
  readonly #seen = new Set<string>();
  /** Whether the next look begins without those. */
  #isThorough = false;
  /** Why stores could not be opened at the last look. */
  #errors: readonly unknown[] = [];
  /** Those who wait for the end of a later look. */
  readonly #onLooked: (() => void)[] = [];
  /** One change of the clients runs at a time. */
  #last: Promise<unknown> = Promise.resolve();
  /** The look that waits for its turn. */
  #nextLook: Promise<void> | undefined;
  #isStopped: boolean;

  constructor(guard: UserGuard, host: FurtherHost) {
    this.#guard = guard;
    this.#host = host;
    this.#isStopped = guard.closed.aborted;
    guard.subscribe(this.look);
    guard.closed.addEventListener('abort', () => void this.stop());
    void this.look();
  }

  /** Opens the stores that have work, and closes those that have none left. It never rejects. */
  readonly look = (): Promise<void> =>
    (this.#nextLook ??= this.#inTurn(async () => {
      this.#nextLook = undefined;
      if (this.#isThorough) this.#seen.clear();
      this.#isThorough = false;
      const errors: unknown[] = [];
      for (const further of this.#guard.furtherStores) {
        const { storageName } = further.store;
        try {
          await this.#lookAt(further);
          if (further.store.user) this.#seen.add(storageName);
        } catch (error) {
          if (!this.#isStopped && !this.#failed.has(storageName)) this.#host.report(error);
          this.#failed.add(storageName);
          errors.push(error);
        }
      }
      this.#errors = errors;
      this.#wake();
    }));

  /** As `look`, also for what a tab may have left in a store that was found empty. */
  lookAgain(): Promise<void> {
    this.#isThorough = true;
    return this.look();
  }

  /**
   * Rejects if a store cannot be opened.
   *
   * @param isOffline - a store may need a server's answer to open, so such a failure waits for the look after the next connection
   */
  async flush(options?: WaitOptions, isOffline = (): boolean => false): Promise<void> {
    if (this.#guard.furtherStores.length === 0) return;
    let mayWait = isOffline();
    await abortable(this.lookAgain(), options?.signal);
    while (this.#errors.length > 0) {
      if (this.#isStopped) throw new ClientClosed('the client is closed');
      if (!mayWait) throw this.#errors[0];
      mayWait = isOffline();
      const later = mayWait ? new Promise<void>((it) => this.#onLooked.push(it)) : this.look();
      await abortable(later, options?.signal);
    }
    const flushing = Array.from(this.#clients, ([storageName, client]) =>
      client.flush(options).catch((error: unknown) => {
        // Otherwise the client was closed because it has sent everything.
        if (this.#isStopped || this.#clients.get(storageName) === client) throw error;
      }),
    );
    await Promise.all(flushing);
  }

  /** Counts in the stores that a sign-out would delete. */
  unsent(): Promise<Unsent[]> {
    return this.#inTurn(async () => {
      await this.#guard.readRegister();
      const counts: Unsent[] = [];
      for (const further of this.#guard.furtherStores)
        if (further.store.user) counts.push(...(await this.#count(further)));
      return counts;
    });
  }

  stop(): Promise<unknown> {
    this.#isStopped = true;
    this.#wake();
    return this.#inTurn(() => Promise.all([...this.#clients.keys()].map((it) => this.#close(it))));
  }

  #wake(): void {
    for (const resolve of this.#onLooked.splice(0)) resolve();
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => {});
    return result;
  }

  async #lookAt(further: OpenedStore): Promise<void> {
    const { storageName, user } = further.store;
    if (this.#clients.has(storageName)) return this.#closeIfEmpty(storageName);
    if (this.#isStopped || !(user ?? (await this.#host.isOfToken(storageName)))) return;
    if (!(await this.#host.hasWork(storageName, this.#seen.has(storageName)))) return;
    const client = await this.#host.open(further);
    this.#clients.set(storageName, client);
    // After a failure the client stays open, and reports what is wrong with it.
    client
      .flush()
      .then(() => this.#inTurn(() => this.#closeIfEmpty(storageName)))
      .catch(() => {});
  }

  async #count(further: OpenedStore): Promise<Unsent[]> {
    const { storageName } = further.store;
    const counts = await (this.#clients.get(storageName)?.unsent() ??
      this.#host.count(storageName));
    const hasUnchecked = counts?.some((it) => it.unchecked) && !this.#clients.has(storageName);
    if (counts && !hasUnchecked) return counts;
    // Only a client can ask the server about kept writes. Without one they stay unchecked, which does not prevent a sign-out.
    const client = await this.#host.open(further).catch((error: unknown) => {
      if (!counts) throw error;
    });
    return client ? client.unsent().finally(() => client.close()) : counts!;
  }

  async #closeIfEmpty(storageName: string): Promise<void> {
    const counts = await this.#clients.get(storageName)?.unsent();
    if (counts && !isAny(counts)) await this.#close(storageName);
  }

  async #close(storageName: string): Promise<void> {
    const client = this.#clients.get(storageName)!;
    this.#clients.delete(storageName);
    await client.close().catch(this.#host.report);
  }
}
