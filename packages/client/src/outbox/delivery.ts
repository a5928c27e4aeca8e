/**
 * Sends batches of records from an outbox (a local store of unsent records, docs/guides/outbox.md) to the server. Each batch
 * is sent again until the server has accepted or refused it. The sequence numbers of a batch stay the same, so the
 * server recognises repeated batches. The timestamps are those of each attempt, which the server does not compare.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode, buildBatch, markOf } from '@odradek/protocol';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, ClientClosed, asError } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { OutboxEntry } from './entry.ts';
import type { JournalEvent, Plan, PlannedBatch, RefusedEntry, SenderIdentity } from './ledger.ts';
import { describeRanges } from './notice.ts';
import type { NoticeKind, RecordRange, UndatedNotice } from './notice.ts';
import { isDistinctive } from './own-batch.ts';
import { noticeOfLosses } from './sent-check.ts';
import type { SentBatch } from './sent-history.ts';
import { stamped } from './server-clock.ts';
import type { ServerClock } from './server-clock.ts';
import type { FoundBatch, Search, ServerLog, WantedBatch } from './server-log.ts';
import { Stopwatch } from './stopwatch.ts';
import type { Outcome, Upstream } from './upstream.ts';

export interface DeliveryInput {
  readonly host: Pick<ClientHost, 'clock' | 'crc32c'>;
  readonly upstream: Pick<Upstream, 'pace' | 'produce'>;
  readonly log: Pick<ServerLog, 'find'>;
  readonly serverClock: ServerClock;
  readonly plan: Plan;
  readonly identity: SenderIdentity;
  /** The entries of the plan, and perhaps others. */
  readonly entries: readonly OutboxEntry[];
  /** Whether an earlier run may have sent some of the batches. */
  readonly isUncertain: boolean;
  /** The sent records of a partition that no check has been able to read back. */
  readonly unread?: (partition: TopicPartition) => readonly RecordRange[];
  readonly signal?: AbortSignalLike;
}

type Results = Omit<Extract<JournalEvent, { type: 'settled' }>, 'type'>;

interface PendingBatch {
  readonly batch: PlannedBatch;
  readonly wanted: WantedBatch;
  readonly sizeBytes: number;
  readonly search: Search;
  /** Set since the server may have the batch, although no response has confirmed it. 'long': since an earlier run. */
  uncertain: Stopwatch | 'long' | undefined;
  /** How often in a row the server has refused the timestamps. */
  timeRefusals: number;
}

/**
 * By default, a server remembers the sequence numbers of a producer for a day (`producer.id.expiration.ms`). After this
 * shorter time, the log is searched instead.
 */
const NUMBERS_TRUSTED_MS = 10 * 60_000;
const TIME_REFUSALS_MAX = 2;

export class Delivery {
  readonly notices: UndatedNotice[] = [];
  /** Whether the server has refused to begin with a sequence number other than 0. */
  isFirstSequenceRefused = false;
  readonly #input: DeliveryInput;
  /** The batches without a result, by `partitionKey`. */
  readonly #pending = new Map<string, PendingBatch>();
  readonly #sent: SentBatch[] = [];
  readonly #refused: RefusedEntry[] = [];
  readonly #unsettled: number[] = [];
  readonly #tooLarge: PlannedBatch[] = [];
  #isIdentityLost = false;
  /** The server's time at the last attempt. */
  #sentAtMs: number | undefined;
  /** Whether a batch was found in the log, where it may have been for any time. */
  #hasOldBatch = false;

