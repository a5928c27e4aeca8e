import type { Random } from '@odradek/ports';
import {
  COPIES,
  KEPT_LANES,
  WRITES,
  newHead,
  readHead,
  readLastReceipts,
  writeHead,
} from './format.ts';
import type { CopyHead, Head, KeptLane, LastReceipt, StoredWrite } from './format.ts';
import { asRead, withNextEpoch } from './held-writes.ts';
import type { RoomStorage, StorageTransaction, TransactionMode } from './storage.ts';

export interface Opened {
  readonly storage: FencedStorage;
  readonly head: Head;
  readonly writes: readonly StoredWrite[];
  readonly copies: readonly CopyHead[];
  readonly lanes: readonly KeptLane[];
  readonly lastReceipts: readonly LastReceipt[];
}

type Work<T, Given extends unknown[]> = (
  transaction: StorageTransaction,
  ...given: Given
) => T | Promise<T>;

/** A session's access to the storage. It ends when another session opens the storage, or the storage is cleared. */
export class FencedStorage {
  onFenced: () => void = () => {};
  readonly #storage: RoomStorage;
  readonly #own: Head;
  #isClosed = false;

  /** `also` runs in the same transaction. */
  static open(storage: RoomStorage, random: Random, also?: Work<void, []>): Promise<Opened> {
    // A power failure ends all sessions, so the epoch need not survive it. Each write stores the head again.
    return storage.transact('relaxed', async (transaction) => {
      const [before = newHead(random), stored, copies, lanes, lastReceipts] = await Promise.all([
        readHead(transaction),
        transaction.list(WRITES) as Promise<StoredWrite[]>,
        transaction.list(COPIES) as Promise<CopyHead[]>,
        transaction.list(KEPT_LANES) as Promise<KeptLane[]>,
        readLastReceipts(transaction),
      ]);
      await also?.(transaction);
      const head = withNextEpoch(before);
      const writes = stored.map((write) => asRead(head, write));
      writeHead(transaction, head);
      return {
        storage: new FencedStorage(storage, head),
        head,
        writes,
        copies,
        lanes,
        lastReceipts,
      };
    });
  }

  private constructor(storage: RoomStorage, own: Head) {
    this.#storage = storage;
    this.#own = own;
  }

  /**
   * Rejects if the session has lost the storage. A change waits for that check. A read runs beside it, which saves a round
   * trip, and its result counts only if the check passes.
   */
  transact<T>(mode: 'read', work: Work<T, []>): Promise<T>;
  transact<T>(mode: 'relaxed' | 'strict', work: Work<T, [head: Head]>): Promise<T>;
  async transact<T>(mode: TransactionMode, work: Work<T, [head: Head]>): Promise<T> {
    if (this.#isClosed) throw new Error('the session has ended');
    return this.#storage.transact(mode, async (transaction) => {
      const checking = this.#checkedHead(transaction);
      if (mode !== 'read') return work(transaction, await checking);
      const reading = (async () => (work as Work<T, []>)(transaction))();
      await Promise.allSettled([checking, reading]);
      await checking;
      return reading;
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  async #checkedHead(transaction: StorageTransaction): Promise<Head> {
    const head = await readHead(transaction);
    if (head?.writer === this.#own.writer && head.epoch === this.#own.epoch) return head;
    this.onFenced();
    throw new Error('the storage was cleared, or another session has opened it');
  }
}
