/** Adds writes to the stored outbox, within a transaction. */
import { WRITES, writeHead } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite } from '../storage/format.ts';
import type { StorageTransaction } from '../storage/storage.ts';

/** Far more than the tabs that can write between the end of a page and the storing of what it has left. */
const FRONTS_MAX = 32;

/** A write that does not fit is undefined in the result. */
export function append(
  transaction: StorageTransaction,
  before: Head,
  wanted: readonly NewWrite[],
  fits: (head: Head) => boolean = () => true,
): { writer: string; writes: (StoredWrite | undefined)[] } {
  let head = before;
  const writes = wanted.map((write) => {
    const sequence = head.sequence + 1;
    const bytes = head.bytes + write.body!.length;
    const next = { ...head, sequence, pending: head.pending + 1, bytes };
    if (!fits(next)) return undefined;
    head = next;
    const { room, topic, key, timestampMs, body, removed, defaults } = write;
    const content = { room, topic, key, timestampMs, body, removed };
    const stored = { ...content, ...(defaults && { defaults }), sequence, outcome: undefined };
    transaction.put(WRITES, sequence, stored);
    return stored;
  });
  writeHead(transaction, head);
  return { writer: head.writer, writes };
}

/** The number of the front's last write that is stored, by the front itself or by another tab. */
export const storedUpTo = ({ fronts }: Head, front: string): number =>
  fronts?.find(([each]) => each === front)?.[1] ?? 0;

export function withStored(head: Head, front: string, number: number): Head {
  const others = (head.fronts ?? []).filter(([each]) => each !== front).slice(1 - FRONTS_MAX);
  return { ...head, fronts: [...others, [front, Math.max(number, storedUpTo(head, front))]] };
}
