/**
 * Runs random operations on one share partition. The partition's leader changes during the test. An attempt to store
 * the partition's state can be slow or can fail. These invariants must always hold:
 *
 * - No record is held by two members at the same time.
 * - A record is never delivered again after its acknowledgement was confirmed.
 * - The delivery count of a record never exceeds the limit. While the leader stays the same, each delivery increases
 *   the count by one.
 * - In the end every record was accepted or rejected, or was delivered as often as allowed.
 * - With a dead-letter topic, which can fail, the topic has every record that was delivered that often in vain.
 */
import assert from 'node:assert/strict';
import { runs, seededRandom } from '@odradek/ports/testing';
import { AcknowledgeType, ErrorCode } from '@odradek/protocol';
import * as fc from 'fast-check';
import { it } from 'vitest';
import type { SharePartition } from './share-partition.ts';
import { LOCK_MS, TestQueue } from './testing/test-queue.ts';

const DELIVERIES_MAX = 5;
const MEMBERS = 4;
const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;
const TYPES = [ACCEPT, ACCEPT, ACCEPT, ACCEPT, RELEASE, RELEASE, REJECT, GAP, RENEW];

interface Holder {
  readonly member: string;
  untilMs: number;
  readonly share: SharePartition;
}

class Model {
  readonly queue = new TestQueue({ deliveriesMax: DELIVERIES_MAX, undecidedMax: 60 });
  readonly #random: () => number;
  readonly #holders = new Map<number, Holder>();
  /** Records whose final state is being stored, with the leader that stores it. */
  readonly #settling = new Map<number, SharePartition>();
  readonly #finished = new Set<number>();
  /** Records whose acknowledgement ended with an error. It may have been stored. */
  readonly #uncertain = new Set<number>();
  readonly #deliveries = new Map<
    number,
    { readonly count: number; readonly share: SharePartition }
  >();
  readonly #deliverable = new Set<number>();
  readonly #answers: Promise<void>[] = [];

  constructor(seed: number) {
    if (seed % 2 === 0) this.queue.deadLetters.state = 'writable';
    const random = seededRandom(seed);
    this.#random = () => random.uint32() / 2 ** 32;
  }

  below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  append(): void {
    const { queue } = this;
    const isDeliverable = this.below(8) > 0;
    queue.append(1 + this.below(12), isDeliverable, this.below(10) === 0 ? this.below(4) : 0);
    const { firstOffset, lastOffset } = queue.batches.at(-1)!;
    if (isDeliverable) for (let n = firstOffset; n <= lastOffset; n++) this.#deliverable.add(n);
  }

