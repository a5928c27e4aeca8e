/**
 * Defines the state of one round of log compaction. The file also contains `walkSegment`, which reads the batches of a
 * segment and verifies their checksums.
 */
import { isCrcValid } from '@odradek/protocol';
import type { Offset } from '@odradek/protocol';
import { LogCorruptError, asError } from '../errors.ts';
import { scanFrom } from '../indexes.ts';
import { READ_SLACK_BYTES } from '../limits.ts';
import type { LogState } from '../log-state.ts';
import { STOP, scan } from '../scan.ts';
import type { Visit } from '../scan.ts';
import { bytesOf } from '../segment-bytes.ts';
import type { Segment } from '../segment.ts';
import type { KeyOffsets } from './key-offsets.ts';
import type { Throttle } from './throttle.ts';
import type { TransactionFilter } from './transaction-filter.ts';

export interface Round {
  readonly log: LogState;
  readonly throttle: Throttle;
  readonly keys: KeyOffsets;
  readonly transactions: TransactionFilter;
  /** Records above this offset are kept, because their keys are not in the map. */
  lastMappedOffset: number;
  readonly firstUncleanableOffset: Offset;
  readonly nowMs: number;
  readonly keepsTombstones: boolean;
  /** The approximate size of the tombstones that only `keepsTombstones` has saved. */
  expiredBytes: number;
}

export type Walker = Pick<Round, 'log' | 'throttle'>;

/** The positions of consecutive batches in a segment. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Joins it with the last one if they touch. It must not begin before that one. */
export function addSpan(spans: Span[], span: Span): void {
  const last = spans.at(-1);
  if (last === undefined || last.to < span.from) spans.push(span);
  else spans[spans.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
}

/** The first batch that ends at the offset or later. Empty if there is none. */
export async function spanAt(log: LogState, segment: Segment, at: Offset): Promise<Span> {
  let sizeBytes = 0;
  const visit: Visit = (batch) => {
    if (batch.lastOffset < at) return undefined;
    sizeBytes = batch.sizeBytes;
    return STOP;
  };
  const { position } = await scanFrom(log, segment, at, visit, READ_SLACK_BYTES);
  return { from: position, to: position + sizeBytes };
}

export async function walkSegment(
  round: Walker,
  segment: Segment,
  visit: Visit,
  between: () => Promise<void> = async () => {},
  span: Span = { from: 0, to: segment.sizeBytes },
): Promise<void> {
  const { throttle } = round;
  let problem: unknown;
  const { crc32c } = round.log.ports;
  const guarded: Visit = (batch, position) => {
    // A shortened batch gets a new checksum, which would hide damage. So the old checksum is verified first.
    if (!segment.isVerified && !isCrcValid(batch, crc32c))
      return 'a batch does not match its checksum';
    try {
      return visit(batch, position);
    } catch (error) {
      problem = error;
      return asError(error).message;
    }
  };
  const range = {
    ...span,
    minOffset: segment.baseOffset,
    windowBytes: throttle.stepBytes,
  };
  const read = async (position: number, length: number): Promise<Uint8Array> => {
    await between();
    await throttle.step(length);
    // The end of a segment that is not sealed may be only in memory.
    return segment.isSealed
      ? segment.file.read(position, length)
      : bytesOf(round.log, segment)(position, length);
  };
  const end = await scan(read, range, guarded);
  await between();
  if (end.problem === undefined || end.problem === 'full') return;
  throw new LogCorruptError(segment.file.name, end.position, end.problem, { cause: problem });
}
