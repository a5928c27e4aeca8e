/**
 * A storage belongs to one app. A write is made before any server has answered, so it is made for an address. Clients
 * share a storage only if their addresses are known to lead to the same app.
 *
 * There is one exception. While its server does not answer, an address may *borrow* the storage if only its query is new,
 * as with `?build=42`. Until a server has confirmed an address, each write that is made there names it in `madeAt`, and is
 * sent only when the address has turned out to lead to the storage's app (address-check.ts). Until then it is stored in a
 * form that no earlier release sends (held-writes.ts).
 */
import type { AppIdentity } from '../../wire/messages.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import {
  APP,
  FORMER_APP,
  KEPT,
  KEPT_HEAD,
  KEPT_LANES,
  LAST_RECEIPTS,
  readApp,
  readHead,
  writeHead,
} from '../storage/format.ts';
import type { FormerApp, Head, KeptWrite, StoredApp, StoredWrite } from '../storage/format.ts';
import { putWrite, readPending, withHeld } from '../storage/held-writes.ts';
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { prepareTakeover } from '../storage/takeovers.ts';
import { askForApp } from './ask-server.ts';
import { whyNotForClaims, whyNotForToken, type TokenClaim } from './own-token.ts';
import type { Context } from './part.ts';
import { KEPT_MS } from './recovery.ts';
import type { RoomTable } from './room-table.ts';
import { changedClaims, claimsOf } from './url-parameters.ts';
import { changedNames, madeAtOf, mayBorrow, parametersOf, pathOf } from './url-parameters.ts';
import { hasOtherToken, isIrrelevant, storedFormOf, union } from './url-parameters.ts';

const ADDRESSES_MAX = 8;

export const OTHER_APP = {
  state: 'refused',
  errorName: 'OtherApp',
  reason: 'earlier writes may be for another app, and are not sent: use a `name` for each app',
} as const;

export interface Claim extends TokenClaim {
  /** Whether the storage's session is online. If the storage still has no app, its server is too old to name one. */
  readonly isWelcomed?: boolean;
  /** Called if the address is known to lead to the storage's app. */
  readonly onConfirmed?: () => void;
}

export const hasPathOf = ({ addresses }: StoredApp, address: string): boolean =>
  addresses.some((known) => pathOf(known) === pathOf(address));

const reasonOf = ({ addresses }: StoredApp, address: string): string =>
  `the data belongs to the app at ${addresses[0]}, and ${address} is not known to be the same: use a \`name\` for each app, or delete the data`;

/**
 * The session's address becomes the storage's only one. What was written at the others is held, and so is what their tabs
 * still write. Returns the writes that it has changed.
 *
 * @param unnamed - the address of the writes that name none, unless those are for the session's app
 */
async function dropAddresses(
  transaction: StorageTransaction,
  head: Head,
  own: string,
  unnamed: string | undefined,
): Promise<StoredWrite[]> {
  const changed = (await readPending(transaction, head)).flatMap((write) => {
    const madeAt = write.madeAt ?? (unnamed && { address: unnamed });
    const isHeld = madeAt && madeAt.address !== own && !write.heldIn;
    return isHeld ? { ...write, madeAt, heldIn: head.hold!.id } : [];
  });
  for (const write of changed) putWrite(transaction, write);
  writeHead(transaction, { ...withHeld(head, changed.length), hasDroppedAddresses: true });
  return changed;
}

function refuseAll(
  transaction: StorageTransaction,
  head: Head | undefined,
  pending: readonly StoredWrite[],
): void {
  if (!head?.pending) return;
  for (const write of pending)
    putWrite(transaction, { ...write, outcome: OTHER_APP, madeAt: undefined, heldIn: undefined });
  const refused = head.refused + head.pending;
  const held = pending.filter(({ heldIn }) => heldIn).length;
  writeHead(transaction, withHeld({ ...head, pending: 0, refused }, -held));
}

