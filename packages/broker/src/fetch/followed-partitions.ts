/**
 * Groups the consumers that are waiting for new records at the end of a partition. Consumers that wait on the same
 * partition and need the same response format form one `FollowedPartition`, which encodes each fetch response once for
 * all of them.
 */
import type { Clock } from '@odradek/ports';
import { FollowedPartition, type FollowedPartitionOptions } from './followed-partition.ts';
import type { GatheredRead, ReadablePartition } from './read-partitions.ts';

/** A response without the fields that differ between consumers. */
export interface SharedAnswer {
  readonly read: GatheredRead;
  readonly bytes: Uint8Array;
}

export class FollowedPartitions {
  readonly #clock: Clock;
  readonly #partitions = new WeakMap<
    ReadablePartition,
    Map<string, FollowedPartition<SharedAnswer>>
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `format` names everything that decides about the encoded bytes, for example the version of the request. */
  find(
    partition: ReadablePartition,
    format: string,
    { read, encode }: Pick<FollowedPartitionOptions<SharedAnswer>, 'read' | 'encode'>,
  ): FollowedPartition<SharedAnswer> {
    let formats = this.#partitions.get(partition);
    if (formats === undefined) this.#partitions.set(partition, (formats = new Map()));
    let followed = formats.get(format);
    if (followed === undefined) {
      followed = new FollowedPartition({ partition, clock: this.#clock, read, encode });
      formats.set(format, followed);
    }
    return followed;
  }
}
