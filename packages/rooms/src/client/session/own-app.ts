/**
 * A storage belongs to one app. A write is made before any server has answered, so it is made for an address. Clients
 * share a storage only if their addresses are known to lead to the same app.
 */
import { toggleRow } from '../../records/digest.ts';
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
import type { StoredWrite } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';
import { FRAME_LIMITS } from './server-link.ts';
import type { ServerLinkOptions } from './server-link.ts';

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
}

/** A query can choose the app, but can have secrets. So it is kept as a digest, without the tokens that a login changes. */
const storedFormOf = (address: string): string =>
  address.replace(/\?.*/, (query) => {
    let digest = 0;
    for (const unit of query.replace(/(token|auth|jwt|ticket)=[^&]*/gi, ''))
      digest = toggleRow(0, digest, unit.charCodeAt(0));
    return `?${digest}`;
  });

/** Before a client reads or writes. Resolves with the reason if it must not. Only a new address needs its server. */
export async function claimStorage(
  storage: RoomStorage,
  claim: Claim,
): Promise<string | undefined> {
  const address = storedFormOf(claim.address);
  const add = (id?: string, isAlone?: boolean): Promise<string | undefined> =>
    storage.transact('relaxed', async (transaction) => {
      const app = await readApp(transaction);
      let { addresses } = app;
      if (addresses.includes(address)) return undefined;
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
      if (addresses.length > 0 && !(id && id === app.id))
        return `the data belongs to the app at ${addresses[0]}, and ${address} is not known to be the same: use a \`name\` for each app, or delete the data`;
      transaction.put(APP, 0, {
        ...app,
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
  if (isOther && seenAtMs - ageMs < known.seenAtMs!) {
    for (const { room } of outbox.lanes.values()) report(OTHER_APP, room);
    for (const key of cache.spare) cache.drop(key);
    await outbox.abandon(OTHER_APP);
  }
  const noting = storage.transact('relaxed', async (transaction) => {
    const { addresses } = await readApp(transaction);
    const isReplaced = address && (isOther || addresses.length === 0);
    transaction.put(APP, 0, {
      id,
      seenAtMs,
      addresses: isReplaced ? [storedFormOf(address)] : addresses,
    });
  });
  // A full storage must still send. The outbox reports it, and the next welcome is noted again.
  await (isOther ? noting : void noting.catch(() => {}));
}