/** Before a client reads or writes. Resolves with the reason if it must not. Only a new address needs its server. */
export async function claimStorage(
  storage: RoomStorage,
  claim: Claim,
): Promise<string | undefined> {
  const address = storedFormOf(claim.address);
  const parameters = parametersOf(claim.address);
  // `isAlone` is undefined until the server has been asked.
  const add = (id?: string, isAlone?: boolean, hasFiles?: unknown): Promise<string | undefined> =>
    storage.transact('relaxed', async (transaction) => {
      const app = await readApp(transaction);
      const head = await readHead(transaction);
      const noteTakeover = isAlone && !app.id ? await prepareTakeover(transaction) : undefined;
      let { addresses } = app;
      const [first = address] = addresses;
      // Without an app, the pending writes of an earlier version belong to the storage's first address.
      const pending = !app.id && head?.pending ? await readPending(transaction, head) : [];
      const madeAt = first === address ? madeAtOf(claim.address) : { address: first };
      for (const write of pending) if (!write.madeAt) putWrite(transaction, { ...write, madeAt });
      if (addresses.includes(address)) {
        if (!app.parameters) transaction.put(APP, 0, { ...app, parameters });
        if (app.id || claim.isWelcomed) claim.onConfirmed?.();
        return undefined;
      }
      const isConfirmed = !!id && id === app.id;
      const isUnused = isAlone && !app.id && !head?.pending && !hasFiles;
      if (isAlone !== undefined && hasPathOf(app, address) && !isConfirmed && !isUnused) {
        if (id && app.id) transaction.put(APP, 0, { ...app, isQueryStrict: true });
        // The address borrows the storage.
        else if (mayBorrow(app, claim.address)) return undefined;
      }
      // Without a user no server has ever answered, as at a mistyped address. Then no write was sent, and the app decides.
      if (isUnused || (isAlone && !app.id && id && !head?.user)) {
        refuseAll(transaction, head, pending);
        noteTakeover!();
        // No server has named the app, so no other address could ever be confirmed.
        addresses = [];
        for (const table of [KEPT, KEPT_HEAD, KEPT_LANES, LAST_RECEIPTS]) transaction.clear(table);
      }
      if (addresses.length > 0 && !isConfirmed) return reasonOf(app, address);
      transaction.put(APP, 0, {
        ...app,
        parameters: addresses.length > 0 ? app.parameters : parameters,
        addresses: [address, ...addresses].slice(0, ADDRESSES_MAX),
      });
      if (isConfirmed) claim.onConfirmed?.();
      return undefined;
    });
  const refusePending = (): Promise<void> =>
    storage.transact('relaxed', async (transaction) => {
      const head = await readHead(transaction);
      const noteTakeover = await prepareTakeover(transaction);
      if (head) refuseAll(transaction, head, await readPending(transaction, head));
      noteTakeover();
    });
  let asked: Promise<string | undefined> | undefined;
  const askApp = (): Promise<string | undefined> => (asked ??= askForApp(claim));
  const addAsked = async (): Promise<string | undefined> =>
    add(await askApp(), !(await claim.isShared?.()), (await claim.unsentFiles?.())?.pending);
  return (
    (await whyNotForClaims(storage, claim, refusePending)) ??
    ((await add()) && (await addAsked())) ??
    whyNotForToken(storage, claim, askApp)
  );
}

/**
 * Before a session sends anything. Another app can answer at a known address. If it was created since the last welcome, it
 * has replaced the storage's app, as after the deletion of a data folder. An older one gets nothing that is stored.
 * The kept writes of a replaced app are put aside, in case it is restored.
 *
 * @param app - undefined if the server is too old to name its app
 */
