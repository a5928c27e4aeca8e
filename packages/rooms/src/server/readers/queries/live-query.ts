/**
 * One `follow` of a query. It leads the answer through its life cycle (query-state.ts), and gives it its changes and its memory.
 * The view comes from query-viewer.ts, and the turns in the store from answer-tools.ts.
 */
import type { JoinedRoom } from '../../../operator/user-report.ts';
import { joinName } from '../../../queries/tables.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { reportIfUnnoted } from '../../log/restore-reports.ts';
import { COSTS } from '../../users/accounts.ts';
import { isShownAlike } from '../ancestor-effect.ts';
import type { QueryUsage, TableLender } from '../recipient.ts';
import { RoomRead, type Attempt, type ReadParts } from '../room-read.ts';
import type { ReadFailure } from '../room-read.ts';
import type { QueryWishes, SavedAnswer, SavedRequest } from '../saved-request.ts';
import { SHOW_ALL, type Answer, type Beginning, type PastState, type RowChange } from './answer.ts';
import { AnswerTools, type ToolsOwner } from './answer-tools.ts';
import { ChangePrice } from './change-price.ts';
import type { AncestorNews, ChildQuery } from './child-queries.ts';
import { NO_ANSWER, actorViewOf, createAnswer, viewFor } from './create-answer.ts';
import type { HiddenNotice } from './hidden-notice.ts';
import { KeepingQueries, type KeepingQuery } from './keeping-queries.ts';
import { positionOf } from './made-records.ts';
import { askAgainSoon, mayKeepErasedRows, mayLackNewerRow } from './newer-rows.ts';
import { PageCopy, type CopyOwner } from './page-copy.ts';
import type { Member, Moment, PageQueries } from './page-queries.ts';
import { Persistence } from './persistence.ts';
import { QueryHoldings } from './query-holdings.ts';
import { indexesOf, type Query } from './query-names.ts';
import { savedFormOf, usageOf } from './query-reports.ts';
import { QuerySender, type ResetCause } from './query-sender.ts';
import type { QueryState } from './query-state.ts';
import { QueryViewer, type ViewerOwner } from './query-viewer.ts';
import type { RangeListener, RoomQueries } from './room-queries.ts';

interface Start extends QueryWishes {
  readonly after?: Position | undefined;
  /** These two are as in `follow`. */
  readonly awayMs?: number | undefined;
  readonly offer?: string | undefined;
  readonly saved?: SavedAnswer;
  /** Called at each moment at which the page has been sent everything. It may end the query. */
  readonly onCaughtUp?: () => void;
}

