/** One write of a page, from its frame to its answer. Its lane may ask for its decision several times. */
import type { User } from '../../app/rules.ts';
import { callOf, type Call } from '../../mutations/call.ts';
import { tableOfKey } from '../../queries/tables.ts';
import { EDITED_HEADER } from '../../records/changes.ts';
import type { Content } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { DelayName, FromPage, MessageOf } from '../../wire/messages.ts';
import { authorizeCall } from '../admission/authorize-call.ts';
import { authorizeChange, type ChangeSender } from '../admission/authorize-change.ts';
import { authorizeWrite, findLeftOut } from '../admission/authorize-write.ts';
import { splitOrigin } from '../admission/event-key-proofs.ts';
import { authorizeDeletion, isGuardedDeletion } from '../admission/deletions.ts';
import { hasBasis, onItsBasis, type Based } from '../admission/lost-basis.ts';
import { claimOfResent, decideResent } from '../admission/lost-writes.ts';
import {
  formerEventOf,
  namesFormerEvent,
  proofOfEvent,
  provenanceOfRow,
  splitProvenance,
} from '../admission/provenance.ts';
import { whyPremiseFailed } from '../admission/premises.ts';
import { decideRepetition } from '../admission/repetitions.ts';
import type { Estimate } from '../admission/replaced-rows.ts';
import { shownBy } from '../admission/seen-basis.ts';
import { CallRunner, type CallVerdict } from '../admission/mutations/call-runner.ts';
import { UNDONE } from '../admission/mutations/undone-calls.ts';
import {
  targetIn,
  type FormerEvent,
  type SentWrite,
  type Target,
} from '../admission/validate-form.ts';
import type { WritePlan } from '../admission/write-plan.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { lostCalls } from '../log/lost-calls.ts';
import { NotOwner } from '../log/not-owner.ts';
import {
  OverRate,
  Write,
  type Accepted,
  type Outcome,
  type Refused,
  type Writer,
} from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { SmallMap } from '../small-map.ts';
import type { Allowance } from '../users/allowance.ts';
import { RuleBroken, whyUnreadable } from '../users/rule-evaluator.ts';
import { forgetCalls, type Caller } from '../users/rule-calls.ts';
import { andThen, type MaybePromise } from '../waiting.ts';
import type { Backlog } from './backlog.ts';
import type { Membership } from './membership.ts';
import { NAME_BYTES, heldBytesOf, type PageEntry, type PageLedger } from './page-ledger.ts';

/** A refused repeated write leaves a mark in the log, also from a user who may write nothing. So it costs more. */
const MARK_COST = 10;
const FIELD_LENGTH_MAX = 200;

export const CANCELLED: Refused = { errorName: 'Cancelled', reason: 'the write was cancelled' };
const LOST_OUTSIDE: Refused = {
  errorName: 'Superseded',
  reason: 'the database has lost this call, as after a restore',
};
const RULE_BROKEN: Refused = {
  errorName: 'RuleFailed',
  reason: "a rule of the app keeps failing on this write: the server's log has the cause",
};

/** What a write needs of page-writes.ts. */
export interface WriteOwner extends Pick<PageLedger<PageWrite>, 'page' | 'find' | 'delayed'> {
  readonly writer: Writer;
  readonly memberships: SmallMap<string, Membership>;
  readonly backlog: Backlog | undefined;
  answer(write: PageWrite, outcome: Outcome): void;
}

export class PageWrite extends Write implements SentWrite, PageEntry<PageWrite>, ChangeSender {
  declare readonly author: string;
  readonly topic: string;
  readonly value: Content['value'];
  readonly headers: Content['headers'];
  readonly removed: SentWrite['removed'];
  readonly defaults: SentWrite['defaults'];
  readonly acceptedMs: SentWrite['acceptedMs'];
  readonly origin: SentWrite['origin'];
  /** Only a lost call gets the property. */
  declare readonly keysProof: string | undefined;
  /** Only another lost write gets the property. */
  declare readonly provenance: string | undefined;
  /** Only a new write of a lost event gets the property. */
  declare readonly formerEvent: FormerEvent | undefined;
  /** Only a write under a view, or a call in a database, that may have waited for a connection gets the property. */
  declare mayHaveWaited: true | undefined;
  /** Only a write under a view, or a call in a database, gets the property. */
  declare offsetAtArrival: number | undefined;
  /** Only a write under a view that has waited, on its device or for the store, gets the property. */
  declare madeMs: number | undefined;
  /** Only a write under a view that has waited on its device gets the property. */
  declare hasWaited: true | undefined;
  /** Only a call in a database gets the property. */
  declare arrivedMs: number | undefined;
  readonly call: Call | undefined;
  readonly target: Target | undefined;

