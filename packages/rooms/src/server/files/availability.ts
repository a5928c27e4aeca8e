/** Decides what a reader learns of a file. Only the log and the `BlobStore` together tell whether its bytes can still be expected. */
import { fileKeyOf, isFromServerCode } from '../../files/identity.ts';
import type { FileStatus } from '../../files/protocol.ts';
import type { FileRef } from '../../files/reference.ts';
import type { Services } from '../services.ts';
import { isFull } from './contents/errors.ts';

/** An upload needs time to store its first part, however short `unusedFileMs` is. */
const PATIENCE_MS_MIN = 60_000;

/** The caller must have found a present reference to the file, because this makes a retired file ready again. */
export async function availabilityOf(
  { files, app, clock, warnings }: Services,
  room: string,
  file: FileRef,
): Promise<Exclude<FileStatus, 'unknown'>> {
  const { contents, references } = files!;
  const status = await contents.statusOf(room, file);
  if (status !== 'pending') return status;
  const stored = await contents.find(room, file.id);
  // A sweep takes the mark away before its last look for references. So while the mark is there, it will see the caller's.
  const mayBeRetired = stored?.unusedMs !== undefined;
  if (mayBeRetired)
    await contents.recover(room, file).catch((error: unknown) => {
      if (!isFull(error)) throw error;
      warnings.warn('the store of files is full', { error });
    });
  const patienceMs = Math.max(PATIENCE_MS_MIN, app.limits.unusedFileMs);
  const isLongAgo = (ms = Infinity): boolean => clock.wallTimeMs() >= ms + patienceMs;
  const isLost =
    isFromServerCode(file.id) ||
    (isLongAgo(stored?.modifiedMs ?? -Infinity) &&
      isLongAgo(await references.firstUseMs(room, fileKeyOf(file))));
  if (!isLost && !mayBeRetired) return 'pending';
  const latest = await contents.statusOf(room, file);
  return latest === 'pending' && isLost ? 'lost' : latest;
}
