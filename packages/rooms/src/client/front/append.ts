/** Adds writes to the stored outbox, within a transaction. */
import type { WriteOutcome } from '../api.ts';
import { isTrusted } from '../session/url-parameters.ts';
import { WRITES, holdOf, readApp, writeHead } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite } from '../storage/format.ts';
import { putWrite, withHeld, withoutHeld } from '../storage/held-writes.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import { RangeCounter, type KnownLanes } from './ranges.ts';

/** Far more than the tabs that can write between the end of a page and the storing of what it has left. */
const FRONTS_MAX = 32;

const OVERTAKEN: WriteOutcome = {
  state: 'refused',
  errorName: 'Superseded',
  reason: 'its tab was closed, and an earlier release may have sent later writes',
};

export interface Appended {
  readonly head: Head;
  /** A write that does not fit is undefined. */
  readonly writes: (StoredWrite | undefined)[];
}

export interface AppendOptions {
  readonly fits?: (head: Head) => boolean;
  /** Completes a write. `earlier` has the sequence numbers of those in front of it, with 0 for one that does not fit. */
  readonly complete?: (write: NewWrite, earlier: readonly number[]) => NewWrite;
  readonly knownLanes?: KnownLanes | undefined;
}

/** It may read, so call it before the transaction's other changes. */
export async function append(
  transaction: StorageTransaction,
  before: Head,
  wanted: readonly NewWrite[],
  { fits = () => true, complete = (write) => write, knownLanes }: AppendOptions = {},
): Promise<Appended> {
  const app = wanted.some(({ madeAt }) => madeAt) ? await readApp(transaction) : undefined;
  let head = before;
  const sequences: number[] = [];
  const writes: Appended['writes'] = [];
  const added: StoredWrite[] = [];
  let ranges: RangeCounter | undefined;
  for (const given of wanted) {
    const write = complete(given, sequences);
    const sequence = head.sequence + 1;
    const bytes = head.bytes + write.body!.length;
    const next = { ...head, sequence, pending: head.pending + 1, bytes };
    const isFitting = fits(next);
    sequences.push(isFitting ? sequence : 0);
    if (!isFitting) {
      writes.push(undefined);
      continue;
    }
    const { room, topic, key, timestampMs, body, removed, defaults, madeAt } = write;
    const origin = write.counted
      ? await (ranges ??= new RangeCounter(transaction, before, added, knownLanes)).originOf(write)
      : write.origin;
    const isHeld = madeAt && !isTrusted(app!, madeAt);
    head = isHeld ? withHeld(next, 1) : next;
    const stored = {
      ...{ room, topic, key, timestampMs, body, removed, sequence, outcome: undefined },
      ...(defaults && { defaults }),
      ...(origin && { origin }),
      ...(madeAt && { madeAt }),
      ...(isHeld && { heldIn: head.hold!.id }),
    };
    added.push(stored);
    writes.push(stored);
  }
  for (const write of added) putWrite(transaction, write);
  writeHead(transaction, head);
  return { head, writes };
}

/**
 * Adds the writes that an ended page has left. If the last session is of an earlier release, that could not adopt them.
 * Then the held ones are refused like all others (held-writes.ts), and so are those that might overwrite a later write.
 *
 * @param needsOrder - false if the writes may arrive behind later ones
 */
export async function appendLeft(
  transaction: StorageTransaction,
  before: Head,
  left: readonly NewWrite[],
  needsOrder: boolean,
): Promise<void> {
  const isEarlierSession = before.epoch > 0 && !holdOf(before);
  const isLate =
    isEarlierSession &&
    needsOrder &&
    left.length > 0 &&
    (await mayHaveLater(transaction, before, left[0]!));
  const appended = await append(transaction, before, left);
  if (!isEarlierSession) return;
  const head = withoutHeld(appended.head);
  const late = isLate ? appended.writes.filter((write) => !write!.heldIn) : [];
  for (const write of late)
    putWrite(transaction, { ...write!, outcome: OVERTAKEN, madeAt: undefined });
  writeHead(transaction, {
    ...head,
    // A running session would take the refused writes for pending ones, so it has to end.
    epoch: head.epoch + (late.length > 0 ? 1 : 0),
    pending: head.pending - late.length,
    refused: head.refused + late.length,
  });
}

/** Whether a write was made after this one. If the latest is not stored any more, its time is unknown. */
async function mayHaveLater(
  transaction: StorageTransaction,
  head: Head,
  { timestampMs }: NewWrite,
): Promise<boolean> {
  const stored = (await transaction.list(WRITES)) as StoredWrite[];
  const isLatestGone = (stored.at(-1)?.sequence ?? 0) < head.sequence;
  return isLatestGone || stored.some((write) => write.timestampMs > timestampMs);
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
