/**
 * The *marker* is a file with an ordinary name that lists the journal's files. The journal's own folder looks
 * temporary, so a clean-up or a copy may leave it out. The marker then shows that acknowledged records may be missing.
 *
 * A file is listed after its first write and before that write is acknowledged. The marker is removed when all other
 * files are flushed, and before the journal is. So a crash never leaves a marker that lists a missing file.
 */
import { join } from 'node:path';
import { VolumeError } from '@odradek/ports';
import { saltOf } from '../journal/format.ts';
import type { JournalMarker } from '../journal/journal-disk.ts';
import { syncFolder } from './create-folder.ts';
import { isErrorOf, type Io } from './io.ts';
import { FILE_MODE, JOURNAL_FOLDER } from './small-files.ts';

export const JOURNAL_MARKER = 'journal-in-use';
export const MARKER: JournalMarker = {
  name: JOURNAL_MARKER,
  replayed: new TextEncoder().encode('replayed\n'),
};

/** A marker lists at most two files. */
const MARKER_BYTES_MAX = 1024;

/** `files` must begin with those that the marker lists already, so that a torn write cannot remove one. */
export async function writeMarker(io: Io, root: string, files: readonly string[]): Promise<void> {
  const lines = files.map((file) => `${JOURNAL_FOLDER}/${file}\n`);
  const fd = await io.open(join(root, JOURNAL_MARKER), files.length === 1 ? 'w' : 'r+', FILE_MODE);
  try {
    await io.write(fd, [Buffer.from(lines.join(''))], 0);
    await io.fsync(fd);
  } finally {
    await io.close(fd);
  }
  await syncFolder(io, root);
}

export async function removeMarker(io: Io, root: string): Promise<void> {
  await io.unlink(join(root, JOURNAL_MARKER)).catch((error: unknown) => {
    if (!isErrorOf(error, 'ENOENT')) throw error;
  });
  await syncFolder(io, root);
}

/** Rejects if a file that the marker lists is missing or empty. It changes nothing. */
export async function assertJournalIsPresent(io: Io, root: string): Promise<void> {
  for (const file of await listedFiles(io, root)) {
    const path = join(root, JOURNAL_FOLDER, file);
    const found = await io.stat(path).catch((error: unknown) => {
      if (!isErrorOf(error, 'ENOENT')) throw error;
    });
    if (found !== undefined && Number(found.size) > 0) continue;
    throw new VolumeError(
      'failed',
      `the journal ${path} is missing. The broker did not stop cleanly, so the latest acknowledged records may have been only there. ` +
        `Put ${JOURNAL_FOLDER} back (a clean-up or a copy may have skipped names with "~"), or restore a backup. ` +
        `A broker of a cluster can start with an empty folder instead, and copy the records from the others. ` +
        `To accept the loss of these records, remove ${join(root, JOURNAL_MARKER)}`,
    );
  }
}

async function listedFiles(io: Io, root: string): Promise<readonly string[]> {
  const fd = await io.open(join(root, JOURNAL_MARKER), 'r').catch((error: unknown) => {
    if (!isErrorOf(error, 'ENOENT')) throw error;
  });
  if (fd === undefined) return [];
  try {
    const bytes = Buffer.alloc(MARKER_BYTES_MAX);
    const lines = bytes.toString('latin1', 0, await io.read(fd, bytes, 0)).split('\n');
    return lines
      .map((line) => line.slice(JOURNAL_FOLDER.length + 1))
      .filter((file) => saltOf(file) !== undefined);
  } finally {
    await io.close(fd);
  }
}
