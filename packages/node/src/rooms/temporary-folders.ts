/** The folders of gateways without a data folder. One that is killed leaves its rows there, where no erasure reaches them. */
import { lstat, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Logger } from '@odradek/ports';
import { FolderInUse, openNodeVolume } from '@odradek/storage/node';
import { listTables } from './sqlite/files.ts';

const PREFIX = 'odradek-rooms-';
const NAME = new RegExp(`^${PREFIX}[A-Za-z0-9]{6}$`);

/** Also removes the folders whose process has ended. */
export async function createTemporaryFolder(
  logger: Logger,
  parent: string = tmpdir(),
): Promise<string> {
  const warn = (error: NodeJS.ErrnoException): undefined => {
    if (!(error instanceof FolderInUse) && error.code !== 'ENOENT')
      logger.warn('a temporary store of an earlier gateway may be left', { folder: parent, error });
  };
  for (const name of (await readdir(parent).catch(warn)) ?? [])
    if (NAME.test(name)) await removeIfAbandoned(join(parent, name)).catch(warn);
  return mkdtemp(join(parent, PREFIX));
}

async function removeIfAbandoned(directory: string): Promise<void> {
  const status = await lstat(directory);
  if (!status.isDirectory() || status.uid !== (process.getuid?.() ?? status.uid)) return;
  // A folder without tables may be about to be locked.
  if ((await listTables(directory)).size === 0) return;
  await (await openNodeVolume({ directory })).close();
  await removeTemporaryFolder(directory);
}

/** Another gateway may be trying the lock meanwhile. */
export const removeTemporaryFolder = (directory: string): Promise<void> =>
  rm(directory, { recursive: true, force: true, maxRetries: 3 });
