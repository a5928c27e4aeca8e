/**
 * Sends batches of records from an outbox (a local store of unsent records, docs/outbox.md) to the server. Each batch
 * is sent again until the server has accepted or refused it. The sequence numbers of a batch stay the same, so the
 * server recognises repeated batches.
 */
import { ErrorCode, buildBatch } from '@odradek/protocol';
import type { RecordInput } from '@odradek/protocol';
import { BrokerError } from '../errors.ts';
import type { ClientHost } from '../host.ts';
import type { Identity } from '../producer/producer.machine.ts';
import type { OutboxEntry } from './entry.ts';
import type {
  JournalEvent,
  NoticeKind,
  Plan,
  PlannedBatch,
  RefusedEntry,
  SentBatch,
} from './ledger.ts';
import type { Outcome, Upstream } from './upstream.ts';

export interface DeliveryInput {
  readonly host: ClientHost;
  readonly upstream: Upstream;
  readonly plan: Plan;
  readonly identity: Identity;
  /** The entries of the plan, and perhaps others. */
  readonly entries: readonly OutboxEntry[];
  /** Whether an earlier run may have sent some of the batches. */
  readonly isUncertain: boolean;
}

type Results = Omit<Extract<JournalEvent, { type: 'settled' }>, 'type'>;

interface PendingBatch {
  readonly batch: PlannedBatch;
  bytes: Uint8Array;
  /** The server may have the batch, although no response has confirmed it. */
  isUncertain: boolean;
  /** Since when `isUncertain` is set. A server forgets producers after some time. */
  uncertainSinceMs: number;
  /** The batch has new timestamps that are not in the future. */
  isRestamped: boolean;
}

/**
 * By default, a server remembers the sequence numbers of a producer for a day (`producer.id.expiration.ms`). After this
 * shorter time, the log is searched instead.
 */
const NUMBERS_TRUSTED_MS = 10 * 60_000;

export class Delivery {
  readonly #host: ClientHost;
  readonly #upstream: Upstream;
  readonly #identity: Identity;
  readonly #records: ReadonlyMap<number, RecordInput>;
  #pending: readonly PendingBatch[];
  readonly #sent: SentBatch[] = [];
  readonly #refused: RefusedEntry[] = [];
  readonly #unsettled: number[] = [];
  readonly #tooLarge: PlannedBatch[] = [];
  #isIdentityLost = false;
  readonly notices: { readonly kind: NoticeKind; readonly message: string }[] = [];

