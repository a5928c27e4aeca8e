/**
 * Reads batches of another cluster (the source) that are compared with a mirror and not copied. Reads of several
 * partitions with the same leader share a request.
 */
import { ErrorCode, batchesIn, errorName } from '@odradek/protocol';
import type { BatchView, FetchResponse, Uuid } from '@odradek/protocol';
import type { MirrorSource } from './mirror-source.ts';

export type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number];

/** A partition of the source. */
export interface SourceLog {
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface SourcePage {
  /** Empty if the offset is not in the log, or not below the high watermark. */
  readonly batches: readonly BatchView[];
  readonly isOutOfRange: boolean;
  readonly highWatermark: number;
}

/** The source has answered, but cannot serve this partition now. Other partitions are not affected. */
export class PartitionUnavailable extends Error {
  override readonly name = 'PartitionUnavailable';
  readonly errorCode: ErrorCode;

  constructor(errorCode: ErrorCode) {
    super(`the source answers with ${errorName(errorCode)}`);
    this.errorCode = errorCode;
  }
}

interface Read {
  readonly log: SourceLog;
  readonly fetchOffset: number;
  readonly maxBytes: number;
  readonly resolve: (page: SourcePage) => void;
  readonly reject: (error: unknown) => void;
  throttlings: number;
}

/** A client over its quota gets an empty response, and the broker delays the next request. */
const THROTTLINGS_MAX = 5;

export class SourceReader {
  readonly #source: MirrorSource;
  readonly #responseBytes: () => number;
  /** By leader. A leader has an entry while a request to it is planned or in flight. */
  readonly #waiting = new Map<number, Read[]>();

  constructor(source: MirrorSource, responseBytes: () => number) {
    this.#source = source;
    this.#responseBytes = responseBytes;
  }

  /** Rejects with PartitionUnavailable, or with the error of the connection. */
  read(log: SourceLog, fetchOffset: number, maxBytes: number): Promise<SourcePage> {
    return new Promise((resolve, reject) => {
      const read: Read = { log, fetchOffset, maxBytes, resolve, reject, throttlings: 0 };
      const waiting = this.#waiting.get(log.leader);
      if (waiting !== undefined) return void waiting.push(read);
      const first = [read];
      this.#waiting.set(log.leader, first);
      void Promise.resolve().then(() => this.#work(log.leader, first));
    });
  }

  async #work(leader: number, waiting: Read[]): Promise<void> {
    while (waiting.length > 0) {
      // A request can name a partition only once.
      const byPartition = new Map<string, Read>();
      for (const read of waiting.splice(0)) {
        const key = `${read.log.topicId}-${read.log.partition}`;
        if (byPartition.has(key)) waiting.push(read);
        else byPartition.set(key, read);
      }
      const reads = [...byPartition.values()];
      try {
        const response = await this.#fetch(leader, reads);
        waiting.unshift(...reads.filter((read, at) => !settle(read, response, at === 0)));
      } catch (error) {
        for (const { reject } of [...reads, ...waiting.splice(0)]) reject(error);
      }
    }
    this.#waiting.delete(leader);
  }

  #fetch(leader: number, reads: readonly Read[]): Promise<FetchResponse> {
    const topics = new Map(reads.map(({ log }) => [log.topicId, log.topic]));
    return this.#source.fetch(leader, {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: this.#responseBytes(),
      topics: [...topics].map(([topicId, topic]) => ({
        topic,
        topicId,
        partitions: reads
          .filter(({ log }) => log.topicId === topicId)
          .map(({ log, fetchOffset, maxBytes }) => ({
            partition: log.partition,
            currentLeaderEpoch: log.leaderEpoch,
            fetchOffset,
            partitionMaxBytes: maxBytes,
          })),
      })),
      forgottenTopicsData: [],
    });
  }
}

/** Returns false if the read must be repeated: only the first partition is sure to have room in a response (KIP-74). */
const settle = (read: Read, response: FetchResponse, isFirst: boolean): boolean => {
  const answer = response.responses
    .find(({ topicId }) => topicId === read.log.topicId)
    ?.partitions.find(({ partitionIndex }) => partitionIndex === read.log.partition);
  if (answer === undefined) {
    if (response.throttleTimeMs > 0 && read.throttlings++ < THROTTLINGS_MAX) return false;
    read.reject(new PartitionUnavailable(response.errorCode || ErrorCode.OFFSET_NOT_AVAILABLE));
    return true;
  }
  const { errorCode, highWatermark } = answer;
  const isOutOfRange = errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
  const batches = batchesOf(answer);
  if (errorCode !== ErrorCode.NONE && !isOutOfRange)
    read.reject(new PartitionUnavailable(errorCode));
  else if (isOutOfRange || batches.length > 0 || highWatermark <= read.fetchOffset)
    read.resolve({ batches, isOutOfRange, highWatermark });
  else if (isFirst) read.reject(new PartitionUnavailable(ErrorCode.OFFSET_NOT_AVAILABLE));
  else return false;
  return true;
};

export const batchesOf = ({ records }: PartitionAnswer): readonly BatchView[] =>
  records === null ? [] : [...batchesIn(records)];
