/**
 * A share partition (a topic partition as read by one share group) tracks a delivery state for each record. This file
 * converts those states to their stored form and back. A record that a consumer has acquired but not yet acknowledged
 * is stored as available, so that it is delivered again after a leader failover.
 */
import { GiveUpReason } from '@odradek/protocol';
import type { Deliveries } from './deliveries.ts';
import type { GivenUpRecords } from './given-up.ts';
import type { Interval } from './offset-intervals.ts';
import { DeliveryState, type SharePartitionWrite, type StateBatch } from './persister.ts';
import { STORED, isFinal, type RecordRange } from './record-range.ts';

/** The protocol has 32 bits for the number of finished records. */
const COUNT_MAX = 0x7fffffff;

export type StoredChange = Pick<
  SharePartitionWrite,
  'startOffset' | 'deliveryCompleteCount' | 'batches' | 'givenUp'
>;

/** The change that a write stores: the states at these offsets, and the start offset after the write. */
export const changeOf = (
  deliveries: Deliveries,
  write: number,
  changed: readonly Interval[],
): StoredChange => {
  const startOffset = startAfter(deliveries, write);
  const batches: { -readonly [Key in keyof StateBatch]: StateBatch[Key] }[] = [];
  let finishedNow = 0;
  forEachRange(deliveries, changed, (range, first, last) => {
    if (range.write === write) finishedNow += last - first + 1;
    if (last < startOffset) return;
    const firstOffset = Math.max(first, startOffset);
    const [deliveryState, deliveryCount] = storedStateOf(range);
    const before = batches.at(-1);
    const isSame =
      before?.lastOffset === firstOffset - 1 &&
      before.deliveryState === deliveryState &&
      before.deliveryCount === deliveryCount;
    if (isSame) before.lastOffset = last;
    else batches.push({ firstOffset, lastOffset: last, deliveryState, deliveryCount });
  });
  const { nextOffset, unfinished } = deliveries;
  const finished = nextOffset - startOffset - (unfinished - finishedNow);
  return { startOffset, deliveryCompleteCount: Math.min(finished, COUNT_MAX), batches };
};

/** The records at these offsets that the write gives up. */
export const givenUpBy = (
  deliveries: Deliveries,
  write: number,
  changed: readonly Interval[],
): readonly GivenUpRecords[] => {
  const found: GivenUpRecords[] = [];
  forEachRange(deliveries, changed, (range, firstOffset, lastOffset) => {
    const { reason, deliveryCount } = range;
    if (range.write === write && reason !== undefined)
      found.push({ firstOffset, lastOffset, deliveryCount, reason });
  });
  return found;
};

/** Calls `action` for each part of a range that is in the intervals. The action may change the range. */
export const forEachRange = (
  deliveries: Deliveries,
  intervals: readonly Interval[],
  action: (range: RecordRange, first: number, last: number) => void,
): void => {
  for (const [first, last] of intervals) {
    for (let range = deliveries.at(first); range !== undefined && range.first <= last;) {
      const end = range.last;
      action(range, Math.max(first, range.first), Math.min(last, end));
      if (end >= last) break;
      range = deliveries.at(end + 1);
    }
  }
};

/**
 * Restores the deliveries. Records between the stored batches were delivered and never finished. Available records in a
 * batch have come back from a member. It is not stored how, so they are all suspect.
 */
export const restore = (
  deliveries: Deliveries,
  batches: readonly StateBatch[],
  logEndOffset: number,
  deliveriesMax: number,
): void => {
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of batches.toSorted(
    (a, b) => a.firstOffset - b.firstOffset,
  )) {
    // After an unclean election the log may have lost records. Others will get their offsets.
    const last = Math.min(lastOffset, logEndOffset - 1);
    if (last < Math.max(firstOffset, deliveries.nextOffset)) continue;
    if (firstOffset > deliveries.nextOffset) deliveries.restore(firstOffset - 1, 'available', 0);
    const state = STATES[deliveryState] ?? 'available';
    const reason =
      deliveryCount >= deliveriesMax ? GiveUpReason.DELIVERY_LIMIT : GiveUpReason.REJECTED;
    const details = state === 'archiving' ? { reason } : { isSuspect: true };
    deliveries.restore(last, state, deliveryCount, details);
  }
  deliveries.advance();
};

const STATES: Readonly<Record<number, RecordRange['state']>> = {
  [DeliveryState.AVAILABLE]: 'available',
  [DeliveryState.ACKNOWLEDGED]: 'acknowledged',
  [DeliveryState.ARCHIVING]: 'archiving',
  [DeliveryState.ARCHIVED]: 'archived',
};

/** A delivery in progress is not stored: if this broker fails, another one repeats it with the same number. */
const storedStateOf = ({
  state,
  deliveryCount,
  reason,
}: RecordRange): readonly [DeliveryState, number] => {
  if (state === 'acquired') return [DeliveryState.AVAILABLE, Math.max(deliveryCount - 1, 0)];
  if (state === 'available') return [DeliveryState.AVAILABLE, deliveryCount];
  if (state === 'archiving')
    // The next leader finds out by itself that records are deleted.
    return [
      reason === GiveUpReason.DELETED ? DeliveryState.AVAILABLE : DeliveryState.ARCHIVING,
      deliveryCount,
    ];
  return [
    state === 'acknowledged' ? DeliveryState.ACKNOWLEDGED : DeliveryState.ARCHIVED,
    deliveryCount,
  ];
};

/** The start offset when the write is committed. */
const startAfter = (deliveries: Deliveries, write: number): number => {
  let { startOffset } = deliveries;
  while (startOffset < deliveries.nextOffset) {
    const range = deliveries.at(startOffset)!;
    if (!isFinal(range.state) || (range.write !== STORED && range.write !== write)) break;
    startOffset = range.last + 1;
  }
  return startOffset;
};
