/**
 * A storage belongs to one app. A write is made before any server has answered, so it is made for an address. Clients
 * share a storage only if their addresses are known to lead to the same app.
 *
 * There is one exception. While its server does not answer, an address may *borrow* the storage if only its query is new,
 * as with `?build=42`. The changed parameters are then *doubted*, and the pending writes are sent only if the next welcome
 * shows that those parameters do not choose the app.
 */
import { FrameReader, frameHead } from '../../wire/frames.ts';
import { PROTOCOL_VERSION } from '../../wire/messages.ts';
import type { AppIdentity } from '../../wire/messages.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import {
  APP,
  KEPT,
  KEPT_HEAD,
  KEPT_LANES,
  WRITES,
  readApp,
  readHead,
  writeHead,
} from '../storage/format.ts';
import type { StoredApp, StoredWrite } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';
import { FRAME_LIMITS } from './server-link.ts';
import type { ServerLinkOptions } from './server-link.ts';
import { changedNames, digestOf, mayBorrow, parametersOf } from './url-parameters.ts';
import { pathOf, union, unproven } from './url-parameters.ts';

const ADDRESSES_MAX = 8;
const ANSWER_MS = 10_000;

const OTHER_APP = {
  state: 'refused',
  errorName: 'OtherApp',
  reason: 'earlier writes may be for another app, and are not sent: use a `name` for each app',
} as const;

type Asking = Pick<ServerLinkOptions, 'clock' | 'dial'>;

export interface Claim extends Asking {
  readonly address: string;
  /** Whether another client has the storage open. */
  readonly isShared?: () => Promise<boolean>;
  /** Called if the address only borrows the storage. */
  readonly onBorrowed?: () => void;
}

const hasPathOf = ({ addresses }: StoredApp, address: string): boolean =>
  addresses.some((known) => pathOf(known) === pathOf(address));

const reasonOf = ({ addresses }: StoredApp, address: string): string =>
  `the data belongs to the app at ${addresses[0]}, and ${address} is not known to be the same: use a \`name\` for each app, or delete the data`;

/** A query can choose the app, but can have secrets. So it is kept as a digest, without the tokens that a login changes. */
const storedFormOf = (address: string): string =>
  address.replace(
    /\?.*/,
    (query) => `?${digestOf(query.replace(/(token|auth|jwt|ticket)=[^&]*/gi, ''))}`,
  );

/** Before a client reads or writes. Resolves with the reason if it must not. Only a new address needs its server. */
export async function claimStorage(
  storage: RoomStorage,
  claim: Claim,
): Promise<string | undefined> {
  const address = storedFormOf(claim.address);
  const parameters = parametersOf(claim.address);
  // `isAlone` is undefined until the server has been asked.
  const add = (id?: string, isAlone?: boolean): Promise<string | undefined> =>
    storage.transact('relaxed', async (transaction) => {
      const app = await readApp(transaction);
      let { addresses } = app;
      if (addresses.includes(address)) {
        if (!app.parameters) transaction.put(APP, 0, { ...app, parameters });
        return undefined;
      }
      if (isAlone !== undefined && hasPathOf(app, address) && !(id && id === app.id)) {
        if (id && app.id) transaction.put(APP, 0, { ...app, isQueryStrict: true });
        // Without the id of the storage's app, no welcome can end a doubt.
        else if (mayBorrow(app, claim.address, isAlone && !!app.id)) {
          const doubted = union(app.doubted, changedNames(app, claim.address));
          transaction.put(APP, 0, { ...app, doubted });
          claim.onBorrowed?.();
          return undefined;
        }
      }
      const head = await readHead(transaction);
      // Without a user no server has ever answered, as at a mistyped address. Then no write was sent, and the app decides.
      if (isAlone && !app.id && (!head?.pending || (id && !head.user))) {
        if (head?.pending) {
          for (const write of (await transaction.list(WRITES)) as StoredWrite[])
            transaction.put(WRITES, write.sequence, {
              ...write,
              outcome: write.outcome ?? OTHER_APP,
            });
          writeHead(transaction, { ...head, pending: 0, refused: head.refused + head.pending });
        }
        // No server has named the app, so no other address could ever be confirmed.
        addresses = [];
        for (const table of [KEPT, KEPT_HEAD, KEPT_LANES]) transaction.clear(table);
      }
      if (addresses.length > 0 && !(id && id === app.id)) return reasonOf(app, address);
      transaction.put(APP, 0, {
        ...app,
        parameters: addresses.length > 0 ? app.parameters : parameters,
        addresses: [address, ...addresses].slice(0, ADDRESSES_MAX),
      });
      return undefined;
    });
  return (await add()) && add(await askForApp(claim), !(await claim.isShared?.()));
}

