/**
 * Processes proposals at the leader of the metadata quorum. A proposal is a requested change of the metadata. The
 * leader processes it in three steps:
 *
 * 1. The leader checks whether the change is valid, as if all earlier proposals were committed.
 * 2. It appends the change to the log, and does not wait for the disk.
 * 3. It answers the proposal when the change is committed and applied to the tree.
 */
import type { Clock, Crc32c } from '@odradek/ports';
import { buildBatch, ErrorCode, offset, type LeaderEpoch, type Offset } from '@odradek/protocol';
import { invariant, QuorumError } from '../errors.ts';
import type { QuorumLimits } from '../limits.ts';
import { decide, type Decision } from '../tree/decide.ts';
import { Draft } from '../tree/draft.ts';
import type {
  OpResult,
  ProposalOptions,
  SessionOp,
  TreeError,
  TreeErrorCode,
  TreeOp,
} from '../tree/operation.ts';
import { encodeRecord } from '../tree/record-codec.ts';
import type { CommittedBatch, CommittedTree } from './committed-tree.ts';
import type { QuorumLog } from './quorum-log.ts';

export type Outcome =
  /** `offset` is the offset of the last record. A tree that contains this record contains the whole proposal. */
  | { readonly status: 'committed'; readonly offset: Offset; readonly results: readonly OpResult[] }
  | { readonly status: 'refused'; readonly error: TreeError };

interface Pending {
  /** The proposal is answered when everything below this offset is committed. */
  readonly nextOffset: Offset;
  readonly outcome: Outcome;
  readonly sizeBytes: number;
  /** The appended batch. Undefined for a refusal. */
  readonly appended:
    | { readonly batch: CommittedBatch; readonly draft: Draft | undefined }
    | undefined;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: QuorumError) => void;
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

const OVERLOADED: Outcome = {
  status: 'refused',
  error: {
    code: 'overloaded',
    message: 'too many proposals wait for their commit: try again',
    opIndex: 0,
  },
};

