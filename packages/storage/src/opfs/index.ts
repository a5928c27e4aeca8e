/**
 * Opens a volume (the storage for a broker's files) in the browser's origin private file system (OPFS). Only one worker
 * at a time can have a volume open, but if that worker hangs, another one can take the volume over.
 */
import { VolumeError, type Volume } from '@odradek/ports';
import { takeWebLock } from '../web-lock.ts';
import { volumeError } from './errors.ts';
import { isNamed, type Directory, type SyncHandle } from './handles.ts';
import { clearOldHomes, currentHome, moveToNewHome } from './home.ts';
import { openCatalogs, openFolder } from './open-folder.ts';
import { HANDLE_ATTEMPTS_MAX } from './open-handle.ts';
import { Ownership } from './ownership.ts';
import { hasOpfs } from './support.ts';

export type { Directory, FileHandle, SyncHandle } from './handles.ts';
export { canTakeOverOpfs, hasOpfs, hasOpfsVolume } from './support.ts';

export interface OpfsVolumeOptions {
  /** The name of the folder. It is created if it does not exist. */
  readonly name: string;
  /** How long to wait until another owner has closed the volume. Default: 2 s. */
  readonly lockWaitMs?: number;
  /**
   * Takes the volume from its owner. The caller must make sure that the owner hangs. The browser does not release the
   * files of the owner's worker, so the files are copied. Fails with 'locked' in browsers where the old owner could not
   * notice the change (`canTakeOverOpfs`).
   */
  readonly takeOver?: boolean;
  /** Default: 240, because Safari allows about 250 open handles. */
  readonly openFilesMax?: number;
  /** The folder above the volume's folder. Default: the root of the origin's file system. */
  readonly parent?: Directory;
}

/** Opens a volume, in a dedicated worker. Rejects with 'locked' if another worker has it open. */
export async function openOpfsVolume(options: OpfsVolumeOptions): Promise<Volume> {
  const { name, openFilesMax = 240 } = options;
  const location = `opfs:${name}`;
  if (!hasOpfs())
    throw new VolumeError(
      'failed',
      `${location}: this is not a dedicated worker, or this browser has no synchronous access handles: use IndexedDB`,
    );
  const lock = await takeWebLock(opfsLock(name), location, {
    ...(options.lockWaitMs !== undefined && { waitMs: options.lockWaitMs }),
    ...(options.takeOver === true && { steal: true }),
  });
  let ownership: Ownership | undefined;
  try {
    const parent =
      options.parent ?? ((await navigator.storage.getDirectory()) as unknown as Directory);
    const folder = await parent.getDirectoryHandle(name, { create: true });
    ownership = await Ownership.take(folder);
    const { directory, catalogs } = await openHome(folder, ownership, options.takeOver === true);
    const volume = await openFolder(
      directory,
      catalogs,
      { lock, ownership },
      { durability: 'os', openFilesMax, location },
    );
    void clearOldHomes(folder, ownership).catch(() => {});
    return volume;
  } catch (error) {
    ownership?.close();
    lock.release();
    throw volumeError(error, `open of ${location}`);
  }
}

/**
 * These attempts take a quarter of a second. By then the browser has released the files of a terminated worker. A
 * worker that hangs never releases them.
 */
const HUNG_ATTEMPTS_MAX = 7;

async function openHome(
  folder: Directory,
  ownership: Ownership,
  takeOver: boolean,
): Promise<{ directory: Directory; catalogs: readonly [SyncHandle, SyncHandle] }> {
  const directory = await currentHome(folder, ownership);
  try {
    const attemptsMax = takeOver ? HUNG_ATTEMPTS_MAX : HANDLE_ATTEMPTS_MAX;
    return { directory, catalogs: await openCatalogs(directory, attemptsMax) };
  } catch (error) {
    if (!takeOver || !isNamed(error, 'NoModificationAllowedError')) throw error;
  }
  const moved = await moveToNewHome(folder, ownership);
  return { directory: moved, catalogs: await openCatalogs(moved) };
}

/** The name of the Web Lock that the owner of the volume holds. */
export const opfsLock = (name: string): string => `odradek-opfs:${name}`;
