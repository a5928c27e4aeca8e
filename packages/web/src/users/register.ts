/**
 * Several users may use the same browser, and each gets storage of their own. The register of a bus says which storage
 * belongs to whom. This module makes the decisions about it. register-database.ts stores it.
 */

/** One broker's data, with its outbox, its copies and the snapshots of state. */
export interface Store {
  /** Names the folder or database, and the locks and channels of the tabs. It is never used for a second store. */
  readonly storageName: string;
  /** Undefined while no user is known. A store never changes from one user to another. */
  readonly user?: string | undefined;
}

export interface Register {
  readonly stores: readonly Store[];
  /** The stores of users who have signed out. A tab that was frozen at the time learns of it here. */
  readonly signedOut: readonly {
    readonly storageName: string;
    readonly isErased: boolean;
    /** Only in a storage of the app. A release that knows no files sets `isErased`, and leaves them. */
    readonly areFilesErased?: true;
  }[];
  /** The user who came last. `isNamed` is true if the application named the user with the option `user`. */
  readonly latest?: { readonly user: string; readonly isNamed: boolean } | undefined;
  /** Increases when another user comes. */
  readonly turn: number;
}

/** Why a bus has closed by itself. */
export type ClosedReason = 'signedOut' | 'otherUser';

/** The next register, which is the same object if nothing has changed, and the result of the decision. */
export type Decision<Result> = readonly [register: Register, result: Result];

/** What a tab knows when it opens a bus. */
export interface Visitor {
  readonly user: string | undefined;
  /** Whether the application names its users with the option `user`. */
  readonly isNamed: boolean;
  readonly hasCredentials: boolean;
}

const ERASED_MAX = 100;

/**
 * The first store has the name of the bus. So it contains what was stored before the register existed.
 *
 * @param found - stores that have outlived an earlier register
 */
export const firstRegister = (name: string, found: readonly Store[] = []): Register =>
  found.reduce(withStore, { stores: [{ storageName: name }], signedOut: [], turn: 0 });

export const hasUsers = ({ stores }: Register): boolean =>
  stores.some(({ user }) => user !== undefined);

/**
 * Chooses the store for a tab. The result is undefined if the tab must learn its user first.
 *
 * @param unusedName - the name for a new store
 */
export function chooseStore(
  before: Register,
  visitor: Visitor,
  unusedName: string,
): Decision<Store | undefined> {
  // An application that names its users, and names none now, has no user. Any other may just be offline.
  const user = visitor.user ?? (before.latest?.isNamed === false ? before.latest.user : undefined);
  // The token may belong to a user who has a store. What the tab wrote to another store would never be sent.
  if (user === undefined && visitor.hasCredentials && hasUsers(before)) return [before, undefined];
  const register = user === undefined ? before : withLatest(before, user, visitor.isNamed);
  const storeOf = (owner: string | undefined): Store | undefined =>
    register.stores.find((each) => each.user === owner);
  // The store that `withNewcomer` has left alone may have this user's writes.
  const own =
    storeOf(user) ??
    (visitor.user !== undefined || visitor.hasCredentials ? undefined : storeOf(undefined));
  if (own !== undefined) return [register, own];
  const inherited = hasUsers(register) ? undefined : register.stores[0];
  const store = { storageName: inherited?.storageName ?? unusedName, user };
  return [withStore(register, store), store];
}

/**
 * Decides whether a tab may go on using its store. If so, the result is the store with its present user.
 *
 * @param visitor - its `user` is that of a token which the tab is about to use, if there is one
 */
export function confirmStore(
  before: Register,
  held: Store,
  { user: tokenUser, isNamed }: Pick<Visitor, 'user' | 'isNamed'>,
): Decision<Store | ClosedReason> {
  const { storageName } = held;
  if (before.signedOut.some((each) => each.storageName === storageName))
    return [before, 'signedOut'];
  // The store is missing if the browser's storage was cleared while the tab was open.
  const listed = before.stores.find((each) => each.storageName === storageName);
  const owner = listed?.user ?? held.user;
  if (held.user !== undefined && owner !== held.user) return [before, 'otherUser'];
  const store = { storageName, user: owner ?? tokenUser };
  const isListed = listed !== undefined && listed.user === store.user;
  const register = isListed ? before : withStore(before, store);
  if (tokenUser !== undefined && tokenUser !== store.user)
    return [withLatest(register, tokenUser, isNamed), 'otherUser'];
  if (isListed || store.user === undefined) return [register, store];
  return [withLatest(register, store.user, isNamed), store];
}

/** The user comes, and does not get the store that has no user yet. */
export function withNewcomer(before: Register, user: string, unusedName: string): Register {
  const register = withLatest(before, user, false);
  const hasStore = register.stores.some((each) => each.user === user);
  return hasStore ? register : withStore(register, { storageName: unusedName, user });
}

/** Takes the user's stores out of use. Their data can then be erased. */
export function signOut(register: Register, { storageName, user }: Store): Register {
  if (register.signedOut.some((each) => each.storageName === storageName)) return register;
  const ofUser = register.stores.filter((each) => user !== undefined && each.user === user);
  const names = new Set([storageName, ...ofUser.map((each) => each.storageName)]);
  return {
    stores: register.stores.filter((each) => !names.has(each.storageName)),
    signedOut: [
      ...register.signedOut,
      ...[...names].map((each) => ({ storageName: each, isErased: false })),
    ],
    latest: register.latest?.user === user ? undefined : register.latest,
    turn: register.turn,
  };
}

export function markErased(register: Register, storageName: string): Register {
  const all = register.signedOut.map((each) =>
    each.storageName === storageName ? { storageName, isErased: true } : each,
  );
  const forgotten = all.filter(({ isErased }) => isErased).slice(0, -ERASED_MAX);
  return { ...register, signedOut: all.filter((each) => !forgotten.includes(each)) };
}

const withStore = (register: Register, store: Store): Register => ({
  ...register,
  stores: [...register.stores.filter((each) => each.storageName !== store.storageName), store],
});

function withLatest(register: Register, user: string, isNamed: boolean): Register {
  const { latest, turn } = register;
  if (latest?.user === user && latest.isNamed === isNamed) return register;
  return { ...register, latest: { user, isNamed }, turn: latest?.user === user ? turn : turn + 1 };
}
