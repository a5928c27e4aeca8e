/** Opens a file on disk for reading and writing. Creates the file and its folder if they do not exist. */
import { join } from 'node:path';
import { VolumeError } from '@odradek/ports';
import { parentOf, type Folders } from './folders.ts';
import { isErrorOf, type Io } from './io.ts';
import { openIfPresent, type OpenedFile } from './shortcuts.ts';
import { CREATE_ATTEMPTS_MAX, FILE_MODE } from './small-files.ts';

export async function openOrCreate(
  io: Io,
  folders: Folders,
  location: string,
  name: string,
): Promise<OpenedFile> {
  const opened = io.attempt((fs) => openIfPresent(fs, `${location}/${name}`));
  if (opened) return opened;
  const path = join(location, name);
  for (let attempt = 0; attempt < CREATE_ATTEMPTS_MAX; attempt++) {
    const isMissing = attempt === 0 && opened === null;
    try {
      if (!isMissing) return await openExisting(io, path, name);
    } catch (error) {
      if (!isErrorOf(error, 'ENOENT')) throw error;
    }
    try {
      await folders.create(parentOf(name), attempt === 0);
      const fd = await io.open(path, 'wx+', FILE_MODE);
      folders.entryAdded(name);
      return { fd, sizeBytes: 0 };
    } catch (error) {
      if (!isErrorOf(error, 'ENOENT', 'EEXIST')) throw error;
    }
  }
  throw new VolumeError(
    'failed',
    `${path} cannot be created, because its folder was removed ${CREATE_ATTEMPTS_MAX} times: check for other programs that change ${location}`,
    { file: name },
  );
}

async function openExisting(io: Io, path: string, name: string): Promise<OpenedFile> {
  const fd = await io.open(path, 'r+');
  const stats = await io.fstat(fd);
  if (stats.isFile()) return { fd, sizeBytes: Number(stats.size) };
  await io.close(fd);
  throw new VolumeError('invalid', `${path} is not a file`, { file: name });
}