/** Undefined if the server cannot be reached, or does not tell. */
function askForApp({ clock, dial }: Asking): Promise<string | undefined> {
  const [timer, frames] = [new Timer(clock), new FrameReader(FRAME_LIMITS)];
  const answer = new Promise<string | undefined>((resolve) => {
    const giveUp = (): void => resolve(undefined);
    timer.limit(ANSWER_MS, giveUp);
    dial()
      .then((connection) => {
        void answer.then(() => connection.destroy());
        connection.start({
          onBytes(chunk, isOwned) {
            try {
              frames.add(chunk, isOwned);
              const frame = frames.next();
              if (frame) resolve((frame.message as { app?: AppIdentity }).app?.id);
            } catch {
              giveUp();
            }
          },
          onDrain() {},
          onClose: giveUp,
        });
        connection.send([
          frameHead({ type: 'hello', version: PROTOCOL_VERSION, writer: '-', asksApp: true }),
        ]);
      })
      .catch(giveUp);
  });
  return answer.finally(() => timer.clear());
}

/**
 * Before a session sends anything. Another app can answer at a known address. If it was created since the last welcome, it
 * has replaced the storage's app, as after the deletion of a data folder. An older one gets nothing that is stored.
 */
export async function admitApp(
  { clock, outbox, cache, report }: Pick<Context, 'clock' | 'outbox' | 'cache' | 'report'>,
  storage: FencedStorage,
  { id, ageMs = Infinity }: AppIdentity,
  address: string | undefined,
): Promise<void> {
  const seenAtMs = clock.wallTimeMs();
  const known = await storage.transact('read', readApp);
  const isOther = (known.id ?? id) !== id;
  const own = address && storedFormOf(address);
  if (isOther && own && known.doubted && !known.addresses.includes(own)) {
    // The session's address has only borrowed the storage, which stays that of its app.
    await storage.transact('strict', async (transaction) =>
      transaction.put(APP, 0, { ...(await readApp(transaction)), isQueryStrict: true }),
    );
    throw new Error(`${reasonOf(known, own)} (OtherApp)`);
  }
  const isProof = address && known.id === id && known.parameters && hasPathOf(known, address);
  const varying = union(known.varying, isProof ? changedNames(known, address) : []);
  // A page of another app may have borrowed the storage, and nothing tells its writes from the others.
  const isMixed = unproven({ ...known, varying }, known.doubted ?? []).length > 0;
  if (isOther && seenAtMs - ageMs < known.seenAtMs!) {
    for (const { room } of outbox.lanes.values()) report(OTHER_APP, room);
    for (const key of cache.spare) cache.drop(key);
    await outbox.abandon(OTHER_APP);
  } else if (isMixed) await outbox.refusePending(OTHER_APP);
  const noting = storage.transact('relaxed', async (transaction) => {
    const { addresses, parameters, isQueryStrict } = await readApp(transaction);
    const others = isOther ? [] : addresses.filter((it) => it !== own);
    transaction.put(APP, 0, {
      id,
      seenAtMs,
      addresses: own ? [own, ...others].slice(0, ADDRESSES_MAX) : addresses,
      parameters: address ? parametersOf(address) : parameters,
      varying,
      isQueryStrict: isQueryStrict && !isOther,
    });
  });
  // A full storage must still send. The outbox reports it, and the next welcome is noted again.
  await (isOther || isMixed ? noting : void noting.catch(() => {}));
}