export async function admitApp(
  { clock, outbox, report }: Pick<Context, 'clock' | 'outbox' | 'report'>,
  rooms: Pick<RoomTable, 'forget'>,
  storage: FencedStorage,
  app: AppIdentity | undefined,
  address: string | undefined,
): Promise<void> {
  const { id, ageMs = Infinity } = app ?? {};
  const seenAtMs = clock.wallTimeMs();
  const [known, former] = await storage.transact('read', (transaction) =>
    Promise.all([
      readApp(transaction),
      transaction.get(FORMER_APP, 0) as Promise<FormerApp | undefined>,
    ]),
  );
  const isOther = (known.id ?? id) !== id;
  const own = address && storedFormOf(address);
  const isUnknown = !!own && known.addresses.length > 0 && !known.addresses.includes(own);
  const isBorrowed = isUnknown && hasPathOf(known, own);
  if (!id) {
    if (!isUnknown) return;
    const changed = known.parameters && changedNames(known.parameters, address!);
    if (isBorrowed && changed?.every((name) => isIrrelevant(known, name))) return;
  }
  if (isOther && isUnknown) {
    // The session's address has only borrowed the storage, or was dropped. The storage stays that of its app.
    if (isBorrowed)
      await storage.transact('strict', async (transaction) =>
        transaction.put(APP, 0, { ...(await readApp(transaction)), isQueryStrict: true }),
      );
    throw new Error(`${reasonOf(known, own)} (OtherApp)`);
  }
  const isProof = address && id && known.id === id && hasPathOf(known, address);
  const varying = union(
    known.varying,
    isProof && known.parameters ? changedNames(known.parameters, address) : [],
    isProof ? changedClaims(known, address) : [],
  );
  // The token may have chosen the other app, which then has not replaced the storage's.
  const isByToken = isOther && !!address && hasOtherToken(known, address);
  // A page of an earlier version has borrowed the storage, and nothing tells its writes from the others.
  const isMixed = known.doubted?.some((name) => known.isQueryStrict || !varying.includes(name));
  // The address that has lent the storage has never been confirmed, and may lead to another app.
  const takesOver = isUnknown && !known.id;
  const isBack = isOther && former && former.id === id;
  const isOlder = isBack || (isOther && seenAtMs - ageMs < known.seenAtMs!);
  const isExpired = former && former.untilMs < seenAtMs;
  const putsAside = isOther && !isOlder && (!former || isExpired);
  if (putsAside)
    await storage
      .transact('relaxed', async (transaction) => {
        transaction.put(FORMER_APP, 1, await transaction.list(KEPT));
        transaction.put(FORMER_APP, 0, { id: known.id, untilMs: seenAtMs + KEPT_MS });
      })
      // A full storage must still send. These writes are reported as lost in any case.
      .catch(() => {});
  if (isOlder || isByToken) for (const room of rooms.forget()) report(OTHER_APP, room);
  if (isOlder) {
    for (const { room } of outbox.lanes.values()) report(OTHER_APP, room);
    // Only the app's code knows whether what the other server has accepted belongs here.
    if (isBack) await outbox.reviveAccepted();
    await outbox.refusePending(OTHER_APP);
    await outbox.forgetAccepted();
  } else if (isMixed || isByToken) await outbox.refusePending(OTHER_APP);
  else if (takesOver) await outbox.forgetAccepted();
  const noting = storage.transact('relaxed', async (transaction, head) => {
    const { addresses, parameters, isQueryStrict, isTokenStrict, claims } =
      await readApp(transaction);
    const isTakeover = isOlder || isMixed || isByToken || takesOver;
    const noteTakeover = isTakeover ? await prepareTakeover(transaction) : undefined;
    const aside = isBack && ((await transaction.get(FORMER_APP, 1)) as KeptWrite[] | undefined);
    const onKept = aside && (await outbox.keep(transaction, aside));
    if (isOlder || (isExpired && !putsAside)) transaction.clear(FORMER_APP);
    const dropped = own && (isOther || takesOver) && addresses.find((it) => it !== own);
    if (dropped) {
      const unnamed = takesOver || isOlder ? dropped : undefined;
      // Before the commit, which may take effect although it is reported as failed.
      outbox.readdressed(await dropAddresses(transaction, head, own, unnamed));
    }
    noteTakeover?.();
    const others = isOther || takesOver ? [] : addresses.filter((it) => it !== own);
    transaction.put(APP, 0, {
      id,
      seenAtMs,
      addresses: own ? [own, ...others].slice(0, ADDRESSES_MAX) : addresses,
      parameters: address ? parametersOf(address) : parameters,
      varying,
      isQueryStrict: isQueryStrict && !isOther,
      isTokenStrict: isTokenStrict || (isByToken && isOlder),
      claims: (address && claimsOf(address)) || (isOther ? undefined : claims),
    });
    return onKept;
  });
  // A full storage must still send. The outbox reports it, and the next welcome is noted again.
  const onKept = await (isOther || isMixed || takesOver ? noting : void noting.catch(() => {}));
  if (onKept) onKept();
}
