/**
 * A draft that was attached at an address which no server had confirmed has that address in `madeAt`, as a write does
 * (session/address-check.ts). This refuses the draft unless the address leads to the storage's app.
 */
import type { FrontContext } from '../front/room.ts';
import { askForApp } from '../session/ask-server.ts';
import { leadsToOwnApp, type DoubtedAddress } from '../session/other-address.ts';
import { madeAtOf, storedFormOf } from '../session/url-parameters.ts';
import { idsIn } from '../storage/file-ids.ts';
import { WRITES, readApp, type MadeAt, type StoredWrite } from '../storage/format.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { readTakeovers } from '../storage/takeovers.ts';
import type { Catalog } from './catalog.ts';
import { HttpFailure, isFull } from './failures.ts';
import type { Entry } from './format.ts';
import { OTHER_APP } from './takeover.ts';

/** The files of the writes that were refused because of their address, or may still be. */
async function idsInDoubtedWrites(transaction: StorageTransaction): Promise<Set<string>> {
  const { written } = await readTakeovers(transaction);
  const writes = (await transaction.list(WRITES)) as StoredWrite[];
  return new Set([...written, ...writes.flatMap((it) => (it.madeAt ? idsIn(it.body) : []))]);
}

export class BorrowedDrafts {
  readonly #front: FrontContext;
  readonly #catalog: Catalog;
  /** The paths of the accepted drafts that a full device could not change. */
  readonly #accepted = new Set<string>();
  /** The address that was asked last. */
  #doubted: DoubtedAddress | undefined;
  #deciding: Promise<void> | undefined;

  constructor(front: FrontContext, catalog: Catalog) {
    this.#front = front;
    this.#catalog = catalog;
  }

  /** For a new draft. Undefined if this client's address is one of the storage's, or if it borrows no storage. */
  async madeAt(): Promise<MadeAt | undefined> {
    const { home, outbox } = this.#front.files;
    if (!home?.dial) return undefined;
    const { addresses } = await outbox.transact('read', readApp);
    const madeAt = madeAtOf(home.address);
    return addresses.length === 0 || addresses.includes(madeAt.address) ? undefined : madeAt;
  }

  /** To be called before any request that names drafts. Rejects if it has to be tried again. */
  async decideAll(): Promise<void> {
    for (let first; (first = this.#undecided()[0]);)
      await (this.#deciding ??= this.#decide(first.madeAt!).finally(() => {
        this.#deciding = undefined;
      }));
  }

  #undecided(): Entry[] {
    return this.#catalog.list(
      (it) => !!it.madeAt && it.state === 'draft' && !this.#accepted.has(it.path),
    );
  }

  async #decide(madeAt: MadeAt): Promise<void> {
    const { clock, files, status } = this.#front;
    const { outbox: storage } = files;
    const { address, dial, dialAt } = files.home!;
    const { id: ownId, addresses } = await storage.transact('read', readApp);
    const isListed = addresses.includes(storedFormOf(address));
    if (!isListed && !(ownId && dial && (await askForApp({ clock, dial })) === ownId))
      throw new HttpFailure(401, 'the address may lead to another app');
    if (this.#doubted?.madeAt.address !== madeAt.address) this.#doubted = { madeAt, silences: 0 };
    const overHttp = status().transport === 'http';
    const asker = { clock, storage, address, dialAt, ownId, overHttp };
    const isOwn = await leadsToOwnApp(asker, this.#doubted);
    if (isOwn === undefined)
      throw new Error('the address at which a file was attached does not answer');
    // The app decides about the draft of such a write when it resends or discards the write.
    const written = isOwn ? undefined : await storage.transact('read', idsInDoubtedWrites);
    for (const entry of this.#undecided().filter((it) => it.madeAt!.address === madeAt.address))
      if (written?.has(entry.ref.id) === false)
        await this.#catalog.send(entry, 'app.changed', OTHER_APP);
      else await this.#accept(entry);
  }

  /** A device that is full of unsent files gets space only by uploading them. */
  async #accept({ path }: Entry): Promise<void> {
    try {
      await this.#catalog.change(path, 'relaxed', (it) => it && { ...it, madeAt: undefined });
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#accepted.add(path);
    }
  }
}