  // Its entry in the page's ledger.
  older: PageWrite | undefined;
  newer: PageWrite | undefined;
  readonly bytes: number;
  readonly heldBytes: number;
  /** A value of `Counters.stamp`. */
  readonly arrival: number;
  /** False while it waits for the rate, or for a server that has its topic. */
  isAdmitted = false;
  isCancelled: boolean;
  toldDelay: DelayName | undefined;
  /**
   * The fields that its decision has left out. It is 'unknown' for a repeated write that may have lost some, until this
   * server has examined it. Other writes never get the property.
   */
  declare leftOut: readonly string[] | 'unknown' | undefined;

  // What its decision needs.
  readonly services: Services;
  readonly allowance: Allowance;
  readonly who: string;
  openCalls: Caller['openCalls'];
  readonly #owner: WriteOwner;
  /** A write without a plan is never submitted. */
  readonly #plan: WritePlan;
  #partition!: FollowedPartition;
  /** Set for the call of a mutation that the app has. */
  #runner: CallRunner | undefined;
  #endReservation: (() => void) | undefined;
  #wasAsked = false;
  /** The row on which it was last decided, or null if there was none. */
  #replaced: Pick<LogRecord, 'acceptedMs' | 'author'> | null | undefined;
  #proofCount = 0;

  constructor(
    owner: WriteOwner,
    message: MessageOf<FromPage, 'write'>,
    content: Content,
    bytes: number,
    plan: WritePlan | undefined,
  ) {
    const { services, allowance, account } = owner.page;
    const { acceptedMs } = message;
    const { headers } = content;
    super(owner.writer, message.sequence, plan?.room ?? message.room, content.key, account.id);
    this.topic = message.topic;
    this.value = content.value;
    this.headers = headers;
    this.removed = message.removed;
    this.defaults = message.defaults;
    this.acceptedMs = acceptedMs && Math.min(acceptedMs, Math.ceil(services.clock.wallTimeMs()));
    this.origin = message.origin;
    this.isRepeated = message.isRepeated === true;
    this.isCancelled = message.isCancelled === true;
    this.bytes = bytes;
    this.heldBytes = heldBytesOf(message, bytes);
    this.arrival = services.counters.stamp;
    this.services = services;
    this.allowance = allowance;
    this.who = account.id;
    this.#owner = owner;
    this.#plan = plan!;
    if (plan?.topicHasViews) this.#noteArrival(plan, message.waitedMs);
    if (acceptedMs && typeof this.origin === 'string' && !callOf(content) && !targetIn(content))
      [this.origin, this.provenance] = splitProvenance(this.origin);
    else if (!acceptedMs && typeof this.origin === 'string' && namesFormerEvent(this.origin)) {
      if (!callOf(content) && !targetIn(content))
        this.formerEvent = formerEventOf(this, this, this.origin);
      this.origin = undefined;
    }
    if (headers.length === 0) return;
    for (const { key } of headers) this.heldBytes += NAME_BYTES + 2 * key.length;
    this.call = callOf(content);
    if (plan && this.call && services.app.mutations?.get(this.call.name)?.runOutside) {
      // It can write to other topics, which may have views.
      if (!plan.topicHasViews) this.#noteArrival(plan, message.waitedMs);
      this.arrivedMs = services.clock.wallTimeMs();
    }
    if (this.call && acceptedMs && typeof this.origin === 'string')
      [this.origin, this.keysProof] = splitOrigin(this.origin);
    this.target = targetIn(content);
    if (this.target) this.headers = headers.slice(1).filter(({ key }) => key !== EDITED_HEADER);
  }

