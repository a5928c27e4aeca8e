/**
 * Selects the records that a member of a share group acquires from a partition. The member first gets records that are
 * due for redelivery, and then records that have never been delivered.
 */
import { StartRule } from '@odradek/protocol';
import type { Deliveries } from './deliveries.ts';
import type { Lock } from './locks.ts';
import type { RecordRange } from './record-range.ts';

/** A batch of the log. Its offsets may have gaps. */
export interface BatchSpan {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** False for control records and for records of aborted transactions. */
  readonly isDeliverable: boolean;
}

export interface LogRead {
  /** The offset from which the log was read. There is nothing between it and the first batch. */
  readonly fetchOffset: number;
  readonly batches: readonly BatchSpan[];
}

export interface AcquireRequest {
  readonly memberId: string;
  readonly maxRecords: number;
  /** With false the member also gets the rest of the batch in which `maxRecords` is reached. */
  readonly isExact: boolean;
  /** If `isExact` is false, each entry in the list of acquired records has about this many records. */
  readonly batchSize: number;
  /** The delivery counts only for those records that the member starts. */
  readonly reportsStarts?: boolean | undefined;
}

export interface AcquireLimits {
  /** After this many deliveries a record is archived. */
  readonly deliveriesMax: number;
  /** New records are delivered only while fewer records than this are undecided. */
  readonly undecidedMax: number;
}

/** Acquired records with the same number of deliveries. */
export interface AcquiredRecords {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  readonly startRule: StartRule;
}

export interface Acquisition {
  readonly records: readonly AcquiredRecords[];
  readonly count: number;
  /** The member must not get more of this partition with the same response. */
  readonly isComplete: boolean;
}

const NOTHING: Acquisition = { records: [], count: 0, isComplete: false };

export const acquire = (
  deliveries: Deliveries,
  createLock: (first: number) => Lock,
  limits: AcquireLimits,
  request: AcquireRequest,
  { fetchOffset, batches }: LogRead,
): Acquisition => {
  if (request.maxRecords <= 0) return NOTHING;
  const taking = new Taking(deliveries, createLock, limits, request);
  let offset = Math.max(fetchOffset, deliveries.startOffset);
  for (const { firstOffset, lastOffset, isDeliverable } of batches) {
    if (taking.isComplete || taking.left <= 0) break;
    if (lastOffset < offset) continue;
    if (firstOffset > offset) deliveries.skip(offset, firstOffset - 1);
    offset = Math.max(offset, firstOffset);
    if (isDeliverable) taking.takeFrom(offset, lastOffset, offset === firstOffset);
    else deliveries.skip(offset, lastOffset);
    offset = lastOffset + 1;
  }
  const { records, count, isComplete } = taking;
  return { records, count, isComplete };
};

/** From this number of deliveries on, records are delivered in smaller groups: half of all deliveries, at least 2. */
export const throttledFrom = (deliveriesMax: number): number =>
  Math.max(2, Math.ceil(deliveriesMax / 2));

/**
 * How many records with this delivery count are delivered together. Each record has a limited number of delivery
 * attempts. If one bad record makes the member fail, all records that were delivered with it lose an attempt, too. To
 * keep the bad record from using up their attempts, records that have failed several times are delivered in smaller and
 * smaller groups. At the last attempt, each record is delivered alone.
 */
export const deliveriesAtOnce = (
  { deliveryCount, companions }: Pick<RecordRange, 'deliveryCount' | 'companions'>,
  deliveriesMax: number,
): number => {
  const excess = deliveryCount - throttledFrom(deliveriesMax);
  if (excess < 0) return Infinity;
  const isLastAttempt = deliveriesMax > 2 && deliveryCount >= deliveriesMax - 1;
  return isLastAttempt ? 1 : Math.max(1, Math.floor(companions / 2 ** (excess + 1)));
};

/** What one member takes from one partition. */
class Taking {
  readonly records: {
    readonly firstOffset: number;
    lastOffset: number;
    readonly deliveryCount: number;
    readonly startRule: StartRule;
  }[] = [];
  count = 0;
  left: number;
  isComplete = false;
  readonly #deliveries: Deliveries;
  readonly #createLock: (first: number) => Lock;
  readonly #limits: AcquireLimits;
  readonly #request: AcquireRequest;
  /** The lock of the last records. Records directly after them get the same one. */
  #lock: Lock | undefined;
  /** Set after the first record that was delivered often: how many more of them may follow. */
  #oftenDeliveredLeft: number | undefined;

