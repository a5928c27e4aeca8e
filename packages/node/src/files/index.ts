/** Opens a store of files for a command. A server may be using it meanwhile. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { LABELS_PREFIX } from '@odradek/rooms/operator/files';
import { isFolder, openStore, type Environment, type OpenStore } from './open-store.ts';

export { isFolder };

export interface StoreUse {
  readonly writes: boolean;
  readonly mayBeNew?: boolean;
}

export async function openStoreForCommand(
  location: string,
  environment: Environment,
  use: StoreUse,
): Promise<OpenStore> {
  if (isFolder(location)) await checkFolder(location, use);
  const config = {
    'odradek.files.s3.access.key.id': environment['ODRADEK_FILES_S3_ACCESS_KEY_ID'] ?? null,
    'odradek.files.s3.secret.access.key': environment['ODRADEK_FILES_S3_SECRET_ACCESS_KEY'] ?? null,
  };
  return openStore(location, config, environment);
}

async function checkFolder(folder: string, { writes, mayBeNew }: StoreUse): Promise<void> {
  const status = await stat(join(folder, LABELS_PREFIX)).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );
  if (status === undefined) {
    if (mayBeNew) return;
    throw new Error(
      `${folder} is no store of files on this machine. That of a broker is ~files in its data folder`,
    );
  }
  if (writes && status.uid !== (process.getuid?.() ?? status.uid))
    throw new Error(`run this as the owner of ${folder}, or its server cannot read the new files`);
}
