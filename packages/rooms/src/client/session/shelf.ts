/**
 * The stored copies of rooms. Changes are stored in the background, each copy's records together with its
 * position. So a stored copy may be old, but is never torn. Copies that nobody uses stay until their space is needed.
 */
import type { FencedStorage, Opened } from '../storage/fenced-storage.ts';
import { COPIES, copyKeyOf, recordsTableOf } from '../storage/format.ts';
import type { CopiedRecord, CopyHead } from '../storage/format.ts';
import type { StorageKey } from '../storage/storage.ts';
import { Chore } from './chore.ts';
import type { ChoreHost } from './chore.ts';

/** A record to store, or undefined to delete one. */
export type Edit = readonly [key: StorageKey, record: CopiedRecord | undefined];

interface Unsaved {
  head: CopyHead;
  /** Undefined if the whole copy has to be written. */
  edits: Map<StorageKey, CopiedRecord | undefined> | undefined;
  all: () => readonly Edit[];
}

/** What a copy costs besides its records. It limits the number of copies. */
const COPY_BYTES = 8 * 1024;
const EDITS_MAX = 50_000;

export class Shelf {
  /** By key. */
  readonly heads = new Map<string, CopyHead>();
  readonly #keysByRoom = new Map<string, Set<string>>();
  /** The copies that are not in use, the least recently used first. */
  readonly #spare = new Set<string>();
  readonly #dropped = new Set<string>();
  readonly #storage: FencedStorage;
  readonly #saving: Chore;
  readonly #budgetBytes: number;
  #unsaved = new Map<string, Unsaved>();
  #beingSaved = new Map<string, Unsaved>();
  #bytes = 0;

  constructor({ storage, copies }: Opened, host: ChoreHost, budgetBytes: number) {
    this.#storage = storage;
    this.#budgetBytes = budgetBytes;
    this.#saving = new Chore(host, () => this.#save());
    for (const head of copies.toSorted((one, other) => one.usedAtMs - other.usedAtMs)) {
      this.#list(head);
      this.#spare.add(copyKeyOf(head));
    }
  }

  get problem(): string | undefined {
    return this.#saving.problem;
  }

  get spare(): ReadonlySet<string> {
    return this.#spare;
  }

  /** Protects a copy from eviction until `release`. */
  use(key: string): CopyHead | undefined {
    this.#spare.delete(key);
    return this.heads.get(key);
  }

  release(key: string): void {
    if (this.heads.has(key)) this.#spare.add(key);
    this.#evict(this.#budgetBytes);
  }

  /** In any order. */
  async records(key: string): Promise<CopiedRecord[]> {
    if (!this.heads.has(key)) return [];
    const unsaved = this.#unsaved.get(key) ?? this.#beingSaved.get(key);
    if (unsaved !== undefined) return unsaved.all().map(([, record]) => record!);
    const table = recordsTableOf(key);
    return this.#storage.transact('read', (it) => it.list(table) as Promise<CopiedRecord[]>);
  }

  /** @param all - returns the records that belong to the latest `head` of this copy */
  save(head: CopyHead, edits: readonly Edit[], all: Unsaved['all']): void {
    const key = copyKeyOf(head);
    const unsaved = this.#unsaved.get(key) ?? { head, all, edits: new Map() };
    this.#unsaved.set(key, Object.assign(unsaved, { head, all }));
    for (const [at, record] of edits) unsaved.edits?.set(at, record);
    if ((unsaved.edits?.size ?? 0) > EDITS_MAX) unsaved.edits = undefined;
    this.#list(head);
    this.#evict(this.#budgetBytes);
    this.#saving.request();
  }

  drop(key: string): void {
    const head = this.heads.get(key);
    if (head === undefined) return;
    this.#bytes -= head.bytes + COPY_BYTES;
    const keys = this.#keysByRoom.get(head.room)!;
    for (const all of [this.heads, keys, this.#spare, this.#unsaved, this.#beingSaved])
      all.delete(key);
    if (keys.size === 0) this.#keysByRoom.delete(head.room);
    this.#dropped.add(key);
    this.#saving.request();
  }

  dropSpareOf(room: string): void {
    for (const key of this.#keysByRoom.get(room) ?? []) if (this.#spare.has(key)) this.drop(key);
  }

  /** Frees half of the space, as far as copies that nobody uses can give it. */
  makeSpace(): void {
    this.#evict(this.#bytes / 2);
  }

  close(): Promise<void> {
    return this.#saving.close();
  }

  #list(head: CopyHead): void {
    const key = copyKeyOf(head);
    this.#bytes += head.bytes - (this.heads.get(key)?.bytes ?? -COPY_BYTES);
    this.heads.set(key, head);
    this.#keysByRoom.set(
      head.room,
      (this.#keysByRoom.get(head.room) ?? new Set<string>()).add(key),
    );
  }

  #evict(bytesMax: number): void {
    for (const key of this.#spare) {
      if (this.#bytes <= bytesMax) return;
      this.drop(key);
    }
  }

  async #save(): Promise<void> {
    // Deletions go alone, so that they succeed when the storage is full.
    while (this.#dropped.size > 0) await this.#erase();
    if (this.#unsaved.size === 0) return;
    [this.#beingSaved, this.#unsaved] = [this.#unsaved, new Map()];
    const changes = Array.from(this.#beingSaved, ([key, { head, edits, all }]) => ({
      key,
      head,
      isWhole: edits === undefined,
      edits: edits ?? all(),
    }));
    try {
      await this.#storage.transact('relaxed', (transaction) => {
        for (const { key, head, isWhole, edits } of changes) {
          const table = recordsTableOf(key);
          if (isWhole) transaction.clear(table);
          for (const [at, record] of edits)
            if (record === undefined) transaction.delete(table, at);
            else transaction.put(table, at, record);
          transaction.put(COPIES, key, head);
        }
      });
    } catch (error) {
      for (const [key, failed] of this.#beingSaved)
        this.#unsaved.set(key, { ...(this.#unsaved.get(key) ?? failed), edits: undefined });
      if (isFull(error)) this.makeSpace();
      throw error;
    } finally {
      this.#beingSaved.clear();
    }
  }

  async #erase(): Promise<void> {
    const keys = [...this.#dropped];
    await this.#storage.transact('strict', (transaction) => {
      for (const key of keys) {
        transaction.clear(recordsTableOf(key));
        transaction.delete(COPIES, key);
      }
    });
    for (const key of keys) this.#dropped.delete(key);
  }
}

const isFull = (error: unknown): boolean =>
  (error as Error | undefined)?.name === 'QuotaExceededError';
