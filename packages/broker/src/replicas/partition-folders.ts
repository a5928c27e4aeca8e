/**
 * Works on a partition's folder while the partition's log is not open: lists the files, reads the topic id, and removes
 * the folder.
 */
import { decodePartitionMetadata } from '@odradek/log';
import type { FileEntry, Volume } from '@odradek/ports';
import type { Uuid } from '@odradek/protocol';

/** The file with the topic id in each partition's folder. */
export const PARTITION_METADATA = 'partition.metadata';

export class PartitionFolders {
  readonly #volume: Volume;

  constructor(volume: Volume) {
    this.#volume = volume;
  }

  list(folder: string): Promise<readonly FileEntry[]> {
    return this.#volume.list(`${folder}/`);
  }

  /** The id of the topic that owns the folder. Undefined if the folder does not contain it. */
  async ownerOf(folder: string): Promise<Uuid | undefined> {
    const metadata = await this.#volume.readSmall(`${folder}/${PARTITION_METADATA}`);
    return metadata === undefined ? undefined : decodePartitionMetadata(metadata);
  }

  /** Removes the file with the topic id last, so that an interrupted removal leaves a folder whose owner is known. */
  async remove(folder: string, files: readonly FileEntry[]): Promise<void> {
    const last = `${folder}/${PARTITION_METADATA}`;
    for (const { name } of files) if (name !== last) await this.#volume.remove(name);
    await this.#volume.remove(last);
  }
}

/** Groups the files of a volume by folder. Files outside of folders are left out. */
export const byFolder = (entries: readonly FileEntry[]): Map<string, FileEntry[]> => {
  const folders = new Map<string, FileEntry[]>();
  for (const entry of entries) {
    const slash = entry.name.indexOf('/');
    if (slash < 0) continue;
    const folder = entry.name.slice(0, slash);
    const files = folders.get(folder);
    if (files === undefined) folders.set(folder, [entry]);
    else files.push(entry);
  }
  return folders;
};
