/** The rooms of one tab, for `openRooms` and for `openBus`. */
import { asyncDispose } from '@odradek/ports';
import type { Connection, Dial } from '@odradek/ports';
import { MemoryStorage, RoomError, RoomFront, RoomSession } from '@odradek/rooms/client';
import {
  OTHER_SUBJECT,
  OTHER_TOKEN,
  claimStorage,
  hasToken,
  linkDirectly,
  madeAtOf,
  needsFileCode,
  observerOf,
} from '@odradek/rooms/client';
import type { Claim, FileHome, MadeAt, RoomStorage, SessionOptions } from '@odradek/rooms/client';
import type { BusNetwork } from '../bus/bus-network.ts';
import { announceClient, openClients } from '../files/open-clients.ts';
import { createBrowserClock, createBrowserRandom } from '../host.ts';
import { Composed, toConsole } from '../listeners.ts';
import { watchPageCache } from '../tabs/page-cache.ts';
import { within } from '../timing.ts';
import { fileDatabaseOf, hasNotes, roomDatabaseOf, storageOfPage } from '../users/page-storage.ts';
import type { UserData } from '../users/user-data.ts';
import { withFurther, type Unsent } from '../users/data-part.ts';
import type { UserGuard } from '../users/user-guard.ts';
import { watchIdleUploads } from './idle-uploads.ts';
import { LastWrites } from './last-writes.ts';
import type { OpenRoomsOptions, PageSnapshot, Rooms } from './page-api.ts';
import { dialerOfRooms, roomsUrlOf, watchNetwork } from './page-host.ts';
import { RoomDatabase } from './room-database.ts';
import { SharedSession } from './shared-session.ts';
import { StoreOrder } from './store-order.ts';
import { countDoubtedFilesOf, countFilesOf, countWritesOf, readIn } from './unopened-store.ts';

type Options = Omit<OpenRoomsOptions, 'storage'> & { readonly network?: BusNetwork };

/** The start waits this long for the storage, and again for a session, so that its first snapshot counts the writes. */
const START_MS = 1_000;
const LATE = Symbol();
const LOSSES = ['StorageCleared', 'RecordsLost'];
const LOSSES_MAX = 20;

const soon = <T>(work: Promise<T>): Promise<T | void> => within(START_MS, work, () => {});

const lobbyOf = (storageName: string): string => `odradek/${storageName}/rooms`;

type Host = Claim & Pick<SessionOptions, 'random' | 'dialAt' | 'fallBack'>;

/** Replaces the global WebSocket. `dialAt` gets the `url` with another query. */
export interface OwnDial {
  readonly dial: Dial & Pick<SessionOptions, 'fallBack'>;
  readonly dialAt?: SessionOptions['dialAt'];
  readonly fetch?: FileHome['fetch'];
}

/** Throws RangeError for an invalid address or transport. */
export function hostOf({ url = '/bus', transport, network }: Options, own?: OwnDial): Host {
  const host = {
    clock: createBrowserClock(),
    random: createBrowserRandom(),
    address: roomsUrlOf(url),
  };
  const { dial, dialAt }: OwnDial = own ?? {
    dial: dialerOfRooms(host.address, host, transport),
    dialAt: (address, overHttp) => dialerOfRooms(address, host, overHttp ? 'http' : transport)(),
  };
  const connect = (direct: Dial): Promise<Connection> =>
    (network?.through('server', direct) ?? direct)({ host: 'rooms', port: 0 });
  return {
    ...host,
    dial: () => connect(dial),
    fallBack: dial.fallBack,
    dialAt: dialAt && ((address, overHttp) => connect(() => dialAt(address, overHttp))),
  };
}

export interface PageClaim extends Claim {
  /** The address, until a server has confirmed that it leads to the storage's app. */
  unconfirmed: MadeAt | undefined;
  /** Why the tab may not use the storage. */
  refusal?: string | undefined;
}

export const claimOf = (claim: Claim, guard: UserGuard): PageClaim => ({
  ...claim,
  credentials: guard.options.credentials && guard.credentials,
  user: guard.user,
  knowsUsers: !!(guard.options.user ?? guard.options.credentials),
  onOtherUser: (id) => guard.makeWayFor(id),
  reachedApps: new Set(),
  unconfirmed: madeAtOf(claim.address),
});

/** Rejects if the storage has the data of another app. */
export async function assertOwnApp(
  storage: RoomStorage,
  claim: PageClaim,
  isWelcomed = false,
): Promise<void> {
  const onConfirmed = (): void => (claim.unconfirmed = undefined);
  const reason = await claimStorage(storage, { ...claim, isWelcomed, onConfirmed });
  claim.refusal = reason;
  if (reason) throw new RoomError({ errorName: 'OtherApp', reason });
}

