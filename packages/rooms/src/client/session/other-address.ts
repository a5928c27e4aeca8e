/** Finds out whether an address that no server had confirmed leads to a storage's app. The client's own address must be known to do so. */
import type { Clock, Connection } from '@odradek/ports';
import { APP, readApp, type MadeAt } from '../storage/format.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { askForApp } from './ask-server.ts';
import { hasPathOf } from './own-app.ts';
import { changedNames, isIrrelevant, restoredAddress, storedFormOf } from './url-parameters.ts';

/** So often an address may fail to answer while the client's own one does. */
const SILENCES_MAX = 4;

export interface Addresses {
  /** What `dial` connects to, as `claimStorage` has got it. */
  readonly address?: string | undefined;
  /** As `dial`, for that address with another query. */
  readonly dialAt?: ((address: string, overHttp?: boolean) => Promise<Connection>) | undefined;
}

export interface Asker extends Addresses {
  readonly clock: Clock;
  readonly storage: {
    transact<T>(mode: 'read', work: (transaction: StorageTransaction) => Promise<T>): Promise<T>;
    transact<T>(mode: 'relaxed', work: (transaction: StorageTransaction) => Promise<T>): Promise<T>;
  };
  /** Of the storage's app. */
  readonly ownId: string | undefined;
  readonly overHttp: boolean;
}

export interface DoubtedAddress {
  readonly madeAt: MadeAt;
  silences: number;
}

export const isOwnAddress = ({ address }: Addresses, madeAt: MadeAt): boolean =>
  !!address && madeAt.address === storedFormOf(address);

/** It is false also if nothing can tell. Undefined means that it has to be tried again. */
export async function leadsToOwnApp(
  asker: Asker,
  doubted: DoubtedAddress,
): Promise<boolean | undefined> {
  const { clock, storage, address, dialAt, ownId, overHttp } = asker;
  const { madeAt } = doubted;
  const { parameters } = madeAt;
  const app = await storage.transact('read', readApp);
  if (isOwnAddress(asker, madeAt) || app.addresses.includes(madeAt.address)) return true;
  if (!address || !parameters || !hasPathOf(app, madeAt.address)) return false;
  const varies = (name: string): boolean => isIrrelevant(app, name);
  const restored = restoredAddress(madeAt, address);
  const lost = changedNames(parameters, restored);
  if (!lost.every(varies)) return false;
  if (restored === address) return true;
  if (ownId && dialAt) {
    const ask = (at: string): Promise<string | undefined> =>
      askForApp({ clock, dial: () => dialAt(at, overHttp) });
    const id = await ask(restored);
    if (id === ownId) return true;
    if (id) return noteOtherApp(asker);
    // If the own address is silent too, the network has failed.
    if ((await ask(address)) === undefined || ++doubted.silences < SILENCES_MAX) return undefined;
  }
  // A signature that was lost may be the reason for the silence.
  return lost.length > 0 && changedNames(parameters, address).every(varies);
}

async function noteOtherApp({ storage }: Asker): Promise<false> {
  const noting = storage.transact('relaxed', async (transaction) =>
    transaction.put(APP, 0, { ...(await readApp(transaction)), isQueryStrict: true }),
  );
  // A full storage must not hold up the room.
  await noting.catch(() => {});
  return false;
}
