/** A token in the address can choose the app and the user. This decides whether a client with a new token may use a storage. */
import { APP, readApp, readHead } from '../storage/format.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { askForApp, askForUser, type Asking } from './ask-server.ts';
import { SUBJECT, changedClaims, claimsOf, hasOtherToken, hasToken } from './url-parameters.ts';

export interface TokenClaim extends Asking {
  readonly address: string;
  /** Whether another client has the storage open. */
  readonly isShared?: () => Promise<boolean>;
  /** Whether an ended client has left writes that are not in the storage yet. */
  readonly hasLeftWrites?: () => boolean;
  /** The ids of the apps to which this address has led, so that its server is not asked again after each reconnect. */
  readonly reachedApps?: Set<string | undefined>;
  /** A server has said that the token is that of another user than the storage's. The claim rejects if this does. */
  readonly onOtherUser?: (id: string) => Promise<void>;
}

const OTHER_TOKEN =
  'the token in the url names an app or a user that is not known to be the same as that of the data: pass `user`, use a `name` for each app, or delete the data';

/**
 * A new token seldom leads to another app or user, and the session finds that out when it connects. So the server is asked first only
 * if the client would use another one's session, if the token's claims show that it is no renewal, or if a token has led to
 * another app before.
 */
export async function whyNotForToken(
  storage: RoomStorage,
  claim: TokenClaim,
): Promise<string | undefined> {
  const { address, reachedApps } = claim;
  // An address without any token needs no further read.
  if (!hasToken(address)) return undefined;
  const [app, head] = await storage.transact('read', (transaction) =>
    Promise.all([readApp(transaction), readHead(transaction)]),
  );
  const changed = changedClaims(app, address);
  if (!app.id && !head?.user && changed.length > 0) {
    // No server knows whose storage this is, so only the claims can tell.
    const isUsed = head?.pending || head?.refused || claim.hasLeftWrites?.();
    return isUsed || (await claim.isShared?.()) ? OTHER_TOKEN : undefined;
  }
  if (!hasOtherToken(app, address)) return void reachedApps?.add(app.id);
  if (!app.id || reachedApps?.has(app.id)) return undefined;
  const isShared = await claim.isShared?.();
  const needsAnswer = app.isTokenStrict || changed.length > 0;
  if (!isShared && !needsAnswer) return undefined;
  const id = await askForApp(claim);
  if (!id) return needsAnswer ? OTHER_TOKEN : undefined;
  // An app that has replaced the storage's has other users, too.
  const mayTakeOver = !isShared && changed.every((name) => name === SUBJECT);
  if (id !== app.id && !mayTakeOver) {
    await storage.transact('relaxed', async (transaction) =>
      transaction.put(APP, 0, { ...(await readApp(transaction)), isTokenStrict: true }),
    );
    return OTHER_TOKEN;
  }
  const isOtherSubject = changed.includes(SUBJECT);
  if (head?.user && (isShared || isOtherSubject)) {
    const user = await askForUser(claim);
    if (!user) return isOtherSubject ? OTHER_TOKEN : undefined;
    if (user !== head.user.id) {
      await claim.onOtherUser?.(user);
      return OTHER_TOKEN;
    }
  }
  reachedApps?.add(id);
  return undefined;
}

/** A welcome notes the claims, too. But a storage that is new or was cleared can get writes before that. */
export async function noteClaims(transaction: StorageTransaction, address = ''): Promise<void> {
  const claims = claimsOf(address);
  if (!claims) return;
  const app = await readApp(transaction);
  if (!app.id) transaction.put(APP, 0, { ...app, claims });
}
