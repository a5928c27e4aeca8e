/**
 * Streams the answer to one fetch request in several parts, if the client allows it. Each part is a fetch response. A
 * consumer at the end of a log then gets new records as they arrive, without sending a new request each time. The
 * request's time limit and size limits apply to the whole stream, which ends when one of them is reached.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { FetchTarget } from './fetch-target.ts';
import type { GatheredRead, GatherRequest } from './gather.ts';

export interface AnswerInParts<Response> {
  readonly request: GatherRequest;
  /** For how long parts may be sent. */
  readonly forMs: number;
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
  for (let { request } = options; ;) {
    let reads = await read({ ...request, maxWaitMs: 0 });
    const leftMs = isOver || options.isInterrupted() ? 0 : endMs - clock.monotonicMs();
    if (leftMs > 0 && reads.every((it) => isPlain(it) && it.sizeBytes === 0)) {
      const followed = await follow(request, leftMs);
      if (followed !== undefined) {
        ({ request, isOver } = followed);
        continue;
      }
      reads = await read({ ...request, maxWaitMs: leftMs });
    }
    const response = respond(reads, request.targets);
    const rest = leftMs > 0 ? restOf(request, reads) : undefined;
    if (rest === undefined) return response;
    if (!sendPart(response)) return response;
    request = rest;
    // If records arrive quickly, the next part has several of them.
    await new Promise<void>((resolve) => clock.setTimeout(resolve, 0));
  }
};

/** The request for the records after these. Undefined if the client must send a new request. */
const restOf = (
  request: GatherRequest,
  reads: readonly GatheredRead[],
): GatherRequest | undefined => {
  const sizeBytes = reads.reduce((sum, read) => sum + read.sizeBytes, 0);
  const maxBytes = request.maxBytes - sizeBytes;
  if (sizeBytes === 0 || maxBytes <= 0) return undefined;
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

/** Whether the client needs nothing but the records. */
const isPlain = (read: GatheredRead): boolean =>
  read.errorCode === ErrorCode.NONE &&
  read.divergingEpoch === undefined &&
  read.preferredReadReplica === undefined &&
  (read.sizeBytes === 0 || read.nextOffset !== undefined);