export class Proposals {
  readonly #options: ProposalsOptions;
  /** All decided but uncommitted changes, on top of the committed tree. */
  readonly #decided: Draft;
  /** The waiting proposals in the order of the log, from index `#first` on. */
  #pending: Pending[] = [];
  #first = 0;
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
    return this.#pending.length - this.#first;
  }

  /** Resolves when all proposals so far are answered. */
  async drained(): Promise<void> {
    await this.#latest;
  }

  /** Throws QuorumError 'storage' if the log accepts no more batches. Nothing has changed then. */
  propose(
    ops: readonly (TreeOp | SessionOp)[],
    { sessionId, guard, limits: ownLimits }: ProposalOptions,
  ): Promise<Outcome> {
    const { log, limits, clock } = this.#options;
    if (
      this.pendingCount >= limits.pendingProposalsMax ||
      this.#pendingBytes >= limits.pendingBytesMax
    ) {
      return Promise.resolve(OVERLOADED);
    }
    const nextOffset = log.logEndOffset;
    const timeMs = clock.wallTimeMs();
    const decision = decide(this.#decided, ops, {
      nextOffset,
      timeMs,
      sessionId,
      guard,
      limits: ownLimits ?? limits,
    });
    if (decision.status === 'refused') return this.#refuse(decision.error);
    const batch = this.#append(decision, nextOffset, timeMs);
    if ('code' in batch) return this.#refuse(batch);
    this.#decided.merge(decision.draft);
    return this.#wait({
      nextOffset: batch.nextOffset,
      outcome: {
        status: 'committed',
        offset: offset(batch.nextOffset - 1),
        results: decision.results,
      },
      sizeBytes: decision.sizeBytes,
      appended: { batch, draft: decision.draft },
    });
  }

  /**
   * Appends a control batch. It does not change the tree, but is committed in order with the proposals. Throws
   * QuorumError 'storage'.
   */
  appendControl(bytes: Uint8Array): Promise<Outcome> {
    const { log, epoch } = this.#options;
    const baseOffset = log.logEndOffset;
    const appended = log.appendAsLeader(bytes, { leaderEpoch: epoch, origin: 'coordinator' });
    if (appended.status === 'refused')
      throw new QuorumError(
        'storage',
        `the metadata log does not accept a batch: ${appended.message}`,
      );
    const nextOffset = log.logEndOffset;
    return this.#wait({
      nextOffset,
      outcome: { status: 'committed', offset: offset(nextOffset - 1), results: [] },
      sizeBytes: 0,
      appended: {
        batch: { baseOffset, nextOffset, epoch, timeMs: 0, records: [], sizeBytes: bytes.length },
        draft: undefined,
      },
    });
  }

  /** Applies and answers everything that is committed now. A listener may make a new proposal during the call. */
  advance(highWatermark: Offset): void {
    this.#highWatermark = highWatermark;
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      while (this.pendingCount > 0 && this.#pending[this.#first]!.nextOffset <= this.#highWatermark)
        this.#answerFirst();
    } finally {
      this.#isAdvancing = false;
    }
    this.#compact();
  }

  #answerFirst(): void {
    const pending = this.#pending[this.#first]!;
    this.#first += 1;
    this.#pendingBytes -= pending.sizeBytes;
    const { appended } = pending;
    if (appended !== undefined) {
      this.#options.committed.apply(appended.batch, () => {
        if (appended.draft !== undefined) this.#decided.release(appended.draft);
      });
    }
    pending.resolve(pending.outcome);
  }

  /** Rejects all waiting proposals. They may be in the log, so it is unknown whether they will be committed. */
  abandon(error: QuorumError): void {
    const abandoned = this.#pending.slice(this.#first);
    this.#pending = [];
    this.#first = 0;
    for (const pending of abandoned) pending.reject(error);
  }

  /**
   * The answer to a refused proposal waits until all earlier proposals are committed, because they may be the reason
   * for the refusal. For example, the answer "the node exists" would be wrong if that node is never committed. The wait
   * also keeps the answers in the order of the proposals.
   */
  #refuse(error: TreeError): Promise<Outcome> {
    const outcome: Outcome = { status: 'refused', error };
    if (this.pendingCount === 0) return Promise.resolve(outcome);
    const nextOffset = this.#options.log.logEndOffset;
    return this.#wait({ nextOffset, outcome, sizeBytes: 0, appended: undefined });
  }

  /**
   * Appends a decision, and does not wait for the disk. So a few flushes make thousands of proposals durable.
   *
   * The log may refuse a decision as too large, or because too many bytes wait for the disk. Any other refusal ends the
   * leadership.
   */
  #append(
    { records }: Decision & { status: 'decided' },
    baseOffset: Offset,
    timestampMs: number,
  ): CommittedBatch | TreeError {
    const { epoch, log, crc32c } = this.#options;
    const bytes = buildBatch({
      baseOffset,
      leaderEpoch: epoch,
      records: records.map((record) => ({ timestampMs, key: null, value: encodeRecord(record) })),
      crc32c,
    });
    const appended = log.appendAsLeader(bytes, { leaderEpoch: epoch, origin: 'coordinator' });
    if (appended.status === 'refused') {
      const code = REFUSALS.get(appended.errorCode);
      if (code !== undefined) return { code, message: appended.message, opIndex: 0 };
      throw new QuorumError(
        'storage',
        `the metadata log does not accept a batch: ${appended.message}`,
      );
    }
    invariant(
      appended.status === 'appended' && appended.baseOffset === baseOffset,
      `a batch that was decided for offset ${baseOffset} was appended at ${appended.baseOffset} (${appended.status})`,
    );
    const nextOffset = offset(baseOffset + records.length);
    return { baseOffset, nextOffset, epoch, timeMs: timestampMs, records, sizeBytes: bytes.length };
  }

  #wait(pending: Omit<Pending, 'resolve' | 'reject'>): Promise<Outcome> {
    this.#pendingBytes += pending.sizeBytes;
    const answer = new Promise<Outcome>((resolve, reject) =>
      this.#pending.push({ ...pending, resolve, reject }),
    );
    this.#latest = answer.catch(() => {});
    return answer;
  }

  /** Removes answered proposals, so that a queue that is never empty does not grow without limit. */
  #compact(): void {
    if (this.#first * 2 < this.#pending.length) return;
    this.#pending.splice(0, this.#first);
    this.#first = 0;
  }
}
