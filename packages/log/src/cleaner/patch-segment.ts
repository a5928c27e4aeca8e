/**
 * Replaces batches of a sealed segment in place, with padded ones. Positions, offsets and largest timestamps stay, so all
 * indexes remain valid.
 */
import { VolumeError, type FilePatch } from '@odradek/ports';
import { setMaxTimestamp } from '@odradek/protocol';
import type { BatchView } from '@odradek/protocol';
import { asError } from '../errors.ts';
import { PATCHED_SEGMENT_BYTES_MIN, PATCHED_SHARE_MAX, PATCH_GROUP_BYTES } from '../limits.ts';
import type { LogState } from '../log-state.ts';
import { SWAP, segmentFile } from '../names.ts';
import { padded } from '../padded-batch.ts';
import { STOP, type Visit } from '../scan.ts';
import type { Segment } from '../segment.ts';
import { asciiBytes, asciiText } from '../text.ts';
import { encodePatches } from './patch-file.ts';
import { walkSegment, type Span, type Walker } from './round.ts';
import { closeSwap } from './swap.ts';

/** Padding frees no space. So beyond this many bytes of batches, over all passes, a segment is rewritten. */
export const patchableBytes = ({ ports }: LogState, { sizeBytes }: Segment): number =>
  ports.volume.overwrite === undefined || sizeBytes < PATCHED_SEGMENT_BYTES_MIN
    ? 0
    : sizeBytes * PATCHED_SHARE_MAX;

/** Resolves with false if the segment has to be rewritten. Some batches may have been replaced even then. */
export async function patchSegment(
  walker: Walker,
  segment: Segment,
  spans: readonly Span[],
  replacementOf: (batch: BatchView) => BatchView,
): Promise<boolean> {
  const { log } = walker;
  const { volume, crc32c } = log.ports;
  const tally = segmentFile(log.folder, segment.baseOffset, '.patched');
  const stored = await volume.readSmall(tally);
  const before = stored === undefined ? 0 : Number(asciiText(stored));
  const total = spans.reduce((sum, { from, to }) => sum + to - from, before);
  if (!(total <= patchableBytes(log, segment))) return false;
  const patches: FilePatch[] = [];
  let [pendingBytes, fits] = [0, true];
  const visit: Visit = (batch, position) => {
    const rest = replacementOf(batch);
    const patch =
      rest.recordCount === 0 && needsItsProducer(log, rest)
        ? undefined
        : padded(rest, batch.sizeBytes, log.ports);
    fits = patch !== undefined;
    if (patch === undefined) return STOP;
    setMaxTimestamp(patch, batch.maxTimestampMs, crc32c);
    patches.push({ position, bytes: patch.slice() });
    pendingBytes += batch.sizeBytes;
    return undefined;
  };
  const write = async (bytesMin: number): Promise<void> => {
    if (pendingBytes < bytesMin) return;
    pendingBytes = 0;
    walker.throttle.assertNotInterrupted();
    await writePatches(log, segment, patches.splice(0));
  };
  for (const span of spans) {
    await walkSegment(walker, segment, visit, () => write(PATCH_GROUP_BYTES), span);
    if (!fits) return false;
  }
  await write(1);
  await volume.replace(tally, asciiBytes(`${total}\n`));
  return true;
}

/** An earlier version does not see the producer of a filler. */
const needsItsProducer = ({ producers }: LogState, batch: BatchView): boolean =>
  batch.isTransactional ||
  producers.get(batch.producerId)?.batches.at(-1)?.lastOffset === batch.lastOffset;

async function writePatches(
  log: LogState,
  segment: Segment,
  patches: readonly FilePatch[],
): Promise<void> {
  const { ports, folder } = log;
  const name = `${folder}/${SWAP}`;
  const bytes = encodePatches({ baseOffset: segment.baseOffset, patches }, ports.crc32c);
  let isCommitted = false;
  try {
    await ports.volume.replace(name, bytes);
    isCommitted = true;
    // If the write fails, waiting readers may get a torn batch.
    const { isVerified } = segment;
    segment.isVerified = false;
    await segment.file.overwrite(patches);
    segment.isVerified = isVerified;
    log.generation++;
    log.tail.dropUpTo(segment);
    await closeSwap(ports, folder);
  } catch (error) {
    const isFull = error instanceof VolumeError && error.kind === 'full';
    // The segment must not change any more before the next open has completed the patches.
    if (isCommitted || !isFull) log.writer.fail(asError(error));
    throw error;
  }
}
