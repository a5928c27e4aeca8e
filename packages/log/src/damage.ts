/**
 * Decides whether invalid bytes at the end of a log can be truncated after a crash. That depends on their cause:
 *
 * - A torn write: the crash interrupted a write. Truncating is safe.
 * - Damage: complete records were corrupted later. The bytes must stay, because truncating them would lose acknowledged
 *   records.
 */
import { BATCH_HEADER_BYTES, BatchView, MAGIC_V2, isCrcValid } from '@odradek/protocol';
import type { Crc32c } from '@odradek/ports';
import type { Offset } from '@odradek/protocol';
import {
  BATCH_BYTES_MAX,
  SCAN_WINDOW_BYTES,
  UNSYNCED_BYTES_MAX,
  WRITE_GROUP_BYTES_MAX,
} from './limits.ts';
import type { LogEnd } from './errors.ts';
import type { LogConfig } from './log-config.ts';
import type { Segment } from './segment.ts';
import { headerProblem } from './scan.ts';
import type { ReadBytes } from './scan.ts';

/** Position of the magic byte in a batch. */
const MAGIC_AT = 16;
/** Position of the first byte that the checksum covers. */
const ATTRIBUTES_AT = 21;

export interface Damage {
  readonly segment: Segment;
  readonly position: number;
  /** The first missing offset. */
  readonly offset: Offset;
  /** Later segments that are not empty. */
  readonly later: readonly Segment[];
}

export interface StopContext {
  readonly recoveryPoint: Offset;
  /** True if the machine stopped, false if only the process did, undefined if the cause is unknown. */
  readonly isPowerLoss: boolean | undefined;
  readonly config: LogConfig;
  readonly crc32c: Crc32c;
}

/**
 * Returns undefined if the invalid bytes are a torn write. Otherwise returns the reason why they must not be cut off.
 * Everything below the recovery point was flushed, so invalid bytes there are always damage. Above the recovery point,
 * the decision depends on the kind of crash:
 *
 * - Only the process has stopped. Then a torn write is the first part of one batch, without holes. Anything else is
 *   damage, for example a complete batch with a wrong checksum.
 * - The machine has stopped. Then the disk may have written later sectors, but not earlier ones. The missing sectors
 *   are holes with zeros or garbage, and count as a torn write. With flush.messages=1, only the last few MiB of the
 *   last segment can have holes (writer.ts). With other values, everything above the recovery point can have holes.
 * - The kind of crash is unknown. Then the bytes count as damage if valid batches follow them.
 */
export async function damageReason(
  damage: Damage,
  { recoveryPoint, isPowerLoss, config, crc32c }: StopContext,
): Promise<string | undefined> {
  const { segment, position, offset, later } = damage;
  if (offset < recoveryPoint)
    return `offset ${offset} was flushed (the recovery point is ${recoveryPoint})`;
  const offsetDecreases = await decreasingOffsetReason(damage, crc32c);
  if (offsetDecreases !== undefined) return offsetDecreases;
  if (isPowerLoss === false) {
    const why = await notPartialBatchReason(damage, crc32c);
    if (why !== undefined) return why;
  }
  if (isPowerLoss && config.flushMessages > 1) return undefined;
  if (
    isPowerLoss &&
    later.length === 0 &&
    segment.sizeBytes - position <=
      UNSYNCED_BYTES_MAX + WRITE_GROUP_BYTES_MAX + config.maxMessageBytes
  )
    return undefined;
  const valid = await findValidBatch(segment, position, crc32c);
  if (valid === position) return 'the batch matches its checksum';
  if (valid !== undefined) return `a valid batch follows at byte ${valid}`;
  for (const next of later) {
    if ((await findValidBatch(next, 0, crc32c)) !== undefined)
      return `valid batches follow in ${next.file.name}`;
  }
  return undefined;
}

/**
 * A stop never makes offsets decrease from one valid batch to the next. If they do, the base offset of one of the two
 * batches is damaged, because the checksum does not cover base offsets. The log must not be cut between the two
 * batches. If the damaged offset is the earlier one and too high, the log would seem to be longer than all other
 * replicas. Then the cut records would be lost for good.
 */
async function decreasingOffsetReason(
  { segment, position, offset }: Damage,
  crc32c: Crc32c,
): Promise<string | undefined> {
  const left = segment.sizeBytes - position;
  if (left < BATCH_HEADER_BYTES) return undefined;
  const header = new BatchView(await segment.file.read(position, BATCH_HEADER_BYTES));
  if (headerProblem(header, segment.baseOffset) !== undefined) return undefined;
  const { baseOffset, sizeBytes } = header;
  if (baseOffset >= offset || sizeBytes > left) return undefined;
  const batch = new BatchView(await segment.file.read(position, sizeBytes));
  return isCrcValid(batch, crc32c)
    ? 'the batch is otherwise valid, so its offset or that of the batch before it is wrong'
    : undefined;
}

