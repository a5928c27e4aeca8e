/**
 * Stands between a fetch response of the source and the logs of the mirrors. Records are admitted to a partition only
 * if they continue its log. That is verified at the start, after each error, and whenever the source may have been
 * restarted (`SourceFetch.continuity`). The verification follows the response, so it cannot be outdated by it.
 */
import { ErrorCode, errorName, offset, recordsIn } from '@odradek/protocol';
import type { BatchView, RecordView, Uuid } from '@odradek/protocol';
import type { PartitionReplica, ReplicaKey, Truncation } from '@odradek/replication';
import type { BrokerServices } from '../services.ts';
import { hasGap, type ComparedLogs } from './compared-logs.ts';
import { Completeness } from './completeness.ts';
import { momentOf, type Moment } from './gap-doubts.ts';
import type { MirrorSource, SourceFetch } from './mirror-source.ts';
import type { RestartCause } from './snapshot.ts';
import { logIdOf, type SourceMetadata } from './source-metadata.ts';
import { PartitionUnavailable, SourceReader, batchesOf } from './source-reader.ts';
import type { PartitionAnswer, SourceLog } from './source-reader.ts';
import type { SourceTime } from './source-time.ts';
import { checkTail } from './tail-check.ts';
import { lacksOlderRecords, truncationFor } from './verification.ts';

/** A partition while one fetcher copies it. */
export interface Copy {
  readonly key: ReplicaKey;
  readonly keyAtSource: ReplicaKey;
  readonly leader: number;
  readonly replica: PartitionReplica;
  /** The continuity of the response for which the partition was verified. Undefined while it is not verified. */
  verifiedIn: string | undefined;
  /** The partition is no longer copied, or by another fetcher. */
  isOver: boolean;
}

export interface AdmissionOptions {
  readonly services: BrokerServices;
  readonly source: MirrorSource;
  readonly metadata: SourceMetadata;
  readonly time: SourceTime;
  /** See `MirrorOptions.copiesProducerSettings`. */
  readonly isStandby: boolean;
  readonly responseBytes: () => number;
  readonly copyOf: (key: ReplicaKey) => Copy | undefined;
  readonly onTruncation: (key: ReplicaKey, truncation: Truncation) => void;
  readonly onRestart: (key: ReplicaKey, cause: RestartCause) => void;
  /** Called when the metadata of the source may be outdated. */
  readonly onOutdated: () => void;
  readonly onProgress: () => void;
}

/** As in the log. */
const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;

export class Admission {
  readonly completeness: Completeness;
  /** Topics that the source does not let this client read, and the reasons. */
  readonly denied = new Map<string, string>();
  readonly #options: AdmissionOptions;
  readonly #reader: SourceReader;

  constructor(options: AdmissionOptions) {
    const { services, source, copyOf } = options;
    this.#options = options;
    this.#reader = new SourceReader(source, options.responseBytes);
    this.completeness = new Completeness({
      services,
      source,
      logsOf: (key) => {
        const copy = copyOf(key);
        return copy?.verifiedIn === undefined ? undefined : this.#logsOf(copy);
      },
      onFault: options.onRestart,
      onResolved: options.onProgress,
    });
  }

