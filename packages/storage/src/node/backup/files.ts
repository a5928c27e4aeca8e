/** Copies and checks the files of a backup. */
import { createHash } from 'node:crypto';
import * as nodeFs from 'node:fs';
import { mkdir, open, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { FOLDER_MODE, syncFolder } from '../create-folder.ts';
import { createIo, isErrorOf } from '../io.ts';
import type { Io } from '../io.ts';
import { FILE_MODE } from '../small-files.ts';
import { BackupError } from './errors.ts';

export interface Digest {
  readonly sizeBytes: number;
  readonly sha256: string;
}

const CHUNK_BYTES = 1024 * 1024;

/** Most files are small, so their syncs take the time. The file system combines syncs that run together. */
const COPIES_AT_ONCE = 8;

export const plainIo = (): Io => createIo(nodeFs);

/** Reads up to `bytesMax` bytes, and passes them on. The chunk is valid until `take` has resolved. */
export async function digestOf(
  file: FileHandle,
  bytesMax: number,
  signal: AbortSignal | undefined,
  take?: (chunk: Uint8Array) => Promise<void>,
): Promise<Digest> {
  const hash = createHash('sha256');
  const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, bytesMax));
  let sizeBytes = 0;
  while (sizeBytes < bytesMax) {
    signal?.throwIfAborted();
    const length = Math.min(buffer.length, bytesMax - sizeBytes);
    const { bytesRead } = await file.read(buffer, 0, length, sizeBytes);
    if (bytesRead === 0) break;
    const chunk = buffer.subarray(0, bytesRead);
    hash.update(chunk);
    await take?.(chunk);
    sizeBytes += bytesRead;
  }
  return { sizeBytes, sha256: hash.digest('hex') };
}

/** Copies up to `bytesMax` bytes, and syncs the copy. Creates missing folders. */
export async function copyTo(
  source: FileHandle,
  bytesMax: number,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Digest> {
  signal?.throwIfAborted();
  await mkdir(dirname(path), { recursive: true, mode: FOLDER_MODE });
  return withFile(path, 'wx', async (copy) => {
    const digest = await digestOf(source, bytesMax, signal, (chunk) => copy.writeFile(chunk));
    await copy.sync();
    return digest;
  }).catch((error: unknown) => {
    if (!isErrorOf(error, 'EEXIST')) throw error;
    throw new BackupError(
      `${path} and another file differ only in the case of letters, which this disk ignores: use another disk`,
    );
  });
}

/** Runs several copies at once. After a failure it starts no more, and rejects when the running ones have ended. */
export async function copyEach<T, R>(
  files: readonly T[],
  copy: (file: T, index: number) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = [];
  const errors: unknown[] = [];
  const waiting = files.entries();
  const work = async (): Promise<void> => {
    for (const [index, file] of waiting) {
      if (errors.length > 0) return;
      results[index] = await copy(file, index);
    }
  };
  await Promise.all(
    Array.from({ length: COPIES_AT_ONCE }, () =>
      work().catch((error: unknown) => errors.push(error)),
    ),
  );
  if (errors.length > 0) throw errors[0];
  return results;
}

export async function withFile<T>(
  path: string,
  flags: string,
  use: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await open(path, flags, FILE_MODE);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

export const writeSynced = (path: string, text: string): Promise<void> =>
  withFile(path, 'w', async (file) => {
    await file.writeFile(text);
    await file.sync();
  });

/** Makes the entries of `root` durable, and those of all folders between it and these files. */
export async function syncFolders(root: string, names: readonly string[] = []): Promise<void> {
  const folders = new Set(['.']);
  for (const name of names)
    for (let folder = dirname(name); folder !== '.'; folder = dirname(folder)) folders.add(folder);
  const io = plainIo();
  await copyEach([...folders], (folder) => syncFolder(io, join(root, folder)));
}

/** Whether one of two folders is the other one, or lies within it. Links and mounts may hide that in the paths. */
export async function areNested(a: string, b: string): Promise<boolean> {
  const [aboveA, aboveB] = [await foldersUpFrom(a), await foldersUpFrom(b)];
  return aboveA.includes(aboveB[0]!) || aboveB.includes(aboveA[0]!);
}

/** Identifies a folder and those above it by device and inode. */
async function foldersUpFrom(folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (let path = folder; ; path = `${path}${sep}..`) {
    const { dev, ino } = await stat(path, { bigint: true });
    if (found.includes(`${dev} ${ino}`)) return found;
    found.push(`${dev} ${ino}`);
  }
}