  /** Hands the write to the appender of its room. */
  submit(): void {
    const { services, call } = this;
    const log = services.logs.at(this.#plan.topic.name, this.#plan.partition);
    if (log === undefined) throw new NotOwner('the room');
    const { partition } = log;
    this.#partition = partition;
    this.needsOwnId = this.#plan.hasHandler;
    this.needsPrevious = partition.hasRows;
    if (call !== undefined) {
      const mutation = services.app.mutations?.get(call.name);
      this.#runner = mutation && new CallRunner(services, partition, mutation, call);
      this.scope = this.#runner?.scope ?? 'room';
    }
    if (
      !partition.hasRows &&
      (this.isRepeated || this.acceptedMs !== undefined || this.formerEvent)
    )
      this.claim = claimOfResent(this, this);
    if (this.isRepeated && partition.hasRows && this.#mayLoseFields) this.leftOut = 'unknown';
    const mayPredateRestore =
      (this.origin ?? this.acceptedMs) !== undefined || this.#owner.backlog?.has(this);
    if (this.#plan.topicHasViews && mayPredateRestore) {
      this.#proofCount = partition.proofCount;
      this.mayBeUndone = true;
    }
    if (partition.hasRows && this.acceptedMs !== undefined) this.isUndone = true;
    if (this.isCancelled && !this.#mayBeInDatabase) this.refusal = CANCELLED;
    log.appender.submit(this);
  }

  /** What the page is to send as the `origin` if a restore loses the write. Undefined if it has that already. */
  proofToKeep(
    offset: number,
    { timestampMs, acceptedMs }: Partial<Record<'timestampMs' | 'acceptedMs', number | undefined>>,
    logged: string | undefined,
  ): string | undefined {
    const isPlain = this.call === undefined && this.target === undefined;
    if (!isPlain || this.#partition === undefined) return logged;
    const isLost = this.acceptedMs !== undefined;
    const { formerEvent: former } = this;
    if (former !== undefined && former.timestampMs === acceptedMs)
      return proofOfEvent(this, this, former);
    // The `acceptedMs` of a record may be a page's claim, and with its offset the id of an event that a restore has lost.
    if (!this.#partition.hasRows)
      return isLost || timestampMs === undefined
        ? logged
        : proofOfEvent(this, this, { offset, timestampMs, sequences: [] });
    // A lost write keeps its first provenance, also with the proof of a new basis.
    if (isLost) return logged && this.provenance ? `${logged}~${this.provenance}` : logged;
    if (this.#replaced === undefined || this.value === null || this.#plan.table?.hasSets)
      return logged;
    return `${logged ?? offset}~${provenanceOfRow(this, this, this.#replaced)}`;
  }

  /** For a write that has been submitted. */
  withdraw(): void {
    if (!this.#mayBeInDatabase) this.#refuse(CANCELLED);
  }

  /** Ends its reservation in the quotas, and its calls of rules. */
  release(): void {
    this.#endReservation?.();
    forgetCalls(this);
  }

  override dependsOn(key: string, change: LogRecord): boolean {
    if (this.scope === undefined || this.acceptedMs !== undefined) return true;
    return this.#runner?.dependsOn(key, change) ?? false;
  }

  /** A page may write a parent and then its child, or delete them in the opposite order, without waiting in between. */
  override waitsForEarlier(): boolean {
    const { relatives, tableName } = this.#plan;
    if (relatives.length === 0 || this.call !== undefined) return false;
    for (let earlier = this.previous; earlier !== undefined; earlier = earlier.previous) {
      // A mutation has the turn of the whole room anyway.
      if (earlier.scope !== undefined) continue;
      const table = tableOfKey(earlier.key);
      // That one has waited in the same way, unless it was refused before it had its turn.
      if (table === tableName && earlier.markedRefusal === undefined) return false;
      if (relatives.includes(table)) return true;
    }
    return false;
  }

  user(): MaybePromise<User> {
    return this.#owner.page.user();
  }

  override whyForbidden(): MaybePromise<Refused | undefined> {
    return this.call !== undefined && this.#isJudgedOutside ? undefined : this.#whyForbidden();
  }

  #whyForbidden(): MaybePromise<Refused | undefined> {
    const membership = this.#owner.memberships.get(this.room);
    if (membership?.state === 'granted' && !this.#plan.hasStream) return undefined;
    const reason = membership
      ? membership.whyUnreadable(this)
      : whyUnreadable(this, this, this.room);
    return andThen(reason, this, unlessUnreadable);
  }

  override inTurn<T>(work: () => Promise<T>): Promise<T> {
    const { page } = this.#owner;
    const turns = page.account.rowTurnsOf(this.#runner?.mutation ?? this.#plan.rule);
    return turns.run(page, () => (this.#checkRate(), work()));
  }

  /** Fails with `OverRate`, `RuleFailed`, `ServerOutdated` or `AwaitsLostWrite`. */
  decide(row: LogRecord | undefined): MaybePromise<Accepted | CallVerdict> {
    this.#checkRate();
    this.#wasAsked = true;
    this.#replaced = row ? { acceptedMs: row.acceptedMs, author: row.author } : null;
    this.#endReservation?.();
    const isResent = this.acceptedMs !== undefined || this.claim !== undefined;
    const repeatedMs = this.#repeatedMs();
    if (!isResent && repeatedMs === undefined) return this.#authorize(row);
    const authorize = (): MaybePromise<Accepted | CallVerdict> => (
      this.#checkRate(),
      this.#authorize(row)
    );
    const resent = { sender: this, partition: this.#partition, write: this, row, authorize };
    return isResent ? decideResent(resent) : decideRepetition(resent, repeatedMs!);
  }

  #noteArrival(plan: WritePlan, waitedMs: number | undefined): void {
    const partition = this.services.logs.at(plan.topic.name, plan.partition)?.partition;
    if (partition?.hasCaughtUp) this.offsetAtArrival = partition.nextOffset - 1;
    if (this.isRepeated || this.#owner.backlog?.mayInclude(this) || !partition?.hasCaughtUp)
      this.mayHaveWaited = true;
    if (waitedMs !== undefined) this.hasWaited = true;
    else if (partition?.hasCaughtUp) return;
    const ageMs = waitedMs ?? 0;
    // After the device's clock has gone back, the write may be of any age.
    this.madeMs = ageMs < 0 ? 0 : this.services.clock.wallTimeMs() - ageMs;
  }

  #repeatedMs(): number | undefined {
    if (this.origin === undefined || !this.#plan.table?.hasSets) return undefined;
    const { boundMs, offset } = shownBy(this);
    return offset === undefined ? boundMs : undefined;
  }

  estimateIn(store: RoomStore): Estimate | undefined {
    return this.hasWaited ? undefined : this.#owner.backlog?.estimateOf(this, store);
  }

  onLeftOut(fields: readonly string[]): void {
    const earlier = typeof this.leftOut === 'object' ? this.leftOut : [];
    this.leftOut = [...earlier, ...fields.map((field) => field.slice(0, FIELD_LENGTH_MAX))];
  }

  /** The page has missed the first answer, and with it the notice of what was left out. */
  override onFoundInLog(): Promise<void> | undefined {
    return this.leftOut === 'unknown' ? this.#findLeftOut() : undefined;
  }

  /** It does not run again by itself, because nothing tells whether it would undo a later change in the database. */
  override async whyLostOutside(logged: LogRecord | undefined): Promise<Refused | undefined> {
    const { services, room, topic, sequence, author, writer } = this;
    const acceptedMs = this.acceptedMs ?? logged?.acceptedMs;
    if (acceptedMs === undefined) return undefined;
    const call = { room, topic, user: { id: author }, writer: writer.id, sequence, acceptedMs };
    const lost = await lostCalls(services, topic, [call], this.acceptedMs !== undefined);
    return lost.length > 0 ? LOST_OUTSIDE : undefined;
  }

  isUnanswered(writer: string, sequence: number): boolean {
    const isEarlier = writer === this.writer.id && sequence < this.sequence;
    return isEarlier && this.#owner.find(sequence) !== undefined;
  }

  onLateAnswer(): void {
    this.decideAgain();
    // The lane is in the pause after its failure.
    this.#partition.changes.notify();
  }

  override onMark(): void {
    this.allowance.take('recordsPerSecond', MARK_COST);
  }

  override onDelay(errorName: DelayName, error: unknown): void {
    if (error instanceof RuleBroken) this.#refuse(RULE_BROKEN);
    else this.#owner.delayed(this, errorName);
  }

  onOutcome(outcome: Outcome): void {
    this.#owner.answer(this, outcome);
  }

  onReserved(release: () => void): void {
    this.#endReservation = release;
    if (this.hasEnded) release();
  }

  #authorize(row: LogRecord | undefined): MaybePromise<Accepted | CallVerdict> {
    if (isGuardedDeletion(this.#plan, this)) return authorizeDeletion({ ...this.#sent(), row });
    return hasBasis(this.#plan, this, this.scope === 'outside')
      ? this.#authorizeOnBasis(row)
      : this.#authorizeAlone(row);
  }

  async #authorizeOnBasis(row: LogRecord | undefined): Promise<Accepted | CallVerdict> {
    const verdict = await this.#authorizeAlone(row);
    const read = this.#runner?.read?.rows() ?? (row ? [row] : []);
    const { backlog } = this.#owner;
    const hasSeenLostRecords = backlog?.has(this)
      ? () => backlog.hasSeenLostRecords(this)
      : undefined;
    return onItsBasis({ ...this.#sent(), read, hasSeenLostRecords }, verdict);
  }

  #sent(): Omit<Based, 'read' | 'hasSeenLostRecords'> & Record<'sender' | 'write', PageWrite> {
    return {
      sender: this,
      partition: this.#partition,
      plan: this.#plan,
      write: this,
      proofCount: this.#proofCount,
      onUndone: () => void (this.isUndone = true),
    };
  }

  #authorizeAlone(row: LogRecord | undefined): MaybePromise<Accepted | CallVerdict> {
    if (this.call !== undefined) return this.#authorizeCall();
    if (this.target !== undefined) return authorizeChange(this, this.#plan, this);
    if (this.leftOut === undefined) return authorizeWrite(this, this.#plan, this, row);
    this.leftOut = 'unknown';
    return andThen(authorizeWrite(this, this.#plan, this, row), this, examined);
  }

  #authorizeCall(): Promise<CallVerdict> {
    const authorize = (forbidden?: Refused) => authorizeCall(this, this, this.#runner, forbidden);
    const { backlog } = this.#owner;
    const isPendingOutside = this.scope === 'outside' && this.acceptedMs === undefined;
    if (isPendingOutside && (this.isCancelled || this.#plan.topicHasViews || backlog?.has(this)))
      return this.#whyRefusedOutside().then(authorize);
    if (!this.#isJudgedOutside) return authorize();
    const forbidden = this.#whyForbidden();
    return forbidden instanceof Promise ? forbidden.then(authorize) : authorize(forbidden);
  }

  /** For a pending call in a database. The refusal does not count if an earlier attempt has committed. */
  async #whyRefusedOutside(): Promise<Refused | undefined> {
    if (this.isCancelled) return CANCELLED;
    const forbidden = this.#isJudgedOutside ? await this.#whyForbidden() : undefined;
    if (forbidden !== undefined) return forbidden;
    const { backlog } = this.#owner;
    // Such a page cannot say what its user had seen.
    if (backlog?.has(this) && (await backlog.hasSeenLostChanges(this))) {
      this.isUndone = true;
      return UNDONE;
    }
    return whyPremiseFailed(this, this.#partition, this, undefined);
  }

  /** An earlier attempt may have committed before the user lost the room. So only the database can make a refusal true. */
  get #isJudgedOutside(): boolean {
    if (this.scope !== 'outside' || this.acceptedMs !== undefined) return false;
    const rules = this.services.app.rulesOf(this.room);
    return this.#mayBeInDatabase && rules?.mutations?.has(this.call!.name) === true;
  }

  get #mayLoseFields(): boolean {
    const isRow = this.call === undefined && this.value !== null;
    return isRow && this.defaults === undefined && this.#plan.hasView;
  }

  async #findLeftOut(): Promise<void> {
    this.#checkRate();
    try {
      const isForbidden = (await this.whyForbidden()) !== undefined;
      const row = isForbidden ? undefined : await this.#partition.row(this.room, this.key!);
      if (row !== undefined) await findLeftOut(this, this.#plan, this, row);
      examined(this, undefined);
    } catch {
      // The write is stored, so its answer must not wait for a rule. The page gets the notice that names no field.
    }
  }

  /** No mark in the log can take back what the app's database has committed. */
  get #mayBeInDatabase(): boolean {
    if (this.call === undefined || !(this.isRepeated || this.#wasAsked)) return false;
    if (this.#runner !== undefined) return this.scope === 'outside';
    // A server of another version may have run it.
    const known = [...(this.services.app.mutations?.values() ?? [])];
    return this.isRepeated && known.some((it) => it.runOutside && it.topic.name === this.topic);
  }

  #refuse(refusal: Refused): void {
    this.refusal = refusal;
    this.decideAgain();
    forgetCalls(this);
  }

  #checkRate(): void {
    const waitMs = this.allowance.waitMs('work');
    if (waitMs > 0) throw new OverRate(waitMs);
  }
}

function examined<Verdict>(write: PageWrite, verdict: Verdict): Verdict {
  if (write.leftOut === 'unknown') write.leftOut = [];
  return verdict;
}

const unlessUnreadable = (
  { services, topic, room }: PageWrite,
  reason: string | undefined,
): MaybePromise<Refused | undefined> =>
  reason === undefined ? services.whyClosed(topic, room) : { errorName: 'NotAllowed', reason };
