/**
 * The writes of one writer to one room and topic. They are decided and appended in order. A write that has to wait holds
 * up only its lane.
 */
import type { DelayName } from '../../../wire/messages.ts';
import { assert } from '../../invariants.ts';
import type { FollowedPartition } from '../followed-partition.ts';
import type { LogRecord } from '../log-record.ts';
import { andThen, retryPauseMs, type MaybePromise } from '../../waiting.ts';
import type { WorkBudget } from '../../work-budget.ts';
import { Pending } from './pending.ts';
import type { Claim, RowQueues } from './row-queues.ts';
import { noteAnswer, noteFailure, watchTurns } from './turn-limit.ts';
import {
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
const NOTICE_AFTER_MS = 3000;
const REFUSED_EARLIER: Refused = {
  errorName: 'NotAllowed',
  reason: 'a server has refused this write before',
};

const REFUSAL_MARK: Accepted = { value: null, headers: [], mark: 'refused' };

export interface LaneOptions {
  readonly partition: FollowedPartition;
  readonly rows: RowQueues<Pending>;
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
  first: Pending | undefined;
  last: Pending | undefined;
  /** Whether the appender has it among the lanes with decided writes. */
  isListed = false;
  readonly #options: LaneOptions;
  /** The writes in front of it have content. Those behind it have neither content nor the turn of a row. */
  #firstUndecided: Pending | undefined;
  #state: 'idle' | 'due' | 'waiting' = 'idle';
  /** What the state 'waiting' waits for, if that is a decision. */
  #awaited: Promise<Decision> | undefined;
  #awaitedWrite: Pending | undefined;

  constructor(name: string, options: LaneOptions) {
    this.name = name;
    this.#options = options;
  }

  add(write: Write): Pending {
    const pending = new Pending(write, this);
    pending.previous = this.last;
    if (this.last === undefined) this.first = pending;
    else this.last.next = pending;
    this.last = pending;
    this.#firstUndecided ??= pending;
    this.wake();
    return pending;
  }

  /** Without an outcome the write is cancelled. A batch that is on its way may still contain it. */
  end(pending: Pending, outcome?: Outcome): void {
    if (pending.hasEnded) return;
    pending.hasEnded = true;
    const { previous, next } = pending;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    pending.previous = undefined;
    pending.next = undefined;
    if (this.#firstUndecided === pending) this.#firstUndecided = next;
    pending.undecide();
    this.#leaveRow(pending);
    if (this.first === undefined) this.#options.onEmpty(this);
    else this.wake();
    if (outcome !== undefined) pending.write.onOutcome(outcome);
  }

  /** Voids the decision of a write, by default the first, and those of all later ones. The write keeps its turn. */
  decideAgain(from = this.first): void {
    if (from === undefined || from.hasEnded) return;
    const wasDecided = from.content !== undefined;
    if (from.write.refusal !== undefined && this.#refuse(from)) return;
    from.undecide();
    if (wasDecided) {
      const untouched = this.#firstUndecided?.next;
      this.#firstUndecided = from;
      for (let later = from.next; later !== untouched; later = later!.next) {
        later!.undecide();
        this.#leaveRow(later!);
      }
    }
    this.wake();
  }

  /** A record of this writer is in the log. Returns false if that shows that another server serves the writer, too. */
  landed(sequence: number, record: LogRecord): boolean {
    const { offset, acceptedMs, mark, proof, result: value } = record;
    let pending = this.first;
    while (pending !== undefined && pending.write.sequence !== sequence) pending = pending.next;
    if (pending === undefined) return false;
    const wasFirst = pending === this.first;
    pending.pipeline = undefined;
    const refusal = mark === 'refused' ? (pending.refusal ?? REFUSED_EARLIER) : undefined;
    this.end(pending, refusal ?? { offset, acceptedMs, value, proof });
    return wasFirst;
  }

  /**
   * Decides the writes in their order, without a promise as long as the rules answer at once. If the budget runs out, the
   * lane asks for a further call, which comes after those of the other lanes.
   */
  decideAll(): void {
    const { partition, budget, onBudget } = this.#options;
    this.#state = 'waiting';
    while (this.#firstUndecided !== undefined && !partition.changes.isClosed) {
      if (!partition.isCurrent) return this.#goOnAfter(this.#whenCurrent());
      if (!budget.take(1, onBudget)) {
        this.#state = 'idle';
        return this.wake();
      }
      const pending = this.#firstUndecided;
      const { version } = pending;
      let decision: MaybePromise<Decision>;
      try {
        decision = this.#decide(pending, version);
      } catch (error) {
        return this.#failed(pending, version, error);
      }
      if (decision instanceof Promise) return this.#await(pending, version, decision);
      if (!this.#take(pending, version, decision)) break;
    }
    this.#state = 'idle';
  }

  /** Stops waiting for the write's rule. Returns true if it has ended, because no attempt can be on its way to the log. */
  #refuse(pending: Pending): boolean {
    const { write, wasSent } = pending;
    if (pending === this.#awaitedWrite) {
      this.#awaited = this.#awaitedWrite = undefined;
      this.#state = 'idle';
    }
    pending.undecide();
    const isFinal = !wasSent && !write.isRepeated;
    if (isFinal) this.end(pending, write.refusal);
    // The lane may be in the pause after its failure. The follower may be in the middle of a batch.
    void Promise.resolve().then(() => this.#options.partition.changes.notify());
    return isFinal;
  }

  #leaveRow(pending: Pending): void {
    if (!this.#options.partition.hasRows && pending.write.claim === undefined) return;
    this.#options.rows.leave(pending.write.room, claimOf(pending.write), pending);
  }

  /** There may be something to decide. */
  wake(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'due';
    this.#options.onUndecided(this);
  }

  #await(pending: Pending, version: number, decided: Promise<Decision>): void {
    this.#awaited = decided;
    this.#awaitedWrite = pending;
    const take = (decision: Decision): void => {
      if (!this.#endWait(decided)) return;
      if (this.#take(pending, version, decision)) this.decideAll();
      else this.#state = 'idle';
    };
    const fail = (error: unknown): void => {
      if (this.#endWait(decided)) this.#failed(pending, version, error);
    };
    this.#guard(decided.then(take, fail));
  }

  /** Returns false if the lane has gone on without this decision. */
  #endWait(decided: Promise<Decision>): boolean {
    if (this.#awaited !== decided) return false;
    this.#awaited = this.#awaitedWrite = undefined;
    return true;
  }

  #goOnAfter(waiting: Promise<unknown>): void {
    this.#guard(waiting.then(() => this.decideAll()));
  }

  /** Waiting rejects when the server closes. Anything else is a fault of the server. */
  #guard(work: Promise<void>): void {
    const { partition } = this.#options;
    work.catch((error: unknown) =>
      partition.changes.isClosed ? undefined : partition.doubt(error),
    );
  }

  async #whenCurrent(): Promise<void> {
    if (!(await this.#options.partition.whenCurrent(NOTICE_AFTER_MS)))
      this.first?.write.onDelay('ClusterUnavailable', undefined);
  }

  #failed(pending: Pending, version: number, error: unknown): void {
    const { changes, client } = this.#options.partition;
    const isVoid = (): boolean => version !== pending.version;
    if (isVoid()) return this.#goOnAfter(Promise.resolve());
    this.#leaveRow(pending);
    noteFailure(pending);
    pending.write.onDelay(delayOf(error), error);
    const pauseMs = retryPauseMs(client.cluster.host.random, ++pending.failures, RETRY_MS_MAX);
    this.#goOnAfter(
      changes.until(isVoid, pauseMs + (error instanceof OverRate ? error.waitMs : 0)),
    );
  }

  /** Returns false if the write has to wait for its row. */
  #take(pending: Pending, version: number, decision: Decision): boolean {
    if (version !== pending.version) return true;
    if (decision === undefined) return this.#hasTurn(pending, version);
    pending.failures = 0;
    if (noteAnswer(pending)) return true;
    if ('offset' in decision || 'reason' in decision) {
      this.end(pending, decision);
      return true;
    }
    assert(this.#firstUndecided === pending, 'writes are decided in their order');
    this.#firstUndecided = pending.next;
    if ('marks' in decision) {
      [pending.content, pending.refusal] = [REFUSAL_MARK, decision.marks];
      pending.write.onMark?.();
    } else pending.content = decision;
    this.#options.onDecided(this);
    return true;
  }

  #hasTurn(pending: Pending, version: number): boolean {
    if (version !== pending.version) return false;
    const { rows, partition } = this.#options;
    const { write } = pending;
    // Of the read rule. No row has been read yet, so a lost turn voids nothing.
    noteAnswer(pending);
    if (rows.enter(write.room, claimOf(write), pending)) return true;
    const blockers = rows.watch(write.room);
    if (blockers !== undefined)
      this.#guard(watchTurns(partition.changes, blockers, (slow) => this.#leaveRow(slow)));
    return false;
  }

  #decide(pending: Pending, version: number): MaybePromise<Decision> {
    const { write, wasSent } = pending;
    if (write.isRepeated || write.writer.mayBeRepeated || write.needsOwnId)
      return this.#decideRepeated(pending, version);
    const verdict = this.#admit(pending, version);
    return wasSent ? andThen(verdict, true, concluded) : verdict;
  }

  async #decideRepeated(pending: Pending, version: number): Promise<Decision> {
    const { partition } = this.#options;
    const { room, writer, sequence } = pending.write;
    const earlier = await partition.ask((store) => store.writes.find(room, writer.key, sequence));
    if (typeof earlier === 'object') {
      const [record] = (await partition.read(room, [earlier.offset])).records;
      return {
        offset: earlier.offset,
        acceptedMs: record?.acceptedMs,
        value: record?.result,
        proof: record?.proof,
      };
    }
    if (earlier !== undefined && pending.write.scope === 'outside') return REFUSED_EARLIER;
    const verdict = await this.#admit(pending, version);
    const mayBeOnItsWay = pending.wasSent || pending.write.isRepeated || writer.mayBeRepeated;
    if (earlier === undefined || verdict === undefined) return concluded(mayBeOnItsWay, verdict);
    // The rules were asked only for the reason. To accept the write now would put it behind later ones.
    return 'reason' in verdict ? verdict : REFUSED_EARLIER;
  }

  #admit(pending: Pending, version: number): MaybePromise<Verdict> {
    const forbidden = pending.write.refusal ?? pending.write.whyForbidden?.();
    return forbidden instanceof Promise
      ? forbidden.then(this.#admitUnless.bind(this, pending, version))
      : this.#admitUnless(pending, version, forbidden);
  }

  #admitUnless(
    pending: Pending,
    version: number,
    forbidden: Refused | undefined,
  ): MaybePromise<Verdict> {
    if (forbidden !== undefined) return forbidden;
    const { hasRows } = this.#options.partition;
    return (hasRows && pending.write.scope !== 'outside') || pending.write.claim !== undefined
      ? this.#admitInTurn(pending, version)
      : pending.write.decide(undefined);
  }

  #admitInTurn(pending: Pending, version: number): MaybePromise<Verdict> {
    const { write, wasSent } = pending;
    const verdict =
      write.inTurn === undefined
        ? this.#decideWithTurn(pending, version)
        : write.inTurn(async () => this.#decideWithTurn(pending, version));
    return write.needsPrevious ? this.#confirmed(verdict, wasSent || write.isRepeated) : verdict;
  }

  #decideWithTurn(pending: Pending, version: number): MaybePromise<Verdict> {
    if (!this.#hasTurn(pending, version)) return undefined;
    const { write } = pending;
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

function delayOf(error: unknown): DelayName {
  if (error instanceof OverRate) return 'RateLimited';
  if (error instanceof ServerOutdated) return 'ServerOutdated';
  return error instanceof RuleFailed ? 'RuleFailed' : 'ClusterUnavailable';
}
