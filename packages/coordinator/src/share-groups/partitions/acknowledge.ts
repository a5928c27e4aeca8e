/** Decides whether a member of a share group may acknowledge records. Also applies the member's acknowledgements. */
import { AcknowledgeType, ErrorCode, GiveUpReason } from '@odradek/protocol';
import type { Deliveries } from './deliveries.ts';
import type { Lock } from './locks.ts';
import { STORED } from './record-range.ts';

export interface AcknowledgementBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** One type for all records, or one for each record. */
  readonly acknowledgeTypes: readonly number[];
}

/**
 * NONE if the member has all the records, or if they are finished already. Otherwise none of its acknowledgements for
 * this partition apply.
 */
export const refusalOf = (
  deliveries: Deliveries,
  memberId: string,
  batches: readonly AcknowledgementBatch[],
  isRenewEnabled: boolean,
): ErrorCode => {
  for (const { firstOffset, lastOffset, acknowledgeTypes } of batches) {
    const first = Math.max(firstOffset, deliveries.startOffset);
    if (lastOffset < first) continue;
    if (lastOffset >= deliveries.nextOffset)
      return deliveries.rangeCount === 0
        ? ErrorCode.INVALID_RECORD_STATE
        : ErrorCode.INVALID_REQUEST;
    if (!isRenewEnabled && acknowledgeTypes.includes(AcknowledgeType.RENEW))
      return ErrorCode.INVALID_RECORD_STATE;
    for (let offset = first; offset <= lastOffset;) {
      const range = deliveries.at(offset)!;
      const isHeld =
        range.state === 'acquired' && range.write === STORED && range.lock?.memberId === memberId;
      if (!isHeld) return ErrorCode.INVALID_RECORD_STATE;
      offset = range.last + 1;
    }
  }
  return ErrorCode.NONE;
};

export interface AcknowledgeEffects {
  readonly deliveriesMax: number;
  /** The number of the write that stores the changes. */
  readonly write: number;
  readonly createLock: (first: number) => Lock;
  /** The state of these records must be stored. */
  readonly changed: (first: number, last: number) => void;
}

/** Call this only if `refusalOf` has returned NONE. */
export const acknowledge = (
  deliveries: Deliveries,
  batches: readonly AcknowledgementBatch[],
  effects: AcknowledgeEffects,
): void => {
  for (const { firstOffset, lastOffset, acknowledgeTypes } of batches) {
    if (acknowledgeTypes.length === 1) {
      const first = Math.max(firstOffset, deliveries.startOffset);
      acknowledgeRun(deliveries, first, lastOffset, acknowledgeTypes[0]!, effects);
      continue;
    }
    let first = Math.max(firstOffset, deliveries.startOffset);
    while (first <= lastOffset) {
      const type = acknowledgeTypes[first - firstOffset]!;
      let last = first;
      while (last < lastOffset && acknowledgeTypes[last + 1 - firstOffset] === type) last += 1;
      acknowledgeRun(deliveries, first, last, type, effects);
      first = last + 1;
    }
  }
};

const acknowledgeRun = (
  deliveries: Deliveries,
  first: number,
  last: number,
  type: number,
  { deliveriesMax, write, createLock, changed }: AcknowledgeEffects,
): void => {
  if (last < first) return;
  const lock = type === AcknowledgeType.RENEW ? createLock(first) : undefined;
  for (let offset = first; offset <= last;) {
    const found = deliveries.at(offset)!;
    const range = deliveries.carve(found, offset, Math.min(found.last, last));
    offset = range.last + 1;
    if (lock !== undefined) deliveries.renew(range, lock);
    else if (type === AcknowledgeType.ACCEPT) deliveries.finish(range, 'acknowledged', write);
    else if (type === AcknowledgeType.RELEASE) deliveries.free(range, deliveriesMax, write);
    else if (type === AcknowledgeType.START) deliveries.start(range);
    else if (type === AcknowledgeType.RETURN) deliveries.giveBack(range);
    else if (type === AcknowledgeType.REJECT)
      deliveries.giveUp(range, GiveUpReason.REJECTED, write);
    else deliveries.finish(range, 'archived', write);
  }
  // A delivery in progress is not stored, so the other types change nothing that is stored.
  if (type <= AcknowledgeType.REJECT) changed(first, last);
};
