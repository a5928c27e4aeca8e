/** Moves writes between the outbox and the kept writes: accepted ones are kept, and lost ones become pending again. */
import type { Receipt } from '../../wire/messages.ts';
import { plainOriginOf } from '../../wire/seen.ts';
import { WRITES, writeHead } from './format.ts';
import type { Head, KeptLane, KeptWrite, StoredWrite } from './format.ts';
import type { KeptWrites } from './kept-writes.ts';
import type { StorageTransaction } from './storage.ts';

/** What the server has said about the kept writes of a lane. */
export interface Revision {
  readonly lane: KeptLane;
  /** These are not kept any more. The `lost` ones come first, and become pending. */
  readonly removed: readonly KeptWrite[];
  readonly lost: readonly KeptWrite[];
  /** The receipts that remain, newest first. */
  readonly left: readonly Receipt[];
}

/** @param stored - the same writes as they were before their outcomes */
export function acceptedOf(
  decided: readonly StoredWrite[],
  stored: readonly (StoredWrite | undefined)[],
  keptAtMs: number,
): Omit<KeptWrite, 'place'>[] {
  return decided.flatMap(({ sequence, outcome, acceptedMs, origin, isOutside }, index) => {
    const before = stored[index];
    if (!before || before.outcome || outcome?.state !== 'sent' || acceptedMs === undefined)
      return [];
    const { room, topic, key, timestampMs, body, removed, defaults } = before;
    const receipt = [sequence, outcome.offset, acceptedMs] as const;
    const kept = { room, topic, key, timestampMs, body, removed, receipt, keptAtMs, origin };
    return Object.assign(kept, defaults && { defaults }, isOutside && { isOutside });
  });
}

export function revivedOf(lost: readonly KeptWrite[]): StoredWrite[] {
  return lost.map((write) => {
    const { room, topic, key, timestampMs, body, defaults, receipt } = write;
    const origin = plainOriginOf(write.origin) ?? receipt[1];
    return {
      ...{ room, topic, key, timestampMs, body, removed: write.removed, origin },
      ...(defaults && { defaults }),
      ...{ sequence: receipt[0], acceptedMs: receipt[2], outcome: undefined },
    };
  });
}

/** The result is as in `KeptWrites`. */
export async function putRevision(
  transaction: StorageTransaction,
  head: Head,
  kept: KeptWrites,
  { lane, removed, left }: Revision,
  revived: readonly StoredWrite[],
): Promise<() => void> {
  const stored = (await Promise.all(
    revived.map(({ sequence }) => transaction.get(WRITES, sequence)),
  )) as (StoredWrite | undefined)[];
  const onDone = await kept.remove(transaction, lane, removed, left);
  let { pending, bytes } = head;
  for (const [at, write] of revived.entries()) {
    if (stored[at] !== undefined && stored[at].outcome === undefined) continue;
    transaction.put(WRITES, write.sequence, write);
    pending += 1;
    bytes += write.body!.length;
  }
  const resent = (head.resent ?? 0) + revived.length || undefined;
  writeHead(transaction, { ...head, pending, bytes, resent });
  return onDone;
}