/** Resolves with the reason if the page cannot write to the database, or if that belongs to another app. */
async function problemWith(database: RoomDatabase, claim: PageClaim): Promise<unknown> {
  // A page's first use of Web Locks takes some milliseconds longer. This call spends them while the database opens.
  navigator.locks.query().catch(() => {});
  const writing = database.tryWrite();
  // A token may be that of another user, who needs another storage. Only the claim can tell.
  const trying = hasToken(claim.address) ? writing : within(START_MS, writing, () => LATE);
  // If the storage fails before the claim has an answer, it is unknown whose writes it has.
  if (hasToken(claim.address)) claim.refusal = OTHER_TOKEN;
  database.admitAfter((storage) => assertOwnApp(storage, claim));
  const claiming = database.admit!().catch((error: unknown) => error);
  const problem = await trying;
  // The page does not wait for a storage that hangs, but its writes do.
  return problem === LATE ? undefined : (problem ?? claiming);
}

export class PageRooms implements Omit<Rooms, typeof Symbol.asyncDispose> {
  /** @internal Keeps Vue from wrapping this in a proxy, which would lack the private fields. */
  readonly __v_skip = true;
  readonly name: string;
  readonly front: RoomFront;
  readonly #status = new Composed(() => this.#compose());
  readonly getSnapshot = this.#status.getSnapshot;
  readonly subscribe = this.#status.subscribe;
  readonly #options: Options;
  readonly #data: UserData;
  readonly #host: Host;
  /** With any other than a `RoomDatabase`, the tab has a session of its own. */
  readonly #storage: RoomStorage;
  readonly #cleanUps: ((() => unknown) | undefined)[];
  readonly #observe: SessionOptions['observe'];
  readonly #order: StoreOrder;
  #lastWrites: LastWrites | undefined;
  #session: { close(isAbrupt: boolean): Promise<void> } | undefined;
  protected storageProblem: string | undefined;
  #losses: readonly string[] = [];
  /** The `refusal` of the claim, if the tab works without storage because of it. */
  #keptOutBy: string | undefined;
  /** The rooms of the user's further stores (further-stores.ts). */
  readonly #further = new Set<RoomFront>();
  #closing: Promise<void> | undefined;

