/** Keeps the cache within its budget, and frees space on a full device. Unsent and kept files are never evicted. */
import type { RoomStorage } from '../storage/storage.ts';
import type { FilesContext } from './context.ts';
import { isFull } from './failures.ts';
import { BUDGET, CACHED, OPEN_BODIES, RESERVE, blocksTableOf } from './format.ts';
import type { Entry, OpenBody } from './format.ts';
import type { Reserve } from './reserve.ts';

/** Each cached file costs memory in all tabs, and a question to the server in each review. */
const CACHED_FILES_MAX = 2_000;
/** The leading tab keeps asking the server about each orphan. */
const ORPHANS_MAX = 200;
const FREED_BYTES_MIN = 8 * 2 ** 20;
/** A browser takes a moment until it counts what was deleted. */
export const FULL_PAUSES_MS: readonly number[] = [100, 200, 400, 800, 1600];
/** A body that has got no block for so long has lost its writer. */
export const ABANDONED_BODY_MS: number = 10 * 60_000;

/** For a device that is too full to open its rooms. Resolves with whether anything was deleted. */
export const evictAll = (storage: RoomStorage): Promise<boolean> =>
  storage.transact('strict', async (transaction) => {
    const cached = ((await transaction.list(CACHED)) as Entry[]).filter(
      ({ state, isKept }) => state === 'cached' && !isKept,
    );
    const open = (await transaction.list(OPEN_BODIES)) as OpenBody[];
    const hasBallast = (await transaction.get(RESERVE, 'has ballast')) === true;
    for (const { body } of [...cached, ...open]) transaction.clear(blocksTableOf(body));
    for (const { path } of cached) transaction.delete(CACHED, path);
    transaction.clear(OPEN_BODIES);
    transaction.clear(RESERVE);
    return hasBallast || cached.length + open.length > 0;
  });

export class Space {
  readonly #context: FilesContext;
  readonly #defaultBudget: number;
  readonly #reserve: Reserve | undefined;

  constructor(context: FilesContext, defaultBudget: number, reserve: Reserve | undefined) {
    this.#context = context;
    this.#defaultBudget = defaultBudget;
    this.#reserve = reserve;
  }

  async budget(): Promise<number> {
    const stored = await this.#context.storage.transact('read', (it) => it.get(BUDGET, 0));
    return (stored as number | undefined) ?? this.#defaultBudget;
  }

  /** It is stored, because uploads go on after a reload before the app can name it again. */
  async setBudget(bytes: number): Promise<void> {
    const { storage, catalog } = this.#context;
    await catalog.loaded();
    await this.insist(() => storage.transact('relaxed', async (it) => it.put(BUDGET, 0, bytes)));
    await this.trim();
  }

  async trim(): Promise<void> {
    const budget = await this.budget();
    for (const orphan of this.#evictable('orphaned').slice(0, -ORPHANS_MAX))
      await this.#context.catalog.send(orphan, 'space.needed');
    let bytes = 0;
    let count = 0;
    for (const entry of this.#evictable('cached').toReversed()) {
      // A file that can never fit must not push out the others.
      const fits = entry.ref.size <= budget;
      if (fits) bytes += entry.ref.size;
      if (!fits || bytes > budget || ++count > CACHED_FILES_MAX)
        await this.#context.catalog.send(entry, 'space.needed');
    }
  }

  /** Rejects if the blocks of a new file have left too little for the outbox, although the cache was evicted. */
  keepReserve(fileBytes: number): Promise<void> {
    return this.insist(async () => this.#reserve?.check(fileBytes));
  }

  /** Repeats a write that has met a full quota, until nothing is left to evict. */
  async insist(write: () => Promise<void>): Promise<void> {
    const pausesMs = [...FULL_PAUSES_MS];
    for (let bytes = FREED_BYTES_MIN; ; bytes *= 2)
      try {
        return await write();
      } catch (error) {
        if (!isFull(error)) throw error;
        const pauseMs = (await this.free(bytes)) ? FULL_PAUSES_MS[0] : pausesMs.shift();
        if (pauseMs === undefined) throw error;
        await new Promise<void>((resolve) => this.#context.clock.setTimeout(resolve, pauseMs));
      }
  }

  /** Resolves with false if nothing was left to evict. */
  async free(bytes = FREED_BYTES_MIN): Promise<boolean> {
    await this.removeAbandonedBodies();
    const cached = this.#evictable('cached');
    const entries = cached.length > 0 ? cached : this.#evictable('orphaned');
    let freed = 0;
    for (const entry of entries) {
      if (freed >= bytes) break;
      await this.#context.catalog.send(entry, 'space.needed');
      freed += entry.ref.size;
    }
    return entries.length > 0;
  }

  /** Resolves with whether younger open bodies are left. */
  removeAbandonedBodies(): Promise<boolean> {
    const { storage, clock } = this.#context;
    return storage.transact('relaxed', async (transaction) => {
      const open = (await transaction.list(OPEN_BODIES)) as OpenBody[];
      const abandoned = open.filter(
        ({ writtenAtMs }) => Math.abs(clock.wallTimeMs() - writtenAtMs) > ABANDONED_BODY_MS,
      );
      for (const { body } of abandoned) {
        transaction.clear(blocksTableOf(body));
        transaction.delete(OPEN_BODIES, body);
      }
      return open.length > abandoned.length;
    });
  }

  /** The least recently used comes first. */
  #evictable(kind: 'cached' | 'orphaned'): Entry[] {
    return this.#context.catalog
      .list(({ state, isKept }) => state === kind && !isKept)
      .toSorted((a, b) => a.usedAtMs - b.usedAtMs);
  }
}
