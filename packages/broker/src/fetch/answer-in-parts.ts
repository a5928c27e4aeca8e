/**
 * Streams the answer to one fetch request in several parts, if the client allows it. Each part is a fetch response. A
 * consumer at the end of a log then gets new records as they arrive, without sending a new request each time. The
 * request's time limit and size limits apply to the whole stream, which ends when one of them is reached.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { FetchTarget } from './fetch-target.ts';
import type { GatheredRead, GatherRequest } from './gather.ts';
import { msUntilIdlePart } from './idle-parts.ts';

export interface AnswerInParts<Response> {
  readonly request: GatherRequest;
  /** For how long parts may be sent. */
  readonly forMs: number;
  /** Whether the first part is sent even without records, so that the client learns the high watermarks. */
  readonly beginsAtOnce: boolean;
  /** Whether a response with records is the last one. */
  readonly endsWithRecords: boolean;
  readonly clock: Clock;
  /** Whether the client has sent another request, so that this one must end. */
  isInterrupted(): boolean;
  read(request: GatherRequest): Promise<readonly GatheredRead[]> | readonly GatheredRead[];
  /**
   * Waits at the end of a partition, and sends its new records together with those of other consumers. Undefined if that
   * is not possible.
   */
  follow(request: GatherRequest, forMs: number): Promise<Followed> | undefined;
  respond(reads: readonly GatheredRead[], targets: readonly FetchTarget[]): Response;
  /** Returns false if the connection cannot take a part now. */
  sendPart(response: Response): boolean;
}

export interface Followed {
  /** The request for the records after those that were sent. */
  readonly request: GatherRequest;
  /** Whether the time is over, or the connection ends. */
  readonly isOver: boolean;
}

/** Sends parts, and returns the last response. */
export const answerInParts = async <Response>(
  options: AnswerInParts<Response>,
): Promise<Response> => {
  const { clock, read, follow, respond, sendPart } = options;
  const endMs = clock.monotonicMs() + options.forMs;
  let isOver = false;
  let mayWait = !options.beginsAtOnce;
  for (let { request } = options; ;) {
    let reads = await read({ ...request, maxWaitMs: 0 });
    const leftMs: number = isOver || options.isInterrupted() ? 0 : endMs - clock.monotonicMs();
    if (mayWait && leftMs > 0 && reads.every((it) => isPlain(it) && it.sizeBytes === 0)) {
      const following = follow(request, leftMs);
      if (following !== undefined) {
        ({ request, isOver } = await following);
        // The client may have heard nothing for almost the whole interval of the idle parts.
        mayWait = false;
        continue;
      }
      const maxWaitMs = Math.min(leftMs, msUntilIdlePart(clock));
      reads = await read({ ...request, minBytes: 1, maxWaitMs });
      isOver = options.isInterrupted() || (maxWaitMs === leftMs && sizeOf(reads) === 0);
    }
    const response = respond(reads, request.targets);
    const isLast = isOver || leftMs <= 0 || (options.endsWithRecords && sizeOf(reads) > 0);
    const rest = isLast ? undefined : restOf(request, reads);
    if (rest === undefined) return response;
    if (!sendPart(response)) return response;
    request = rest;
    mayWait = true;
    // If records arrive quickly, the next part has several of them.
    if (sizeOf(reads) > 0) await new Promise<void>((resolve) => clock.setTimeout(resolve, 0));
  }
};

/** The request for the records after these. Undefined if the client must send a new request. */
const restOf = (
  request: GatherRequest,
  reads: readonly GatheredRead[],
): GatherRequest | undefined => {
  const maxBytes = request.maxBytes - sizeOf(reads);
  if (maxBytes <= 0) return undefined;
  const targets: FetchTarget[] = [];
  for (const [at, read] of reads.entries()) {
    const target = request.targets[at]!;
    const rest = target.maxBytes - read.sizeBytes;
    // A consumer that is behind gets complete answers, because they are faster.
    if (!isPlain(read) || read.isCut || rest <= 0) return undefined;
    targets.push(
      read.sizeBytes === 0 ? target : { ...target, fetchOffset: read.nextOffset!, maxBytes: rest },
    );
  }
  return { ...request, targets, maxBytes };
};

const sizeOf = (reads: readonly GatheredRead[]): number =>
  reads.reduce((sum, read) => sum + read.sizeBytes, 0);

/** Whether the client needs nothing but the records. */
const isPlain = (read: GatheredRead): boolean =>
  read.errorCode === ErrorCode.NONE &&
  read.divergingEpoch === undefined &&
  read.preferredReadReplica === undefined &&
  (read.sizeBytes === 0 || read.nextOffset !== undefined);
