/**
 * Lets a replica fetcher copy topics from a broker of another cluster, called the source. The two clusters have
 * different leader epochs, so this module replaces the local epochs in the fetcher's requests with those of the source.
 * The fetcher gets only the records that are admitted (admission.ts).
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode, type FetchResponse } from '@odradek/protocol';
import type { LeaderLink } from '@odradek/replication';
import type { Admission, Copy } from './admission.ts';
import type { FetchSize } from './fetch-size.ts';
import { momentOf } from './gap-doubts.ts';
import type { FetchRequest } from './invariants.ts';
import type { MirrorSource } from './mirror-source.ts';
import { logIdOf, type SourceMetadata } from './source-metadata.ts';

export interface SourceLinkOptions {
  readonly source: MirrorSource;
  readonly metadata: SourceMetadata;
  readonly admission: Admission;
  readonly size: FetchSize;
  readonly clock: Clock;
  /** The wait in the fetcher's requests while nothing is due. */
  readonly usualWaitMs: number;
  /** The partitions of the fetcher. */
  readonly copies: () => readonly Copy[];
  /** Called before each request. If it returns false, it has stopped the fetcher. */
  readonly mayFetch: (request: FetchRequest) => boolean;
  readonly onAnswered: () => void;
  readonly onProgress: () => void;
  readonly onFailed: (error: unknown) => void;
}

const NO_ANSWERS: FetchResponse = {
  throttleTimeMs: 0,
  errorCode: ErrorCode.NONE,
  sessionId: 0,
  responses: [],
  nodeEndpoints: [],
  isPart: false,
  clusterContact: 0,
};

/**
 * After this many answers without news, the source may hold a request for longer. Records end the wait at once, but a
 * new log start offset does not. A request that is abandoned occupies a connection until the wait ends, so the count
 * then begins again.
 */
const QUIET_ANSWERS_MIN = 10;
const IDLE_WAIT_MS = 5_000;

export class SourceLink implements LeaderLink {
  readonly #leader: number;
  readonly #options: SourceLinkOptions;
  /** The fetcher ignores the responses to all earlier requests. */
  #latest: FetchRequest | undefined;
  /** Until this time the source probably holds the latest request, because it has no records. */
  #heldUntilMs = -Infinity;
  #hadRecords = false;
  #quietAnswers = 0;
  /** The partitions in the fetch session, by their log ids at the source. A response speaks only for these. */
  readonly #inSession = new Set<string>();

  constructor(leader: number, options: SourceLinkOptions) {
    this.#leader = leader;
    this.#options = options;
  }

  /** False if a response may be on its way. To abandon the request would then waste the bytes that have arrived. */
  get isWaiting(): boolean {
    return this.#options.clock.monotonicMs() < this.#heldUntilMs;
  }

  async fetch(request: FetchRequest): Promise<FetchResponse> {
    const { admission, size, clock, copies, mayFetch, onAnswered, onFailed } = this.#options;
    if (!mayFetch(request)) return NO_ANSWERS;
    admission.appended(copies());
    const requested = momentOf(clock);
    this.#latest = request;
    this.#noteSession(request);
    const isIdle = this.#countQuiet(request) > QUIET_ANSWERS_MIN;
    const maxWaitMs = isIdle ? IDLE_WAIT_MS : (request.maxWaitMs ?? 0);
    this.#heldUntilMs = requested.monotonicMs + (this.#hadRecords ? 0 : maxWaitMs);
    try {
      const response = await this.#options.source.fetch(
        this.#leader,
        { ...this.#atSource(request), maxWaitMs },
        () => this.#unverify(),
      );
      if (this.#latest !== request) return NO_ANSWERS;
      this.#heldUntilMs = -Infinity;
      // The source does not know the session, so the response says nothing about the partitions.
      if (response.errorCode !== ErrorCode.NONE) {
        this.#unverify();
        return response;
      }
      if (response.throttleTimeMs > 0 && response.responses.length === 0) return response;
      const sizeBytes = recordBytesOf(response);
      this.#hadRecords = sizeBytes > 0;
      // The time of a long wait says nothing about the link.
      if (sizeBytes > 0 && !isIdle)
        size.answered(sizeBytes, clock.monotonicMs() - requested.monotonicMs);
      const admitted = await admission.admit(
        response,
        copies().filter((it) => this.#inSession.has(logIdOf(it.keyAtSource))),
        requested,
      );
      onAnswered();
      return admitted;
    } catch (error) {
      if (this.#latest !== request) return NO_ANSWERS;
      this.#unverify();
      size.failed();
      onFailed(error);
      throw error;
    }
  }

  /** The fetcher needs this only to truncate, and the admission decides about that. */
  offsetsForLeaderEpoch(): ReturnType<LeaderLink['offsetsForLeaderEpoch']> {
    return Promise.resolve({ throttleTimeMs: 0, topics: [] });
  }

  /** The source may have been restarted, so nothing is known about it until the next response. */
  #unverify(): void {
    for (const copy of this.#options.copies()) copy.verifiedIn = undefined;
    this.#options.onProgress();
  }

  #countQuiet({ maxWaitMs = 0 }: FetchRequest): number {
    const { admission, copies, usualWaitMs } = this.#options;
    const isQuiet =
      !this.#hadRecords &&
      // The first request of a session waits less, and so does one before the end of a back-off.
      maxWaitMs === usualWaitMs &&
      copies().every(
        (it) => it.verifiedIn !== undefined && !admission.completeness.isInDoubt(it.key),
      );
    return (this.#quietAnswers = isQuiet ? this.#quietAnswers + 1 : 0);
  }

  #noteSession({ sessionEpoch, topics, forgottenTopicsData = [] }: FetchRequest): void {
    if (sessionEpoch === 0) this.#inSession.clear();
    for (const { topicId, partitions } of topics)
      for (const { partition } of partitions)
        this.#inSession.add(logIdOf({ topicId: topicId!, partition }));
    for (const { topicId, partitions } of forgottenTopicsData)
      for (const partition of partitions)
        this.#inSession.delete(logIdOf({ topicId: topicId!, partition }));
  }

  #atSource(request: FetchRequest): FetchRequest {
    const { metadata, size } = this.#options;
    const topics = request.topics.map((it) => ({
      ...it,
      partitions: it.partitions.map((partition) => ({
        ...partition,
        currentLeaderEpoch: metadata.leaderEpochOf(it.topic!, partition.partition!),
      })),
    }));
    return { ...request, topics, maxBytes: size.bytes };
  }
}

const recordBytesOf = ({ responses }: FetchResponse): number =>
  responses
    .flatMap(({ partitions }) => partitions)
    .reduce((sum, { records }) => sum + (records?.length ?? 0), 0);
