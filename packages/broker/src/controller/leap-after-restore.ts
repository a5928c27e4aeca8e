/** Gives restored partitions leader epochs that no lost record has had (protocol/src/epoch-eras.ts). */
import { epochOfLeap, leaderEpoch } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../metadata/image.ts';
import { encodeNode, type ClusterNode } from '../metadata/nodes.ts';
import { CLUSTER_PATH } from '../metadata/paths.ts';
import { partitionOp } from './broker-changes.ts';

/**
 * For a controller whose data folder was restored at `restoredMs`. A mirror is left out, because it has the epochs of its source.
 *
 * The last operation notes the time of the leap, so a leap that ends between two proposals is repeated. The other members of a
 * cluster were restored before that time, so they do not leap again.
 */
export const decideLeapAfterRestore = (
  restoredMs: number,
  nowMs: number,
  { clusterId, leapMs, topics }: MetadataImage,
): readonly TreeOp[] => {
  if (leapMs !== undefined && leapMs >= restoredMs) return [];
  const timeMs = Math.max(Math.floor(nowMs), restoredMs);
  const own = [...topics.values()].filter(({ mirrorOf }) => mirrorOf === undefined);
  const leaps = own.flatMap(({ name, partitions }) =>
    partitions.map((known, partition) =>
      partitionOp(name, partition, {
        ...known,
        leaderEpoch: leaderEpoch(epochOfLeap(timeMs, known.leaderEpoch)),
        partitionEpoch: known.partitionEpoch + 1,
      }),
    ),
  );
  const cluster: ClusterNode = { clusterId, leapMs: timeMs };
  return [...leaps, { op: 'set', path: CLUSTER_PATH, value: encodeNode(cluster) }];
};
