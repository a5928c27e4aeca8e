/**
 * In a *takeover*, a storage passes to what may be another app (session/own-app.ts). The code for files may not run at that
 * moment, so it finds a note later (files/takeover.ts).
 */
import { idsIn } from './file-ids.ts';
import { TAKEOVERS, WRITES, type StoredWrite, type Takeovers } from './format.ts';
import type { StorageTransaction } from './storage.ts';

/** A device has no more unsent files. */
const IDS_MAX = 5_000;

export const readTakeovers = async (transaction: StorageTransaction): Promise<Takeovers> =>
  ((await transaction.get(TAKEOVERS, 0)) as Takeovers | undefined) ?? { count: 0, written: [] };

/** Only reads. The result notes a takeover. */
export async function prepareTakeover(transaction: StorageTransaction): Promise<() => void> {
  const { count } = await readTakeovers(transaction);
  const writes = (await transaction.list(WRITES)) as StoredWrite[];
  const ids = writes.flatMap((it) => (it.outcome?.state === 'sent' ? [] : idsIn(it.body)));
  const next: Takeovers = { count: count + 1, written: [...new Set(ids)].slice(-IDS_MAX) };
  return () => transaction.put(TAKEOVERS, 0, next);
}

/** These writes are about to be refused because of their address (files/borrowed-drafts.ts). */
export async function noteRefused(
  transaction: StorageTransaction,
  writes: readonly StoredWrite[],
): Promise<void> {
  const ids = writes.flatMap(({ body }) => idsIn(body));
  if (ids.length === 0) return;
  const { count, written } = await readTakeovers(transaction);
  const next: Takeovers = { count, written: [...new Set([...written, ...ids])].slice(-IDS_MAX) };
  transaction.put(TAKEOVERS, 0, next);
}
