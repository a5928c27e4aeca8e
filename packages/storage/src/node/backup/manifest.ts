/**
 * A backup is a folder with the copied files in `data/`, and the manifest `backup.json`, which lists them with their
 * checksums. The manifest is written last. Without it, the folder is no backup.
 */
import { createHash } from 'node:crypto';
import { readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { isFileName } from '@odradek/ports';
import { isErrorOf } from '../io.ts';
import { BackupError, undefinedIfMissing } from './errors.ts';
import { digestOf, syncFolders, withFile, writeSynced } from './files.ts';
import type { Digest } from './files.ts';

export interface BackedUpFile extends Digest {
  readonly name: string;
}

/** What a backup has of the data folder's `BlobStore` (objects.ts). */
export interface BackedUpObjects {
  readonly count: number;
  readonly sizeBytes: number;
  readonly list: Digest;
}

export interface Manifest {
  /** It is 2 if there are `objects`, which an earlier version would leave out. */
  readonly format: 1 | 2;
  /** The moment that the backup shows, as ISO 8601. */
  readonly createdAt: string;
  readonly files: readonly BackedUpFile[];
  readonly objects?: BackedUpObjects;
}

export const DATA_FOLDER = 'data';
const MANIFEST = 'backup.json';

export async function writeManifest(backup: string, manifest: Manifest): Promise<void> {
  const draft = join(backup, `${MANIFEST}.draft`);
  await writeSynced(
    draft,
    `${JSON.stringify({ ...manifest, sha256: checksumOf(manifest) }, null, 1)}\n`,
  );
  await rename(draft, join(backup, MANIFEST));
  await syncFolders(backup);
}

export async function readManifest(backup: string): Promise<Manifest> {
  const path = join(backup, MANIFEST);
  const text = await readFile(path, 'utf8').catch(undefinedIfMissing);
  if (text === undefined)
    throw new BackupError(`${backup} is no backup, or an unfinished one: it has no ${MANIFEST}`);
  const { sha256, ...manifest } = parsed(text);
  if (typeof manifest.format === 'number' && manifest.format > 2)
    throw new BackupError(`${backup} was made by a later version of Odradek: use that version`);
  const isIntact =
    sha256 === checksumOf(manifest) &&
    Array.isArray(manifest.files) &&
    manifest.files.every(({ name }: BackedUpFile) => isFileName(name));
  if (!isIntact) throw new BackupError(`${path} is damaged: use another backup`);
  return manifest as Manifest;
}

export async function verifyFiles(
  folder: string,
  files: readonly BackedUpFile[],
  signal: AbortSignal | undefined,
): Promise<void> {
  for (const file of files)
    await checked(folder, file, (path) =>
      withFile(path, 'r', (it) => digestOf(it, file.sizeBytes + 1, signal)),
    );
}

/** Compares the digest that `read` returns with the manifest. */
export async function checked(
  folder: string,
  { name, sizeBytes, sha256 }: BackedUpFile,
  read: (path: string) => Promise<Digest>,
): Promise<void> {
  const path = join(folder, name);
  const found = await read(path).catch((error: unknown) => {
    if (!isErrorOf(error, 'ENOENT') || error.path !== path) throw error;
    throw new BackupError(`the backup is damaged: ${path} is missing`);
  });
  if (found.sizeBytes !== sizeBytes || found.sha256 !== sha256)
    throw new BackupError(`the backup is damaged: ${path} does not match its checksum`);
}

type Unchecked = { readonly format?: unknown; readonly files?: unknown; readonly sha256?: unknown };

function parsed(text: string): Unchecked {
  try {
    return { ...(JSON.parse(text) as Unchecked) };
  } catch {
    return {};
  }
}

const checksumOf = (manifest: object): string =>
  createHash('sha256').update(JSON.stringify(manifest)).digest('hex');
