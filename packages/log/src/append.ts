/**
 * Validates batches and appends them to the log, or rejects them and leaves the log unchanged. An append is synchronous
 * and stores the batches only in memory. Afterwards, writer.ts writes them to disk and reports when they are flushed.
 */
import { CompressionError } from '@odradek/ports';
import { describeExcess } from '@odradek/ports/errors';
import {
  ErrorCode,
  batchesIn,
  completeBatchAt,
  isCrcValid,
  offset,
  setBaseOffset,
  setLeaderEpoch,
  setLogAppendTime,
  setMaxTimestamp,
  validateBatch,
} from '@odradek/protocol';
import type { BatchView, EndTxnMarker, LeaderEpoch, Offset } from '@odradek/protocol';
import { DECOMPRESSED_BYTES_MAX, PENDING_BYTES_HARD_MAX } from './limits.ts';
import type { LogState } from './log-state.ts';
import { markerOf } from './producer-replay.ts';
import type { AppendOrigin, ProducerVerdict } from './producer-entry.ts';
import { recompressed } from './recompress.ts';
import { headerProblem } from './scan.ts';
import type { AppendOutcome, AppendRefusal } from './append-outcome.ts';
import { stage, commit } from './stage-batch.ts';
import { range, refused, tooLarge, malformed } from './append-outcome.ts';

export interface AppendAsLeaderOptions {
  readonly leaderEpoch: LeaderEpoch;
  readonly origin: AppendOrigin;
  /**
   * Transaction version of the producer (KIP-890). A marker has the version of the transaction that it ends. Default:
   * 0.
   */
  readonly transactionVersion?: number | undefined;
  /** Number of the client connection that sent the batch. Later connections have higher numbers. */
  readonly connection?: number | undefined;
}

/** A batch that passed the checks of its bytes, and the values to write into it. */
interface Admitted {
  readonly batch: BatchView;
  readonly marker: EndTxnMarker | undefined;
  readonly maxTimestampMs: number;
}

/**
 * Writes the offset and the leader epoch into a copy of each batch. The copy is in the tail (tail.ts). The bytes in
 * `records` are valid only during the call.
 */
export function appendAsLeader(
  log: LogState,
  records: Uint8Array,
  options: AppendAsLeaderOptions,
): AppendOutcome {
  checkLeaderEpoch(log, options.leaderEpoch);
  const closed = storageRefusal(log);
  if (closed !== undefined) return closed;
  const { config, rules, ports, logEndOffset: baseOffset } = log;
  const nowMs = ports.clock.wallTimeMs();
  const admitted = admitAll(log, records, options.origin, nowMs);
  if (!Array.isArray(admitted)) return admitted;
  let sizeBytes = 0;
  for (const { batch, marker } of admitted) {
    sizeBytes += batch.sizeBytes;
    if (batch.producerId < 0) continue;
    const verdict = log.producers.check(batch, marker, options);
    if (verdict.status !== 'accepted') return notAccepted(log, batch, verdict, options);
  }
  if (sizeBytes > config.segmentBytes) {
    return refused(
      ErrorCode.RECORD_LIST_TOO_LARGE,
      describeExcess('the batch', sizeBytes, 'segment.bytes', config.segmentBytes),
    );
  }
  for (const { batch, marker, maxTimestampMs } of admitted) {
    const chunk = stage(log, batch, log.logEndOffset, maxTimestampMs, nowMs);
    setBaseOffset(batch, log.logEndOffset);
    setLeaderEpoch(batch, options.leaderEpoch);
    if (rules.isLogAppendTime) setLogAppendTime(batch, nowMs, ports.crc32c);
    else setMaxTimestamp(batch, maxTimestampMs, ports.crc32c);
    if (!commit(log, chunk, batch, marker)) return storageRefusal(log)!;
  }
  const lastOffset = (log.logEndOffset - 1) as Offset;
  return range('appended', log, baseOffset, lastOffset, rules.isLogAppendTime ? nowMs : -1);
}

/**
 * Appends batches from the leader with their offsets and epochs. An incomplete last batch is ignored, because the next
 * fetch returns it again.
 */
export function appendAsFollower(log: LogState, records: Uint8Array): AppendOutcome {
  const closed = storageRefusal(log);
  if (closed !== undefined) return closed;
  const admitted: Admitted[] = [];
  let nextOffset = log.logEndOffset;
  try {
    for (const batch of batchesIn(records)) {
      const problem = headerProblem(batch, nextOffset);
      if (problem !== undefined) return refused(ErrorCode.CORRUPT_MESSAGE, problem);
      if (!isCrcValid(batch, log.ports.crc32c))
        return refused(
          ErrorCode.CORRUPT_MESSAGE,
          `the batch at offset ${batch.baseOffset} does not match its checksum`,
        );
      admitted.push({
        batch,
        marker: markerOf(batch, log.ports.decompress),
        maxTimestampMs: batch.maxTimestampMs,
      });
      nextOffset = batch.nextOffset;
    }
  } catch (error) {
    return malformed(error);
  }
  const first = admitted[0]?.batch.baseOffset ?? log.logEndOffset;
  const nowMs = log.ports.clock.wallTimeMs();
  for (const { batch, marker, maxTimestampMs } of admitted) {
    const chunk = stage(log, batch, batch.baseOffset, maxTimestampMs, nowMs);
    if (!commit(log, chunk, batch, marker)) return storageRefusal(log)!;
  }
  return range('appended', log, first, offset(log.logEndOffset - 1), -1);
}

