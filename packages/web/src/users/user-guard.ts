/**
 * Watches for the moment at which a tab may no longer use its user's data: the user has signed out, or another user has
 * come. Every token passes the guard before it reaches the server. So records are sent, and topics are copied, only
 * under the login of the user who owns the storage.
 */
import { AuthenticationFailed } from '@odradek/client/client-errors';
import type { Credentials } from '../credentials/token-source.ts';
import { Listeners } from '../listeners.ts';
import { onPageEvents } from '../tabs/page-cache.ts';
import { within } from '../timing.ts';
import { TOKEN_WAIT_MS, askUser, userOf, unusedNameOf } from './open-store.ts';
import type { OpenedStore, UserOptions } from './open-store.ts';
import { markOwner } from './owner-marks.ts';
import { confirmStore, signOut, withNewcomer } from './register.ts';
import type { ClosedReason, Register, Store } from './register.ts';

export interface Lockout {
  readonly reason: ClosedReason;
  readonly message: string;
}

/** Tells all buses of the origin, whatever their names, that `user` is here now. Undefined after a sign-out. */
interface UserMessage {
  readonly user: string | undefined;
}

const CHANNEL = 'odradek.users';
/** While a page is hidden or suspended, the user can change in a page that has no bus. Messages can get lost, too. */
const PAGE_EVENTS = ['visibilitychange', 'pageshow', 'resume', 'online'];
const SIGNED_OUT: Lockout = { reason: 'signedOut', message: 'the user has signed out' };
const REPLACED: Lockout = { reason: 'otherUser', message: 'another user has signed in' };

export class UserGuard {
  readonly options: UserOptions;
  readonly #listeners = new Listeners();
  /** Calls the listener when `user`, `lockout` or `furtherStores` has changed. */
  readonly subscribe = this.#listeners.add;
  /** Firefox has no channels for a page whose storage is forbidden. */
  readonly #channel: BroadcastChannel | undefined;
  readonly #closing = new AbortController();
  readonly closed = this.#closing.signal;
  /** The user's other stores (further-stores.ts) and the one without a user, as of the last look at the register. */
  furtherStores: readonly OpenedStore[] = [];
  #store: Store;
  /** The last `turn` of the register in which this tab's user was known to be here. */
  #turn: number;
  #lockout: Lockout | undefined;
  #isChecking = false;
  #isCheckDue = false;

