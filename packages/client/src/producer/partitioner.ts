/**
 * Chooses the partition of each record. A record with a key goes to the same partition as in Kafka's Java client.
 * Records without a key go to one partition until a batch is sent, and then to another partition.
 */
import type { Random } from '@odradek/ports';
import { partitionOfKey } from './murmur2.ts';

/** What a partitioner knows about a record. */
export interface PartitionerInput {
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly partitionCount: number;
}

/**
 * Chooses the partition of a record, from 0 to `partitionCount` - 1. Undefined leaves the choice to the default
 * partitioner: by key, as Java does.
 */
export type Partitioner = (input: PartitionerInput) => number | undefined;

/**
 * Chooses the partition of records without a key (KIP-480). Each partition is used until a batch is sent. So batches
 * are fewer and larger than if the partitions took turns. The next partition is random, so over time the records are
 * distributed just as evenly.
 */
export class StickyPartition {
  readonly #random: Random;
  #current = -1;
  #isUsedUp = true;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Avoids partitions without a leader, as long as others have one. */
  choose(partitionCount: number, isOffline: (partition: number) => boolean): number {
    const current = this.#current;
    if (!this.#isUsedUp && current < partitionCount && !isOffline(current)) return current;
    // Chooses another partition than before, if there is one.
    const others = [...Array(partitionCount).keys()].filter(
      (each) => each !== current && !isOffline(each),
    );
    const drawn = others[Math.floor((this.#random.uint32() / 2 ** 32) * others.length)];
    this.#isUsedUp = false;
    return (this.#current = drawn ?? Math.max(0, current) % partitionCount);
  }

  /** A batch of this partition was sent, so the next record may go to another one. */
  batchSent(partition: number): void {
    if (partition === this.#current) this.#isUsedUp = true;
  }
}

export const defaultPartition = (
  key: Uint8Array | null,
  partitionCount: number,
  sticky: StickyPartition,
  isOffline: (partition: number) => boolean,
): number =>
  key === null ? sticky.choose(partitionCount, isOffline) : partitionOfKey(key, partitionCount);