/**
 * Returns undefined if the bytes are the first part of one batch. A process that stops during a write leaves such a
 * part.
 */
async function notPartialBatchReason(
  { segment, position, offset, later }: Damage,
  crc32c: Crc32c,
): Promise<string | undefined> {
  if (later[0] !== undefined) return `a later segment exists (${later[0].file.name})`;
  const left = segment.sizeBytes - position;
  if (left < BATCH_HEADER_BYTES) return undefined;
  const bytes = await segment.file.read(position, Math.min(left, BATCH_BYTES_MAX));
  const batch = new BatchView(bytes);
  if (headerProblem(batch, offset) !== undefined) return 'its header is complete';
  if (batch.sizeBytes <= left) return 'all of its bytes are present';
  // The damage may be in the length field. Then the checksum matches all remaining bytes.
  const isWhole = crc32c(bytes.subarray(ATTRIBUTES_AT)) === batch.crc;
  return isWhole ? 'all of its bytes are present and only its length is wrong' : undefined;
}

/**
 * Returns the last epoch and the end offset of a damaged segment. They are known if the batch headers lead from the
 * damage to the end of the file, or if valid batches follow the damage. Otherwise returns undefined.
 */
export async function endOf(
  segment: Segment,
  position: number,
  crc32c: Crc32c,
): Promise<LogEnd | undefined> {
  const read: ReadBytes = (at, length) => segment.file.read(at, length);
  const byHeaders = await lastBatchFrom(read, position, segment.baseOffset, segment.sizeBytes);
  if (byHeaders !== undefined) return byHeaders;
  const valid = await findValidBatch(segment, position, crc32c);
  return valid === undefined
    ? undefined
    : lastBatchFrom(read, valid, segment.baseOffset, segment.sizeBytes);
}

async function lastBatchFrom(
  read: ReadBytes,
  from: number,
  baseOffset: Offset,
  sizeBytes: number,
): Promise<LogEnd | undefined> {
  let end: LogEnd | undefined;
  let nextOffset = baseOffset;
  let at = from;
  while (at + BATCH_HEADER_BYTES <= sizeBytes) {
    const batch = new BatchView(await read(at, BATCH_HEADER_BYTES));
    if (headerProblem(batch, nextOffset) !== undefined) return undefined;
    at += batch.sizeBytes;
    nextOffset = batch.nextOffset;
    end = { epoch: batch.leaderEpoch, offset: batch.nextOffset };
  }
  return at === sizeBytes ? end : undefined;
}

/**
 * Searches byte by byte for a valid batch with any offset, because the checksum does not cover the offset. The value of
 * a record may contain bytes that look like a batch. So the batches that follow must lead exactly to the end of the
 * file.
 */
async function findValidBatch(
  { file, sizeBytes, baseOffset }: Segment,
  from: number,
  crc32c: Crc32c,
): Promise<number | undefined> {
  const read: ReadBytes = (position, length) => file.read(position, length);
  let position = from;
  while (position + BATCH_HEADER_BYTES <= sizeBytes) {
    const bytes = await read(position, SCAN_WINDOW_BYTES);
    const last = bytes.length - BATCH_HEADER_BYTES;
    for (let at = 0; at <= last; at++) {
      // The cheapest check comes first.
      if (bytes[at + MAGIC_AT] !== MAGIC_V2) continue;
      const batch = new BatchView(bytes, at);
      if (headerProblem(batch, baseOffset) !== undefined) continue;
      const end = position + at + batch.sizeBytes;
      if (end <= sizeBytes && (await leadsToEnd(read, position + at, end, sizeBytes, crc32c)))
        return position + at;
    }
    if (last < 0) return undefined;
    position += last + 1;
  }
  return undefined;
}

async function leadsToEnd(
  read: ReadBytes,
  from: number,
  end: number,
  sizeBytes: number,
  crc32c: Crc32c,
): Promise<boolean> {
  const first = new BatchView(await read(from, end - from));
  if (!isCrcValid(first, crc32c)) return false;
  let { nextOffset } = first;
  for (let at = end; at + BATCH_HEADER_BYTES <= sizeBytes;) {
    const batch = new BatchView(await read(at, BATCH_HEADER_BYTES));
    if (headerProblem(batch, nextOffset) !== undefined) return false;
    at += batch.sizeBytes;
    nextOffset = batch.nextOffset;
  }
  return true;
}
