/** Reads from the storage what a sign-out would delete, so the results include the writes of all tabs. */
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import { RoomError } from '../errors.ts';
import { KEPT_LANES, countRooms, readHead, readLastReceipts } from '../storage/format.ts';
import type { KeptLane } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import type { Unsent } from '../unsent.ts';

/** For a storage whose kept writes nobody verifies. */
export const countUnsent = (storage: RoomStorage): Promise<Unsent> =>
  storage
    .transact('read', async (transaction): Promise<Unsent> => {
      const { pending = 0, refused = 0, hasLoss } = (await readHead(transaction)) ?? {};
      const rooms = countRooms((await transaction.list(KEPT_LANES)) as KeptLane[]);
      return { pending, refused, [hasLoss ? 'unverified' : 'unchecked']: rooms };
    })
    .catch(storageFailed);

/** The lanes with accepted writes that a restore could lose. */
export async function readKeptLanes(
  storage: RoomStorage,
): Promise<Pick<KeptLane, 'room' | 'hasCalls'>[]> {
  const [lanes, last] = await storage
    .transact('read', (it) => Promise.all([it.list(KEPT_LANES), readLastReceipts(it)]))
    .catch(storageFailed);
  return [
    ...(lanes as KeptLane[]),
    ...last.map(({ room, isCall }) => ({ room, hasCalls: isCall })),
  ];
}

export function storageFailed(error: unknown): never {
  if (error instanceof ClientClosed || error instanceof OutcomeUnknown) throw error;
  const reason = `the outbox cannot be used: ${String(error)}`;
  throw Object.assign(new RoomError({ errorName: 'StorageFailed', reason }), { cause: error });
}
