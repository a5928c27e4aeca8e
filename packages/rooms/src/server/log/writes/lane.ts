/**
 * The writes of one writer to one room and topic. They are decided and appended in order. A write that has to wait holds
 * up only its lane.
 */
import { RESTORED_HEADER } from '../../../records/keys.ts';
import type { DelayName } from '../../../wire/messages.ts';
import { assert } from '../../invariants.ts';
import type { FollowedPartition } from '../followed-partition.ts';
import { textHeader, undoneWritesKeyOf, type LogRecord } from '../log-record.ts';
import { SETTLED, andThen, retryPauseMs, type MaybePromise } from '../../waiting.ts';
import type { WorkBudget } from '../../work-budget.ts';
import type { Claim, RowQueues } from './row-queues.ts';
import { noteAnswer, noteFailure, watchTurns } from './turn-limit.ts';
import {
  AwaitsLostWrite,
  OverRate,
  RuleFailed,
  ServerOutdated,
  type Accepted,
  type Outcome,
  type Prepared,
  type Refused,
  type Write,
} from './write.ts';

const RETRY_MS_MAX = 10_000;
const AWAITING_MS_MAX = 1000;
const NOTICE_AFTER_MS = 3000;
const REFUSED_EARLIER: Refused = {
  errorName: 'NotAllowed',
  reason: 'a server has refused this write before',
};
const UNDONE_EARLIER: Refused = {
  errorName: 'Superseded',
  reason: 'a server has refused this write before, after it had lost this write or an earlier one',
};

const REFUSAL_MARK: Accepted = { value: null, headers: [], mark: 'refused' };
/** The time only has to be earlier than that of the mark. */
const UNDONE_MARK: Accepted = {
  value: null,
  headers: [/*@__PURE__*/ textHeader(RESTORED_HEADER, '1')],
  mark: 'refused',
};

export interface LaneOptions {
  readonly partition: FollowedPartition;
  readonly rows: RowQueues<Write>;
  /** Each decision takes one unit. `onBudget` is called when an exhausted budget has been renewed. */
  readonly budget: WorkBudget;
  readonly onBudget: () => void;
  /** Asks for a call of `decideAll`, but not at once: the follower may be in the middle of a batch. */
  readonly onUndecided: (lane: Lane) => void;
  readonly onDecided: (lane: Lane) => void;
  readonly onEmpty: (lane: Lane) => void;
}

/** Undefined if an earlier write to the same row has to end first. */
type Verdict = Accepted | Prepared | Outcome | undefined;
type Decision = Verdict | { readonly marks: Refused };

export const claimOf = ({ scope, key, claim }: Write): Claim =>
  scope === undefined ? (claim ?? key) : undefined;

export class Lane {
  readonly name: string;
  /** The ends of the list of its writes. A lane can have 100,000, and an array would move them all whenever one ends. */
  first: Write | undefined;
  last: Write | undefined;
  /** Its neighbours among the lanes with decided writes. */
  older: Lane | undefined;
  newer: Lane | undefined;
  readonly #options: LaneOptions;
  /** The writes in front of it have content. Those behind it have neither content nor the turn of a row. */
  #firstUndecided: Write | undefined;
  #state: 'idle' | 'due' | 'waiting' = 'idle';
  /** What the state 'waiting' waits for, if that is a decision. */
  #awaited: Promise<Decision> | undefined;
  #awaitedWrite: Write | undefined;

  constructor(name: string, options: LaneOptions) {
    this.name = name;
    this.#options = options;
  }

  add(write: Write): void {
    const { hasRows } = this.#options.partition;
    write.takesTurn = (hasRows && write.scope !== 'outside') || write.claim !== undefined;
    write.lane = this;
    write.previous = this.last;
    if (this.last === undefined) this.first = write;
    else this.last.next = write;
    this.last = write;
    this.#firstUndecided ??= write;
    this.wake();
  }

