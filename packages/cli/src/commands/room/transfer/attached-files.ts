/** What export and import share for the files to which records refer. A folder of an export has each one under its key. */
import { hash, subtle } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { createNodeCrc32c } from '@odradek/node';
import { isFolder, openStoreForCommand } from '@odradek/node/files';
import { createFileContents, type FileContents } from '@odradek/rooms/file-contents';
import type { RoomOperator } from '@odradek/rooms/operator';
import {
  BLOCK_BYTES,
  labelKeyOf,
  hasObject,
  hashOfBlocks,
  type FileRef,
} from '@odradek/rooms/operator/files';
import { UsageError, type World } from '../../../host/world.ts';
import { oneLine } from '../../../output/table.ts';

export interface FilesOptions {
  readonly files?: string;
  readonly store?: string;
}

export interface FilesAccess {
  readonly world: World;
  readonly operator: RoomOperator;
  readonly appName: string;
}

/** Bytes must not pass through the log, so the command opens the servers' store itself. */
export async function openContents(
  { world, operator, appName }: FilesAccess,
  { store, writes }: FilesOptions & { readonly writes: boolean },
): Promise<FileContents> {
  const label = await operator.fileStore();
  if (label === undefined)
    throw new Error(
      "the app's server names no store of files: it is still starting, has no topic with `files`, or keeps them in memory or at the edge",
    );
  const given = store || world.environment['ODRADEK_FILES_STORE'];
  // Credentials go only to an address that the user has named.
  if (!given && !isFolder(label.location))
    throw new UsageError(`the files are in S3: pass --store '${oneLine(label.location)}'`);
  const { blobs, location } = await openStoreForCommand(
    given || label.location,
    world.environment,
    { writes },
  );
  if (!(await hasObject(blobs, labelKeyOf(appName, label.id))))
    throw new Error(
      `${location} is not the store that the app's servers have at ${oneLine(label.location)}`,
    );
  return createFileContents({ blobs, appName, crc32c: createNodeCrc32c(), subtleCrypto: subtle });
}

export async function conditionOf(
  path: string,
  file: FileRef,
): Promise<'whole' | 'missing' | 'damaged'> {
  const status = await stat(path).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );
  if (status === undefined) return 'missing';
  if (status.size !== file.size) return 'damaged';
  const digests: Uint8Array[] = [];
  for (let start = 0; start < file.size; start += BLOCK_BYTES) {
    const block = createReadStream(path, {
      start,
      end: start + BLOCK_BYTES - 1,
      highWaterMark: BLOCK_BYTES,
    });
    digests.push(hash('sha256', Buffer.concat(await block.toArray()), 'buffer'));
  }
  return hashOfBlocks(digests) === file.hash ? 'whole' : 'damaged';
}

export const describeFile = (room: string, { name, id }: FileRef): string =>
  oneLine(`the file ${JSON.stringify(name)} (${id}) of ${room}`);
