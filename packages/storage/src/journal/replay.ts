/**
 * Writes the entries of a journal that an earlier owner has left to the files of the volume, and removes the journal.
 * Every entry is still true (journal.ts), so a replay that is interrupted can be repeated.
 *
 * The bytes are written even if the file seems to have them. After a failed flush they may be only in the page cache.
 */
import { VolumeError, isFileName } from '@odradek/ports';
import { BLOCK_BYTES_MAX, WHOLE, blocksIn, entriesIn, saltOf } from './format.ts';
import type { StoredBlock } from './format.ts';
import { inParallel } from './in-parallel.ts';
import type { JournalFiles, Piece, ReplayDisk } from './journal-disk.ts';

const FILES_AT_ONCE = 32;

interface Lap {
  readonly file: string;
  readonly number: number;
  readonly blocks: readonly StoredBlock[];
}

export async function replayJournal(disk: ReplayDisk): Promise<void> {
  const piecesByName = new Map<string, Piece[]>();
  const laps = await readLaps(disk.files);
  for (const { file, blocks } of laps)
    for (const block of blocks)
      for (const entry of entriesIn(block)) {
        if (!isFileName(entry.name)) throw damageError(disk.files, file, block.position);
        // The marker stays valid until the replay is complete.
        if (entry.name === disk.files.marker?.name) continue;
        const pieces = piecesByName.get(entry.name);
        if (pieces === undefined) piecesByName.set(entry.name, [entry]);
        else pieces.push(entry);
      }
  await inParallel(piecesByName, FILES_AT_ONCE, ([name, pieces]) => restore(disk, name, pieces));
  await disk.files.removeAll(laps[0]?.file);
}

/** Returns the last lap of each file, the older one first. The files of all earlier laps have been flushed. */
async function readLaps(files: JournalFiles): Promise<Lap[]> {
  const laps: Lap[] = [];
  for (const file of await files.list()) {
    const salt = saltOf(file);
    if (salt === undefined)
      throw new VolumeError(
        'failed',
        `${files.location}/${file} is not a journal that this version can read: start the version of Odradek that last used the folder, and stop it cleanly`,
      );
    const blocks = blocksIn(await files.read(file), salt, files.pageBytes, files.checksum);
    const number = blocks.reduce((last, { lap }) => Math.max(last, lap), -1);
    if (number >= 0)
      laps.push({ file, number, blocks: blocks.filter(({ lap }) => lap === number) });
  }
  laps.sort((a, b) => a.number - b.number);
  // The first write of the next lap may have been torn, over the start of the older one.
  for (const lap of laps) assertNoGap(files, lap, lap === laps.at(-1) ? 0 : BLOCK_BYTES_MAX);
  return laps;
}

/** A block is written only when the one before it is durable. So a crash cannot explain a gap. */
function assertNoGap(files: JournalFiles, { file, blocks }: Lap, from: number): void {
  let expected = 0;
  for (const { position, end } of blocks) {
    if (position !== expected && expected >= from) throw damageError(files, file, expected);
    expected = end;
  }
}

async function restore(disk: ReplayDisk, name: string, pieces: readonly Piece[]): Promise<void> {
  const { position, bytes } = pieces[0]!;
  if (position === WHOLE) return disk.restore(name, [{ position: 0, bytes }], true);
  let sizeBytes = await disk.sizeOf(name);
  // The bytes before a piece may have bypassed the journal. If they are lost, no sync that covers the piece succeeded.
  const reachable = pieces.filter((piece) => {
    if (piece.position > sizeBytes) return false;
    sizeBytes = Math.max(sizeBytes, piece.position + piece.bytes.length);
    return true;
  });
  if (reachable.length > 0) await disk.restore(name, reachable, false);
}

const damageError = (
  { location, marker }: JournalFiles,
  file: string,
  position: number,
): VolumeError =>
  new VolumeError(
    'failed',
    `the journal ${location}/${file} is damaged at byte ${position}. The other files may lack the latest acknowledged records. ` +
      `Restore a backup, or accept their loss: run sync, and remove ${location}` +
      (marker === undefined ? '' : ` and the file ${marker.name} beside it`),
  );
