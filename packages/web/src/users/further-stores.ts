/**
 * A user can have several stores. A page that opens without a user gets the store for guests, and that store becomes the
 * user's at the login, even if the user already has one. Later pages open only the user's first store. The others are its
 * *further stores*. This module opens those that have unsent records, so that these are sent.
 */
import type { WaitOptions } from '@odradek/client';
import type { DataPart, Unsent } from './data-part.ts';
import type { OpenedStore } from './open-store.ts';
import type { Store } from './register.ts';
import type { UserGuard } from './user-guard.ts';

/** The rooms or the bus of one store. */
export interface StoreClient {
  flush(options?: WaitOptions): Promise<void>;
  close(): Promise<void>;
}

/** Looks into a store for which this tab has no client. */
export interface StoreReader {
  /** Counts the writes and the files of rooms. */
  count(storageName: string): Promise<Unsent[]>;
  /** Whether the store may have unsent records that `count` does not see. */
  mayHaveMore(storageName: string): Promise<boolean>;
  /** Whether a store without a user was written with a token like this page's. */
  isOfToken(storageName: string): Promise<boolean>;
}

export interface FurtherHost extends StoreReader {
  open(store: OpenedStore): Promise<FurtherClient>;
  report(error: unknown): void;
}

export interface FurtherClient {
  readonly client: StoreClient;
  readonly data: Pick<DataPart, 'unsent'>;
}

const isAny = (counts: readonly Unsent[]): boolean =>
  counts.some(({ pending, refused }) => pending + refused > 0);

export class FurtherStores implements DataPart {
  readonly #guard: UserGuard;
  readonly #host: FurtherHost;
  readonly #clients = new Map<string, FurtherClient>();
  /** One change of the clients runs at a time. */
  #last: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(guard: UserGuard, host: FurtherHost) {
    this.#guard = guard;
    this.#host = host;
    const look = (): void =>
      void this.#look().catch((error) => this.#isStopped || host.report(error));
    guard.subscribe(look);
    guard.closed.addEventListener('abort', () => void this.stop());
    this.#isStopped = guard.closed.aborted;
    look();
  }

  async flush(options?: WaitOptions): Promise<void> {
    await this.#last;
    const flushing = [...this.#clients].map(([storageName, { client }]) =>
      client.flush(options).catch((error: unknown) => {
        // Otherwise the client was closed because it has sent everything.
        if (this.#isStopped || this.#clients.has(storageName)) throw error;
      }),
    );
    await Promise.all(flushing);
  }

  async unsent(): Promise<Unsent[]> {
    const stores = await this.#look();
    const counts = await this.#inTurn(() =>
      Promise.all(
        stores.map(
          ({ storageName }) =>
            this.#clients.get(storageName)?.data.unsent() ?? this.#host.count(storageName),
        ),
      ),
    );
    return counts.flat();
  }

  stop(): Promise<unknown> {
    this.#isStopped = true;
    return this.#inTurn(() => Promise.all([...this.#clients.keys()].map((it) => this.#close(it))));
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => {});
    return result;
  }

  /** Opens the stores that need it. Resolves with all that a sign-out would delete. */
  #look(): Promise<Store[]> {
    return this.#inTurn(async () => {
      const { user, lockout, options, storageName: own } = this.#guard;
      if (user === undefined || lockout) return [];
      const [{ stores, turn }] = await options.register.decide((it) => [it, undefined]);
      const others = stores.filter((it) => it.storageName !== own && (it.user ?? user) === user);
      for (const store of others)
        if ((await this.#needsClient(store)) && !this.#isStopped)
          await this.#open({ store, turn, isProven: false });
      return others.filter((it) => it.user);
    });
  }

  async #needsClient({ storageName, user }: Store): Promise<boolean> {
    const host = this.#host;
    if (this.#clients.has(storageName) || !(user ?? (await host.isOfToken(storageName))))
      return false;
    return isAny(await host.count(storageName)) || host.mayHaveMore(storageName);
  }

  async #open(opened: OpenedStore): Promise<void> {
    const { storageName } = opened.store;
    const further = await this.#host.open(opened);
    this.#clients.set(storageName, further);
    const closeIfEmpty = async (): Promise<void> => {
      if (!isAny(await further.data.unsent())) await this.#close(storageName);
    };
    // After a failure the client stays open, and reports what is wrong with it.
    further.client
      .flush()
      .then(() => this.#inTurn(closeIfEmpty))
      .catch(() => {});
  }

  async #close(storageName: string): Promise<void> {
    const further = this.#clients.get(storageName);
    this.#clients.delete(storageName);
    await further?.client.close().catch(this.#host.report);
  }
}