  constructor({ host, upstream, plan, identity, entries, isUncertain }: DeliveryInput) {
    this.#host = host;
    this.#upstream = upstream;
    this.#identity = identity;
    this.#records = new Map(entries.map((entry) => [entry.localOffset, entry.record]));
    this.#pending = plan.batches.map((batch) => ({
      batch,
      bytes: this.#bytesOf(batch),
      isUncertain,
      // It is not known how long ago an earlier run was.
      uncertainSinceMs: Number.NEGATIVE_INFINITY,
      isRestamped: false,
    }));
  }

  get results(): Results {
    return {
      sent: this.#sent,
      refused: this.#refused,
      unsettled: this.#unsettled,
      tooLarge: this.#tooLarge,
      isIdentityLost: this.#isIdentityLost,
    };
  }

  /** Resolves when every batch has a result. Otherwise rejects with the reason. */
  async attempt(): Promise<void> {
    await this.#lookUpOld();
    const tried = this.#pending;
    const outcomes = await this.#upstream.produce(
      tried.map(({ batch: { topic, partition }, bytes }) => ({ topic, partition, bytes })),
    );
    let failure: Error | undefined;
    const left: PendingBatch[] = [];
    for (const [index, outcome] of outcomes.entries()) {
      const pending = tried[index]!;
      if (outcome.is === 'failed') {
        failure = outcome.error;
        if (outcome.isUncertain && !pending.isUncertain) {
          pending.isUncertain = true;
          pending.uncertainSinceMs = this.#host.clock.monotonicMs();
        }
        left.push(pending);
      } else if (outcome.is === 'sent') {
        this.#wasSent(pending, outcome.baseOffset);
      } else {
        try {
          await this.#giveBack(pending, outcome);
        } catch (error) {
          failure = error as Error;
          left.push(pending);
        }
      }
    }
    this.#pending = left;
    if (failure !== undefined) throw failure;
  }

  /** Returns the batches without a result, so that they are planned again. */
  abandon(): void {
    for (const { batch } of this.#pending) this.#unsettled.push(...batch.locals);
    this.#pending = [];
  }

  /** Searches the log for batches that were sent so long ago that the server may have forgotten their numbers. */
  async #lookUpOld(): Promise<void> {
    const nowMs = this.#host.clock.monotonicMs();
    const left: PendingBatch[] = [];
    for (const pending of this.#pending) {
      const isOld = pending.isUncertain && nowMs - pending.uncertainSinceMs > NUMBERS_TRUSTED_MS;
      if (isOld && (await this.#isThere(pending))) continue;
      left.push(pending);
      if (isOld) pending.isUncertain = false;
    }
    this.#pending = left;
  }

  /** Builds a batch. Records with a timestamp after `nowMs` get `nowMs` instead. */
  #bytesOf({ locals, baseSequence }: PlannedBatch, nowMs = Number.POSITIVE_INFINITY): Uint8Array {
    return buildBatch({
      records: locals.map((local) => {
        const record = this.#records.get(local)!;
        return { ...record, timestampMs: Math.min(record.timestampMs, nowMs) };
      }),
      ...this.#identity,
      baseSequence,
      crc32c: this.#host.crc32c,
    });
  }

  /** Whether a timestamp is in the future, because the clock was ahead when the record was appended. */
  #isFromLater({ locals }: PlannedBatch, nowMs: number): boolean {
    return locals.some((local) => this.#records.get(local)!.timestampMs > nowMs);
  }

  /**
   * Handles a batch that the server has rejected. The server may have stored the batch earlier, although the response
   * was lost. So the server's log is searched for the batch.
   *
   * If the log does not contain the batch, the error decides what happens to the records. They are given up, sent in
   * smaller batches, or planned again.
   */
  async #giveBack(
    pending: PendingBatch,
    outcome: Exclude<Outcome, { readonly is: 'sent' | 'failed' }>,
  ): Promise<void> {
    const { batch } = pending;
    if (outcome.is === 'refused' && outcome.errorName === 'INVALID_TIMESTAMP') {
      const nowMs = this.#host.clock.wallTimeMs();
      const mayHelp = this.#isFromLater(batch, nowMs) && !pending.isRestamped;
      if (mayHelp) {
        pending.bytes = this.#bytesOf(batch, nowMs);
        pending.isRestamped = true;
        const { topic, partition } = batch;
        throw new BrokerError(ErrorCode.INVALID_TIMESTAMP, { topic, partition, retriable: true });
      }
    }
    const mayBeThere = pending.isUncertain || outcome.is === 'unknownProducer';
    // A deleted topic has no log to search.
    if (mayBeThere && outcome.is !== 'noTopic' && (await this.#isThere(pending))) return;
    switch (outcome.is) {
      case 'refused':
        if (batch.locals.length > 1) {
          // The records are sent again in smaller batches, to find out which one is refused.
          this.#tooLarge.push(batch);
          this.#unsettled.push(...batch.locals);
          return;
        }
        this.#refused.push({
          local: batch.locals[0]!,
          errorName: outcome.errorName,
          reason: outcome.reason,
        });
        return;
      case 'tooLarge':
        if (batch.locals.length === 1) {
          const { errorName, message: reason } = outcome.error;
          this.#refused.push({ local: batch.locals[0]!, errorName, reason });
          return;
        }
        this.#tooLarge.push(batch);
        break;
      case 'unknownProducer':
        this.#isIdentityLost = true;
        this.notices.push({
          kind: 'producerExpired',
          message: `the server does not know the outbox's producer id any more (${outcome.error.errorName}): the outbox continues with another one`,
        });
        break;
      case 'noTopic':
        this.notices.push({ kind: 'topicMissing', message: outcome.error.message });
    }
    this.#unsettled.push(...batch.locals);
  }

  async #isThere(pending: PendingBatch): Promise<boolean> {
    const { batch } = pending;
    const { topic, partition, baseSequence, upstreamEnd, locals } = batch;
    const found = await this.#upstream.find(batch, this.#identity, baseSequence, upstreamEnd);
    if (found === 'gone')
      this.notices.push({
        kind: 'producerExpired',
        message: `${topic}-${partition} now begins after offset ${upstreamEnd}, so it is not known whether ${locals.length} records had arrived: they were sent again, and may be there twice`,
      });
    if (typeof found === 'string') return false;
    // The batch may have grown when it was planned again with the same number. Only the records that the log has were
    // sent.
    const { baseOffset, recordCount } = found;
    this.#sent.push({ topic, partition, baseOffset, locals: locals.slice(0, recordCount) });
    this.#unsettled.push(...locals.slice(recordCount));
    return true;
  }

  #wasSent({ batch: { topic, partition, locals } }: PendingBatch, baseOffset: number): void {
    this.#sent.push({ topic, partition, baseOffset, locals });
  }
}