  /** Without an outcome the write is cancelled. A batch that is on its way may still contain it. */
  end(write: Write, outcome?: Outcome): void {
    if (write.hasEnded) return;
    write.hasEnded = true;
    const { previous, next } = write;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    write.previous = undefined;
    write.next = undefined;
    if (this.#firstUndecided === write) this.#firstUndecided = next;
    write.undecide();
    if (write.takesTurn) this.#leaveRow(write);
    if (this.first === undefined) this.#options.onEmpty(this);
    else this.wake();
    if (outcome !== undefined) write.onOutcome(outcome);
  }

  /** Voids the decision of a write, by default the first, and those of all later ones. The write keeps its turn. */
  decideAgain(from = this.first): void {
    if (from === undefined || from.hasEnded) return;
    const wasDecided = from.content !== undefined;
    if (from.refusal !== undefined && this.#refuse(from)) return;
    from.undecide();
    if (wasDecided) {
      const untouched = this.#firstUndecided?.next;
      this.#firstUndecided = from;
      for (let later = from.next; later !== untouched; later = later!.next) {
        later!.undecide();
        if (later!.takesTurn) this.#leaveRow(later!);
      }
    }
    this.wake();
  }

  /** A record of this writer is in the log. Returns false if that shows that another server serves the writer, too. */
  landed(sequence: number, record: LogRecord): boolean {
    const { offset, acceptedMs, timestampMs, mark, proof, result: value } = record;
    let write = this.first;
    while (write !== undefined && write.sequence !== sequence) write = write.next;
    if (write === undefined) return false;
    const wasFirst = write === this.first;
    write.pipeline = undefined;
    const refusal = mark === 'refused' ? (write.markedRefusal ?? REFUSED_EARLIER) : undefined;
    this.end(write, refusal ?? { offset, acceptedMs, timestampMs, value, proof });
    return wasFirst;
  }

  /**
   * Decides the writes in their order, without a promise as long as the rules answer at once. If the budget runs out, the
   * lane asks for a further call, which comes after those of the other lanes.
   */
  decideAll(): void {
    const { partition, budget, onBudget } = this.#options;
    this.#state = 'waiting';
    if (this.#firstUndecided !== undefined && (partition.changes.isClosed || !partition.isCurrent))
      return this.#goOnAfter(this.#whenCurrent());
    while (this.#firstUndecided !== undefined) {
      // A bridge would append its record beside this lane, and could overtake the earlier writes. The end of each wakes the lane.
      if (this.#firstUndecided.scope === 'outside' && this.#firstUndecided !== this.first) break;
      if (!budget.take(1, onBudget)) {
        this.#state = 'idle';
        return this.wake();
      }
      const write = this.#firstUndecided;
      const { version } = write;
      let decision: MaybePromise<Decision>;
      try {
        decision = this.#decide(write, version);
      } catch (error) {
        return this.#failed(write, version, error);
      }
      if (decision instanceof Promise) return this.#await(write, version, decision);
      if (!this.#take(write, version, decision)) break;
    }
    this.#state = 'idle';
  }

  /** Stops waiting for the write's rule. Returns true if it has ended, because no attempt can be on its way to the log. */
  #refuse(write: Write): boolean {
    if (write === this.#awaitedWrite) {
      this.#endWait();
      this.#state = 'idle';
    }
    write.undecide();
    const isFinal = !write.wasSent && !write.isRepeated;
    if (isFinal) this.end(write, write.refusal);
    // The lane may be in the pause after its failure. The follower may be in the middle of a batch.
    void SETTLED.then(() => this.#options.partition.changes.notify());
    return isFinal;
  }

  #leaveRow(write: Write): void {
    this.#options.rows.leave(write.room, claimOf(write), write);
  }

  /** There may be something to decide. */
  wake(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'due';
    this.#options.onUndecided(this);
  }

  #await(write: Write, version: number, decided: Promise<Decision>): void {
    this.#awaited = decided;
    this.#awaitedWrite = write;
    void decided.then(
      (decision) => this.#goOnWith(decided, write, version, decision),
      (error: unknown) => this.#goOnWith(decided, write, version, { error }),
    );
  }

  #goOnWith(
    decided: Promise<Decision>,
    write: Write,
    version: number,
    result: Decision | { readonly error: unknown },
  ): void {
    // The lane may have gone on without this decision.
    if (this.#awaited !== decided) return;
    this.#endWait();
    try {
      if (result !== undefined && 'error' in result) this.#failed(write, version, result.error);
      else if (this.#take(write, version, result)) this.decideAll();
      else this.#state = 'idle';
    } catch (error) {
      this.#onFault(error);
    }
  }

  #endWait(): void {
    this.#awaited = undefined;
    this.#awaitedWrite = undefined;
  }

  #goOnAfter(waiting: Promise<unknown>): void {
    waiting.then(() => this.decideAll()).catch(this.#onFault.bind(this));
  }

  /** Waiting rejects when the server closes. Anything else is a fault of the server. */
  #onFault(error: unknown): void {
    const { partition } = this.#options;
    if (!partition.changes.isClosed) partition.doubt(error);
  }

  async #whenCurrent(): Promise<void> {
    if (!(await this.#options.partition.whenCurrent(NOTICE_AFTER_MS)))
      this.first?.onDelay?.('ClusterUnavailable', undefined);
  }

  #failed(write: Write, version: number, error: unknown): void {
    const { changes, client } = this.#options.partition;
    const isVoid = (): boolean => version !== write.version;
    if (isVoid()) return this.#goOnAfter(SETTLED);
    if (write.takesTurn) this.#leaveRow(write);
    noteFailure(write);
    const isAwaiting = error instanceof AwaitsLostWrite;
    if (!isAwaiting || !error.isBrief) write.onDelay?.(delayOf(error), error);
    const maxMs = isAwaiting ? AWAITING_MS_MAX : RETRY_MS_MAX;
    const pauseMs = retryPauseMs(client.cluster.host.random, ++write.failures, maxMs);
    this.#goOnAfter(
      changes.until(isVoid, pauseMs + (error instanceof OverRate ? error.waitMs : 0)),
    );
  }

  /** Returns false if the write has to wait for its row. */
  #take(write: Write, version: number, decision: Decision): boolean {
    if (version !== write.version) return true;
    if (decision === undefined) return this.#hasTurn(write, version);
    write.failures = 0;
    if (write.takesTurn && noteAnswer(write)) return true;
    if ('offset' in decision || 'reason' in decision) {
      this.end(write, decision);
      return true;
    }
    assert(this.#firstUndecided === write, 'writes are decided in their order');
    this.#firstUndecided = write.next;
    if ('marks' in decision) {
      write.content = write.isUndone ? UNDONE_MARK : REFUSAL_MARK;
      write.markedRefusal = decision.marks;
      write.onMark?.();
    } else write.content = decision;
    this.#options.onDecided(this);
    return true;
  }

  #hasTurn(write: Write, version: number): boolean {
    if (version !== write.version) return false;
    const { rows, partition } = this.#options;
    // Of the read rule. No row has been read yet, so a lost turn voids nothing.
    noteAnswer(write);
    // The end of each write wakes the lane.
    if (write.waitsForEarlier?.()) return false;
    if (rows.enter(write.room, claimOf(write), write)) return true;
    const blockers = rows.watch(write.room);
    if (blockers !== undefined)
      watchTurns(partition.changes, blockers, this.#leaveRow.bind(this)).catch(
        this.#onFault.bind(this),
      );
    return false;
  }