  constructor(options: UserOptions, { store, register, turn, isProven }: OpenedStore) {
    this.options = options;
    this.#store = store;
    this.#turn = turn;
    if (register) this.#noteFurther(register);
    this.#channel = options.register.failure ? undefined : new BroadcastChannel(CHANNEL);
    this.#channel?.addEventListener('message', ({ data }) => {
      const { user } = data as UserMessage;
      if (user === undefined || user !== this.user) this.check();
      // The user may have got a further store.
      else this.checkRegister();
    });
    this.closed.onabort = onPageEvents(PAGE_EVENTS, () => this.check());
    if (store.user !== undefined) this.#announce(store.user);
    // The register may have changed before the channel was open.
    if (isProven) this.checkRegister();
    else this.check();
  }

  get storageName(): string {
    return this.#store.storageName;
  }

  get user(): string | undefined {
    return this.#store.user;
  }

  /** Set for good when the tab may no longer use the data. */
  get lockout(): Lockout | undefined {
    return this.#lockout;
  }

  /** The application's `credentials`, but it rejects instead of returning the token of another user. */
  readonly credentials: Credentials = async () => {
    const token = await this.options.credentials!();
    await this.#confirm(userOf(token, this.options));
    if (this.#lockout !== undefined) throw new AuthenticationFailed(this.#lockout.message);
    return token;
  };

  /**
   * A room server has found `user` in a cookie or a token. Rejects unless the tab may go on.
   *
   * @param isOwner - false if the stored rooms belong to somebody else
   */
  async admit(user: string | undefined, isOwner: boolean): Promise<void> {
    if (isOwner || this.user !== undefined) await this.#confirm(user, REPLACED);
    if (!isOwner) this.#lockOut(REPLACED);
    if (this.#lockout !== undefined) throw new AuthenticationFailed(this.#lockout.message);
  }

  /** The store has the writes of somebody else, even if no server has named its user yet. Always rejects. */
  async makeWayFor(user: string): Promise<void> {
    const { name, register } = this.options;
    const storageName = unusedNameOf(name);
    if (this.user === undefined)
      await register.decide((it) => [withNewcomer(it, user, storageName), undefined]);
    return this.admit(user, false);
  }

  /** Looks at the register and at a new token. */
  check(): void {
    // The check of a token ends with that of the register, but may have to wait for the token or for an earlier check.
    if (this.options.credentials || this.#isChecking) this.checkRegister();
    this.#isCheckDue = true;
    if (!this.#isChecking) void this.#checkTokens();
  }

  /** Notices a sign-out, and lists the store again if the browser's storage was cleared. */
  checkRegister(): void {
    // If the register cannot be read, no token is used. The status shows that as an error of `credentials`.
    this.readRegister().catch(() => {});
  }

  readRegister(): Promise<unknown> {
    return this.#confirm(undefined);
  }

  /** From the commit on, no tab opens the store again. */
  async signOut(): Promise<void> {
    const [, before] = await this.options.register.decide((register) => {
      const listed = register.stores.find((each) => each.storageName === this.storageName);
      return [signOut(register, listed ?? this.#store), register];
    });
    this.#noteFurther(before);
    this.#announce(undefined);
    this.#lockOut(SIGNED_OUT);
  }

  close(): void {
    this.#closing.abort();
    this.#channel?.close();
  }

  async #checkTokens(): Promise<void> {
    this.#isChecking = true;
    while (this.#isCheckDue && this.#lockout === undefined && !this.closed.aborted) {
      this.#isCheckDue = false;
      await this.#checkToken().catch(() => {});
    }
    this.#isChecking = false;
  }

  /**
   * After another user has opened the bus, this tab stays open only if its token proves that its own user is still here.
   * That is so in an application whose tabs have a login each.
   */
  async #checkToken(): Promise<void> {
    if (this.options.credentials) {
      const asked = askUser(this.options);
      // A late token still counts when it arrives.
      const proof = asked.then((user) => this.#confirm(user)).catch(() => {});
      const isInTime = asked.then(() => true).catch(() => false);
      if (await within(TOKEN_WAIT_MS, isInTime, () => false)) await proof;
    }
    const register = await this.#confirm(undefined);
    if (register === undefined || this.user === undefined || this.#isCheckDue) return;
    if (register.turn > this.#turn) this.#lockOut(REPLACED);
  }

  /** Resolves with undefined if the tab is locked out. */
  async #confirm(tokenUser: string | undefined, ifOther?: Lockout): Promise<Register | undefined> {
    if (this.#lockout !== undefined) return undefined;
    const { register: kept, user: named } = this.options;
    const visitor = { user: tokenUser, isNamed: named !== undefined };
    const [register, verdict] = await kept.decide((it) => confirmStore(it, this.#store, visitor));
    if (typeof verdict === 'string') {
      if (verdict === 'otherUser' && tokenUser !== undefined) this.#announce(tokenUser);
      const isMismatch = named !== undefined && tokenUser !== undefined && tokenUser !== named;
      const other = ifOther ?? (isMismatch ? mismatch(named, tokenUser) : REPLACED);
      this.#lockOut(verdict === 'signedOut' ? SIGNED_OUT : other);
      return undefined;
    }
    if (tokenUser !== undefined || register.latest?.user === verdict.user)
      this.#turn = register.turn;
    if (this.user === undefined && verdict.user !== undefined) {
      this.#store = verdict;
      if (tokenUser !== undefined) this.#announce(tokenUser);
      this.#listeners.call();
    }
    this.#noteFurther(register);
    if (!kept.failure) await markOwner(verdict);
    return register;
  }

  #noteFurther({ stores, turn }: Register): void {
    const { user, storageName, furtherStores: before } = this;
    const owned = (all: readonly OpenedStore[]): number => all.filter((it) => it.store.user).length;
    this.furtherStores = stores
      .filter((it) => user && it.storageName !== storageName && (it.user ?? user) === user)
      .map((store) => ({ store, turn, isProven: false }));
    if (this.furtherStores.length > before.length || owned(this.furtherStores) > owned(before))
      this.#listeners.call();
  }

  #lockOut(lockout: Lockout): void {
    if (this.#lockout !== undefined) return;
    this.#lockout = lockout;
    this.#listeners.call();
  }

  /** A bus that is closed can still sign out. It needs a new channel for that. */
  #announce(user: string | undefined): void {
    if (this.#channel === undefined) return;
    const channel = this.closed.aborted ? new BroadcastChannel(CHANNEL) : this.#channel;
    channel.postMessage({ user } satisfies UserMessage);
    if (channel !== this.#channel) channel.close();
  }
}

const mismatch = (named: string, tokenUser: string): Lockout => ({
  reason: 'otherUser',
  message: `the bus was opened for the user ${JSON.stringify(named)}, but \`credentials\` has returned a token of ${JSON.stringify(tokenUser)}`,
});
