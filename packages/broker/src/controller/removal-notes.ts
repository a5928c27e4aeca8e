/**
 * When a broker no longer hosts a partition, the controller adds an entry to the metadata that tells the broker to
 * delete the partition's files. This module builds these entries, called removal notes (`PendingDeletion` in the code
 * that reads them). A note stays until the files are gone, so even a broker that was down finds it after a restart.
 */
import type { NodeId, Uuid } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { PartitionAssignment } from '@odradek/replication';
import type { MetadataImage } from '../metadata/image.ts';
import { decodeNode, encodeNode } from '../metadata/nodes.ts';
import { deletionPath, parsePath } from '../metadata/paths.ts';

/**
 * Adds a note for each broker that `ops` remove from the replicas of a partition. Without a note, the broker would keep
 * the files, because they may still be needed (replicas/leftovers.ts).
 */
export const withRemovalNotes = (
  ops: readonly TreeOp[],
  image: MetadataImage,
): readonly TreeOp[] => {
  const leaving = new Map<string, { node: NodeId; topic: string; partitions: number[] }>();
  for (const op of ops) {
    if (op.op !== 'set' || op.value === null) continue;
    const at = parsePath(op.path);
    if (at.kind !== 'partition') continue;
    const known = image.partition(at.topic, at.partition);
    const next = decodeNode<PartitionAssignment>(op.value);
    for (const node of known?.replicas ?? []) {
      // An unregistered broker will not return, so it gets no note.
      if (next.replicas.includes(node) || !image.brokers.has(node)) continue;
      const key = `${node}/${at.topic}`;
      const note = leaving.get(key);
      if (note === undefined)
        leaving.set(key, { node, topic: at.topic, partitions: [at.partition] });
      else note.partitions.push(at.partition);
    }
  }
  if (leaving.size === 0) return ops;
  return [
    ...ops,
    ...[...leaving.values()].map(({ node, topic, partitions }) =>
      noteOp(image, node, image.topics.get(topic)!.topicId, topic, partitions),
    ),
  ];
};

/** Creates a note, or adds the partitions to the existing one. A broker has one note for each topic. */
export const noteOp = (
  image: MetadataImage,
  node: NodeId,
  topicId: Uuid,
  topic: string,
  partitions: readonly number[],
): TreeOp => {
  const known = image.deletions.get(`${node}/${topicId}`);
  const all = [...new Set([...(known?.partitions ?? []), ...partitions])].sort((a, b) => a - b);
  return {
    op: known === undefined ? 'create' : 'set',
    path: deletionPath(node, topicId),
    value: encodeNode({ topic, partitions: all }),
  };
};
