/** One user's data in this browser, as one tab has opened it: closes its parts when the user goes, and erases it. */
import { AuthenticationFailed, ClientClosed } from '@odradek/client/client-errors';
import { checkOptions } from '@odradek/ports/options';
import { Listeners, toConsole } from '../listeners.ts';
import { askToKeep } from '../origin-storage.ts';
import type { DataPart, Unsent } from './data-part.ts';
import { eraseStore, finishSignOuts } from './erase.ts';
import { FurtherStores } from './further-stores.ts';
import type { StoreClient, StoreReader } from './further-stores.ts';
import { openStore } from './open-store.ts';
import type { UserOptions } from './open-store.ts';
import { BusRegister, hasDatabase } from './register-database.ts';
import { SIGN_OUT_OPTIONS, UnsentRecords } from './sign-out.ts';
import type { SignOutOptions, SignedOut } from './sign-out.ts';
import { UserGuard } from './user-guard.ts';

/** How often the opening starts again because the user has changed meanwhile. */
const ATTEMPTS_MAX = 3;
const NOT_ERASED =
  'some data of a user who has signed out is not deleted yet, because a tab that hangs has it open: close that tab';

/**
 * @param mayBeVolatile - whether the result can work without storage
 * @param open - gets `main`, which is the result, if `data` is that of a further store (further-stores.ts)
 */
export async function openAsUser<Opened extends StoreClient>(
  options: Omit<UserOptions, 'register'> & {
    readonly persist?: boolean;
    readonly onError?: (error: unknown) => void;
  },
  mayBeVolatile: boolean,
  reader: StoreReader,
  open: (data: UserData, main?: Opened) => Promise<Opened>,
): Promise<Opened> {
  const { name, user } = options;
  if (user !== undefined && (typeof user !== 'string' || user === ''))
    throw new RangeError('`user` must be a string that is not empty');
  for (let attempt = 1; ; attempt++) {
    const who = { ...options, register: new BusRegister(name, mayBeVolatile) };
    const data = new UserData(new UserGuard(who, await openStore(who)));
    who.register.mayBeVolatile = false;
    const opened = await open(data).catch((error: unknown) => {
      data.guard.close();
      if (data.guard.lockout === undefined) throw error;
    });
    const { lockout } = data.guard;
    if (lockout === undefined) {
      if (options.persist === true) void askToKeep();
      data.openFurther(reader, options.onError, (further) => open(further, opened!));
      return opened!;
    }
    await opened?.close();
    if (user !== undefined || attempt === ATTEMPTS_MAX)
      throw new AuthenticationFailed(lockout.message);
  }
}

export class UserData {
  readonly guard: UserGuard;
  readonly parts: DataPart[] = [];
  readonly #listeners = new Listeners();
  /** Calls the listener when the user, the lockout or `problems` have changed. */
  readonly subscribe = this.#listeners.add;
  /** Undefined if this is the data of a further store. */
  further: FurtherStores | undefined;
  #onFurther!: (further: FurtherStores) => void;
  readonly whenFurther = new Promise<FurtherStores>((resolve) => (this.#onFurther = resolve));
  #hasLeftovers = false;
  /** As in the result of this tab's sign-out. */
  #unchecked = 0;
  #erasing: Promise<SignedOut> | undefined;

  constructor(guard: UserGuard) {
    this.guard = guard;
    void finishSignOuts(guard.closed, (hasLeftovers) => this.#setLeftovers(hasLeftovers));
    guard.subscribe(() => {
      if (guard.lockout?.reason === 'signedOut') this.#erase().catch(() => {});
      else if (guard.lockout !== undefined) this.#stop().catch(() => {});
      this.#listeners.call();
    });
  }

  openFurther(
    reader: StoreReader,
    report: ((error: unknown) => void) | undefined,
    open: (further: UserData) => Promise<StoreClient>,
  ): void {
    this.further = new FurtherStores(this.guard, {
      ...reader,
      report: report ?? toConsole,
      open: async (store) => {
        const data = new UserData(new UserGuard(this.guard.options, store));
        const client = await open(data).catch((error: unknown) => {
          data.guard.close();
          throw error;
        });
        return {
          flush: async (options) => client.flush(options),
          close: () => client.close(),
          unsent: () => data.unsent(),
        };
      },
    });
    this.parts.push(this.further);
    this.#onFurther(this.further);
  }

  async unsent(): Promise<Unsent[]> {
    return (await Promise.all(this.parts.map((part) => part.unsent()))).flat();
  }

  /** Adds its own to the problems of the parts. Those name the user's records, so a lockout hides them. */
  problemsWith(ofParts: readonly string[]): readonly string[] {
    const { lockout } = this.guard;
    return [
      ...(lockout ? [lockout.message] : ofParts),
      ...(this.#hasLeftovers ? [NOT_ERASED] : []),
      ...(this.#unchecked
        ? [
            `the data of ${this.#unchecked} rooms was deleted without a check that the server has it`,
          ]
        : []),
    ];
  }

  async signOut(options: SignOutOptions = {}): Promise<SignedOut> {
    checkOptions('signOut', options, SIGN_OUT_OPTIONS);
    const { discardUnsent = 0 } = options;
    const { guard } = this;
    const { register } = guard.options;
    let unchecked = 0;
    if (discardUnsent !== true && guard.lockout === undefined)
      unchecked = await this.#assertUnsentAtMost(Number(discardUnsent)).catch((error: unknown) => {
        // Another tab has signed out meanwhile, or another user has come.
        if (guard.lockout === undefined) throw error;
        return 0;
      });
    if (guard.lockout?.reason === 'otherUser') throw new ClientClosed(guard.lockout.message);
    // A sign-out that only this tab knows of would leave the data of earlier visits.
    if (register.failure && !register.isElsewhere && (await hasDatabase())) throw register.failure;
    register.mayBeVolatile = false;
    await guard.signOut();
    this.#unchecked ||= unchecked;
    return { ...(await this.#erase()), ...(unchecked > 0 && { unchecked }) };
  }

  /** Resolves with the number of unchecked rooms. */
  async #assertUnsentAtMost(count: number): Promise<number> {
    const counts = await this.unsent();
    const sum = (field: keyof Unsent): number =>
      counts.reduce((total, each) => total + (each[field] ?? 0), 0);
    const records = { pending: sum('pending'), refused: sum('refused') };
    const unsent = new UnsentRecords(records, sum('unverified'));
    if (unsent.count > 0 && !(unsent.count <= count)) throw unsent;
    return sum('unchecked');
  }

  async #stop(): Promise<void> {
    await Promise.all(this.parts.map((part) => part.stop())).finally(() => this.guard.close());
  }

  /** Every tab erases, because one that was frozen has kept the data open, or has created its storage again. */
  #erase(): Promise<SignedOut> {
    const { options, storageName, furtherStores } = this.guard;
    const eraseAll = async (): Promise<boolean> => {
      const further = furtherStores.flatMap(({ store }) => (store.user ? store.storageName : []));
      const erasing = [storageName, ...further].map((it) => eraseStore(options.name, it));
      return !(await Promise.all(erasing)).includes(false);
    };
    return (this.#erasing ??= this.#stop()
      .then(() => options.register.failure !== undefined || eraseAll())
      .then((isErased) => (this.#setLeftovers(!isErased), { isErased }))
      .finally(() => (this.#erasing = undefined)));
  }

  #setLeftovers(hasLeftovers: boolean): void {
    this.#hasLeftovers = hasLeftovers;
    this.#listeners.call();
  }
}
