/** Remembers the files whose only copy this device has removed. A record that refers to one would wait for its bytes for ever. */
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { isFull } from './failures.ts';
import { DISCARDED, type Discard, type RoomFile } from './format.ts';

const DISCARDS_MAX = 1_000;

const discardsIn = async (transaction: StorageTransaction): Promise<readonly Discard[]> =>
  ((await transaction.get(DISCARDED, 0)) as Discard[] | undefined) ?? [];

export class Discards {
  readonly #storage: RoomStorage;
  /** Those for which the device had no space. */
  #unstored: readonly Discard[] = [];

  constructor(storage: RoomStorage) {
    this.#storage = storage;
  }

  async note(transaction: StorageTransaction, { room, ref }: RoomFile): Promise<void> {
    const discards = [...(await discardsIn(transaction)), { room, id: ref.id }];
    transaction.put(DISCARDED, 0, discards.slice(-DISCARDS_MAX));
  }

  /** For a full device, on which the file's removal may have made space for the note. */
  async noteAfterRemoval(file: RoomFile): Promise<void> {
    try {
      await this.#storage.transact('strict', (it) => this.note(it, file));
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#unstored = [...this.#unstored, { room: file.room, id: file.ref.id }].slice(
        -DISCARDS_MAX,
      );
    }
  }

  /** Finds the discards among these files, and forgets them. So only one tab gets each. */
  async take(ids: ReadonlySet<string>): Promise<readonly Discard[]> {
    const stored = await this.#takeStored(ids);
    const unstored = this.#unstored.filter(({ id }) => ids.has(id));
    this.#unstored = this.#unstored.filter(({ id }) => !ids.has(id));
    return [...stored, ...unstored];
  }

  async #takeStored(ids: ReadonlySet<string>): Promise<readonly Discard[]> {
    const isNamed = ({ id }: Discard): boolean => ids.has(id);
    if (!(await this.#storage.transact('read', discardsIn)).some(isNamed)) return [];
    return this.#storage.transact('relaxed', async (transaction) => {
      const discards = await discardsIn(transaction);
      const others = discards.filter((discard) => !isNamed(discard));
      transaction.put(DISCARDED, 0, others);
      return discards.filter(isNamed);
    });
  }
}
