/**
 * Processes proposals at the leader of the metadata quorum. The metadata is a tree of nodes, and a proposal is a
 * request to change this tree. The leader processes a proposal in three steps:
 *
 * 1. The leader checks whether the change is valid, as if all earlier proposals were committed.
 * 2. It appends the change to the log, and does not wait for the disk.
 * 3. It answers the proposal when the change is committed and applied to the tree.
 */
import type { Clock, Crc32c } from '@odradek/ports';
import { ErrorCode, offset, type LeaderEpoch, type Offset } from '@odradek/protocol';
import { invariant, QuorumError } from '../errors.ts';
import type { QuorumLimits } from '../limits.ts';
import { decide } from '../tree/decide.ts';
import { Draft } from '../tree/draft.ts';
import type { ProposalOptions, SessionOp, TreeErrorCode, TreeOp } from '../tree/operation.ts';
import type { CommittedBatch, CommittedTree } from './committed-tree.ts';
import { OpenBatch, type Outcome } from './open-batch.ts';
import type { QuorumLog } from './quorum-log.ts';

export type { Outcome };

interface Pending {
  /** The proposals are answered when everything below this offset is committed. */
  readonly nextOffset: Offset;
  readonly batch: OpenBatch;
  /** Undefined if all proposals of the batch were refused. */
  readonly appended: CommittedBatch | undefined;
}

export interface ProposalsOptions {
  readonly epoch: LeaderEpoch;
  readonly log: QuorumLog;
  readonly committed: CommittedTree;
  readonly clock: Clock;
  readonly crc32c: Crc32c;
  readonly limits: QuorumLimits;
}

/** Refusals of the log after which the leader can continue. */
const REFUSALS: ReadonlyMap<ErrorCode, TreeErrorCode> = new Map([
  [ErrorCode.MESSAGE_TOO_LARGE, 'tooLarge'],
  [ErrorCode.RECORD_LIST_TOO_LARGE, 'tooLarge'],
  [ErrorCode.REQUEST_TIMED_OUT, 'overloaded'],
] as const);

/** A batch of this size accepts no further proposals. */
const SHARED_BATCH_BYTES_MAX = 256 * 1024;

const refusal = (code: TreeErrorCode, message: string): Outcome => ({
  status: 'refused',
  error: { code, message, opIndex: 0 },
});

const storageError = (reason: string): QuorumError =>
  new QuorumError('storage', `the metadata log does not accept a batch: ${reason}`);

