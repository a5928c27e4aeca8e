/** Adds writes to the stored outbox, within a transaction. */
import { isTrusted } from '../session/url-parameters.ts';
import { readApp, writeHead } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite } from '../storage/format.ts';
import { putWrite, withHeld } from '../storage/held-writes.ts';
import type { StorageTransaction } from '../storage/storage.ts';

/** Far more than the tabs that can write between the end of a page and the storing of what it has left. */
const FRONTS_MAX = 32;

export interface Appended {
  readonly head: Head;
  /** A write that does not fit is undefined. */
  readonly writes: (StoredWrite | undefined)[];
}

/** It may read, so call it before the transaction's other changes. */
export async function append(
  transaction: StorageTransaction,
  before: Head,
  wanted: readonly NewWrite[],
  fits: (head: Head) => boolean = () => true,
): Promise<Appended> {
  const app = wanted.some(({ madeAt }) => madeAt) ? await readApp(transaction) : undefined;
  let head = before;
  const writes = wanted.map((write) => {
    const sequence = head.sequence + 1;
    const bytes = head.bytes + write.body!.length;
    const next = { ...head, sequence, pending: head.pending + 1, bytes };
    if (!fits(next)) return undefined;
    const { room, topic, key, timestampMs, body, removed, defaults, madeAt } = write;
    const isHeld = madeAt && !isTrusted(app!, madeAt);
    head = isHeld ? withHeld(next, 1) : next;
    const stored = {
      ...{ room, topic, key, timestampMs, body, removed, sequence, outcome: undefined },
      ...(defaults && { defaults }),
      ...(madeAt && { madeAt }),
      ...(isHeld && { heldIn: head.hold!.id }),
    };
    putWrite(transaction, stored);
    return stored;
  });
  writeHead(transaction, head);
  return { head, writes };
}

function entryOf({ fronts }: Head, front: string): NonNullable<Head['fronts']>[number] {
  return fronts?.find(([each]) => each === front) ?? [front, 0];
}

/** Whether the front's write with this number is stored, by the front itself or by another tab. */
export function isStored(head: Head, front: string, number: number): boolean {
  const [, last, missing] = entryOf(head, front);
  return number <= last && !missing?.includes(number);
}

/**
 * Records that the front's writes with these ascending numbers are stored.
 *
 * @param checking - as in `Unstored`
 */
export function withStored(
  head: Head,
  front: string,
  numbers: readonly number[],
  checking = Infinity,
): Head {
  const [, before, missingBefore = []] = entryOf(head, front);
  const last = Math.max(before, numbers.at(-1) ?? 0);
  const missing = new Set(missingBefore);
  for (let number = Math.max(checking, before + 1); number < last; number++) missing.add(number);
  for (const number of numbers) missing.delete(number);
  const others = (head.fronts ?? []).filter(([each]) => each !== front).slice(1 - FRONTS_MAX);
  return {
    ...head,
    fronts: [...others, missing.size > 0 ? [front, last, [...missing]] : [front, last]],
  };
}