  constructor(
    deliveries: Deliveries,
    createLock: (first: number) => Lock,
    limits: AcquireLimits,
    request: AcquireRequest,
  ) {
    this.#deliveries = deliveries;
    this.#createLock = createLock;
    this.#limits = limits;
    this.#request = request;
    this.left = request.maxRecords;
  }

  /** Takes what it may from one batch of the log. */
  takeFrom(first: number, last: number, isBatchStart: boolean): void {
    const { isExact } = this.#request;
    const deliveries = this.#deliveries;
    for (
      let range = deliveries.availableAt(first);
      range !== undefined && range.first <= last && !this.isComplete;
      range = deliveries.availableAt(first)
    ) {
      const from = Math.max(first, range.first);
      const most = Math.min(this.#limitFor(range), isExact ? this.left : Infinity);
      if (most <= 0) {
        this.isComplete = true;
        return;
      }
      const to = Math.min(last, range.last, from + most - 1);
      const deliveryCount = range.deliveryCount + 1;
      const startRule = this.#startRuleOf(range.isSuspect, deliveryCount);
      deliveries.take(range, from, to, this.#lockFor(from), startRule === StartRule.COUNTED);
      this.#note(from, to, deliveryCount, startRule, isBatchStart && from === first);
    }
    if (last >= deliveries.nextOffset && !this.isComplete) this.#takeNew(last, first, isBatchStart);
  }

  #takeNew(last: number, batchFirst: number, isBatchStart: boolean): void {
    const deliveries = this.#deliveries;
    const room = Math.min(this.left, this.#limits.undecidedMax - deliveries.undecided);
    if (room <= 0 || this.#oftenDeliveredLeft !== undefined) {
      this.isComplete = true;
      return;
    }
    const from = deliveries.nextOffset;
    const to = this.#request.isExact ? Math.min(last, from + room - 1) : last;
    const startRule = this.#startRuleOf(false, 1);
    deliveries.takeNew(to, this.#lockFor(from), startRule === StartRule.COUNTED);
    this.#note(from, to, 1, startRule, isBatchStart && from === batchFirst);
    this.isComplete = to < last;
  }

  /**
   * If a member vanishes, it is not known which of its records it had started, and none of them loses an attempt. A
   * record that crashes every member must still reach the limit, so from then on each start is announced.
   */
  #startRuleOf(isSuspect: boolean, deliveryCount: number): StartRule {
    if (this.#request.reportsStarts !== true) return StartRule.COUNTED;
    if (!isSuspect) return StartRule.FREE;
    return deliveryCount < this.#limits.deliveriesMax ? StartRule.ANNOUNCED : StartRule.ALONE;
  }

  #limitFor(range: RecordRange): number {
    const atOnce = deliveriesAtOnce(range, this.#limits.deliveriesMax);
    if (this.#oftenDeliveredLeft !== undefined)
      return atOnce === Infinity || atOnce === 1 ? 0 : this.#oftenDeliveredLeft;
    if (atOnce === Infinity) return atOnce;
    if (this.count > 0) return 0;
    this.#oftenDeliveredLeft = atOnce;
    return atOnce;
  }

  #lockFor(first: number): Lock {
    if (this.#lock?.last !== first - 1) this.#lock = this.#createLock(first);
    return this.#lock!;
  }

  #note(
    first: number,
    last: number,
    deliveryCount: number,
    startRule: StartRule,
    isBatchStart: boolean,
  ): void {
    const size = last - first + 1;
    this.count += size;
    this.left -= size;
    if (this.#oftenDeliveredLeft !== undefined) this.#oftenDeliveredLeft -= size;
    const before = this.records.at(-1);
    const isFull =
      before !== undefined &&
      isBatchStart &&
      !this.#request.isExact &&
      before.lastOffset - before.firstOffset + 1 >= this.#request.batchSize;
    const isAlike = before?.deliveryCount === deliveryCount && before.startRule === startRule;
    if (isAlike && before.lastOffset === first - 1 && !isFull) before.lastOffset = last;
    else this.records.push({ firstOffset: first, lastOffset: last, deliveryCount, startRule });
  }
}
