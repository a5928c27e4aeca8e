/**
 * Opens the folder that holds a broker's files in the browser's origin private file system (OPFS), and removes any
 * unused files that a crash has left in it.
 */
import type { Volume, VolumeTraits } from '@odradek/ports';
import { Catalog } from './catalog.ts';
import { dataFileId, removeDataFile } from './data-files.ts';
import { volumeError } from './errors.ts';
import type { Directory, SyncHandle } from './handles.ts';
import { openHandle } from './open-handle.ts';
import { OpfsVolume, type FolderOwner } from './opfs-volume.ts';

const CATALOGS = ['catalog.a', 'catalog.b'] as const;

/** Opens the two files of the catalog. The owner of the folder keeps them open. */
export async function openCatalogs(
  directory: Directory,
  attemptsMax?: number,
): Promise<readonly [SyncHandle, SyncHandle]> {
  const opening = await Promise.allSettled(
    CATALOGS.map((name) =>
      openHandle(directory, name, true, attemptsMax === undefined ? {} : { attemptsMax }),
    ),
  );
  const failed = opening.find(({ status }) => status === 'rejected');
  const handles = opening.flatMap((result) =>
    result.status === 'fulfilled' ? [result.value] : [],
  );
  if (failed === undefined) return handles as [SyncHandle, SyncHandle];
  for (const handle of handles) handle.close();
  throw (failed as PromiseRejectedResult).reason;
}

/**
 * Reads the catalog, removes data files that an interrupted change has left, and returns the volume. The volume then
 * owns `handles`.
 */
export async function openFolder(
  directory: Directory,
  handles: readonly [SyncHandle, SyncHandle],
  owner: FolderOwner,
  traits: VolumeTraits,
): Promise<Volume> {
  const found = new Set<number>();
  try {
    for await (const name of directory.keys()) {
      const id = dataFileId(name);
      if (id !== undefined) found.add(id);
    }
    const catalog = Catalog.open(handles, traits.location, found.size > 0);
    const kept = new Set<number>();
    for (const [name, placement] of [...catalog.entries]) {
      if (placement.kind === 'inline') continue;
      // If the data file is missing, the file was removed, but a crash has lost the entry for the removal.
      if (found.has(placement.id)) kept.add(placement.id);
      else catalog.delete(name);
    }
    const unused = Array.from(found).filter((id) => !kept.has(id));
    await Promise.all(unused.map((id) => removeDataFile(directory, id)));
    const nextId = Math.max(0, ...found) + 1;
    const checkedFile = { name: CATALOGS[0], handle: handles[0] };
    return new OpfsVolume({ directory, owner, traits, catalog, nextId, checkedFile });
  } catch (error) {
    for (const handle of handles) handle.close();
    throw volumeError(error, `open of ${traits.location}`);
  }
}
