/**
 * The session's view of the stored writes. Fronts add writes to the storage, and the ledger reads them from there. It
 * tells an outcome only when that is on the disk, so no crash can take an outcome back.
 */
import type { WriteOutcome } from '../api.ts';
import type { WritesChange } from '../link.ts';
import type { FencedStorage, Opened } from '../storage/fenced-storage.ts';
import { WRITES, writeHead } from '../storage/format.ts';
import type { StoredWrite } from '../storage/format.ts';
import { Chore } from './chore.ts';
import type { ChoreHost } from './chore.ts';

export interface LedgerOptions extends ChoreHost {
  readonly onChange: (change: WritesChange) => void;
  readonly onAdded: (writes: readonly StoredWrite[]) => void;
  readonly onSent: () => void;
}

/** So many sent writes are remembered, for fronts that have missed the outcome. */
const RECEIPTS_MAX = 1_000;

export class Ledger {
  readonly writer: string;
  /** Those without a known outcome, in their order. */
  readonly pending = new Map<number, StoredWrite>();
  /** The latest sent writes. */
  readonly receipts = new Map<number, StoredWrite>();
  readonly #refused = new Map<number, StoredWrite>();
  readonly #options: LedgerOptions;
  readonly #storage: FencedStorage;
  readonly #reading: Chore;
  readonly #saving: Chore;
  /** Writes whose outcome is not stored yet. */
  readonly #decided = new Map<number, StoredWrite>();
  /** Receipts that have changed or have gone, and are not stored yet. */
  readonly #edited = new Set<number>();
  /** Refused writes that a front may have removed. */
  readonly #doubted = new Set<number>();
  #sequence: number;

  constructor({ storage, head, writes }: Opened, options: LedgerOptions) {
    this.writer = head.writer;
    this.#options = options;
    this.#storage = storage;
    this.#sequence = head.sequence;
    this.#reading = new Chore(options, () => this.#read());
    this.#saving = new Chore(options, () => this.#save());
    for (const write of writes) this.#placeOf(write).set(write.sequence, write);
  }

  get problem(): string | undefined {
    return this.#saving.problem ?? this.#reading.problem;
  }

  /** For a new front. */
  all(): WritesChange {
    const undecided = Array.from(this.#decided.values(), (it) => ({ ...it, outcome: undefined }));
    const set = [undecided, this.pending, this.#refused, this.receipts].flatMap((writes) => [
      ...writes.values(),
    ]);
    set.sort((one, other) => one.sequence - other.sequence);
    return { ...this.#change(set, []), isFirst: true };
  }

  /** Looks for new writes, and whether a refused one, or any, was removed. */
  refresh(removed?: number | 'any'): void {
    for (const sequence of removed === 'any' ? this.#refused.keys() : [removed])
      if (sequence !== undefined) this.#doubted.add(sequence);
    this.#reading.request();
  }

  settle(sequence: number, outcome: WriteOutcome): void {
    const write = this.pending.get(sequence);
    if (write === undefined) return;
    this.pending.delete(sequence);
    this.#decided.set(sequence, { ...write, outcome });
    this.#saving.request();
  }

  /** Removes the content of sent writes, so that views no longer show them as pending. */
  strip(isCovered: (write: StoredWrite) => boolean): void {
    const stripped: StoredWrite[] = [];
    for (const writes of [this.receipts, this.#decided])
      for (const write of writes.values()) {
        if (write.body === undefined || write.outcome?.state !== 'sent') continue;
        if (!isCovered(write)) continue;
        const receipt = { ...write, key: null, body: undefined, removed: undefined };
        writes.set(write.sequence, receipt);
        if (writes === this.receipts) stripped.push(receipt);
      }
    if (stripped.length === 0) return;
    for (const { sequence } of stripped) this.#edited.add(sequence);
    this.#options.onChange(this.#change(stripped, []));
    this.#saving.request();
  }

  async close(): Promise<void> {
    await Promise.all([this.#reading.close(), this.#saving.close()]);
  }

  async #read(): Promise<void> {
    const doubted = [...this.#doubted];
    this.#doubted.clear();
    const reading = this.#storage.transact('read', (transaction, head) => {
      const read = (sequences: readonly number[]) =>
        Promise.all(sequences.map((it) => transaction.get(WRITES, it) as Promise<StoredWrite>));
      const length = head.sequence - this.#sequence;
      const next = Array.from({ length }, (_, index) => this.#sequence + 1 + index);
      return Promise.all([read(next), read(doubted)]);
    });
    const [added, kept] = await reading.catch((error: unknown) => {
      for (const sequence of doubted) this.#doubted.add(sequence);
      throw error;
    });
    const removed = doubted.filter((_, index) => kept[index] === undefined);
    for (const sequence of removed) this.#refused.delete(sequence);
    for (const write of added) this.pending.set(write.sequence, write);
    this.#sequence += added.length;
    if (added.length + removed.length === 0) return;
    this.#options.onChange(this.#change(added, removed));
    this.#options.onAdded(added);
  }

  async #save(): Promise<void> {
    const sequences = [...this.#decided.keys()];
    const edited = [...this.#edited];
    this.#edited.clear();
    try {
      await this.#commit([...this.#decided.values()], edited);
    } catch (error) {
      for (const sequence of edited) this.#edited.add(sequence);
      throw error;
    }
    const settled = sequences.map((sequence) => this.#decided.get(sequence)!);
    for (const write of settled) {
      this.#decided.delete(write.sequence);
      this.#placeOf(write).set(write.sequence, write);
      // It may have been stripped during the transaction.
      if (write.body === undefined) this.#edited.add(write.sequence);
    }
    const forgotten: number[] = [];
    for (const sequence of this.receipts.keys()) {
      if (this.receipts.size <= RECEIPTS_MAX) break;
      this.receipts.delete(sequence);
      this.#edited.add(sequence);
      forgotten.push(sequence);
    }
    if (settled.length === 0) return;
    this.#options.onChange(this.#change(settled, forgotten));
    this.#options.onSent();
  }

  #commit(decided: readonly StoredWrite[], edited: readonly number[]): Promise<void> {
    const mode = decided.length > 0 ? 'strict' : 'relaxed';
    return this.#storage.transact(mode, async (transaction, head) => {
      const stored = (await Promise.all(
        decided.map(({ sequence }) => transaction.get(WRITES, sequence)),
      )) as (StoredWrite | undefined)[];
      let { pending, refused, bytes } = head;
      for (const [index, write] of decided.entries()) {
        const before = stored[index];
        // A transaction that was reported as failed may have taken effect.
        if (before === undefined || before.outcome !== undefined) continue;
        transaction.put(WRITES, write.sequence, write);
        pending -= 1;
        if (write.outcome!.state === 'refused') refused += 1;
        else bytes -= before.body!.length;
      }
      for (const sequence of edited) {
        const receipt = this.receipts.get(sequence);
        if (receipt === undefined) transaction.delete(WRITES, sequence);
        else transaction.put(WRITES, sequence, receipt);
      }
      writeHead(transaction, { ...head, pending, refused, bytes });
    });
  }

  #placeOf({ outcome }: StoredWrite): Map<number, StoredWrite> {
    if (outcome === undefined) return this.pending;
    return outcome.state === 'sent' ? this.receipts : this.#refused;
  }

  #change(set: readonly StoredWrite[], removed: readonly number[]): WritesChange {
    const { writer } = this;
    return { type: 'writes', isFirst: false, writer, sequence: this.#sequence, set, removed };
  }
}
