/**
 * Replaces several segments of a log with one compacted segment. A crash at any point leaves a complete copy of either
 * the old segments or the new one.
 *
 * The storage interface (Volume) cannot rename files, so the new segment is written to a temporary file and then copied
 * into place. In the steps below, `<base>` is the base offset of the first old segment.
 *
 * 1. The compacted segment is written to `<base>.log.cleaned` and synced.
 * 2. A list of the old segments is written to the file `compaction-swap`. This commits the swap: after a crash, the
 *    remaining steps are completed when the log is opened again.
 * 3. The old segments are removed, and the bytes of `<base>.log.cleaned` are copied to `<base>.log`.
 * 4. The text "done" replaces the content of `compaction-swap`. Then `<base>.log.cleaned` and `compaction-swap` are
 *    removed.
 *
 * Afterwards the new segment has the same files as any other segment, so Kafka's tools can read it.
 */
import { offset } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { LogCorruptError } from '../errors.ts';
import { SCAN_WINDOW_BYTES } from '../limits.ts';
import type { LogHost } from '../log-state.ts';
import { SWAP, derivedSuffixes, segmentFile } from '../names.ts';
import type { FolderFiles } from '../names.ts';
import { LogFile } from '../open-files.ts';
import { asciiBytes, asciiText } from '../text.ts';
import { decodePatches } from '#in-place';

export interface Swap {
  readonly baseOffset: Offset;
  /** Size of the cleaned file. */
  readonly sizeBytes: number;
  /** Base offsets of the segments that the cleaned one replaces, including its own. */
  readonly replaced: readonly Offset[];
}

const DONE = asciiBytes('0\ndone\n');

/**
 * Step 2. The file `compaction-swap` is written atomically and durably. After a crash before this step, the next open
 * removes `<base>.log.cleaned`.
 */
export async function commitSwap(
  { volume }: LogHost,
  folder: string,
  { baseOffset, sizeBytes, replaced }: Swap,
): Promise<void> {
  await volume.replace(
    `${folder}/${SWAP}`,
    asciiBytes(`0\n${baseOffset} ${sizeBytes}\n${replaced.join(' ')}\n`),
  );
}

/**
 * Step 3. After a crash, the next open repeats this step. `others` are the old segments except the first one, whose
 * file is `target`. No new reader uses these files.
 */
export async function moveIntoPlace(
  { volume }: LogHost,
  folder: string,
  swap: Swap,
  cleaned: LogFile,
  target: LogFile,
  others: readonly LogFile[],
): Promise<void> {
  for (const file of others) await file.remove();
  for (const baseOffset of swap.replaced) {
    for (const suffix of derivedSuffixes(volume))
      await volume.remove(segmentFile(folder, baseOffset, suffix));
    if (baseOffset !== swap.baseOffset)
      await volume.remove(segmentFile(folder, baseOffset, '.snapshot'));
  }
  // Waits for the current readers of the old bytes.
  await target.close();
  await target.truncate(0);
  for (let position = 0; position < swap.sizeBytes; position += SCAN_WINDOW_BYTES) {
    await target.append([
      await cleaned.read(position, Math.min(SCAN_WINDOW_BYTES, swap.sizeBytes - position)),
    ]);
  }
  await target.sync();
}

/**
 * Step 4. Writing "done" also makes the removals of step 3 durable. After a crash, the next open removes the files that
 * are left.
 *
 * A crash may bring back the removed file `compaction-swap`, but not `<base>.log.cleaned`. The text "done" tells the
 * next open that the missing file is not needed any more.
 */
export async function closeSwap(
  { volume }: LogHost,
  folder: string,
  cleaned?: LogFile,
): Promise<void> {
  await volume.replace(`${folder}/${SWAP}`, DONE);
  await cleaned?.remove();
  await volume.remove(`${folder}/${SWAP}`);
}

/** Completes an interrupted swap when the log is opened. Returns true if files have changed. */
export async function finishSwap(
  ports: LogHost,
  folder: string,
  files: FolderFiles,
): Promise<boolean> {
  const name = `${folder}/${SWAP}`;
  const bytes = files.hasSwap ? await ports.volume.readSmall(name) : undefined;
  const redo = bytes && decodePatches(bytes, ports.crc32c);
  if (redo !== undefined && ports.volume.overwrite !== undefined) {
    await ports.volume.overwrite(segmentFile(folder, redo.baseOffset, '.log'), redo.patches);
    await closeSwap(ports, folder);
    ports.logger.info('completed an interrupted erasure', { folder, baseOffset: redo.baseOffset });
    return true;
  }
  if (bytes === undefined || asciiText(bytes) === asciiText(DONE)) {
    for (const baseOffset of files.cleaned)
      await ports.volume.remove(segmentFile(folder, baseOffset, '.log.cleaned'));
    if (bytes !== undefined) await ports.volume.remove(name);
    return files.cleaned.length > 0 || bytes !== undefined;
  }
  const swap = decodeSwap(bytes);
  if (swap === undefined || !files.cleaned.includes(swap.baseOffset))
    throw new LogCorruptError(name, 0, 'a compaction was interrupted, and its output is missing');
  const fileOf = (at: Offset, suffix: '.log' | '.log.cleaned'): LogFile =>
    new LogFile(segmentFile(folder, at, suffix), ports.volume, ports.resources.openFiles);
  const cleaned = fileOf(swap.baseOffset, '.log.cleaned');
  const target = fileOf(swap.baseOffset, '.log');
  const others = swap.replaced
    .filter((at) => at !== swap.baseOffset)
    .map((at) => fileOf(at, '.log'));
  try {
    await cleaned.use(async (file) => {
      if (file.sizeBytes !== swap.sizeBytes)
        throw new LogCorruptError(
          cleaned.name,
          file.sizeBytes,
          `the file had ${swap.sizeBytes} bytes when it was flushed`,
        );
    });
    await moveIntoPlace(ports, folder, swap, cleaned, target, others);
    await closeSwap(ports, folder, cleaned);
  } finally {
    // In every case these files must be closed before the log is opened again or deleted.
    for (const file of [cleaned, target, ...others]) await file.retire().catch(() => {});
  }
  ports.logger.info('completed an interrupted compaction', {
    folder,
    baseOffset: swap.baseOffset,
  });
  return true;
}

function decodeSwap(bytes: Uint8Array): Swap | undefined {
  const match = /^0\n(\d{1,16}) (\d{1,16})\n(\d{1,16}(?: \d{1,16})*)\n$/.exec(asciiText(bytes));
  if (match === null) return undefined;
  return {
    baseOffset: offset(Number(match[1])),
    sizeBytes: Number(match[2]),
    replaced: match[3]!.split(' ').map((text) => offset(Number(text))),
  };
}
