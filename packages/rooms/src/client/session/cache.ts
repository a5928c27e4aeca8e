/**
 * The stored copies of rooms. Changes are stored in the background, in small steps, because a `publish` waits for the
 * running transaction. Each step has its position, so a stored copy may be old, but is never torn. Copies that nobody
 * uses stay until their space is needed.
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
  readonly steps: { readonly head: CopyHead; readonly edits: Map<StorageKey, Edit[1]> }[];
  readonly all: () => readonly Edit[];
}

/** What a copy costs besides its records. It limits the number of copies. */
const COPY_BYTES = 8 * 1024;
const READ_RECORDS = 2_000;
const STEP_EDITS = 500;
/** So many steps may wait, and as many more as the whole copy needs at most. */
const STEPS_MAX = 100;
const STEP_BYTES_MIN = 100 * STEP_EDITS;

export class Cache {
  /** By key. */
  readonly heads = new Map<string, CopyHead>();
  /** The copies that are not in use, the least recently used first. */
  readonly #spare = new Set<string>();
  readonly #dropped = new Set<string>();
  readonly #unsaved = new Map<string, Unsaved>();
  readonly #storage: FencedStorage;
  readonly #saving: Chore;
  readonly #budgetBytes: number;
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
    const unsaved = this.#unsaved.get(key);
    if (unsaved !== undefined) return unsaved.all().map(([, record]) => record!);
    const [table, records] = [recordsTableOf(key), [] as CopiedRecord[]];
    const field = this.heads.get(key)!.kind === 'rows' ? 'key' : 'offset';
    for (;;) {
      const after = records.at(-1)?.[field] ?? undefined;
      const page = await this.#storage.transact('read', (it) =>
        it.list(table, READ_RECORDS, { after }),
      );
      records.push(...(page as CopiedRecord[]));
      if (page.length < READ_RECORDS) return records;
    }
  }

  /** @param all - returns the records that belong to the latest `head` of this copy */
  save(head: CopyHead, edits: readonly Edit[], all: Unsaved['all']): void {
    const key = copyKeyOf(head);
    let steps = this.#unsaved.get(key)?.steps ?? [];
    // The first step may be on its way.
    const isOpen = steps.length > 1 && steps.at(-1)!.edits.size < STEP_EDITS;
    const step = { head, edits: isOpen ? steps.pop()!.edits : new Map() };
    for (const [at, record] of edits) step.edits.set(at, record);
    if (steps.push(step) > STEPS_MAX + head.bytes / STEP_BYTES_MIN) {
      this.drop(key);
      steps = stepsOf(head, all());
    }
    this.#unsaved.set(key, { steps, all });
    this.#list(head);
    this.#evict(this.#budgetBytes);
    this.#saving.request();
  }

  drop(key: string): void {
    const head = this.heads.get(key);
    if (head === undefined) return;
    this.#bytes -= head.bytes + COPY_BYTES;
    for (const all of [this.heads, this.#spare, this.#unsaved]) all.delete(key);
    this.#dropped.add(key);
    this.#saving.request();
  }

  dropSpareOf(room: string): void {
    for (const key of this.#spare) if (this.heads.get(key)!.room === room) this.drop(key);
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
    for (const [key, { steps }] of this.#unsaved) {
      this.#saving.request();
      if (this.#dropped.has(key)) return;
      const [step, table] = [steps[0]!, recordsTableOf(key)];
      try {
        await this.#storage.transact('relaxed', (transaction) => {
          for (const [at, record] of step.edits)
            if (record === undefined) transaction.delete(table, at);
            else transaction.put(table, at, record);
          transaction.put(COPIES, key, step.head);
        });
      } catch (error) {
        if ((error as Error | undefined)?.name === 'QuotaExceededError') this.makeSpace();
        throw error;
      }
      steps.shift();
      if (this.#unsaved.get(key)?.steps.length === 0) this.#unsaved.delete(key);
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

/** In the order of the log, as a server sends a copy. So it can go on from each step. */
function stepsOf(head: CopyHead, all: readonly Edit[]): Unsaved['steps'] {
  const left = all.toSorted(([, one], [, other]) => one!.offset - other!.offset);
  const steps: Unsaved['steps'] = [];
  while (left.length > STEP_EDITS) {
    const { offset, timestampMs } = left[STEP_EDITS - 1]![1]!;
    const edits = new Map(left.splice(0, STEP_EDITS));
    steps.push({ head: { ...head, position: { offset, timestampMs } }, edits });
  }
  return [...steps, { head, edits: new Map(left) }];
}
