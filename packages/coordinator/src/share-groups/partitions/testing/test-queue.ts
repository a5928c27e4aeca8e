/**
 * A simulated log with one share partition, for tests. Members of a share group acquire and acknowledge the records of
 * this log without a broker.
 */
import type { ErrorCode } from '@odradek/protocol';
import { AcknowledgeType } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import type { AcknowledgementBatch } from '../acknowledge.ts';
import type { AcquireRequest, AcquiredRecords, BatchSpan } from '../acquire.ts';
import { SharePartitionActors } from '../share-partition-actors.ts';
import { SharePartition, type DeliverySettings } from '../share-partition.ts';
import { TestDeadLetters } from './test-dead-letters.ts';
import { TestPersister } from './test-persister.ts';

export const LOCK_MS = 30_000;

export class TestQueue {
  readonly clock: VirtualClock = new VirtualClock();
  readonly persister: TestPersister = new TestPersister();
  readonly deadLetters: TestDeadLetters = new TestDeadLetters();
  readonly batches: BatchSpan[] = [];
  settings: DeliverySettings = {
    lockDurationMs: LOCK_MS,
    deliveriesMax: 5,
    undecidedMax: 2000,
    isRenewEnabled: true,
  };
  logStartOffset = 0;
  initialOffset = 0;
  changes = 0;
  readonly #actors = new SharePartitionActors(this.clock);
  #leaderEpoch = 0;
  share: SharePartition;

  constructor(settings: Partial<DeliverySettings> = {}) {
    this.settings = { ...this.settings, ...settings };
    this.share = this.#lead();
  }

  /** A queue with one batch of records for each size. */
  static async with(
    sizes: readonly number[],
    settings: Partial<DeliverySettings> = {},
  ): Promise<TestQueue> {
    const queue = new TestQueue(settings);
    for (const size of sizes) queue.append(size);
    await queue.clock.settle();
    return queue;
  }

  get logEndOffset(): number {
    return (this.batches.at(-1)?.lastOffset ?? this.logStartOffset - 1) + 1;
  }

  append(size: number, isDeliverable = true, gap = 0): void {
    const firstOffset = this.logEndOffset + gap;
    this.batches.push({ firstOffset, lastOffset: firstOffset + size - 1, isDeliverable });
  }

  /** Another broker becomes the leader. The previous one does not know it yet. */
  async fail(): Promise<void> {
    this.share = this.#lead();
    await this.clock.settle();
  }

  /** Acquires records and returns them as text, such as "0-9*1 15*2" (offsets and number of deliveries). */
  take(
    memberId: string,
    maxRecords = 500,
    options: Partial<Pick<AcquireRequest, 'isExact' | 'batchSize' | 'reportsStarts'>> = {},
  ): string {
    return this.acquire(memberId, maxRecords, options)
      .map(
        ({ firstOffset: first, lastOffset: last, deliveryCount }) =>
          `${first === last ? first : `${first}-${last}`}*${deliveryCount}`,
      )
      .join(' ');
  }

  acquire(
    memberId: string,
    maxRecords = 500,
    { isExact = false, batchSize = 500, reportsStarts }: Partial<AcquireRequest> = {},
  ): readonly AcquiredRecords[] {
    const records: AcquiredRecords[] = [];
    for (let left = maxRecords; left > 0;) {
      const { fetchOffset } = this.share;
      if (fetchOffset === undefined || fetchOffset >= this.logEndOffset) break;
      if (fetchOffset < this.logStartOffset) {
        this.share.logStartMoved(this.logStartOffset);
        continue;
      }
      const batches = this.batches.filter((it) => it.lastOffset >= fetchOffset);
      const request = { memberId, maxRecords: left, isExact, batchSize, reportsStarts };
      const acquisition = this.share.acquire(request, { fetchOffset, batches });
      records.push(...acquisition.records);
      left -= acquisition.count;
      if (acquisition.isComplete || this.share.fetchOffset === fetchOffset) break;
    }
    return records;
  }

  async acknowledge(
    memberId: string,
    firstOffset: number,
    lastOffset: number,
    ...acknowledgeTypes: number[]
  ): Promise<ErrorCode> {
    const types = acknowledgeTypes.length === 0 ? [AcknowledgeType.ACCEPT] : acknowledgeTypes;
    return this.acknowledgeAll(memberId, [{ firstOffset, lastOffset, acknowledgeTypes: types }]);
  }

  async acknowledgeAll(
    memberId: string,
    batches: readonly AcknowledgementBatch[],
  ): Promise<ErrorCode> {
    return this.share.acknowledge(memberId, batches);
  }

  #lead(): SharePartition {
    this.#leaderEpoch += 1;
    return new SharePartition({
      key: { groupId: 'group', topicId: '1'.repeat(32) as Uuid, partition: 0 },
      leaderEpoch: this.#leaderEpoch,
      clock: this.clock,
      persister: this.persister,
      deadLetters: this.deadLetters,
      actors: this.#actors,
      settings: () => this.settings,
      log: () => this,
      initialOffset: async () => this.initialOffset,
      onChanged: () => void (this.changes += 1),
    });
  }
}