  /**
   * Returns the response with an error in the place of each answer that is not admitted. Rejects if the source does not
   * answer. `copies` are all partitions of the fetch session: a response leaves out those without news.
   */
  async admit(
    response: SourceFetch,
    copies: readonly Copy[],
    requested: Moment,
  ): Promise<SourceFetch> {
    const { continuity = '' } = response;
    const answers = new Map<string, PartitionAnswer>();
    for (const { topicId, partitions } of response.responses)
      for (const answer of partitions)
        answers.set(logIdOf({ topicId, partition: answer.partitionIndex }), answer);
    const admitted = new Map<string, PartitionAnswer | undefined>();
    const admitting: Promise<unknown>[] = [];
    for (const copy of copies) {
      const id = logIdOf(copy.keyAtSource);
      const answer = answers.get(id);
      if (copy.verifiedIn !== continuity) copy.verifiedIn = undefined;
      if (answer === undefined && copy.verifiedIn !== undefined) continue;
      const one = this.#admitOne(copy, answer, continuity, requested);
      admitting.push(one.then((it) => admitted.set(id, copy.isOver ? undefined : it)));
    }
    await Promise.all(admitting);
    const responses = response.responses.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((it) => {
        const id = logIdOf({ topicId: topic.topicId, partition: it.partitionIndex });
        return admitted.get(id) ?? withError(it, ErrorCode.OFFSET_NOT_AVAILABLE);
      }),
    }));
    return { ...response, responses };
  }

  /** Call this when the admitted records are appended. */
  appended(copies: readonly Copy[]): void {
    for (const { key, replica, verifiedIn } of copies) {
      if (verifiedIn === undefined || !this.completeness.isInDoubt(key)) continue;
      const end = this.#options.metadata.highWatermarkOf(key) ?? Infinity;
      if ((replica.log?.logEndOffset ?? -1) >= end) this.completeness.caughtUp(key);
    }
  }

  async #admitOne(
    copy: Copy,
    answer: PartitionAnswer | undefined,
    continuity: string,
    requested: Moment,
  ): Promise<PartitionAnswer | undefined> {
    try {
      if (answer?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)
        return await this.#outOfRange(copy, answer);
      if (answer !== undefined) await this.#check(copy, answer);
      if (copy.verifiedIn === undefined && !(await this.#verify(copy, continuity)))
        return undefined;
      if (answer !== undefined) await this.#noteGaps(copy, answer, requested);
      return answer;
    } catch (error) {
      copy.verifiedIn = undefined;
      if (copy.isOver) return undefined;
      if (!(error instanceof PartitionUnavailable)) throw error;
      if (error.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        this.denied.set(copy.key.topic, `${NO_RIGHT} (${errorName(error.errorCode)})`);
      else this.#options.onOutdated();
      return answer && withError(answer, error.errorCode);
    }
  }

  /** Throws unless the answer continues the log as far as the source can tell. */
  async #check(copy: Copy, answer: PartitionAnswer): Promise<void> {
    if (answer.errorCode !== ErrorCode.NONE) throw new PartitionUnavailable(answer.errorCode);
    this.denied.delete(copy.key.topic);
    if (answer.divergingEpoch.epoch >= 0) return this.#repair(copy, true);
    this.#options.metadata.setOffsets(copy.keyAtSource, answer);
  }

  /** If the source has deleted the records that are next, the fetcher empties the mirror. */
  async #outOfRange(copy: Copy, answer: PartitionAnswer): Promise<PartitionAnswer> {
    const { log, sourceOffsetAt } = this.#logsOf(copy);
    copy.verifiedIn = undefined;
    // With this error the leader tells its log start offset to followers, but not to clients.
    const start =
      answer.logStartOffset >= 0 ? answer.logStartOffset : await sourceOffsetAt('earliest');
    if (start > log.logEndOffset) return { ...answer, logStartOffset: offset(start) };
    return this.#repair(copy, true);
  }

  /** Returns false if the source has not answered for the partition yet. */
  async #verify(copy: Copy, continuity: string): Promise<boolean> {
    const { services, metadata, time, isStandby, onRestart } = this.#options;
    const offsets = metadata.offsetsOf(copy.key);
    if (offsets?.logStartOffset === undefined || this.denied.has(copy.key.topic)) return false;
    const logs = this.#logsOf(copy);
    const isBehind = offsets.highWatermark < logs.log.logEndOffset;
    const likeness = isBehind ? 'different' : await checkTail(logs);
    if (likeness === 'different') return this.#repair(copy, isBehind);
    if (likeness === 'unknown') await this.completeness.doubt(copy.key);
    const { mirrorOf } = services.image.topicsById.get(copy.key.topicId as Uuid) ?? {};
    // A standby has its own retention, so only an empty one is worth copying again.
    const mayStartLater =
      mirrorOf?.isTrimmed === true ||
      (isStandby && logs.log.logStartOffset < logs.log.logEndOffset);
    if (!mayStartLater && (await lacksOlderRecords(logs, offsets.logStartOffset, time))) {
      if (!copy.isOver) onRestart(copy.key, 'olderRecordsMissed');
      return false;
    }
    if (!copy.isOver) copy.verifiedIn = continuity;
    return !copy.isOver;
  }

  /** Always rejects, because nothing may be appended before the repair. */
  async #repair(copy: Copy, isBehind: boolean): Promise<never> {
    const { source, onTruncation, onRestart } = this.#options;
    copy.verifiedIn = undefined;
    const truncation = await truncationFor(source, this.#sourceLogOf(copy), copy.replica, isBehind);
    // Compaction may have removed the rows that the truncated records have replaced.
    if (truncation !== undefined && copy.replica.log?.config.cleanupPolicy.includes('compact'))
      await this.completeness.doubt(copy.key);
    if (!copy.isOver) {
      if (truncation === undefined) onRestart(copy.key, 'historyChanged');
      else onTruncation(copy.key, truncation);
    }
    throw new PartitionUnavailable(ErrorCode.OFFSET_NOT_AVAILABLE);
  }

  #noteGaps({ key, replica }: Copy, answer: PartitionAnswer, requested: Moment): Promise<void> {
    const { logStartOffset, logEndOffset } = replica.log!;
    return this.completeness.note(key, {
      requested,
      received: momentOf(this.#options.services.clock),
      logEndOffset,
      isLogEmpty: logStartOffset === logEndOffset,
      highWatermark: answer.highWatermark,
      hasGap: hasGap(batchesOf(answer), logEndOffset),
    });
  }

  #sourceLogOf({ leader, keyAtSource: { topic, topicId, partition } }: Copy): SourceLog {
    const leaderEpoch = this.#options.metadata.leaderEpochOf(topic, partition);
    return { leader, leaderEpoch, topic, topicId: topicId as Uuid, partition };
  }

  #logsOf(copy: Copy): ComparedLogs {
    const { topic, partition } = copy.key;
    return {
      log: copy.replica.log!,
      readSource: (from, maxBytes) => this.#reader.read(this.#sourceLogOf(copy), from, maxBytes),
      sourceOffsetAt: (at) => this.#options.source.offsetAt(topic, partition, at),
      recordsOf: (batch) => this.#recordsOf(batch),
    };
  }

  async #recordsOf(batch: BatchView): Promise<readonly RecordView[]> {
    const decompress = await this.#options.services.codecLoader.decompressorOf(batch);
    return [...recordsIn(batch, decompress, DECOMPRESSED_BYTES_MAX)];
  }
}

const NO_RIGHT = 'this user has no right to read the topic';

const withError = (answer: PartitionAnswer, errorCode: ErrorCode): PartitionAnswer => ({
  ...answer,
  errorCode,
  records: null,
});
