/** Remembers the files whose only copy this device has removed. A record that refers to one would wait for its bytes for ever. */
import type { RoomStorage, StorageTransaction } from '../storage/storage.ts';
import { DISCARDED, type Discard, type RoomFile } from './format.ts';

const DISCARDS_MAX = 1_000;

const discardsIn = async (transaction: StorageTransaction): Promise<readonly Discard[]> =>
  ((await transaction.get(DISCARDED, 0)) as Discard[] | undefined) ?? [];

export async function noteDiscard(
  transaction: StorageTransaction,
  { room, ref }: RoomFile,
): Promise<void> {
  const discards = [...(await discardsIn(transaction)), { room, id: ref.id }];
  transaction.put(DISCARDED, 0, discards.slice(-DISCARDS_MAX));
}

/** Finds the discards among these files, and forgets them. So only one tab gets each. */
export async function takeDiscards(
  storage: RoomStorage,
  ids: ReadonlySet<string>,
): Promise<readonly Discard[]> {
  const isNamed = ({ id }: Discard): boolean => ids.has(id);
  if (!(await storage.transact('read', discardsIn)).some(isNamed)) return [];
  return storage.transact('relaxed', async (transaction) => {
    const discards = await discardsIn(transaction);
    const others = discards.filter((discard) => !isNamed(discard));
    transaction.put(DISCARDED, 0, others);
    return discards.filter(isNamed);
  });
}
