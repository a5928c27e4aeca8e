/** Writes and reads the bytes of files, one block in each transaction. */
import { BLOCK_BYTES } from '../../files/identity.ts';
import { RoomError } from '../errors.ts';
import { newWriter } from '../storage/format.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { readTakeovers } from '../storage/takeovers.ts';
import type { FilesContext } from './context.ts';
import { fileError } from './failures.ts';
import { OPEN_BODIES, blocksTableOf, type Entry, type RoomFile } from './format.ts';
import type { BlobLike } from './ports.ts';
import { ABANDONED_BODY_MS, type Space } from './space.ts';

export class BodyWriter {
  readonly #context: FilesContext;
  readonly #space: Space;
  readonly #body: string;
  readonly #patienceMs: number;
  #blocks = 0;

  /** The body counts as abandoned if it gets no block for `patienceMs`. */
  constructor(context: FilesContext, space: Space, patienceMs: number = ABANDONED_BODY_MS) {
    this.#patienceMs = patienceMs;
    this.#context = context;
    this.#space = space;
    this.#body = newWriter(context.random);
  }

  async add(block: Uint8Array): Promise<void> {
    const { storage, clock } = this.#context;
    const body = this.#body;
    // Browsers put large values into files of their own, which a later transaction would not flush.
    await this.#space.insist(() =>
      storage.transact('strict', async (transaction) => {
        await this.#assertIntact(transaction);
        // An earlier time shortens the patience also in the tabs of earlier releases.
        const writtenAtMs = clock.wallTimeMs() - ABANDONED_BODY_MS + this.#patienceMs;
        transaction.put(OPEN_BODIES, body, { body, writtenAtMs });
        transaction.put(blocksTableOf(body), this.#blocks, block);
      }),
    );
    this.#blocks += 1;
  }

  /** Gives the body its entry. If another tab has stored the file meanwhile, that copy stays. */
  async commit(file: RoomFile, fields: Pick<Entry, 'state' | 'isKept' | 'madeAt'>): Promise<void> {
    const { catalog, clock, outbox } = this.#context;
    const body = this.#body;
    await this.#space.keepReserve(file.ref.size);
    const { count: takeovers } = await outbox.transact('read', readTakeovers);
    const nowMs = clock.wallTimeMs();
    const entry = { ...file, ...fields, body, addedAtMs: nowMs, usedAtMs: nowMs };
    return this.#space.insist(() =>
      catalog.change(file.path, 'strict', async (existing, transaction) => {
        await this.#assertIntact(transaction);
        transaction.delete(OPEN_BODIES, body);
        if (existing) transaction.clear(blocksTableOf(body));
        return existing ?? (takeovers ? { ...entry, takeovers } : entry);
      }),
    );
  }

  /** Does nothing after a commit. It never rejects, because `Space` removes what it leaves. */
  async abandon(): Promise<void> {
    const removing = this.#context.storage.transact('relaxed', async (transaction) => {
      if ((await transaction.get(OPEN_BODIES, this.#body)) === undefined) return;
      transaction.clear(blocksTableOf(this.#body));
      transaction.delete(OPEN_BODIES, this.#body);
    });
    await removing.catch(() => {});
  }

  async #assertIntact(transaction: StorageTransaction): Promise<void> {
    if (this.#blocks === 0 || (await transaction.get(OPEN_BODIES, this.#body))) return;
    const reason = 'the first part of a file was deleted while the rest was being stored';
    throw new RoomError({ errorName: 'StorageCleared', reason });
  }
}

export async function* blocksOf(blob: BlobLike): AsyncIterable<Uint8Array> {
  const { size } = blob;
  for (let start = 0; start < size; start += BLOCK_BYTES) {
    const end = Math.min(size, start + BLOCK_BYTES);
    const block = new Uint8Array(await blob.slice(start, end).arrayBuffer());
    if (block.length !== end - start) throw new Error('it has changed while it was read');
    yield block;
  }
}

/** Reads up to `length` bytes. Rejects with 'FileDamaged' if the storage lacks some. */
export async function readBytes(
  { storage }: FilesContext,
  entry: Entry,
  start: number,
  length: number,
): Promise<Uint8Array> {
  const bytes = new Uint8Array(Math.min(length, entry.ref.size - start));
  for (let filled = 0; filled < bytes.length;) {
    const number = Math.floor((start + filled) / BLOCK_BYTES);
    const skipped = (start + filled) % BLOCK_BYTES;
    const block = await storage.transact('read', (it) => it.get(blocksTableOf(entry.body), number));
    const part = (block as Uint8Array | undefined)?.subarray(
      skipped,
      skipped + bytes.length - filled,
    );
    if (!part?.length) throw fileError(entry, 'FileDamaged', 'this device has lost its bytes');
    bytes.set(part, filled);
    filled += part.length;
  }
  return bytes;
}
