/**
 * The owner index of a segment tells where the records are that a deletion mark can name, and where the marks are. Each
 * replica derives it from its own bytes, and it only rules parts of a segment out. What it does not cover is searched, so
 * it needs no flush, and may be missing, damaged, or left behind by a version that does not know it.
 */
import { BATCH_HEADER_BYTES, BatchView, recordsIn } from '@odradek/protocol';
import { DECOMPRESSED_BYTES_MAX, OWNER_CHUNK_LOG_BYTES, SMALL_SEGMENT_BYTES } from '../limits.ts';
import type { LogState } from '../log-state.ts';
import { segmentFile } from '../names.ts';
import { LogFile } from '../open-files.ts';
import { STOP, type ReadBytes, type Visit } from '../scan.ts';
import { bytesOf } from '../segment-bytes.ts';
import type { Segment } from '../segment.ts';
import { hashNames } from './deletion-marks.ts';
import { ChunkBuilder, WantedNames, fingerprintOf, readChunk, type Chunk } from './owner-chunk.ts';
import { addSpan, walkSegment, type Span, type Walker } from './round.ts';

/** The parts of a segment, from the batch at `from` on, that may have a record with one of the names. */
export async function spansWith(
  walker: Walker,
  segment: Segment,
  wanted: WantedNames,
  from = 0,
): Promise<Span[]> {
  // A pass that follows the end of the log has nothing to look up.
  if (segment.sizeBytes - from < chunkBytesMin(segment)) return [{ from, to: segment.sizeBytes }];
  await extendOwnerIndex(walker, segment);
  const spans = segment.ownersEnd
    ? await withFile(walker.log, segment, (file) => search(walker, segment, file, wanted))
    : [];
  addSpan(spans, { from: segment.ownersEnd ?? 0, to: segment.sizeBytes });
  return spans
    .filter(({ to }) => to > from)
    .map((it) => ({ ...it, from: Math.max(from, it.from) }));
}

const chunkBytesMin = ({ isSealed }: Segment): number =>
  isSealed ? SMALL_SEGMENT_BYTES : OWNER_CHUNK_LOG_BYTES;

export async function extendOwnerIndex(
  walker: Walker,
  segment: Segment,
  isLate?: () => boolean,
): Promise<void> {
  const { volume, decompress, crc32c } = walker.log.ports;
  const to = segment.sizeBytes;
  const isBehind = (): boolean => to - (segment.ownersEnd ?? 0) >= chunkBytesMin(segment);
  if (volume.overwrite === undefined || !isBehind()) return;
  await withFile(walker.log, segment, async (file) => {
    if (segment.ownersEnd === undefined) await search(walker, segment, file, new WantedNames());
    while (isBehind() && !isLate?.()) {
      const chunk = new ChunkBuilder(segment.ownersEnd!);
      const visit: Visit = (batch) => {
        if (chunk.isFull) return STOP;
        chunk.addBatch(batch);
        for (const record of recordsIn(batch, decompress, DECOMPRESSED_BYTES_MAX))
          hashNames(record, chunk.addName);
        return undefined;
      };
      await walkSegment(walker, segment, visit, undefined, { from: chunk.end, to });
      await file.append([chunk.encode(crc32c)]);
      segment.ownersEnd = chunk.end;
    }
  });
}

/** Cuts the file in front of the first chunk that does not fit the segment. */
async function search(
  { log, throttle }: Walker,
  segment: Segment,
  file: LogFile,
  wanted: WantedNames,
): Promise<Span[]> {
  const sizeBytes = await file.use(async (open) => open.sizeBytes);
  const spans: Span[] = [];
  let [at, end] = [0, 0];
  const read: ReadBytes = (position, length) => file.read(at + position, length);
  while (at < sizeBytes) {
    await throttle.step(0);
    const chunk = await readChunk(read, wanted, log.ports.crc32c);
    if (chunk?.from !== end || at + chunk.sizeBytes > sizeBytes) break;
    if (segment.ownersEnd === undefined && !(await fits(log, segment, chunk))) break;
    for (const span of chunk.found) addSpan(spans, span);
    [at, end] = [at + chunk.sizeBytes, chunk.to];
  }
  if (at < sizeBytes) await file.truncate(at);
  segment.ownersEnd = end;
  return spans;
}

async function fits(log: LogState, segment: Segment, chunk: Chunk): Promise<boolean> {
  if (chunk.to > segment.sizeBytes) return false;
  const header = await bytesOf(log, segment)(chunk.lastBatchAt, BATCH_HEADER_BYTES);
  return fingerprintOf(new BatchView(header), log.ports.crc32c) === chunk.fingerprint;
}

async function withFile<T>(
  { folder, ports }: LogState,
  segment: Segment,
  work: (file: LogFile) => Promise<T>,
): Promise<T> {
  const name = segmentFile(folder, segment.baseOffset, '.owners');
  const file = new LogFile(name, ports.volume, ports.resources.openFiles);
  try {
    return await work(file);
  } catch (error) {
    segment.ownersEnd = undefined;
    throw error;
  } finally {
    await file.retire();
  }
}
