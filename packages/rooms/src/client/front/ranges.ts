/**
 * A server meets a range of premises (wire/premises.ts) with any writes of the lane that it has stored. So a range has to count
 * them all, also those that its tab had not seen: of another tab, or of a schema that was waiting. Only the transaction knows these.
 */
import { UNCHECKABLE, type RangePremise } from '../../wire/premises.ts';
import type { Seen } from '../../wire/seen.ts';
import { WRITES, laneKeyOf } from '../storage/format.ts';
import type { Head, NewWrite, StoredWrite } from '../storage/format.ts';
import { readPending } from '../storage/held-writes.ts';
import type { StorageTransaction } from '../storage/storage.ts';
import type { Lane } from './lanes.ts';

/** By sequence number, the lanes of stored writes. The outbox may have deleted these by now. */
export type KnownLanes = Map<number, Lane | undefined>;

const isIn = (lane: Lane, other: Lane): boolean =>
  other.room === lane.room && other.topic === lane.topic;

/** Completes the ranges of one transaction, which must not have changed anything yet. */
export class RangeCounter {
  readonly #transaction: StorageTransaction;
  readonly #head: Head;
  readonly #added: readonly StoredWrite[];
  readonly #known: KnownLanes;
  /** By lane and start, how far the writes are counted. Many ranges can have the same start. */
  readonly #counts = new Map<string, readonly [next: number, count: number]>();
  #pending: StoredWrite[] | undefined;

  /** `added` grows with the writes that the transaction is going to store behind `head`. */
  constructor(
    transaction: StorageTransaction,
    head: Head,
    added: readonly StoredWrite[],
    known: KnownLanes = new Map(),
  ) {
    this.#transaction = transaction;
    this.#head = head;
    this.#added = added;
    this.#known = known;
  }

  /** The `origin` of the next write, which has `counted`. */
  async originOf(write: NewWrite): Promise<string> {
    const [heard, heardCount, isChained] = write.counted!;
    const seen = JSON.parse(write.origin as string) as Seen;
    const range = seen[6]!.at(-1) as [...RangePremise];
    if (range[1] === UNCHECKABLE[1]) return write.origin as string;
    const first = -range[0];
    // A later range may begin at this write, and then stands for these too.
    const inFront =
      isChained || first <= heard + 1 ? [] : await this.#pendingIn(write, heard, first);
    const count = heardCount + (await this.#countFrom(write, Math.max(first, heard + 1)));
    range[0] = -(inFront[0]?.sequence ?? first);
    range[1] = Math.max(range[1], count) + inFront.length;
    return JSON.stringify(seen);
  }

  async #pendingIn(lane: Lane, after: number, before: number): Promise<StoredWrite[]> {
    if (!this.#pending) this.#pending = await readPending(this.#transaction, this.#head);
    return [this.#pending, this.#added].flatMap((writes) =>
      writes.filter(
        (it) => it.sequence > after && it.sequence < before && isIn(lane, it) && !it.isCancelled,
      ),
    );
  }

  async #countFrom(lane: Lane, first: number): Promise<number> {
    const key = `${first} ${laneKeyOf(lane)}`;
    const stored = this.#head.sequence;
    let [next, count] = this.#counts.get(key) ?? [first, 0];
    for (; next <= stored + this.#added.length; next++) {
      if (next <= stored && !this.#known.has(next)) {
        const write = (await this.#transaction.get(WRITES, next)) as StoredWrite | undefined;
        this.#known.set(next, write && { room: write.room, topic: write.topic });
      }
      const other = next > stored ? this.#added[next - stored - 1] : this.#known.get(next);
      // One that has gone may have been a premise, and have been cancelled or discarded.
      if (!other || isIn(lane, other)) count++;
    }
    this.#counts.set(key, [next, count]);
    return count;
  }
}

/** For a write behind one that has failed on the device. That has no sequence number, so a later write could take its place. */
export function withFailedRange(write: NewWrite): NewWrite {
  const seen = JSON.parse(write.origin as string) as Seen;
  (seen[6]!.at(-1) as [...RangePremise])[1] = UNCHECKABLE[1];
  return { ...write, origin: JSON.stringify(seen), counted: undefined };
}
