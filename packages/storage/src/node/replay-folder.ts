/** Replays the journal in a folder whose lock this process holds (../journal/replay.ts). */
import { join } from 'node:path';
import type { Piece } from '../journal/journal-disk.ts';
import { replayJournal } from '../journal/replay.ts';
import { volumeError } from './errors.ts';
import { Folders } from './folders.ts';
import { isErrorOf, type Io } from './io.ts';
import { NodeJournalFiles } from './journal-files.ts';
import { JOURNAL_MARKER, assertJournalIsPresent } from './journal-marker.ts';
import type { FolderLock } from './lock-file.ts';
import { openOrCreate } from './open-file.ts';
import { Semaphore } from './semaphore.ts';
import { JOURNAL_FOLDER } from './small-files.ts';

const OPEN_FOLDERS_MAX = 16;

/** Whether a folder with these entries needs `replayFolder`. */
export const hasTracesOfJournal = (names: readonly string[]): boolean =>
  names.includes(JOURNAL_FOLDER) || names.includes(JOURNAL_MARKER);

/** Rejects if the folder has lost its journal. */
export async function replayFolder(
  io: Io,
  location: string,
  lock: Pick<FolderLock, 'confirm'>,
): Promise<void> {
  await assertJournalIsPresent(io, location);
  const folders = new Folders(io, location, new Semaphore(OPEN_FOLDERS_MAX));
  const restore = async (name: string, pieces: readonly Piece[], isWhole: boolean) => {
    await lock.confirm();
    const { fd, sizeBytes } = await openOrCreate(io, folders, location, name);
    try {
      for (const { position, chunks } of runsOf(pieces)) await io.write(fd, chunks, position);
      const { length } = pieces[0]!.bytes;
      if (isWhole && sizeBytes > length) await io.ftruncate(fd, length);
      await Promise.all([io.fdatasync(fd), folders.sync(name)]);
    } finally {
      await io.close(fd);
    }
  };
  return replayJournal({
    files: new NodeJournalFiles(io, location, () => lock.confirm()),
    sizeOf: (name) =>
      io.stat(join(location, name)).then(
        ({ size }) => Number(size),
        (error: unknown) => (isErrorOf(error, 'ENOENT') ? 0 : Promise.reject(error)),
      ),
    restore: (name, pieces, isWhole) =>
      restore(name, pieces, isWhole).catch((error: unknown) => {
        throw volumeError(error, `replay of the journal into ${join(location, name)}`, name);
      }),
  });
}

/** Joins the pieces that follow each other, so that they need one write. */
function runsOf(pieces: readonly Piece[]): { position: number; chunks: Uint8Array[] }[] {
  const runs: { position: number; chunks: Uint8Array[] }[] = [];
  let end = -1;
  for (const { position, bytes } of pieces) {
    if (position === end) runs.at(-1)!.chunks.push(bytes);
    else runs.push({ position, chunks: [bytes] });
    end = position + bytes.length;
  }
  return runs;
}