  /**
   * Throws RangeError for an invalid address or transport.
   *
   * @param main - the rooms that the app uses, if these are those of a further store
   */
  static async open(options: Options, data: UserData, main?: PageRooms): Promise<PageRooms> {
    const {
      storageName,
      options: { register },
    } = data.guard;
    const host = hostOf(options);
    const database = new RoomDatabase(roomDatabaseOf(storageName));
    const isShared = async (): Promise<boolean> =>
      (await navigator.locks.query()).held!.some((lock) => lock.name === lobbyOf(storageName));
    const hasLeftWrites = (): boolean => hasNotes(storageName);
    const unsentFiles: Claim['unsentFiles'] = async () => (await countFilesOf(storageName))[0];
    const claim = claimOf({ ...host, isShared, hasLeftWrites, unsentFiles }, data.guard);
    const check = (): Promise<unknown> => problemWith(database, claim);
    const lack = globalThis.navigator?.locks
      ? (register.failure ?? (await (openClients.onCheck?.(check, storageName) ?? check())))
      : 'tabs can share a storage only over https or on localhost';
    if (lack !== undefined) database.close();
    if (lack !== undefined && main) throw lack;
    const rooms = new PageRooms(
      options,
      data,
      lack === undefined ? database : new MemoryStorage(),
      host,
      claim,
      { storageName, lack },
    );
    main?.include(rooms);
    if (lack === undefined) await soon(rooms.#share(database));
    else await rooms.#goAlone(lack, claim);
    const unsent = async (): Promise<Unsent[]> => {
      const { front } = rooms;
      const verifiesFiles = !lack && front.files.part;
      return [
        await front.verifiedUnsent(),
        // A full storage still has the writes of earlier visits.
        ...(lack && !register.failure ? await countWritesOf(storageName) : []),
        ...(verifiesFiles || register.failure ? [] : await countDoubtedFilesOf(storageName)),
        ...(register.failure ? [] : await countFilesOf(storageName)),
        // Without a storage, this tab's files are in its memory.
        ...(lack && front.files.part ? [front.files.part.unsent()] : []),
      ];
    };
    data.parts.push({ unsent, stop: () => rooms.stop() });
    return rooms;
  }

  protected constructor(
    options: Options,
    data: UserData,
    storage: RoomStorage,
    host: Host,
    claim: PageClaim,
    files: Partial<FileHome>,
  ) {
    const { name, network } = options;
    this.name = name;
    this.#options = options;
    this.#data = data;
    this.#host = host;
    this.#storage = storage;
    const address = madeAtOf(claim.address);
    this.front = new RoomFront({
      ...this.#host,
      storage,
      onError: (error) => this.#report(error),
      keepUnstored: (unstored) => this.#lastWrites?.keep({ ...unstored, address: address.address }),
      madeAt: (isDoubted) => (isDoubted ? address : claim.unconfirmed),
      files: {
        ...files,
        address: host.address,
        dial: host.dial,
        dialAt: host.dialAt,
        credentials: options.credentials && data.guard.credentials,
        async isOwnApp() {
          if (claim.unconfirmed) await assertOwnApp(storage, claim, true);
          return !claim.unconfirmed;
        },
      },
    });
    this.#confirmOnceOnline(claim);
    this.#order = new StoreOrder(this.front, data);
    this.#observe = observerOf(options.debug, this.front);
    this.front.subscribe(this.#status.changed);
    data.subscribe(this.#status.changed);
    // The leader may be hidden, with slow timers, when the user returns to this tab.
    const resume = (): void => this.front.resume();
    this.#cleanUps = [watchNetwork(resume), network?.subscribe(resume), announceClient(this.front)];
    const hasFiles = async (): Promise<boolean> => {
      if (files.storage) return (await files.storage.exists()) && needsFileCode(files.storage);
      if (!files.storageName || data.guard.options.register.failure) return false;
      return !!(await readIn(fileDatabaseOf(files.storageName), needsFileCode));
    };
    this.#cleanUps.push(watchIdleUploads(host.clock, hasFiles, (error) => this.#report(error)));
  }

  readonly room: Rooms['room'] = (name) => this.front.room(name);
  readonly onRefused: Rooms['onRefused'] = (listener) => this.front.onRefused(listener);
  readonly flush: Rooms['flush'] = async (options) => {
    const isOffline = (): boolean => this.front.getSnapshot().connection !== 'online';
    await Promise.all([this.front.flush(options), this.#data.further?.flush(options, isOffline)]);
  };
  readonly signOut: Rooms['signOut'] = (options) => this.#data.signOut(options);

  /** An application calls this after a login, which may be that of another user. */
  readonly resume = (): void => {
    if (this.#closing === undefined) this.#data.guard.check();
    for (const front of [this.front, ...this.#further]) front.resume();
    void this.#data.further?.lookAgain();
  };

  readonly close = (): Promise<void> => this.stop().finally(() => this.#data.guard.close());

  [asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The stores are empty, and the socket is closed, when this returns. */
  stop(): Promise<void> {
    return (this.#closing ??= this.#stop());
  }

  /** The snapshot counts the writes of a further store, and the listeners of `onRefused` get its refusals. */
  protected include(further: PageRooms): void {
    const { front } = further;
    const stops = [front.subscribe(this.#status.changed), this.front.hearRefusalsOf(front)];
    this.#further.add(front);
    further.#cleanUps.push(...stops, this.#order.include(further.#order), () => {
      this.#further.delete(front);
      this.#status.changed();
    });
  }

  async #stop(): Promise<void> {
    for (const cleanUp of this.#cleanUps) cleanUp?.();
    const left = this.#session?.close(this.#data.guard.lockout !== undefined);
    await Promise.all([this.front.close(), left, this.#data.further?.stop()]);
    this.#lastWrites?.close();
    if (this.#storage instanceof RoomDatabase) this.#storage.close();
  }

  /** Resolves when the tab has found a session, or has failed to open one. */
  #share(storage: RoomDatabase): Promise<void> {
    const { front } = this;
    const { network } = this.#options;
    const { storageName } = this.#data.guard;
    const [database, notes] = [roomDatabaseOf(storageName), storageOfPage()];
    this.#lastWrites =
      notes &&
      new LastWrites({
        storage: notes,
        storageName,
        adopt: (unstored) => front.outbox.adopt(unstored),
        report: (error) => this.#report(error),
      });
    // The writes of this page must come behind those that an earlier page has left.
    const adopted = this.#lastWrites?.adoptAll();
    return new Promise((started) => {
      let isSuspended = false;
      // A page that is about to be frozen gives up its locks and channels, so that no other tab has to wait for it.
      const takePart = (): void => {
        if (isSuspended || network?.isCut('tabs')) {
          void this.#session?.close(true);
          return void (this.#session = undefined);
        }
        this.#session ??= new SharedSession({
          ...{ clock: this.#host.clock, lobby: lobbyOf(storageName), database, front },
          admit: () => storage.admit?.(),
          prepare: () => this.#lastWrites?.adoptAll(),
          session: () => this.#sessionOptions(),
          onSession: (problem) => {
            this.storageProblem = problem;
            this.#status.changed();
            started(adopted);
          },
        });
      };
      const suspend = (isStored: boolean): void => {
        isSuspended = isStored;
        storage.disconnect();
        takePart();
      };
      this.#cleanUps.push(
        watchPageCache({ stored: () => suspend(true), restored: () => suspend(false) }),
        network?.subscribe(takePart),
      );
      takePart();
    });
  }

  /** The session may be that of another tab, with another address. So a borrower, or a tab with another token, asks its own server when it can. */
  #confirmOnceOnline(claim: PageClaim): void {
    let seen: string | undefined;
    this.front.subscribe(() => {
      const { connection, lastError, refused } = this.front.getSnapshot();
      // A confirmed address may have been dropped since. Its tab must not keep the lead then.
      const isOtherApp = lastError?.endsWith('(OtherApp)');
      if (!claim.unconfirmed && !isOtherApp && !hasToken(claim.address)) return;
      const isOnline = connection === 'online';
      const before = seen;
      // A refusal may mean that the session has found another app at this address.
      seen = `${connection} ${lastError} ${refused}`;
      if (seen === before || !(isOnline || isOtherApp)) return;
      assertOwnApp(this.#storage, claim, isOnline).catch((error: unknown) => this.#giveBack(error));
    });
  }

  /** Closes the rooms if the storage that they have borrowed is that of another app. */
  async #giveBack(error: unknown): Promise<void> {
    if (this.#closing !== undefined) return;
    this.#report(error);
    if (!(error instanceof RoomError && error.errorName === 'OtherApp')) return;
    this.storageProblem = `the rooms are closed: ${String(error)}`;
    await this.stop().catch((failure: unknown) => this.#report(failure));
  }

  async #goAlone(lack: unknown, claim: PageClaim): Promise<void> {
    this.#data.guard.options.register.mayBeVolatile = true;
    this.#keptOutBy = claim.refusal;
    if (lack instanceof RoomError) this.#report(lack);
    this.storageProblem = `writes do not survive a reload: ${String(lack)}`;
    await this.runAlone();
  }

  protected async runAlone(onFenced = (): void => {}): Promise<void> {
    const session = await RoomSession.open({
      ...this.#sessionOptions(),
      storage: this.#storage,
      onFenced,
    });
    linkDirectly(this.front, (this.#session = session));
  }

  #sessionOptions(): Omit<SessionOptions, 'storage'> {
    const { user, credentials } = this.#options;
    const { guard } = this.#data;
    // The claim by which the guard knows a token's user need not be the id that the app's `authenticate` returns.
    const isKnownByTokens = (): boolean => credentials !== undefined && guard.user !== undefined;
    return {
      ...this.#host,
      credentials: credentials && guard.credentials,
      user: isKnownByTokens() ? user : guard.user,
      observe: this.#observe,
      gate: this.#order,
      onUser: ({ id }, isOwner) => {
        // A tab whose token was kept out of a storage must not name the storage's user.
        const refusal = guard.user === undefined && this.#keptOutBy;
        if (refusal === OTHER_SUBJECT) return guard.makeWayFor(id);
        const namesNobody = isOwner && (refusal === OTHER_TOKEN || isKnownByTokens());
        return guard.admit(namesNobody ? undefined : id, isOwner);
      },
    };
  }

  #compose(): PageSnapshot {
    const further = Array.from(this.#further, (front) => front.getSnapshot());
    const snapshot = further.reduce(withFurther, this.front.getSnapshot());
    const storageProblem = this.storageProblem ?? snapshot.storageProblem;
    return {
      ...snapshot,
      storageProblem,
      isDurable: !(this.#storage instanceof MemoryStorage),
      closed: this.#data.guard.lockout?.reason,
      problems: this.#data.problemsWith([storageProblem ?? [], this.#losses].flat()),
    };
  }

  #report(error: unknown): void {
    if (error instanceof RoomError && LOSSES.includes(error.errorName)) {
      this.#losses = [...this.#losses, error.message].slice(-LOSSES_MAX);
      this.#status.changed();
    }
    (this.#options.onError ?? toConsole)(error);
  }
}