export class LiveQuery
  extends RoomRead
  implements RangeListener, CopyOwner, ChildQuery, ViewerOwner, ToolsOwner, KeepingQuery
{
  readonly kind: Member['kind'];
  readonly isPlain: boolean;
  readonly #onCaughtUp: Start['onCaughtUp'];
  readonly isResumed: boolean;
  readonly #query: Query;
  readonly #sender: QuerySender;
  readonly #hiddenNotice: HiddenNotice;
  #state: QueryState = { phase: 'asleep' };
  #answer: Answer = NO_ANSWER;
  readonly #copy: PageCopy;
  readonly #persistence: Persistence;
  /** As in `Member`. */
  missedMoments = 0;
  #willAskAgain: true | undefined;
  readonly #holdings: QueryHoldings;
  readonly #viewer: QueryViewer;
  readonly #tools: AnswerTools;
  readonly #changePrice: ChangePrice | undefined;

  constructor(parts: ReadParts, query: Query, start: Start, hiddenNotice: HiddenNotice) {
    super(parts);
    const { after, saved, changes, differs, views, lists, references, patches } = start;
    const { selection, isViewed } = query;
    this.kind = this.kindOf(selection);
    this.isPlain = query.isPlain;
    this.#onCaughtUp = start.onCaughtUp;
    this.isResumed = saved !== undefined;
    this.#query = query;
    const wishes = { changes, differs, views, lists, references, patches };
    this.#sender = new QuerySender(parts, wishes, query, start);
    this.#sender.awayMs = start.awayMs;
    this.#hiddenNotice = hiddenNotice;
    const sender = this.#sender;
    const onStarved = changes === false || lists ? undefined : (): void => sender.tellStarved();
    const persistence = new Persistence(parts.membership.page.services.clock, onStarved);
    this.#persistence = persistence;
    this.#copy = new PageCopy({ parts, query, sender, hiddenNotice, persistence }, start, this);
    this.#holdings = new QueryHoldings(parts, query, this);
    const shared = {
      parts,
      query,
      sender,
      persistence,
      copy: this.#copy,
      holdings: this.#holdings,
    };
    this.#viewer = new QueryViewer(shared, this);
    this.#tools = new AnswerTools(shared, this.#viewer, this);
    this.#changePrice = selection && ChangePrice.of(parts, selection);
    this.#holdings.charge(query.bytes);
    if (isViewed && this.#mayKeepErasedRows)
      sender.keeping = KeepingQueries.of(parts, selection!.table);
    sender.keeping?.add(this, this.#copy.exists);
    if (start.offer) sender.takeOffer(start.offer);
    const resume = (store: RoomStore): void => {
      this.#join(store, { saved });
      if (isViewed) return;
      this.#answer.open(SHOW_ALL);
      this.#state = { phase: 'idle', view: SHOW_ALL };
    };
    if (saved) parts.partition.ask(resume).catch((error: unknown) => this.giveUp(error));
    else this.#work({ phase: 'starting', after: after?.offset });
  }

  get hasSentRows(): boolean {
    return this.#sender.news === 'rows';
  }

  get isAtRest(): boolean {
    return this.#state.phase === 'idle' || this.#state.phase === 'asleep';
  }

  get selection(): Query['selection'] {
    return this.#query.selection;
  }

  get viewer(): ChildQuery['viewer'] {
    const state = this.#state;
    if ('view' in state || state.phase === 'doubting' || this.hasWaitingCopy)
      return this.#viewer.user;
    return state.phase === 'asleep' || state.phase === 'waking' ? 'unknown' : undefined;
  }

  get hasWaitingCopy(): boolean {
    return this.#copy.exists && this.#state.phase === 'starting';
  }

  get answer(): Answer {
    return this.#answer;
  }

  describe(): JoinedRoom['subscriptions'][number] {
    const topic = joinName(this.parts.partition.client.topic, this.#query.selection?.table ?? '');
    return { topic, isLive: this.#sender.isLive };
  }

  usage(): QueryUsage | undefined {
    return usageOf(this.parts, this.#query, this.#sender, this.#answer, this.#tools.rowsScanned);
  }

  override save(): SavedRequest | undefined {
    if (!this.isAtRest || !this.#page?.isIdle || this.#persistence.isOn) return undefined;
    if (this.#willAskAgain) return undefined;
    return { ...this.place, ...savedFormOf(this.#query, this.#sender, this.#answer) };
  }

  override end(): void {
    this.#state = { phase: 'ended' };
    this.#copy.end();
    this.#setAnswer(NO_ANSWER);
    this.#holdings.release();
    this.#sender.dropOffer();
    this.#sender.keeping?.queries.delete(this);
    super.end();
  }

  asTableLender(): TableLender | undefined {
    if (this.kind !== 'table' || this.#sender.wishes.references === undefined) return undefined;
    const { id, partition } = this.parts;
    const { table } = this.#query.selection!;
    return { id, partition, table, hasPresentRow: (row) => this.hasPresentRow(row) };
  }

  /** As in `TableLender`. Without a view the answer does not get its changes, or the page may have other forms of the rows. */
  hasPresentRow(row: LogRecord): boolean {
    if (!('view' in this.#state) || this.#sender.isSuspect || this.#persistence.isOn) return false;
    return this.#answer.hasPresentRow?.(row) ?? false;
  }

  takeDigests(digests: readonly number[]): void {
    this.#tools.takeDigests(digests);
  }

  takeList(listed: readonly number[] | undefined): void {
    this.#copy.takeList(listed);
  }

  presentView(): Promise<View> {
    return this.#viewer.presentView();
  }

  onCopyLost(): void {
    const state = this.#state;
    // A session that does not know views shows its rows through a reset, but not through a failure after it.
    if (!this.#sender.wishes.views)
      return this.fail('Unavailable', 'the rows are read again for this user');
    this.#setAnswer(NO_ANSWER);
    // The old position has yet to tell whether the room was deleted.
    this.#work(state.phase === 'starting' ? { cause: 'behind', ...state } : { phase: 'starting' });
  }

  doubtView(): void {
    this.#page?.settle();
    const state = this.#state;
    if (!this.#query.isViewed || state.phase === 'ended') return;
    this.onViewInDoubt(state);
  }

  onHidden(offsets: readonly number[]): void {
    this.#answer.forget?.(offsets);
    if ('view' in this.#state) this.#askForAnotherPass(this.#state.view);
  }

  onChange(change: RowChange): void {
    if (this.#state.phase === 'asleep') this.#wake();
    const state = this.#state;
    if (state.phase !== 'waking') return this.applyChange(change, state);
    this.#page?.touch(this);
    state.changes.push(change);
    state.bytes += COSTS.text + (change.before?.sizeBytes ?? 0) + (change.after?.sizeBytes ?? 0);
  }

  onAncestorsChange(news: AncestorNews, mayHideRows: boolean): void {
    this.#answer.pastRows?.onAncestorsChange(news);
    // No single change has told of it, and the page may have these rows in other copies, too.
    const isInDoubt = this.#state.phase === 'doubting' || this.#persistence.needsAnotherPass;
    if (mayHideRows && (isInDoubt || this.hasWaitingCopy)) this.#hiddenNotice.request();
    const isUntouched = this.isAtRest && !this.#answer.hasWork && !this.hasSentRows;
    if (isUntouched) return;
    // It counts also without a copy, because the next one would be taken back at once.
    if (mayHideRows) this.#persistence.survives();
    if (!this.#copy.exists) return;
    if (mayHideRows) this.#copy.expose();
    else this.#copy.doubtEarlierVersions();
    this.#page?.touch(this);
  }

  /** The mark names an author and keys, so it is not sent. But `check` accepts only a position behind it. */
  onErasure(mark: LogRecord): void {
    if (this.#mayKeepErasedRows) return this.#emptyPage();
    this.#answer.pastRows?.onErasure(mark);
    this.move();
  }

  onFieldsKept(): void {
    if (this.#state.phase === 'ended') return;
    this.#tellToStartEmpty('fields have been hidden');
    this.endDuringDelivery();
  }

  onNewerRow(table: string): void {
    if (this.#sender.lacksNewerRows) return;
    if (!mayLackNewerRow(this.#query, table, this.#holdings.hearsOfParents)) return;
    this.#sender.onNewerRow();
    this.move();
  }

  /** Only a new scan can tell whether that was the last one. */
  onNewerRowGone(): void {
    const { lacksNewerRows, wishes } = this.#sender;
    if (!lacksNewerRows || wishes.changes === false || this.#willAskAgain) return;
    this.#willAskAgain = true;
    askAgainSoon(
      this.parts,
      this.#copy,
      () => this.#state.phase === 'ended',
      () => this.end(),
    );
  }

  stayBehind(): void {
    this.#sender.stop();
    this.onOvertaken();
  }

  onOvertaken(): void {
    this.#copy.onOvertaken();
  }

  onDeleted(): void {
    this.startAgain('deleted');
    this.onNewerRowGone();
  }

  move(): void {
    if (this.#sender.news === 'none') this.#sender.news = 'position';
    this.#page?.touch(this);
  }

  prepare(): ReturnType<Member['prepare']> {
    this.#answer.flush?.();
    this.keepUp();
    const state = this.#state;
    if (state.phase === 'idle' && this.#answer.hasWork) this.#work({ ...state, phase: 'scanning' });
    if (this.isAtRest) return 'ready';
    if (this.#sender.isLive && this.#sender.wishes.changes !== false) return 'working';
    this.onOvertaken();
    return 'behind';
  }

  complete(moment: Moment): boolean {
    this.missedMoments = 0;
    if (this.#persistence.needsAnotherPass) return this.#endPassAt(moment);
    this.#persistence.onComplete();
    this.#copy.onComplete();
    const hasTold = this.#sender.complete(this.#answer, moment);
    this.#onCaughtUp?.();
    this.#settleTimeShift();
    return hasTold;
  }

  beginNextPass(): void {
    if (!this.#persistence.needsAnotherPass || !('view' in this.#state)) return;
    this.#answer.doubt();
    this.#work({ phase: 'doubting' });
  }

  startAgain(cause: ResetCause): void {
    this.#setAnswer(NO_ANSWER);
    this.#work({ phase: 'starting', cause });
    this.#sender.stop();
  }

  enlist(store: RoomStore): RoomQueries {
    const all = this.#holdings.enlist(store);
    this.#sender.hasParents = this.#holdings.hearsOfParents;
    return all;
  }

  show(past: PastState): void {
    this.#copy.onSnapshot();
    this.#page!.beforeLoneMoment();
    this.#sender.show(past, !this.#persistence.isOn);
    this.#page!.touch(this);
    this.beginNextPass();
    this.#settleTimeShift();
  }

  keepUp(): void {
    const state = this.#state;
    if (state.phase === 'ended') return;
    // The range of a whole table never changes.
    if (this.kind !== 'table') this.#holdings.listenTo(this.#answer.ranges);
    if (this.#answer.excess) return this.fail('InvalidRequest', this.#answer.excess);
    if (this.#answer.isWasteful) this.#holdings.adviseIndex();
    const bytes = this.#query.bytes + this.#answer.bytes + ('bytes' in state ? state.bytes : 0);
    const problem = this.#holdings.whyFull(bytes);
    if (problem === undefined) return this.#holdings.charge(bytes);
    // An offer only saves bytes, so it must not make the query fail.
    if (this.#sender.dropOffer()) return this.keepUp();
    // These may need the memory only because their page is behind.
    const mayPass = this.#sender.isLive || this.kind === 'table';
    this.fail(mayPass ? 'Unavailable' : 'TooManyRequests', problem);
  }

  protected get isViewed(): boolean {
    return this.#query.isViewed;
  }

  protected get hasView(): boolean {
    return 'view' in this.#state;
  }

  /** The constructor calls this and `createAnswer`, so they must not use the fields of a subclass. */
  protected kindOf(selection: Query['selection']): Member['kind'] {
    if (selection === undefined) return 'head';
    return selection.limit === Infinity ? 'table' : 'range';
  }

  protected createAnswer(beginning: Beginning): Answer {
    return createAnswer(this.#sender, this.#query.selection, beginning, this.#holdings.listenIn);
  }

  /** Follows a recheck of a query under a view. */
  protected onViewInDoubt(state: QueryState): void {
    this.#copy.doubt();
    if (this.#persistence.survives() && 'view' in state) {
      this.#sender.unheededRechecks++;
      this.#answer.onViewChange?.();
      return this.#askForAnotherPass(state.view);
    }
    this.#answer.doubt();
    if (state.phase === 'asleep') this.#wake();
    else this.#work('view' in state ? { phase: 'doubting' } : state);
  }

  /** Gets each change, unless the query is waking. */
  protected applyChange(change: RowChange, state: QueryState): void {
    const { before, after } = change;
    if (change.isOfParent && !this.#tracksParentsInDoubt) {
      if (!('view' in state) || isShownAlike(state.view, change)) return;
      // A page that cannot compare takes the rows of a whole table only in the order of the log.
      if (this.kind === 'table' && !this.#sender.isComparable) return this.doubtView();
    }
    if (this.#changePrice?.tryPay(change) === false) return this.#letGo(state);
    this.#page?.touch(this);
    this.#answer.apply(change);
    // The page may have the row in other copies, too.
    const view = this.#query.isViewed && 'view' in state && state.view;
    const hasLeft = before && view && !(after && view(after)) && view(before);
    if (hasLeft && !this.#answer.hasOnlyHiddenPartOf?.(before)) this.#hiddenNotice.request();
  }

  /** As `end`, while a change is being delivered to the room's queries. This one leaves them only afterwards. */
  protected endDuringDelivery(): void {
    super.end();
    this.#state = { phase: 'ended' };
    void Promise.resolve().then(() => this.end());
  }

  protected override fail(errorName: ReadFailure, reason: string): void {
    this.#copy.beforeFailure();
    super.fail(errorName, reason);
  }

  /**
   * Whether the answer follows the parents by its former view while it waits for the new one. Otherwise a change of a parent
   * would look like a change of the user's rights, and cost a whole table its snapshot.
   */
  get #tracksParentsInDoubt(): boolean {
    if (this.#state.phase !== 'doubting' || this.kind !== 'table') return false;
    return this.#sender.isComparable && this.#sender.wishes.changes !== false;
  }

  get #mayKeepErasedRows(): boolean {
    const { selection, isWatch } = this.#query;
    return !!selection?.limit && !isWatch && mayKeepErasedRows(this.parts, this.#sender.wishes);
  }

  #emptyPage(): void {
    this.#tellToStartEmpty('rows have been erased');
    this.end();
  }

  /** The page has to ask again. Rows that came right behind the reset would reach its tabs before these have shown the empty copy. */
  #tellToStartEmpty(reason: string): void {
    const { id, membership } = this.parts;
    this.#sender.takeBack();
    membership.page.output.send({
      type: 'failed',
      id,
      errorName: 'Unavailable',
      reason,
      isMoved: true,
    });
  }

  /** The user cannot pay for the test of a change. The answer stops listening, and is read again at the pace of a scan. */
  #letGo(state: QueryState): void {
    this.#answer.doubt();
    this.#holdings.listenTo(this.#answer.ranges);
    if (!('view' in state)) return;
    if (this.#query.isViewed) {
      // The changes that it misses may hide rows of the page.
      this.#copy.doubt();
      this.#hiddenNotice.request();
    }
    this.#work({ phase: 'doubting' });
  }

  #askForAnotherPass(view: View): void {
    this.#persistence.askForAnotherPass();
    this.#sender.stop();
    if (this.#state.phase === 'idle') this.#work({ phase: 'scanning', view });
  }

  /** The answer has sent all that it has. The page shows that, although it is not exact. */
  #endPassAt({ ownSequence, deletedAt }: Moment): true {
    const { digest, summary } = this.#answer;
    const position = positionOf(this.parts.partition);
    const state = { position, digest, summary, deletedAt, hasGaps: true };
    this.#copy.onSnapshot();
    this.#sender.show({ ...state, ownSequence: ownSequence() }, false);
    this.beginNextPass();
    return true;
  }

  /** Set with the first answer, or earlier for a copy of children. */
  get #page(): PageQueries | undefined {
    return this.#holdings.page;
  }

  #wake(): void {
    this.#work({ phase: 'waking', changes: [], bytes: 0 });
  }

  /** Leads from this state to 'idle'. Earlier work ends. */
  #work(state: QueryState): void {
    this.#state = state;
    this.#page?.touch(this);
    this.begin(async (attempt) => {
      const view = 'view' in state ? state.view : await this.#open(attempt, state);
      attempt.check();
      await this.#answer.work(this.#tools.of(attempt));
      while (this.#sender.unheededRechecks > 0) await this.#viewer.heedRechecks(attempt);
      attempt.check();
      this.#state = { phase: 'idle', view };
      if (this.parts.membership.page.output.isBlocked) this.missedMoments++;
      this.#page!.touch(this);
    });
  }

  async #open(attempt: Attempt, state: QueryState): Promise<View> {
    const { membership, partition } = this.parts;
    const { room, page } = membership;
    const { selection, isViewed } = this.#query;
    if (isViewed) await this.#viewer.judgeCopy(attempt);
    for (const it of selection ? indexesOf(selection) : []) {
      const problem = it.fields.length > 0 && (await this.#viewer.waitForIndex(attempt, it));
      if (!problem) continue;
      this.fail('InvalidRequest', problem);
      attempt.check();
    }
    const after = state.phase === 'starting' ? state.after : undefined;
    const isInLog =
      after === undefined ||
      after < partition.nextOffset ||
      (await attempt.step(() => partition.reach(after, this.proofCount)));
    if (!isInLog) void reportIfUnnoted(page.services.warnings, { partition, room });
    const user = isViewed ? await page.user() : undefined;
    const unviewed = this.actorKind ? actorViewOf(await this.showing!) : SHOW_ALL;
    const plain = user ? viewFor(page.services, user, this.#sender, selection!) : unviewed;
    const open = (store: RoomStore): View => {
      this.#page?.settle();
      attempt.check();
      const view = user ? this.#copy.sampling(this.#persistence.beginPass(plain)) : plain;
      this.#sender.unheededRechecks = 0;
      if (state.phase === 'starting') {
        const { deletedAt, erasedAt } = store.rooms.get(room);
        const isDeleted = deletedAt > (after ?? Infinity);
        if (!isDeleted && erasedAt > (after ?? Infinity) && this.#mayKeepErasedRows)
          this.#emptyPage();
        attempt.check();
        const beginning = this.#sender.begin(
          after,
          isDeleted ? 'deleted' : isInLog ? state.cause : 'changed',
          isDeleted ? deletedAt : undefined,
        );
        attempt.check();
        this.#join(store, beginning);
      }
      this.#answer.open(view);
      this.#state = { phase: 'scanning', view };
      this.#viewer.user = user;
      if (state.phase === 'waking')
        for (const change of state.changes.splice(0)) this.onChange(change);
      return view;
    };
    return attempt.step(() => partition.ask(open));
  }

  #join(store: RoomStore, beginning: Beginning): void {
    this.#holdings.joinIndex(this.enlist(store));
    this.#setAnswer(this.createAnswer(beginning));
  }

  #setAnswer(answer: Answer): void {
    this.#answer.close?.();
    this.#answer = answer;
    this.#holdings.listenTo(answer.ranges);
  }

  /** To be called when the page has been sent a state that it shows. */
  #settleTimeShift(): void {
    const { timeShift } = this.#sender;
    const needsSecondLoad = timeShift?.needsSecondLoad;
    timeShift?.onShown();
    if (needsSecondLoad) this.startAgain('behind');
  }
}
