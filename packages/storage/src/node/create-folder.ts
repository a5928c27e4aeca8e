/** Creates a folder and calls fsync on its parent folder, so that the new folder survives a crash of the machine. */
import { dirname } from 'node:path';
import { VolumeError } from '@odradek/ports';
import { isErrorOf, type Io } from './io.ts';

export const FOLDER_MODE = 0o750;

/** Creates the folder and missing folders above it, and makes their directory entries durable. */
export async function createFolderDurably(io: Io, path: string, isRetry = false): Promise<void> {
  try {
    await io.mkdir(path, FOLDER_MODE);
  } catch (error) {
    if (isErrorOf(error, 'EEXIST')) return assertNoBrokenLink(io, path);
    if (isRetry || !isErrorOf(error, 'ENOENT') || dirname(path) === path) throw error;
    await createFolderDurably(io, dirname(path));
    return createFolderDurably(io, path, true);
  }
  await syncFolder(io, dirname(path));
}

/** `mkdir` also fails with EEXIST if the path is a symbolic link to a folder that does not exist. */
async function assertNoBrokenLink(io: Io, path: string): Promise<void> {
  try {
    await io.stat(path);
  } catch (error) {
    if (!isErrorOf(error, 'ENOENT')) throw error;
    throw new VolumeError(
      'invalid',
      `${path} is a link to a folder that does not exist: create that folder, or remove the link`,
    );
  }
}

/** Makes the entries of a folder durable. */
export async function syncFolder(io: Io, path: string): Promise<void> {
  let fd: number;
  try {
    fd = io.attempt((fs) => fs.openSync(path, 'r')) ?? (await io.open(path, 'r'));
  } catch (error) {
    // Windows cannot open folders. NTFS has a journal for their entries.
    if (process.platform === 'win32' && isErrorOf(error, 'EISDIR', 'EPERM', 'EACCES')) return;
    throw error;
  }
  try {
    await io.fsync(fd);
  } catch (error) {
    // Some file systems do not support fsync for folders. Then there is no way to make the entries durable.
    if (!isErrorOf(error, 'EINVAL', 'ENOTSUP', 'EPERM')) throw error;
  } finally {
    await io.close(fd);
  }
}
