import { listOffsets, type Cluster } from '@odradek/client';

const LATEST = -1;

/** A moment at which the actors of a kind had nothing to do. They need no host until an event comes or a timer is due. */
export interface Rest {
  /** The end offsets of the events, by partition. */
  readonly ends: readonly number[];
  /** The first timer, on the wall clock. */
  readonly dueMs: number | null;
  /** Actors wait for another version, which the next start may have. */
  readonly hasWaiting?: true;
  /** The `startsOf` of the kind. With another one, the actors may have something to do. */
  readonly starts?: number | undefined;
}

export async function endsOf(
  cluster: Cluster,
  topic: string,
  partitionCount: number,
): Promise<number[]> {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => partition);
  const ends = await listOffsets(cluster, topic, partitions, LATEST);
  return partitions.map((partition) => ends.get(partition)!);
}
