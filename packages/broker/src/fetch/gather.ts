/**
 * Collects the records for a fetch request by reading its partitions in order, up to the request's size limits. If
 * fewer than `minBytes` bytes are available, the request waits for more. It stops waiting early if an error occurs or
 * the client disconnects, and at the latest after `maxWaitMs`.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import {
  readPartitions,
  type GatheredRead,
  type ReadHost,
  type ReadPass,
  type ReadRequest,
  type ReadablePartition,
} from './read-partitions.ts';

export type { GatheredRead, ReadablePartition };

export interface GatherRequest extends ReadRequest {
  readonly minBytes: number;
  readonly maxWaitMs: number;
}

export interface GatherHost extends ReadHost {
  readonly clock: Clock;
  /**
   * Registers a callback for the end of the client's connection and returns a function that removes it. The callback
   * never runs during the registration.
   */
  onClosed(listener: () => void): () => void;
  /** Whether a higher high watermark is a reason to return, even without new records. */
  isNewHighWatermark?(index: number, highWatermark: number): boolean;
  /**
   * Present if the request skips idle partitions, which are appended to the targets when they change. Sets or removes
   * the callback that runs after a target was appended.
   */
  readonly onTargetAdded?: ((listener: (() => void) | undefined) => void) | undefined;
}

type Reads = readonly GatheredRead[];

/**
 * Returns one result per target, in the same order. The first partition with records returns a complete batch, even if
 * the batch is larger than the limits (KIP-74). Targets that were appended after the last read have no result. Rejects only after an
 * internal error.
 */
export const gather = (request: GatherRequest, host: GatherHost): Promise<Reads> | Reads => {
  const first = readPartitions(request, host, false);
  return first instanceof Promise
    ? first.then((it) => answerOrWait(it, request, host, true))
    : answerOrWait(first, request, host, false);
};

const answerOrWait = (
  first: ReadPass,
  request: GatherRequest,
  host: GatherHost,
  mayBeOutdated: boolean,
): Promise<Reads> | Reads => {
  const { targets, minBytes, maxWaitMs } = request;
  if (maxWaitMs <= 0 || first.countedBytes >= minBytes) return first.reads;
  if (hasNews(first.reads, host)) return first.reads;
  // A client that also requests unknown topics waits for its other partitions. Otherwise it would send requests
  // without a pause.
  const absent = new Set<number>();
  first.reads.forEach((it, i) => isAbsent(it.errorCode) && absent.add(i));
  const hasNoPartition = absent.size === targets.length && host.onTargetAdded === undefined;
  if (hasNoPartition || hasError(first.reads, absent)) return first.reads;
  return waitForMore(first.reads, absent, request, host, mayBeOutdated);
};

const isAbsent = (errorCode: ErrorCode): boolean =>
  errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || errorCode === ErrorCode.UNKNOWN_TOPIC_ID;

/** Whether a partition has news for the client other than records. */
const hasNews = (reads: Reads, host: GatherHost): boolean =>
  reads.some(
    (it, i) =>
      it.preferredReadReplica !== undefined ||
      host.isNewHighWatermark?.(i, it.highWatermark) === true,
  );

const hasError = (reads: Reads, absent: ReadonlySet<number>): boolean =>
  reads.some(
    (it, i) =>
      (it.errorCode !== ErrorCode.NONE && !absent.has(i)) || it.divergingEpoch !== undefined,
  );

/**
 * Reads all requested partitions again whenever one of them changes, so that a waiting request does not have to keep
 * records in memory.
 */
const waitForMore = (
  first: Reads,
  absent: ReadonlySet<number>,
  request: GatherRequest,
  host: GatherHost,
  mayBeOutdated: boolean,
): Promise<Reads> =>
  new Promise((resolve, reject) => {
    let isDone = false;
    let isReading = false;
    let hasChanged = false;
    const watched = new Set<ReadablePartition>();
    const nothing = first.map(withoutRecords);
    const end = (): void => {
      isDone = true;
      host.clock.clearTimeout(timer);
      removeCloseListener();
      host.onTargetAdded?.(undefined);
      for (const replica of watched) replica.unwatch(recheck);
    };
    const finish = (reads: Reads): void => {
      if (isDone) return;
      end();
      resolve(reads);
    };
    const fail = (error: unknown): void => {
      if (isDone) return;
      end();
      reject(error);
    };
    /** Reads the partitions once and passes on the result. */
    const readThen = (next: (latest: ReadPass) => void): void => {
      try {
        const latest = readPartitions(request, host, true);
        if (latest instanceof Promise) latest.then(next).catch(fail);
        else next(latest);
      } catch (error) {
        fail(error);
      }
    };
    // Several partitions may change in one turn of the event loop. Then they are read only once.
    const recheck = (): void => {
      hasChanged = true;
      if (isDone || isReading) return;
      isReading = true;
      void Promise.resolve().then(() => {
        hasChanged = false;
        if (!isDone) readThen(settle);
      });
    };
    const settle = ({ reads, countedBytes }: ReadPass): void => {
      isReading = false;
      if (isDone) return;
      const isEnough = countedBytes >= request.minBytes;
      if (isEnough || hasError(reads, absent) || hasNews(reads, host)) finish(reads);
      else if (hasChanged) recheck();
    };
    const timer = host.clock.setTimeout(
      () => readThen(({ reads }) => finish(reads)),
      request.maxWaitMs,
    );
    const removeCloseListener = host.onClosed(() => finish(nothing));
    let watchedTargets = 0;
    const watchTargets = (): void => {
      while (watchedTargets < request.targets.length) {
        const replica = host.replicaOf(request.targets[watchedTargets++]!);
        if (typeof replica === 'number') continue;
        watched.add(replica);
        replica.watch(recheck, { ofAppends: request.replica !== undefined });
      }
    };
    watchTargets();
    host.onTargetAdded?.(() => {
      watchTargets();
      recheck();
    });
    // If the first read was asynchronous, records may have been appended before the watch began.
    if (mayBeOutdated) recheck();
  });

const withoutRecords = (read: GatheredRead): GatheredRead =>
  read.sizeBytes === 0 ? read : { ...read, records: [], sizeBytes: 0 };