export class Proposals {
  /** Grows at the moment when proposals are refused because of the load, and not because of their content. */
  overloadCount = 0;
  readonly #options: ProposalsOptions;
  /** All appended but uncommitted changes, on top of the committed tree. */
  readonly #decided: Draft;
  #open: OpenBatch | undefined;
  #isSharing = false;
  /** The waiting batches in the order of the log, from index `#first` on. */
  #pending: Pending[] = [];
  #first = 0;
  #pendingCount = 0;
  #pendingBytes = 0;
  #highWatermark = offset(0);
  #isAdvancing = false;
  /** Settles when the latest proposal is answered. */
  #latest: Promise<unknown> = Promise.resolve();

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#decided = new Draft(options.committed.tree);
  }

  get pendingCount(): number {
    return this.#pendingCount;
  }

  /** Resolves when all proposals so far are answered. */
  async drained(): Promise<void> {
    await this.#latest.catch(() => {});
  }

  /** Throws QuorumError 'storage' if the log accepts no more batches. Nothing has changed then. */
  propose(ops: readonly (TreeOp | SessionOp)[], options: ProposalOptions): Promise<Outcome> {
    const { log, limits, clock } = this.#options;
    if (
      this.#pendingCount >= limits.pendingProposalsMax ||
      this.#pendingBytes >= limits.pendingBytesMax
    ) {
      this.overloadCount += 1;
      return Promise.resolve(
        refusal('overloaded', 'too many proposals wait for their commit: try again'),
      );
    }
    const batch = (this.#open ??= new OpenBatch(log.logEndOffset, clock.wallTimeMs()));
    const decision = decide(batch.draft ?? this.#decided, ops, {
      nextOffset: batch.nextOffset,
      timeMs: batch.timeMs,
      sessionId: options.sessionId,
      guard: options.guard,
      limits: options.limits ?? limits,
    });
    // If the decision is a refusal, it is sent only after all earlier proposals are answered, because it may depend on
    // one that is not committed yet. For example, "the node exists" would be wrong if the proposal that creates the
    // node is never committed.
    const answer = batch.add(decision);
    this.#latest = answer;
    if (!this.#isSharing || batch.sizeBytes >= SHARED_BATCH_BYTES_MAX) this.#append();
    return answer;
  }

  /** The proposals during the call share batches. Throws QuorumError 'storage'. */
  shareBatches(propose: () => void): void {
    this.#isSharing = true;
    try {
      propose();
    } finally {
      this.#isSharing = false;
      this.#append();
    }
  }

  /**
   * Appends a control batch. It does not change the tree, but is committed in order with the proposals. Throws
   * QuorumError 'storage'.
   */
  appendControl(bytes: Uint8Array): Promise<Outcome> {
    const { log, epoch } = this.#options;
    const batch = new OpenBatch(log.logEndOffset, 0);
    const appended = log.appendAsLeader(bytes, { leaderEpoch: epoch, origin: 'coordinator' });
    if (appended.status === 'refused') throw storageError(appended.message);
    const answer = batch.waitFor({
      status: 'committed',
      offset: offset(log.logEndOffset - 1),
      results: [],
    });
    this.#latest = answer;
    this.#wait(batch, bytes.length);
    return answer;
  }

  /** Applies and answers everything that is committed now. A listener may make a new proposal during the call. */
  advance(highWatermark: Offset): void {
    this.#highWatermark = highWatermark;
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      while (
        this.#pendingCount > 0 &&
        this.#pending[this.#first]!.nextOffset <= this.#highWatermark
      )
        this.#answerFirst();
    } finally {
      this.#isAdvancing = false;
    }
    // Removes answered batches, so that a queue that is never empty does not grow without limit.
    if (this.#first * 2 < this.#pending.length) return;
    this.#pending.splice(0, this.#first);
    this.#first = 0;
  }

  /** Rejects all waiting proposals. They may be in the log, so it is unknown whether they will be committed. */
  abandon(error: QuorumError): void {
    const batches = this.#pending.slice(this.#first).map((it) => it.batch);
    if (this.#open !== undefined) batches.push(this.#open);
    this.#open = undefined;
    this.#pending = [];
    this.#first = 0;
    this.#pendingCount = 0;
    this.#latest.catch(() => {});
    for (const { proposers } of batches) for (const { reject } of proposers) reject(error);
  }

  #answerFirst(): void {
    const { batch, appended } = this.#pending[this.#first]!;
    this.#first += 1;
    this.#pendingCount -= batch.proposers.length;
    this.#pendingBytes -= batch.sizeBytes;
    if (appended !== undefined) {
      this.#options.committed.apply(appended, () => {
        if (batch.draft !== undefined) this.#decided.release(batch.draft);
      });
    }
    for (const { resolve, outcome } of batch.proposers) resolve(outcome);
  }

  /**
   * Appends the open batch, and does not wait for the disk. So a few flushes make thousands of proposals durable.
   *
   * The log may refuse a batch as too large, or because too many bytes wait for the disk. Any other refusal ends the
   * leadership.
   */
  #append(): void {
    const { epoch, log, crc32c } = this.#options;
    const batch = this.#open;
    this.#open = undefined;
    if (batch === undefined) return;
    if (batch.draft === undefined) return this.#wait(batch, undefined);
    const bytes = batch.encode(epoch, crc32c);
    const appended = log.appendAsLeader(bytes, { leaderEpoch: epoch, origin: 'coordinator' });
    if (appended.status === 'refused') return this.#refuseAll(batch, appended);
    invariant(
      appended.status === 'appended' && appended.baseOffset === batch.baseOffset,
      `a batch that was decided for offset ${batch.baseOffset} was appended at ${appended.baseOffset} (${appended.status})`,
    );
    this.#decided.merge(batch.draft);
    this.#wait(batch, bytes.length);
  }

  #refuseAll(
    { proposers }: OpenBatch,
    { errorCode, message }: { errorCode: ErrorCode; message: string },
  ): void {
    const code = REFUSALS.get(errorCode);
    if (code === undefined) {
      const error = storageError(message);
      // The caller of the last proposal gets the exception instead of the promise.
      this.#latest.catch(() => {});
      for (const { reject } of proposers) reject(error);
      throw error;
    }
    if (code === 'overloaded') this.overloadCount += 1;
    const refused = new OpenBatch(this.#options.log.logEndOffset, 0);
    const outcome = refusal(code, message);
    for (const { resolve, reject } of proposers)
      refused.proposers.push({ outcome, resolve, reject });
    this.#wait(refused, undefined);
  }

  /** `sizeBytes` is the size in the log, or undefined if nothing was appended. */
  #wait(batch: OpenBatch, sizeBytes: number | undefined): void {
    const { baseOffset, timeMs, records, proposers } = batch;
    if (sizeBytes === undefined && this.#pendingCount === 0) {
      for (const { resolve, outcome } of proposers) resolve(outcome);
      return;
    }
    const { epoch, log } = this.#options;
    const nextOffset = log.logEndOffset;
    const appended =
      sizeBytes === undefined
        ? undefined
        : { baseOffset, nextOffset, epoch, timeMs, records, sizeBytes };
    this.#pending.push({ nextOffset, batch, appended });
    this.#pendingCount += proposers.length;
    this.#pendingBytes += batch.sizeBytes;
  }
}
