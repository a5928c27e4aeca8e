/** Checks the sequence numbers and epochs of idempotent producers. */
import { NO_SEQUENCE, incrementSequence, ErrorCode } from '@odradek/protocol';
import type { ProducerEpoch, ProducerId } from '@odradek/protocol';
import type { BatchMetadata, ProducerEntry, ProducerVerdict } from './producer-entry.ts';
import { NO_EPOCH } from './producer-entry.ts';

/** Returns the earlier batch with exactly these sequence numbers. */
export function duplicateOf(
  entry: ProducerEntry,
  baseSequence: number,
  lastSequence: number,
): BatchMetadata | undefined {
  for (const earlier of entry.batches)
    if (earlier.lastSequence === lastSequence && firstSequence(earlier) === baseSequence)
      return earlier;
  return undefined;
}

function firstSequence({ lastSequence, offsetDelta }: BatchMetadata): number {
  const first = lastSequence - offsetDelta;
  return first < 0 ? first + 0x80000000 : first;
}

/**
 * An unknown producer may start at any sequence number, except with `mustBeKnown`: its state may have expired, and the
 * client cannot know that. A known producer continues its sequence, or starts a new epoch at 0.
 */
export function sequenceProblem(
  entry: ProducerEntry | undefined,
  epoch: ProducerEpoch,
  baseSequence: number,
  mustBeKnown: boolean,
): string | undefined {
  if (entry === undefined || entry.epoch === NO_EPOCH)
    return mustBeKnown && baseSequence !== 0
      ? `a transaction starts at sequence ${baseSequence}, not at 0`
      : undefined;
  if (entry.epoch !== epoch)
    return baseSequence === 0
      ? undefined
      : `epoch ${epoch} starts at sequence ${baseSequence}, not at 0`;
  const lastSequence = entry.batches.at(-1)?.lastSequence ?? NO_SEQUENCE;
  const expected = lastSequence === NO_SEQUENCE ? 0 : incrementSequence(lastSequence, 1);
  return baseSequence === expected
    ? undefined
    : `received sequence ${baseSequence}, expected ${expected}`;
}

export function gapProblem(
  entry: ProducerEntry | undefined,
  epoch: ProducerEpoch,
  connection = Infinity,
): string | undefined {
  const gap = entry?.gap;
  return gap?.epoch === epoch && connection < gap.connection
    ? 'the batch came over a connection that the producer has since replaced'
    : undefined;
}

export function fenced(
  id: ProducerId,
  epoch: ProducerEpoch,
  known: ProducerEpoch,
): ProducerVerdict {
  return refused(
    ErrorCode.INVALID_PRODUCER_EPOCH,
    `producer ${id}: epoch ${epoch} is older than ${known}`,
  );
}

export function refused(errorCode: ErrorCode, message: string): ProducerVerdict {
  return { status: 'refused', errorCode, message };
}
