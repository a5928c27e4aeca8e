/** The result of an append: the offsets of the batches, or the reason why the log refused them. */
import { describeExcess } from '@odradek/ports/errors';
import { ErrorCode, MalformedBatch } from '@odradek/protocol';
import type { Offset, RecordError } from '@odradek/protocol';
import type { LogState } from './log-state.ts';

export type AppendOutcome =
  | AppendedRange<'appended'>
  /**
   * The log already contains the batch, because the producer has sent it twice. The offsets are those of the first
   * append.
   */
  | AppendedRange<'duplicate'>
  | AppendRefusal;

export interface AppendedRange<Status extends string> {
  readonly status: Status;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  /** -1 unless the topic uses LogAppendTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: Offset;
}

export interface AppendRefusal {
  readonly status: 'refused';
  readonly errorCode: ErrorCode;
  readonly message: string;
  readonly recordErrors: readonly RecordError[];
}

export function range<Status extends 'appended' | 'duplicate'>(
  status: Status,
  log: LogState,
  baseOffset: Offset,
  lastOffset: Offset,
  logAppendTimeMs: number,
): AppendedRange<Status> {
  return { status, baseOffset, lastOffset, logAppendTimeMs, logStartOffset: log.logStartOffset };
}

export function refused(errorCode: ErrorCode, message: string): AppendRefusal {
  return { status: 'refused', errorCode, message, recordErrors: [] };
}

export function tooLarge(sizeBytes: number, maxBytes: number): AppendRefusal {
  return refused(
    ErrorCode.MESSAGE_TOO_LARGE,
    describeExcess('the batch', sizeBytes, 'max.message.bytes', maxBytes),
  );
}

export function malformed(error: unknown): AppendRefusal {
  if (error instanceof MalformedBatch) return refused(error.errorCode as ErrorCode, error.message);
  throw error;
}
