/**
 * Reads, checks and rebuilds the offset index and the time index of a segment. The indexes of older segments are loaded
 * from disk on demand. When these indexes use too much memory, the least recently used ones are dropped from memory.
 */
import { BATCH_HEADER_BYTES, BatchView } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { LogCorruptError } from './errors.ts';
import { INDEX_GAP_BYTES_MAX, SCAN_WINDOW_BYTES, SMALL_SEGMENT_BYTES } from './limits.ts';
import { segmentEnd } from './log-state.ts';
import type { LogContents } from './log-state.ts';
import { segmentFile } from './names.ts';
import { OffsetIndex } from './offset-index.ts';
import { STOP, scan } from './scan.ts';
import type { Visit, WalkEnd } from './scan.ts';
import { bytesOf } from './segment-bytes.ts';
import { Segment } from './segment.ts';
import type { SegmentIndexes } from './segment.ts';
import { TimeIndex } from './time-index.ts';
import { encodeAborted } from './transaction-index.ts';

/** Returns the indexes from memory, or reads them, or rebuilds them. */
export async function indexesOf(log: LogContents, segment: Segment): Promise<SegmentIndexes> {
  const ready = segment.indexes;
  if (ready !== undefined) {
    if (segment.isSealed) log.ports.resources.indexes.used(segment);
    return ready;
  }
  const read = await readIndexes(log, segment);
  if (read === undefined) return rebuildIndexes(log, segment);
  if (segment.indexes !== undefined) return segment.indexes;
  segment.indexes = read;
  segment.maxTimestamp ??= read.times.last ?? { timestampMs: -1, offset: segment.baseOffset };
  log.ports.resources.indexes.used(segment);
  return read;
}

/**
 * Walks the batches of a segment, starting at or shortly before the batch that contains `target`. The index entry for
 * the start is checked against its batch. If the entry is wrong, the index is rebuilt and the walk starts again. Throws
 * LogCorruptError.
 */
export async function scanFrom(
  log: LogContents,
  segment: Segment,
  target: Offset,
  visit: Visit,
  windowBytes: number = SCAN_WINDOW_BYTES,
): Promise<WalkEnd> {
  for (let attempt = 0; ; attempt++) {
    const { offsets } = await indexesOf(log, segment);
    const entry = offsets.entryBefore(target);
    const from = entry?.position ?? 0;
    let isIndexWrong = false;
    const checked: Visit = (batch, at) => {
      isIndexWrong = at === from && entry !== undefined && batch.lastOffset !== entry.offset;
      return isIndexWrong
        ? `the index names offset ${entry!.offset} here, but the batch ends at ${batch.lastOffset}`
        : visit(batch, at);
    };
    const end = await scan(
      bytesOf(log, segment),
      { from, to: segment.sizeBytes, minOffset: segment.baseOffset, windowBytes },
      checked,
    );
    if (end.problem === undefined) return end;
    const mayBeIndex = isIndexWrong || (end.position === from && from > 0);
    if (!mayBeIndex || attempt > 0)
      throw new LogCorruptError(segment.file.name, end.position, end.problem);
    await rebuildIndexes(log, segment);
  }
}

/**
 * Reads the index files. Returns undefined if they cannot be used. This function checks that all values increase and
 * are in range. It also checks the last entry, and the batches after this entry. `scanFrom` checks the entries in the
 * middle when it uses them.
 */
export async function readIndexes(
  log: LogContents,
  segment: Segment,
  endOffset = segmentEnd(log, segment),
  mayHaveGrown?: boolean,
): Promise<SegmentIndexes | undefined> {
  const { volume } = log.ports;
  const { baseOffset, sizeBytes } = segment;
  const offsetBytes = await volume.readSmall(segmentFile(log.folder, baseOffset, '.index'));
  const timeBytes =
    offsetBytes === undefined
      ? undefined
      : await volume.readSmall(segmentFile(log.folder, baseOffset, '.timeindex'));
  if (offsetBytes === undefined || timeBytes === undefined) return undefined;
  const offsets = OffsetIndex.load(baseOffset, offsetBytes, sizeBytes);
  const times = TimeIndex.load(baseOffset, timeBytes, endOffset);
  if (offsets === undefined || times === undefined) return undefined;
  return (await areConsistent(segment, offsets, times, mayHaveGrown))
    ? { offsets, times }
    : undefined;
}

/**
 * Checks that the last entries match existing batches, and that no batch after the last indexed one has a later
 * timestamp than the time index. This detects indexes that were saved before the segment reached its final size.
 * With `mayHaveGrown` such indexes pass, and the caller has to find the latest timestamp itself.
 */