  take(member: string, maxRecords: number, isExact: boolean): number {
    const { queue } = this;
    const acquired = queue.acquire(member, maxRecords, { isExact });
    const nowMs = queue.clock.monotonicMs();
    let count = 0;
    for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
      for (let n = firstOffset; n <= lastOffset; n++) {
        count += 1;
        const holder = this.#holders.get(n);
        const isHeld = holder?.share === queue.share && holder.untilMs > nowMs;
        assert(!isHeld, `${member} got ${n}, which ${holder?.member} has`);
        assert(this.#settling.get(n) !== queue.share, `${n} returned before its state was stored`);
        assert(!this.#finished.has(n), `${n} was finished and has returned`);
        assert(this.#deliverable.has(n), `${n} must not be delivered`);
        assert(deliveryCount <= DELIVERIES_MAX, `${n} was delivered ${deliveryCount} times`);
        const before = this.#deliveries.get(n);
        if (before?.share === queue.share) assert.equal(deliveryCount, before.count + 1, `of ${n}`);
        this.#deliveries.set(n, { count: deliveryCount, share: queue.share });
        this.#holders.set(n, { member, untilMs: nowMs + LOCK_MS, share: queue.share });
      }
    }
    if (isExact) assert(count <= maxRecords, `${count} records instead of ${maxRecords}`);
    return count;
  }

  /** The member acknowledges some of the records that it has, with one type for each. */
  acknowledge(member: string): void {
    const { queue } = this;
    const { share } = queue;
    const nowMs = queue.clock.monotonicMs();
    const held = [...this.#holders]
      .filter(([, it]) => it.member === member && it.share === share && it.untilMs > nowMs)
      .map(([offset]) => offset)
      .toSorted((a, b) => a - b);
    const first = held[this.below(held.length + 1)];
    if (first === undefined) return;
    let last = first;
    while (held.includes(last + 1) && this.below(12) > 0) last += 1;
    const types = Array.from({ length: last - first + 1 }, () => TYPES[this.below(TYPES.length)]!);
    const settling: number[] = [];
    types.forEach((type, n) => {
      if (type === RENEW) this.#holders.get(first + n)!.untilMs = nowMs + LOCK_MS;
      else this.#holders.delete(first + n);
      if (type !== RENEW && type !== RELEASE) settling.push(first + n);
    });
    for (const offset of settling) this.#settling.set(offset, share);
    this.#answers.push(
      queue.acknowledge(member, first, last, ...types).then((errorCode) => {
        for (const offset of settling) {
          if (this.#settling.get(offset) === share) this.#settling.delete(offset);
          (errorCode === ErrorCode.NONE ? this.#finished : this.#uncertain).add(offset);
        }
      }),
    );
  }

  leave(member: string): void {
    void this.queue.share.release(member);
    for (const [offset, holder] of this.#holders)
      if (holder.member === member) this.#holders.delete(offset);
  }

  async step(): Promise<void> {
    const { queue } = this;
    const { persister, clock } = queue;
    const member = `m${this.below(MEMBERS)}`;
    const choice = this.below(100);
    const { deadLetters } = queue;
    if (deadLetters.isSet() && choice < 3) deadLetters.state = choice < 1 ? 'failing' : 'writable';
    if (choice < 15) this.append();
    else if (choice < 45) this.take(member, 1 + this.below(20), this.below(2) === 0);
    else if (choice < 75) this.acknowledge(member);
    else if (choice < 80) this.leave(member);
    else if (choice < 84) persister.holdsWrites = !persister.holdsWrites;
    else if (choice < 92) {
      persister.settle(this.below(4) === 0 ? (this.below(2) === 0 ? 'lost' : 'refused') : 'stored');
      // The members get their answers.
      await clock.settle();
    } else if (choice < 97) await clock.advance(this.below(LOCK_MS));
    else if (choice < 98) await queue.fail();
    else await clock.settle();
  }

  /** Every record is finished in the end. */
  async finish(): Promise<void> {
    const { queue } = this;
    queue.persister.holdsWrites = false;
    if (queue.deadLetters.isSet()) queue.deadLetters.state = 'writable';
    queue.persister.settle();
    await queue.clock.settle();
    // The last writes may have failed.
    await queue.clock.advance(2 * 60_000);
    for (let round = 0; round < 10_000; round++) {
      const count = this.take('last', 100, false);
      await queue.clock.settle();
      if (count === 0 && queue.share.progress!.unfinished === 0) break;
      // Not all records are accepted, so some of them use up their deliveries.
      const held = [...this.#holders].filter(([, it]) => it.member === 'last');
      for (const [offset] of held) {
        const type = offset % 7 === 0 ? RELEASE : ACCEPT;
        this.#holders.delete(offset);
        assert.equal(await queue.acknowledge('last', offset, offset, type), ErrorCode.NONE);
        if (type === ACCEPT) this.#finished.add(offset);
      }
    }
    await Promise.all(this.#answers);
    await queue.clock.settle();
    const letters = new Set(queue.deadLetters.letters.map((it) => it.firstOffset));
    assert.deepEqual(queue.share.progress!.unfinished, 0);
    assert.equal(queue.share.progress!.rangeCount, 0);
    for (const offset of this.#deliverable) {
      const isGone = this.#finished.has(offset) || this.#uncertain.has(offset);
      const count = this.#deliveries.get(offset)?.count;
      assert(isGone || count === DELIVERIES_MAX, `${offset} was lost after ${count} deliveries`);
      assert(
        isGone || !queue.deadLetters.isSet() || letters.has(offset),
        `${offset} has no letter`,
      );
    }
  }
}

it('a queue delivers every record, to one member at a time', async () => {
  await fc.assert(
    fc.asyncProperty(fc.nat(), fc.integer({ min: 20, max: 400 }), async (seed, steps) => {
      const model = new Model(seed);
      await model.queue.clock.settle();
      for (let n = 0; n < steps; n++) await model.step();
      await model.finish();
    }),
    { numRuns: runs(60) },
  );
});
