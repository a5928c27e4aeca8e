/**
 * Stores the offsets that producers have sent with TxnOffsetCommit (KIP-98). Such an offset is pending, and takes
 * effect only when its transaction is committed. A pending offset is dropped if the consumer group commits a newer
 * offset for the same partition in the meantime.
 */
import type { OffsetCommitRecord } from '../groups/records/records.ts';
import type { ProducerIdentity } from '../transactions/metadata.ts';

export interface PendingOffset {
  readonly record: OffsetCommitRecord & { readonly producer: ProducerIdentity };
  /** Position in the order of all pending offsets. A higher position means later in the log. */
  readonly position: number;
}

export class PendingOffsets {
  readonly #byProducer = new Map<number, Map<string, PendingOffset>>();
  #nextPosition = 0;

  add(record: PendingOffset['record']): void {
    const { producerId } = record.producer;
    const known = this.#byProducer.get(producerId) ?? new Map<string, PendingOffset>();
    const position = this.#nextPosition++;
    this.#byProducer.set(producerId, known.set(keyOf(record), { record, position }));
  }

  /**
   * Returns and removes the offsets of a transaction that ends. Offsets with the producer epoch `belowEpoch` or a
   * higher one belong to the next transaction.
   */
  take(producerId: number, belowEpoch = Infinity): readonly PendingOffset[] {
    const known = this.#byProducer.get(producerId);
    if (known === undefined) return [];
    const taken = [...known.values()].filter((it) => it.record.producer.producerEpoch < belowEpoch);
    for (const { record } of taken) known.delete(keyOf(record));
    if (known.size === 0) this.#byProducer.delete(producerId);
    return taken;
  }

  /**
   * Removes pending offsets of the same group and partition that `record` supersedes. If `record` comes from a
   * transaction, pass its position as `before`.
   */
  removeSuperseded(record: OffsetCommitRecord, before = Infinity): void {
    if (this.#byProducer.size === 0) return;
    const key = keyOf(record);
    for (const known of this.#byProducer.values())
      if ((known.get(key)?.position ?? Infinity) < before) known.delete(key);
  }

  has(groupId: string, topic: string, partition: number): boolean {
    if (this.#byProducer.size === 0) return false;
    const key = keyOf({ groupId, topic, partition });
    for (const records of this.#byProducer.values()) if (records.has(key)) return true;
    return false;
  }

  *[Symbol.iterator](): Generator<OffsetCommitRecord, void, undefined> {
    for (const known of this.#byProducer.values())
      for (const { record } of known.values()) yield record;
  }
}

const keyOf = ({
  groupId,
  topic,
  partition,
}: Pick<OffsetCommitRecord, 'groupId' | 'topic' | 'partition'>): string =>
  `${groupId}\n${topic}\n${partition}`;
