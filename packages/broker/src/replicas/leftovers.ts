/**
 * When a broker starts, it may find leftover files of partitions that it no longer hosts. This module deletes them if
 * the cluster's metadata says that their deletion is pending. Any other leftover files are reported but kept, because
 * they may still be needed.
 */
import { folderOf } from '@odradek/log';
import type { FileEntry, Logger, Volume } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { MetadataImage, PendingDeletion } from '../metadata/image.ts';
import type { PartitionFolders } from './partition-folders.ts';
import type { ReplicaCheckpoints } from './replica-checkpoints.ts';
import { removeAside } from './set-aside.ts';

export interface LeftoversOptions {
  readonly nodeId: NodeId;
  readonly volume: Volume;
  readonly image: MetadataImage;
  readonly logger: Logger;
  readonly folders: PartitionFolders;
  readonly checkpoints: ReplicaCheckpoints;
}

/** Completes deletions and moves that the last stop interrupted. Deletes the removed folders from `filesByFolder`. */
export const finishDeletions = async (
  { nodeId, volume, image, logger, folders, checkpoints }: LeftoversOptions,
  filesByFolder: Map<string, FileEntry[]>,
): Promise<readonly PendingDeletion[]> => {
  const own = `${nodeId}/`;
  const finished: PendingDeletion[] = [];
  for (const [path, deletion] of image.deletions) {
    if (!path.startsWith(own)) continue;
    try {
      for (const partition of deletion.partitions) {
        const folder = folderOf(deletion.topic, partition);
        // The partition was moved away from this broker and back. If its files are gone, the new replica starts empty.
        // The old entries in the checkpoints then belong to the removed log.
        if (isPlacedOn(nodeId, image, deletion, partition)) {
          if (!filesByFolder.has(folder)) checkpoints.forget(deletion.topic, partition);
          continue;
        }
        const owner = await folders.ownerOf(folder);
        // A new topic has the same name. Neither its folder nor its checkpoints may be removed.
        if (owner !== undefined && owner !== deletion.topicId) continue;
        checkpoints.forget(deletion.topic, partition);
        await removeAside(volume, { ...deletion, partition });
        if (owner === undefined && image.topics.has(deletion.topic)) continue;
        await folders.remove(folder, filesByFolder.get(folder) ?? []);
        filesByFolder.delete(folder);
      }
      finished.push(deletion);
    } catch (error) {
      logger.error('files of a deleted topic could not be removed', {
        topic: deletion.topic,
        error,
      });
    }
  }
  return finished;
};

export const reportStrays = (
  filesByFolder: ReadonlyMap<string, unknown>,
  isHosted: (topic: string, partition: number) => boolean,
  logger: Logger,
): void => {
  for (const folder of filesByFolder.keys()) {
    const match = /^(.+)-(\d+)$/.exec(folder);
    if (match === null || folder.startsWith('__cluster_metadata-')) continue;
    if (isHosted(match[1]!, Number(match[2]))) continue;
    logger.warn('kept a partition folder that belongs to no topic in the metadata', { folder });
  }
};

const isPlacedOn = (
  nodeId: NodeId,
  image: MetadataImage,
  { topic, topicId }: PendingDeletion,
  partition: number,
): boolean =>
  image.topics.get(topic)?.topicId === topicId &&
  image.partition(topic, partition)?.replicas.includes(nodeId) === true;
