/** Stores the copies of rooms in the background. Copies that nobody uses stay until their space is needed. */
import type { FencedStorage, Opened } from '../storage/fenced-storage.ts';
import { copyKeyOf } from '../storage/format.ts';
import type { CopyHead } from '../storage/format.ts';
import { Chore } from './chore.ts';
import type { ChoreHost } from './chore.ts';
import { DRAFT, FOLDING, StoredCopy, erase } from './stored-copy.ts';
import type { StoredHead } from './stored-copy.ts';

/** What a copy costs besides its records. It limits the number of copies. */
const COPY_BYTES = 8 * 1024;

/** Of queries that nobody uses. Each costs a `check` after each connect. */
const SPARE_ANSWERS_MAX = 1000;

const isAnswer = (key: string): boolean => key.includes('?["');

const spaceOf = (head: StoredHead | undefined): number =>
  head ? COPY_BYTES + head.bytes + (head.draft?.bytes ?? 0) : 0;

export class Cache {
  /** By key. */
  readonly heads = new Map<string, StoredHead>();
  /** The copies that are not in use, the least recently used first. */
  readonly spare = new Set<string>();
  /** The copies that are in use or unsaved. */
  readonly #open = new Map<string, StoredCopy>();
  /** Each with its latest head, until the steps to that are planned. */
  readonly #unsaved = new Map<string, CopyHead | undefined>();
  readonly #dropped = new Set<string>();
  /** The copies that have given way while in use. They are not stored again during that use. */
  readonly #inMemory = new Set<string>();
  readonly #storage: FencedStorage;
  readonly #host: ChoreHost;
  readonly #saving: Chore;
  #budgetBytes: number;
  #bytes = 0;

  constructor({ storage, copies }: Opened, host: ChoreHost, budgetBytes: number) {
    this.#storage = storage;
    this.#host = host;
    this.#budgetBytes = budgetBytes;
    this.#saving = new Chore(host, () => this.#save());
    const drafts = new Map<string, StoredHead>();
    for (let head of [...copies].sort((one, other) => one.usedAtMs - other.usedAtMs)) {
      if ((head.kind as string) === FOLDING) head = { ...head, kind: 'rows' };
      const key = copyKeyOf(head);
      if (key.startsWith(DRAFT)) drafts.set(key.slice(DRAFT.length), head);
      else {
        this.#list(key, head);
        this.spare.add(key);
      }
    }
    // An earlier version may have changed a copy or deleted a draft. Rows that were being folded are then torn.
    for (const [key, { draft, ...head }] of this.heads)
      if (draft && !drafts.delete(key))
        if (draft.load) this.#list(key, head);
        else this.drop(key);
    for (const [key, { draft }] of drafts) {
      if (draft) this.drop(key);
      this.#dropped.add(DRAFT + key);
      this.#saving.request();
    }
  }

  get problem(): string | undefined {
    return this.#inMemory.size > 0
      ? 'it is full (QuotaExceededError), so open rooms are only in memory'
      : this.#saving.problem;
  }

  /** Protects a copy from eviction until `release`. */
  use(key: string): StoredCopy {
    const copy = this.#open.get(key) ?? new StoredCopy(this.#storage, key, this.heads.get(key));
    this.#open.set(key, copy);
    this.spare.delete(key);
    return copy;
  }

  release(key: string): void {
    if (this.heads.has(key)) this.spare.add(key);
    if (!this.#unsaved.has(key)) this.#open.delete(key);
    if (this.#inMemory.delete(key)) this.#host.onProblem();
    if (isAnswer(key))
      for (const old of [...this.spare].filter(isAnswer).slice(0, -SPARE_ANSWERS_MAX))
        this.drop(old);
    this.#evict();
  }

  /** Follows each change of a copy that is in use. */
  save(latest: Omit<CopyHead, 'bytes'>): void {
    const key = copyKeyOf(latest);
    if (this.#inMemory.has(key)) return;
    const head = { bytes: this.heads.get(key)?.bytes ?? 0, ...latest };
    this.#list(key, head);
    this.#unsaved.set(key, head);
    this.#saving.request();
  }

  drop(key: string): void {
    if (!this.heads.has(key)) return;
    this.#bytes -= spaceOf(this.heads.get(key));
    this.heads.delete(key);
    this.#unsaved.delete(key);
    this.#open.get(key)?.dropped();
    if (this.spare.delete(key)) this.#open.delete(key);
    this.#dropped.add(key).add(DRAFT + key);
    this.#saving.request();
  }

  dropSpareOf(room: string): void {
    for (const key of this.spare) if (this.heads.get(key)!.room === room) this.drop(key);
  }

  /**
   * The quota is full. For a write all spare copies go, or else those in use. For a copy the older spare ones go, or else
   * that copy. Returns whether anything goes.
   */
  makeSpace(forCopy?: string): boolean {
    this.#budgetBytes = Math.min(this.#budgetBytes, this.#bytes / 2);
    this.#evict(forCopy ? this.#budgetBytes : 0);
    if (this.#dropped.size === 0)
      for (const key of forCopy ? [forCopy] : this.heads.keys()) {
        // A count takes no space, and may have a marker for the server.
        if (!this.heads.has(key) || this.heads.get(key)!.unread) continue;
        this.drop(key);
        this.#inMemory.add(key);
        this.#host.onProblem();
      }
    // The chore may be pausing after a failure.
    this.#erase().catch(() => {});
    return this.#dropped.size > 0;
  }

  close(): Promise<void> {
    return this.#saving.close();
  }

  #list(key: string, head: StoredHead): void {
    this.#bytes += spaceOf(head) - spaceOf(this.heads.get(key));
    this.heads.set(key, head);
  }

  #evict(bytesMax = this.#budgetBytes): void {
    for (const key of this.spare) {
      if (this.#bytes <= bytesMax) return;
      this.drop(key);
    }
  }

  /** Takes one step for each copy. */
  async #save(): Promise<void> {
    while (this.#dropped.size > 0) await this.#erase();
    for (const [key, head] of this.#unsaved) {
      const copy = this.#open.get(key)!;
      const { steps } = copy;
      this.#saving.request();
      if (head && steps.length === 0) {
        this.#unsaved.set(key, undefined);
        this.#list(key, copy.plan(head));
        this.#evict();
      }
      if (this.#dropped.size > 0) return;
      if (steps.length === 0) {
        this.#unsaved.delete(key);
        if (this.spare.has(key)) this.#open.delete(key);
        continue;
      }
      try {
        await steps[0]!();
      } catch (error) {
        if ((error as Error | undefined)?.name === 'QuotaExceededError') this.makeSpace(key);
        throw error;
      }
      steps.shift();
    }
  }

  /** Deletions go alone, so that they succeed when the storage is full. */
  async #erase(): Promise<void> {
    const keys = await this.#storage.transact('strict', (transaction) => {
      for (const key of this.#dropped) erase(transaction, key);
      return [...this.#dropped];
    });
    for (const key of keys) this.#dropped.delete(key);
  }
}