  #decide(write: Write, version: number): MaybePromise<Decision> {
    const { wasSent } = write;
    if (write.isRepeated || write.writer.mayBeRepeated || write.needsOwnId)
      return this.#decideRepeated(write, version);
    const verdict = this.#admit(write, version);
    if (wasSent) return andThen(verdict, true, concluded);
    return write.mayBeUndone ? andThen(verdict, write, markedIfUndone) : verdict;
  }

  async #decideRepeated(write: Write, version: number): Promise<Decision> {
    const { partition } = this.#options;
    const { room, writer, sequence } = write;
    const earlier = await partition.ask((store) => store.writes.find(room, writer.key, sequence));
    if (typeof earlier === 'object') {
      const examining = write.onFoundInLog?.();
      if (examining !== undefined) await examining;
      const [record] = (await partition.read(room, [earlier.offset])).records;
      const loss = write.scope === 'outside' && (await write.whyLostOutside?.(record));
      if (loss === 'runs again') return this.#admit(write, version);
      if (loss) return { marks: loss };
      return {
        offset: earlier.offset,
        acceptedMs: record?.acceptedMs,
        timestampMs: record?.timestampMs,
        value: record?.result,
        proof: record?.proof,
      };
    }
    if (earlier !== undefined && write.scope === 'outside') {
      const loss = await write.whyLostOutside?.(undefined);
      return typeof loss === 'object' ? loss : REFUSED_EARLIER;
    }
    if (earlier !== undefined) return this.#refuseAgain(write, version);
    const verdict = await this.#admit(write, version);
    const mayBeOnItsWay = write.wasSent || write.isRepeated || writer.mayBeRepeated;
    return concluded(mayBeOnItsWay || write.isUndone === true, verdict);
  }

  /** The rules are asked only for the reason. To accept the write now would put it behind later ones. */
  async #refuseAgain(write: Write, version: number): Promise<Refused | undefined> {
    const { room, writer, sequence } = write;
    const noted = await this.#options.partition.ask(({ writes }) =>
      writes.find(room, undoneWritesKeyOf(writer.key), sequence),
    );
    if (typeof noted === 'object') write.isUndone = true;
    try {
      const verdict = await this.#admit(write, version);
      if (verdict === undefined || 'reason' in verdict) return verdict;
    } catch (error) {
      if (!(error instanceof AwaitsLostWrite)) throw error;
      return UNDONE_EARLIER;
    }
    return typeof noted === 'object' ? UNDONE_EARLIER : REFUSED_EARLIER;
  }

  #admit(write: Write, version: number): MaybePromise<Verdict> {
    const forbidden = write.refusal ?? write.whyForbidden?.();
    if (forbidden instanceof Promise) return this.#admitUnless(forbidden, write, version);
    return (
      forbidden ?? (write.takesTurn ? this.#admitInTurn(write, version) : write.decide(undefined))
    );
  }

  async #admitUnless(
    forbidden: Promise<Refused | undefined>,
    write: Write,
    version: number,
  ): Promise<Verdict> {
    return (
      (await forbidden) ??
      (write.takesTurn ? this.#admitInTurn(write, version) : write.decide(undefined))
    );
  }

  #admitInTurn(write: Write, version: number): MaybePromise<Verdict> {
    const { wasSent } = write;
    const verdict =
      write.inTurn === undefined
        ? this.#decideWithTurn(write, version)
        : write.inTurn(async () => this.#decideWithTurn(write, version));
    return write.needsPrevious ? this.#confirmed(verdict, wasSent || write.isRepeated) : verdict;
  }

  #decideWithTurn(write: Write, version: number): MaybePromise<Verdict> {
    if (!this.#hasTurn(write, version)) return undefined;
    return write.needsPrevious && write.scope === undefined
      ? this.#options.partition.row(write.room, write.key!).then((row) => write.decide(row))
      : write.decide(undefined);
  }

  /** For a verdict that depends on a row. */
  async #confirmed(decided: MaybePromise<Verdict>, needsMark: boolean): Promise<Verdict> {
    const verdict = await decided;
    if (verdict === undefined) return verdict;
    const isFinal = 'offset' in verdict || ('reason' in verdict && !needsMark);
    // No append proves that this was the latest row. A newer one voids the decision.
    if (isFinal) await this.#options.partition.sync();
    return verdict;
  }
}

/** If an earlier attempt may be on its way to the log, a refusal needs a mark: it takes that one's place, or comes too late. */
const concluded = (mayBeOnItsWay: boolean, verdict: Verdict): Decision =>
  mayBeOnItsWay && verdict !== undefined && 'reason' in verdict ? { marks: verdict } : verdict;

const markedIfUndone = (write: Write, verdict: Verdict): Decision =>
  concluded(write.isUndone === true, verdict);

function delayOf(error: unknown): DelayName {
  if (error instanceof OverRate) return 'RateLimited';
  if (error instanceof ServerOutdated) return 'ServerOutdated';
  if (error instanceof AwaitsLostWrite) return 'AwaitsLostWrite';
  return error instanceof RuleFailed ? 'RuleFailed' : 'ClusterUnavailable';
}
