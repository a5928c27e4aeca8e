/** A token in the address can choose the app and the user. This decides whether a client with a new token may use a storage. */
import { APP, readApp, readHead, type Head, type StoredApp } from '../storage/format.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import type { Unsent } from '../unsent.ts';
import { askForApp, askForLogin, type Asking } from './ask-server.ts';
import {
  ISSUER,
  SUBJECT,
  changedClaims,
  claimsOf,
  hasOtherSubject,
  hasOtherToken,
  hasToken,
} from './url-parameters.ts';

export interface TokenClaim extends Asking {
  readonly address: string;
  /** Whether another client has the storage open. */
  readonly isShared?: () => Promise<boolean>;
  /** Whether an ended client has left writes that are not in the storage yet. */
  readonly hasLeftWrites?: () => boolean;
  /** Counts the files that the device has for this storage, and that no server has. They count as writes do. */
  readonly unsentFiles?: () => Promise<Unsent | undefined>;
  /** The ids of the apps to which this address has led, so that its server is not asked again after each reconnect. */
  readonly reachedApps?: Set<string | undefined>;
  /** The user whose storage it is, if the client knows that without the storage. */
  readonly user?: string | undefined;
  /** Whether the client notices another user by itself, because the app names its users or has `credentials`. */
  readonly knowsUsers?: boolean;
  /** A server has said that the token is that of another user than the storage's. The claim rejects if this does. */
  readonly onOtherUser?: (id: string) => Promise<void>;
}

export const OTHER_TOKEN =
  'the token in the url names an app or a user that is not known to be the same as that of the data: pass `user`, use a `name` for each app, or delete the data';

export const OTHER_SUBJECT =
  'the token in the url names a user that is not known to be the same as the one who has written the data';

const readBoth = (storage: RoomStorage): Promise<[StoredApp, Head | undefined]> =>
  storage.transact('read', (transaction) =>
    Promise.all([readApp(transaction), readHead(transaction)]),
  );

/** Undefined if no server tells. */
async function isOfUser(
  claim: TokenClaim,
  owner: string | undefined,
  login: ReturnType<typeof askForLogin> = askForLogin(claim),
): Promise<boolean | undefined> {
  const user = (await login)?.user?.id;
  if (!user) return undefined;
  if (user !== owner) await claim.onOtherUser?.(user);
  return user === owner;
}

/**
 * Until a storage has an app, only the claims tell whose writes a storage has. If they have changed for the same user, the app may
 * be another one, so `refusePending` leaves the decision to the app's code. Resolves with the reason if the storage must not be used.
 */
export async function whyNotForClaims(
  storage: RoomStorage,
  claim: TokenClaim,
  refusePending: () => Promise<unknown>,
): Promise<string | undefined> {
  if (!claimsOf(claim.address)) return undefined;
  const [app, head] = await readBoth(storage);
  if (app.id) return undefined;
  // The register gets a user before the storage does, and would hand this client's writes to that user.
  const isRegistered = claim.user !== undefined && !claim.knowsUsers;
  if (isRegistered && !app.claims && !head?.user && hasOtherSubject(claim.address, claim.user))
    return (await isOfUser(claim, claim.user)) ? undefined : OTHER_SUBJECT;
  const changed = changedClaims(app, claim.address);
  if (changed.length === 0) return undefined;
  const mayGetWrites = claim.hasLeftWrites?.() || (await claim.isShared?.());
  const files = await claim.unsentFiles?.();
  const hasWrites = mayGetWrites || [head, files].some((it) => it?.pending || it?.refused);
  if (head?.user) {
    // A tab has ended between the notes of the user and of the app, or the server is too old to name its app.
    const login = askForLogin(claim);
    if (!(await isOfUser(claim, head.user.id, login))) return OTHER_TOKEN;
    if (!(await login)?.app) return undefined;
  } else if (changed.includes(SUBJECT)) {
    if ((hasWrites || isRegistered) && !(await isOfUser(claim, claim.user))) return OTHER_SUBJECT;
  } else if (hasWrites && !(await askForApp(claim))) return OTHER_TOKEN;
  if (!hasWrites) return undefined;
  if (mayGetWrites) return OTHER_TOKEN;
  await refusePending();
  return undefined;
}

/**
 * A new token seldom leads to another app or user, and the session finds that out when it connects. So the server is asked first only
 * if the client would use another one's session, if the token's claims show that it is no renewal, or if a token has led to
 * another app before.
 */
export async function whyNotForToken(
  storage: RoomStorage,
  claim: TokenClaim,
  askApp: () => Promise<string | undefined>,
): Promise<string | undefined> {
  const { address, reachedApps } = claim;
  // An address without any token needs no further read.
  if (!hasToken(address)) return undefined;
  const [app, head] = await readBoth(storage);
  const changed = changedClaims(app, address);
  if (!hasOtherToken(app, address)) return void reachedApps?.add(app.id);
  if (reachedApps?.has(app.id)) return undefined;
  const isShared = await claim.isShared?.();
  if (!app.id) {
    const isOther =
      head?.user &&
      isShared &&
      !claim.knowsUsers &&
      (await isOfUser(claim, head.user.id)) === false;
    return isOther ? OTHER_TOKEN : undefined;
  }
  const needsAnswer = app.isTokenStrict || changed.length > 0;
  if (!isShared && !needsAnswer) return undefined;
  const id = await askApp();
  if (!id) return needsAnswer ? OTHER_TOKEN : undefined;
  // An app that has replaced the storage's has other users, too.
  const mayTakeOver = !isShared && changed.every((name) => name === SUBJECT);
  if (id !== app.id && !mayTakeOver) {
    await storage.transact('relaxed', async (transaction) =>
      transaction.put(APP, 0, { ...(await readApp(transaction)), isTokenStrict: true }),
    );
    return OTHER_TOKEN;
  }
  // Two issuers may give one subject to different users.
  const isOtherSubject = changed.includes(SUBJECT) || changed.includes(ISSUER);
  const mayBeOtherUser = isOtherSubject || (isShared && !claim.knowsUsers);
  if (head?.user && mayBeOtherUser && !(await isOfUser(claim, head.user.id))) return OTHER_TOKEN;
  reachedApps?.add(id);
  return undefined;
}

/** Whether no server has welcomed the storage, and it was written with a token that has the subject and the other claims of this address. */
export async function hasClaimsOf(storage: RoomStorage, address: string): Promise<boolean> {
  if (!claimsOf(address)?.some((it) => it.startsWith(`${SUBJECT}=`))) return false;
  const app = await storage.transact('read', readApp);
  return !app.id && !!app.claims && changedClaims(app, address).length === 0;
}

/** A welcome notes the claims, too. But a storage that is new or was cleared can get writes before that. */
export async function noteClaims(transaction: StorageTransaction, address = ''): Promise<void> {
  const claims = claimsOf(address);
  if (!claims) return;
  const app = await readApp(transaction);
  if (!app.id) transaction.put(APP, 0, { ...app, claims });
}
