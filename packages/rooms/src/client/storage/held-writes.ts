/**
 * A session of 0.3.0 or earlier sends every pending write to its own address. So a write whose address is not known to lead
 * to the storage's app is *held*: it is stored in the form of a refused write, which no release sends. This release reads it
 * as pending, and stores it as pending once its address is confirmed. It has its sequence number from the start.
 *
 * A session of an earlier release tells the app of the refusal, and goes on with the later writes of the room. So the held
 * writes are refused for good as soon as such a session opens the storage. That needs no step of its own: the session
 * raises `Head.epoch` and leaves `Hold.epoch` behind.
 */
import type { WriteOutcome } from '../api.ts';
import { CANCELLED, WRITES, holdOf } from './format.ts';
import type { Head, StoredWrite } from './format.ts';
import type { StorageTransaction } from './storage.ts';

const UNCHECKED: WriteOutcome = {
  state: 'refused',
  errorName: 'OtherApp',
  reason: 'an earlier release cannot check that the `url` of this write leads to the same app',
};

/** Ends the present session, and keeps the held writes pending. */
export function withNextEpoch(head: Head): Head {
  const epoch = head.epoch + 1;
  return { ...head, epoch, hold: { id: epoch, count: 0, ...holdOf(head), epoch } };
}

/**
 * Counts more or fewer held writes. A running session of an earlier release takes any new write for a pending one, whatever
 * its form, so this ends it.
 */
export function withHeld(head: Head, added: number): Head {
  if (added === 0) return head;
  const next = holdOf(head) ? head : withNextEpoch(head);
  return { ...next, hold: { ...next.hold!, count: next.hold!.count + added } };
}

/** Refuses the held writes for good. No session of this release may be open. */
export function withoutHeld(head: Head): Head {
  const { count } = holdOf(head) ?? { count: 0 };
  const { epoch, pending, refused } = head;
  if (count === 0) return head;
  return { ...head, epoch: epoch + 1, pending: pending - count, refused: refused + count };
}

/** Gives a held write its pending form. */
export const asRead = (head: Head, write: StoredWrite): StoredWrite =>
  write.heldIn && write.heldIn === holdOf(head)?.id ? { ...write, outcome: undefined } : write;

export async function readWrite(
  transaction: StorageTransaction,
  head: Head,
  sequence: number,
): Promise<StoredWrite | undefined> {
  const write = (await transaction.get(WRITES, sequence)) as StoredWrite | undefined;
  return write && asRead(head, write);
}

export const readPending = async (
  transaction: StorageTransaction,
  head: Head,
): Promise<StoredWrite[]> =>
  ((await transaction.list(WRITES)) as StoredWrite[])
    .map((write) => asRead(head, write))
    .filter(({ outcome }) => !outcome);

export function putWrite(transaction: StorageTransaction, write: StoredWrite): void {
  const outcome = write.isCancelled ? CANCELLED : UNCHECKED;
  transaction.put(WRITES, write.sequence, write.heldIn ? { ...write, outcome } : write);
}