  constructor(input: DeliveryInput) {
    this.#input = input;
    const { producerId, producerEpoch } = input.identity;
    const entries = new Map(input.entries.map((entry) => [entry.localOffset, entry]));
    for (const batch of input.plan.batches) {
      const own = batch.locals.map((local) => entries.get(local)!);
      this.#pending.set(keyOf(batch), {
        batch,
        wanted: { ...batch, producerId, producerEpoch, records: own.map(({ record }) => record) },
        sizeBytes: own.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
        search: { offset: batch.upstreamEnd, hasGaps: false },
        uncertain: input.isUncertain ? 'long' : undefined,
        timeRefusals: 0,
      });
    }
  }

  get results(): Results {
    const sentAtMs = this.#hasOldBatch ? undefined : this.#sentAtMs;
    return {
      sent: this.#sent,
      refused: this.#refused,
      unsettled: this.#unsettled,
      tooLarge: this.#tooLarge,
      isIdentityLost: this.#isIdentityLost,
      ...(sentAtMs !== undefined && { sentAtMs }),
    };
  }

  /** The partitions of the batches without a result. A search for a batch needs a log that reaches `endOffset`. */
  get unfinished(): readonly (TopicPartition & { readonly endOffset: number })[] {
    return [...this.#pending.values()].map(({ batch: { topic, partition }, search }) => ({
      topic,
      partition,
      endOffset: search.offset,
    }));
  }

  /**
   * Resolves when every batch has a result, or when `isDoubted` returns true before a request. Otherwise rejects with
   * the reason.
   */
  async attempt(isDoubted: () => boolean = () => false): Promise<void> {
    await this.#lookUpOld();
    while (this.#pending.size > 0) {
      const nowMs = await this.#input.serverClock.nowMs();
      if (this.#input.signal?.aborted === true) throw new ClientClosed('the sender is closed');
      if (isDoubted()) return;
      await this.#send(this.#nextRequest(), nowMs);
    }
  }

  /** Returns the batches without a result, so that they are planned again for another cluster. */
  abandon(): void {
    for (const pending of this.#pending.values()) this.#planAgain(pending);
  }

  /**
   * The logs of these partitions are not those for which the batches were planned. The records of a batch that its log
   * lacks are planned again, behind those that the server has lost. After a failure, nothing has changed.
   */
  async withdraw(partitions: readonly TopicPartition[]): Promise<void> {
    const withdrawn = partitions.flatMap((each) => this.#pending.get(keyOf(each)) ?? []);
    const found: (FoundBatch | undefined)[] = [];
    for (const pending of withdrawn)
      found.push(pending.uncertain === undefined ? undefined : await this.#search(pending));
    for (const [index, pending] of withdrawn.entries()) {
      this.#isIdentityLost = true;
      if (found[index] === undefined) this.#planAgain(pending);
      else this.#wasSent(pending, found[index]);
    }
  }

  /** The server does not have the partition (any more), so there is no log to search. */
  missing({ topic, partition }: TopicPartition): void {
    const pending = this.#pending.get(keyOf({ topic, partition }));
    if (pending === undefined) return;
    this.#noticeAbout(pending, 'topicMissing', `the server does not have ${topic}-${partition}`);
    this.#planAgain(pending);
  }

  /** The link may have become slower since the plan was made, so a plan can need several requests. */
  #nextRequest(): readonly PendingBatch[] {
    let leftBytes = this.#input.upstream.pace.limits.requestBytes;
    return [...this.#pending.values()].filter(
      ({ sizeBytes }, at) => (leftBytes -= sizeBytes) >= 0 || at === 0,
    );
  }

  async #send(tried: readonly PendingBatch[], nowMs: number): Promise<void> {
    const { host, upstream } = this.#input;
    this.#sentAtMs ??= nowMs;
    const sinceSent = new Stopwatch(host.clock);
    const outcomes = await upstream.produce(
      tried.map(({ wanted: { topic, partition, records, ...numbers }, timeRefusals }) => ({
        topic,
        partition,
        bytes: buildBatch({
          records: records.map((record) => stamped(record, nowMs, timeRefusals > 0)),
          producerId: numbers.producerId,
          producerEpoch: numbers.producerEpoch,
          baseSequence: numbers.baseSequence,
          crc32c: host.crc32c,
        }),
      })),
    );
    let failure: Error | undefined;
    for (const [index, outcome] of outcomes.entries()) {
      const pending = tried[index]!;
      if (outcome.is === 'sent' || (outcome.is === 'failed' && outcome.isUncertain))
        pending.uncertain ??= sinceSent;
      try {
        await this.#handle(pending, outcome);
      } catch (error) {
        failure = asError(error);
      }
    }
    if (failure !== undefined) throw failure;
  }

  /** Rejects if the batch must be sent again. */
  async #handle(pending: PendingBatch, outcome: Outcome): Promise<void> {
    if (outcome.is === 'failed') {
      pending.timeRefusals = 0;
      throw outcome.error;
    }
    if (outcome.is === 'sent') return this.#acknowledged(pending, outcome.baseOffset);
    if (outcome.is === 'noTopic') return this.missing(pending.batch);
    const isBadTime = outcome.is === 'refused' && outcome.errorName === 'INVALID_TIMESTAMP';
    if (isBadTime && pending.timeRefusals++ < TIME_REFUSALS_MAX) {
      this.#input.serverClock.refused(outcome.reason);
      this.#sentAtMs = undefined;
      const { topic, partition } = pending.batch;
      throw new BrokerError(ErrorCode.INVALID_TIMESTAMP, { topic, partition, retriable: true });
    }
    // The server may have stored the batch earlier, although the response was lost.
    const mayBeThere = pending.uncertain !== undefined || outcome.is === 'unknownProducer';
    if (!mayBeThere || !(await this.#isThere(pending))) this.#rejected(pending, outcome);
  }

  /**
   * The server gives the same answer for a batch that it has stored and for one that it takes for a repetition. If the
   * earlier batch may be somebody else's, the log decides.
   */
  async #acknowledged(pending: PendingBatch, baseOffset: number): Promise<void> {
    const { baseSequence, upstreamEnd, locals } = pending.batch;
    const whole = { baseOffset, recordCount: locals.length };
    const isNew = baseOffset >= upstreamEnd;
    if (isNew && isDistinctive(baseSequence)) return this.#wasSent(pending, whole);
    const search =
      baseOffset < 0
        ? pending.search
        : { offset: baseOffset, hasGaps: false, untilOffset: baseOffset + 1 };
    const found = await this.#input.log.find(pending.wanted, search);
    if (typeof found === 'object') return this.#wasSent(pending, found);
    if (found !== 'absent') {
      const isLikely = isNew || (baseOffset < 0 && isDistinctive(baseSequence));
      if (isLikely) return this.#wasSent(pending, whole);
      this.#mayBeTwice(pending);
    }
    this.#isIdentityLost = true;
    this.#planAgain(pending);
  }

  /** The log does not contain the batch. Its records are given up, sent in smaller batches, or planned again. */
  #rejected(
    pending: PendingBatch,
    outcome: Extract<Outcome, { readonly is: 'refused' | 'tooLarge' | 'unknownProducer' }>,
  ): void {
    const { batch } = pending;
    if (outcome.is === 'unknownProducer') {
      this.#isIdentityLost = true;
      const { firstSequence = 0 } = this.#input.identity;
      // The server knows the producer, but not the batch that it has acknowledged last.
      const hasGap = outcome.error.code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;
      const lost = (hasGap && this.#input.unread?.(batch)) || [];
      if (firstSequence > 0 && batch.baseSequence === firstSequence)
        this.isFirstSequenceRefused = true;
      else if (lost.length > 0) this.notices.push(...noticeOfLosses([{ resent: [], lost }]));
      else
        this.notices.push({
          kind: 'producerExpired',
          message: `the server does not know the outbox's producer id any more (${outcome.error.errorName}): the outbox continues with another one`,
        });
    } else if (batch.locals.length > 1) {
      // Smaller batches fit, or show which record is refused.
      this.#tooLarge.push(batch);
    } else {
      const { errorName, reason } =
        outcome.is === 'refused'
          ? outcome
          : { errorName: outcome.error.errorName, reason: outcome.error.message };
      this.#refused.push({ local: batch.locals[0]!, errorName, reason });
      this.#pending.delete(keyOf(batch));
      return;
    }
    this.#planAgain(pending);
  }

  /** Searches the log for batches that were sent so long ago that the server may have forgotten their numbers. */
  async #lookUpOld(): Promise<void> {
    for (const pending of this.#pending.values()) {
      const { uncertain } = pending;
      const isOld = uncertain === 'long' || (uncertain?.elapsedMs ?? 0) > NUMBERS_TRUSTED_MS;
      // A request may still be on its way, so a batch that was not found stays uncertain.
      if (isOld && !(await this.#isThere(pending)))
        pending.uncertain = new Stopwatch(this.#input.host.clock);
    }
  }

  async #isThere(pending: PendingBatch): Promise<boolean> {
    const found = await this.#search(pending);
    if (found !== undefined) this.#wasSent(pending, found);
    return found !== undefined;
  }

  async #search(pending: PendingBatch): Promise<FoundBatch | undefined> {
    const found = await this.#input.log.find(pending.wanted, pending.search);
    if (typeof found === 'object') {
      this.#hasOldBatch = true;
      return found;
    }
    if (found !== 'absent' && pending.uncertain !== undefined) this.#mayBeTwice(pending);
    pending.search.hasGaps = false;
    return undefined;
  }

  /** The batch may have grown when it was planned again with the same number. Then only its first records were sent. */
  #wasSent({ batch, wanted }: PendingBatch, { baseOffset, recordCount }: FoundBatch): void {
    const { topic, partition, locals } = batch;
    const mark = markOf(wanted);
    this.#sent.push({ topic, partition, baseOffset, locals: locals.slice(0, recordCount), mark });
    this.#unsettled.push(...locals.slice(recordCount));
    this.#pending.delete(keyOf(batch));
  }

  #planAgain({ batch }: PendingBatch): void {
    this.#unsettled.push(...batch.locals);
    this.#pending.delete(keyOf(batch));
  }

  #mayBeTwice(pending: PendingBatch): void {
    const reason =
      'it is not known whether records had arrived, because that part of the log was deleted or may not be read, so they may be there twice';
    this.#noticeAbout(pending, 'producerExpired', reason);
  }

  #noticeAbout({ batch }: PendingBatch, kind: NoticeKind, reason: string): void {
    const { topic, partition, locals } = batch;
    const resent = [{ topic, partition, first: locals[0]!, last: locals.at(-1)! }];
    const message = `${reason}. The outbox sends these again: ${describeRanges(resent)}`;
    if (!this.notices.some((notice) => notice.message === message))
      this.notices.push({ kind, message, resent });
  }
}