export async function areConsistent(
  segment: Segment,
  offsets: OffsetIndex,
  times: TimeIndex,
  mayHaveGrown?: boolean,
): Promise<boolean> {
  const { file, sizeBytes, baseOffset } = segment;
  const indexed = offsets.last;
  const max = times.last;
  const from = indexed?.position ?? 0;
  if (sizeBytes - from > INDEX_GAP_BYTES_MAX) return false;
  let firstBatchEnd = -1;
  let maxTimestampMs = -1;
  let isMaxFound = max === undefined;
  const visit: Visit = (batch) => {
    if (firstBatchEnd < 0) firstBatchEnd = batch.lastOffset;
    if (batch.maxTimestampMs > maxTimestampMs) maxTimestampMs = batch.maxTimestampMs;
    isMaxFound ||= batch.lastOffset === max?.offset && batch.maxTimestampMs === max.timestampMs;
    return undefined;
  };
  const read = (position: number, length: number): Promise<Uint8Array> =>
    file.read(position, length);
  const end = await scan(read, { from, to: sizeBytes, minOffset: baseOffset }, visit);
  if (end.problem !== undefined || (indexed !== undefined && firstBatchEnd !== indexed.offset))
    return false;
  if (!mayHaveGrown && maxTimestampMs > (max?.timestampMs ?? -1)) return false;
  if (isMaxFound || max === undefined) return isMaxFound;
  // The maximum timestamp belongs to an earlier batch.
  await scan(
    read,
    {
      from: offsets.positionBefore(max.offset),
      to: from,
      minOffset: baseOffset,
      windowBytes: SMALL_SEGMENT_BYTES,
    },
    (batch) => {
      if (batch.lastOffset < max.offset) return undefined;
      isMaxFound = batch.lastOffset === max.offset && batch.maxTimestampMs === max.timestampMs;
      return STOP;
    },
  );
  return isMaxFound;
}

/**
 * Rebuilds the indexes from the log, which may grow meanwhile. For a sealed segment the files are also written. Throws
 * LogCorruptError.
 */
export async function rebuildIndexes(log: LogContents, segment: Segment): Promise<SegmentIndexes> {
  const { baseOffset, file, createdMs } = segment;
  const rebuilt = new Segment({ baseOffset, file, createdMs });
  rebuilt.beginIndexes();
  const visit: Visit = (batch, position) => {
    rebuilt.noteBatch(batch, position, log.config);
    return undefined;
  };
  for (let from = 0; from < segment.sizeBytes; from = rebuilt.sizeBytes) {
    const end = await scan(
      bytesOf(log, segment),
      { from, to: segment.sizeBytes, minOffset: baseOffset },
      visit,
    );
    if (end.problem !== undefined) throw new LogCorruptError(file.name, end.position, end.problem);
  }
  if (segment.isSealed) rebuilt.completeTimeIndex();
  segment.adoptIndexes(rebuilt);
  // Keep a reference: the cache may drop the indexes while they are saved, if other logs need the memory.
  const indexes = rebuilt.indexes!;
  log.ports.logger.info('rebuilt the indexes of a segment', { file: file.name });
  if (segment.isSealed) {
    log.ports.resources.indexes.used(segment);
    // The background queue orders this write after other writes to the same files. By then the segment may no longer be
    // part of the log.
    const save = async (): Promise<void> => {
      if (log.segments.includes(segment) && segment.isSealed && segment.indexes !== undefined)
        await saveIndexes(log, segment);
    };
    if (log.background === undefined) await save();
    else log.background.start(save);
  }
  return indexes;
}

/** Writes .index and .timeindex, and .txnindex if it is not empty. Durable when the promise resolves. */
export async function saveIndexes(
  { ports, folder }: Pick<LogContents, 'ports' | 'folder'>,
  segment: Segment,
): Promise<void> {
  const { volume } = ports;
  const { offsets, times } = segment.indexes!;
  await volume.replace(segmentFile(folder, segment.baseOffset, '.index'), offsets.bytes);
  await volume.replace(segmentFile(folder, segment.baseOffset, '.timeindex'), times.bytes);
  if (segment.aborted === undefined || segment.aborted.length === 0) return;
  await volume.replace(
    segmentFile(folder, segment.baseOffset, '.txnindex'),
    encodeAborted(segment.aborted),
  );
}

/** Maximum timestamp of the first batch, read from its header. */
export async function firstTimestampMs(segment: Segment): Promise<number> {
  if (segment.firstTimestampMs !== undefined) return segment.firstTimestampMs;
  const header = await segment.file.read(0, BATCH_HEADER_BYTES);
  segment.firstTimestampMs =
    header.length < BATCH_HEADER_BYTES ? -1 : new BatchView(header).maxTimestampMs;
  return segment.firstTimestampMs;
}