/** Stored epochs are not compared: no checksum covers them, and they may come from another cluster. */
function checkLeaderEpoch(log: LogState, epoch: LeaderEpoch): void {
  if (epoch >= log.appendedEpoch) log.appendedEpoch = epoch;
  else log.writer.violate(`the leader appends in epoch ${epoch} after epoch ${log.appendedEpoch}`);
}

/** Splits `records` into batches and checks their bytes. A client may send only one batch, and a coordinator several. */
function admitAll(
  log: LogState,
  records: Uint8Array,
  origin: AppendOrigin,
  nowMs: number,
): Admitted[] | AppendRefusal {
  let admitted: Admitted[] | undefined;
  let at = 0;
  try {
    while (at < records.length) {
      const batch = completeBatchAt(records, at);
      if (batch === undefined) break;
      if (admitted !== undefined && origin === 'client')
        return refused(
          ErrorCode.INVALID_RECORD,
          'a produce request must contain one batch for each partition, but this one has more',
        );
      const one = admit(log, batch, origin, nowMs);
      if ('status' in one) return one;
      if (admitted === undefined) admitted = [one];
      else admitted.push(one);
      at += batch.sizeBytes;
    }
  } catch (error) {
    return malformed(error);
  }
  if (admitted === undefined)
    return refused(ErrorCode.INVALID_RECORD, 'the request contains no batch');
  if (at < records.length)
    return refused(
      ErrorCode.CORRUPT_MESSAGE,
      `${records.length - at} bytes after the last complete batch`,
    );
  return admitted;
}

function admit(
  { config, rules, ports }: LogState,
  batch: BatchView,
  origin: AppendOrigin,
  nowMs: number,
): Admitted | AppendRefusal {
  if (batch.sizeBytes > config.maxMessageBytes)
    return tooLarge(batch.sizeBytes, config.maxMessageBytes);
  const validation = validateBatch(batch, {
    crc32c: ports.crc32c,
    decompress: ports.decompress,
    limitBytes: DECOMPRESSED_BYTES_MAX,
    origin: origin === 'client' ? 'client' : 'coordinator',
    requireKeys: rules.requiresKeys && !batch.isControl,
    isLogAppendTime: rules.isLogAppendTime,
    timestampMinMs: nowMs - config.messageTimestampBeforeMaxMs,
    timestampMaxMs: nowMs + config.messageTimestampAfterMaxMs,
  });
  if (!validation.ok) {
    return {
      status: 'refused',
      errorCode: validation.errorCode as ErrorCode,
      message: validation.message,
      recordErrors: validation.recordErrors,
    };
  }
  const maxTimestampMs = rules.isLogAppendTime ? nowMs : validation.maxTimestampMs;
  const marker = batch.isControl ? markerOf(batch, ports.decompress) : undefined;
  const wanted = config.compressionType;
  if (
    wanted === 'producer' ||
    batch.isControl ||
    (wanted === 'uncompressed' ? undefined : wanted) === batch.compression
  )
    return { batch, marker, maxTimestampMs };
  let rewritten: BatchView;
  try {
    rewritten = recompressed(batch, wanted === 'uncompressed' ? undefined : wanted, ports);
  } catch (error) {
    if (!(error instanceof CompressionError)) throw error;
    return refused(
      ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      `the topic has compression.type=${wanted}, but the broker cannot use this codec: ${error.message}`,
    );
  }
  return rewritten.sizeBytes > config.maxMessageBytes
    ? tooLarge(rewritten.sizeBytes, config.maxMessageBytes)
    : { batch: rewritten, marker, maxTimestampMs };
}

/** The outcome for a batch that is a duplicate, or that its producer may not send. */
function notAccepted(
  log: LogState,
  batch: BatchView,
  verdict: Exclude<ProducerVerdict, { status: 'accepted' }>,
  { connection }: AppendAsLeaderOptions,
): AppendOutcome {
  if (verdict.status === 'refused') {
    if (verdict.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      log.producers.noteGap(batch, connection);
    return refused(verdict.errorCode, verdict.message);
  }
  const { lastOffset, offsetDelta, timestampMs } = verdict.batchMetadata;
  const logAppendTimeMs = log.rules.isLogAppendTime ? timestampMs : -1;
  return range('duplicate', log, offset(lastOffset - offsetDelta), lastOffset, logAppendTimeMs);
}

function storageRefusal(log: LogState): AppendRefusal | undefined {
  const { failure, pendingBytes } = log.writer;
  if (failure !== undefined)
    return refused(
      ErrorCode.KAFKA_STORAGE_ERROR,
      `the log ${log.folder} has failed: ${failure.message}`,
    );
  if (log.phase !== 'open')
    return refused(ErrorCode.KAFKA_STORAGE_ERROR, `the log ${log.folder} is ${log.phase}`);
  if (pendingBytes > PENDING_BYTES_HARD_MAX)
    return refused(
      ErrorCode.REQUEST_TIMED_OUT,
      `${pendingBytes} bytes are already waiting for the disk`,
    );
  return undefined;
}
