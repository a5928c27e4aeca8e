/** One `follow` of a query. It gives the answer its turns, its view, its changes and its memory. */
import type { User } from '../../../app/rules.ts';
import type { JoinedRoom } from '../../../operator/user-report.ts';
import type { Selection } from '../../../queries/selection.ts';
import { joinName } from '../../../queries/tables.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { isIndexed } from '../../log/select-rows.ts';
import { COSTS } from '../../users/accounts.ts';
import { isShownAlike } from '../ancestor-effect.ts';
import { CopyComparison, type ComparedRows } from '../copy-comparison.ts';
import type { TableLender } from '../recipient.ts';
import { RoomRead, type Attempt, type ReadParts } from '../room-read.ts';
import type { QueryWishes, SavedAnswer, SavedRequest } from '../saved-request.ts';
import {
  SHOW_ALL,
  type Answer,
  type Beginning,
  type PastState,
  type RowChange,
  type Scan,
  type SnapshotTools,
} from './answer.ts';
import type { AncestorNews, ChildQuery } from './child-queries.ts';
import { NO_ANSWER, actorViewOf, createAnswer, viewFor } from './create-answer.ts';
import type { HiddenNotice } from './hidden-notice.ts';
import { Lineage } from './lineage.ts';
import { positionOf } from './made-records.ts';
import { PageCopy, type CopyOwner } from './page-copy.ts';
import type { Member, Moment, PageQueries } from './page-queries.ts';
import { Persistence } from './persistence.ts';
import { QueryHoldings } from './query-holdings.ts';
import type { Query } from './query-names.ts';
import { QuerySender, type ResetCause } from './query-sender.ts';
import type { RangeListener, RoomQueries } from './room-queries.ts';
import { ScanPace, UNPACED, type Pace } from './scan-pace.ts';
import { stampOf } from './user-stamp.ts';
import { isLoss, watchAnswerOf } from './watch-answer.ts';

/** A wait for the partition would outlive a request that is cancelled. */
const BUILD_POLL_MS = 100;

/**
 * Most changes take no step, and a server has thousands of these, so it is no actor.
 *
 * - starting: it has no answer yet, or no longer. Then 'scanning'.
 * - asleep: it has a view, was resumed, and has not asked for its user. The first change leads to 'waking'.
 * - waking: it keeps the changes until it has its view. Then 'scanning'.
 * - doubting: it waits for the view that follows a recheck. Then 'scanning'.
 * - scanning: the answer works. Then 'idle'.
 * - idle: changes are passed on. One that leaves work leads to 'scanning'.
 *
 * A recheck leads from the last two to 'doubting'. If the answer persists (persistence.ts), that waits for the end of its pass.
 */
type State =
  | { readonly phase: 'starting'; readonly after?: number | undefined; readonly cause?: ResetCause }
  | { readonly phase: 'waking'; readonly changes: RowChange[]; bytes: number }
  | { readonly phase: 'scanning' | 'idle'; readonly view: View }
  | { readonly phase: 'asleep' | 'doubting' | 'ended' };

interface Start extends QueryWishes {
  readonly after?: Position | undefined;
  /** These two are as in `follow`. */
  readonly awayMs?: number | undefined;
  readonly offer?: string | undefined;
  readonly saved?: SavedAnswer;
  /** Called at each moment at which the page has been sent everything. It may end the query. */
  readonly onCaughtUp?: () => void;
}

export class LiveQuery extends RoomRead implements Member, RangeListener, CopyOwner, ChildQuery {
  readonly kind: Member['kind'];
  readonly isPlain: boolean;
  readonly isWatch: boolean;
  readonly #onCaughtUp: Start['onCaughtUp'];
  readonly isResumed: boolean;
  readonly #query: Query;
  readonly #sender: QuerySender;
  readonly #hiddenNotice: HiddenNotice;
  #state: State = { phase: 'asleep' };
  #answer: Answer = NO_ANSWER;
  readonly #copy: PageCopy;
  readonly #persistence: Persistence;
  /** As in `Member`. */
  missedMoments = 0;
  readonly #holdings: QueryHoldings;
  /** The user of the view in `#state`, or of the copy that waits for its answer. */
  #user: User | undefined;
  #comparison: CopyComparison | undefined;

  constructor(parts: ReadParts, query: Query, start: Start, hiddenNotice: HiddenNotice) {
    super(parts);
    const { after, saved, changes, differs, views, lists, references } = start;
    const { selection, isViewed } = query;
    this.isWatch = query.isWatch ?? false;
    const isTable = selection?.limit === Infinity && !this.isWatch;
    this.kind = selection === undefined ? 'head' : isTable ? 'table' : 'range';
    this.isPlain = query.isPlain;
    this.#onCaughtUp = start.onCaughtUp;
    this.isResumed = saved !== undefined;
    this.#query = query;
    const wishes = { changes, differs, views, lists, references };
    this.#sender = new QuerySender(parts, wishes, query, start);
    this.#sender.awayMs = start.awayMs;
    this.#hiddenNotice = hiddenNotice;
    const sender = this.#sender;
    const onStarved = changes === false || lists ? undefined : (): void => sender.tellStarved();
    const persistence = new Persistence(parts.membership.page.services.clock, onStarved);
    this.#persistence = persistence;
    this.#copy = new PageCopy({ parts, query, sender, hiddenNotice, persistence }, start, this);
    this.#holdings = new QueryHoldings(parts, query, this);
    this.#holdings.charge(query.bytes);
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
    if ('view' in state || state.phase === 'doubting' || this.#hasWaitingCopy) return this.#user;
    return state.phase === 'asleep' || state.phase === 'waking' ? 'unknown' : undefined;
  }

  describe(): JoinedRoom['subscriptions'][number] {
    const topic = joinName(this.parts.partition.client.topic, this.#query.selection?.table ?? '');
    return { topic, isLive: this.#sender.isLive };
  }

  override save(): SavedRequest | undefined {
    if (!this.isAtRest || !this.#page?.isIdle || this.#persistence.isOn) return undefined;
    const { told, wishes, stamp, timeShift } = this.#sender;
    const shift = timeShift?.stamp;
    const answer = { ...this.#answer.save(), told, ...(this.#query.isViewed && { stamp, shift }) };
    return { ...this.place, type: 'query', name: this.#query.name, wishes, answer };
  }

  override end(): void {
    this.#state = { phase: 'ended' };
    this.#copy.end();
    this.#setAnswer(NO_ANSWER);
    this.#holdings.release();
    this.#sender.dropOffer();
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
    this.#comparison?.takeDigests(digests);
  }

  takeList(listed: readonly number[] | undefined): void {
    this.#copy.takeList(listed);
  }

  async presentView(): Promise<View> {
    const { page } = this.parts.membership;
    return viewFor(page.services, await page.user(), this.#sender, this.#query.selection!);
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
    if (this.isWatch) return this.#endWatch();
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

  onHidden(offsets: readonly number[]): void {
    this.#answer.forget?.(offsets);
    if ('view' in this.#state) this.#askForAnotherPass(this.#state.view);
  }

  onChange(change: RowChange): void {
    if (this.#state.phase === 'asleep') this.#wake();
    const state = this.#state;
    const { before, after } = change;
    if (this.isWatch && state.phase !== 'waking') {
      if (this.#query.isViewed && 'view' in state && isLoss(state.view, change)) this.#endWatch();
      return;
    }
    if (change.isOfParent && state.phase !== 'waking' && !this.#tracksParentsInDoubt) {
      if (!('view' in state) || isShownAlike(state.view, change)) return;
      // A page that cannot compare takes the rows of a whole table only in the order of the log.
      if (this.kind === 'table' && !this.#sender.isComparable) return this.doubtView();
    }
    this.#page?.touch(this);
    if (state.phase === 'waking') {
      state.changes.push(change);
      state.bytes += COSTS.text + (before?.sizeBytes ?? 0) + (after?.sizeBytes ?? 0);
      return;
    }
    this.#answer.apply(change);
    // The page may have the row in other copies, too.
    const view = this.#query.isViewed && 'view' in state && state.view;
    const hasLeft = before && view && !(after && view(after)) && view(before);
    if (hasLeft && !this.#answer.hasOnlyHiddenPartOf?.(before)) this.#hiddenNotice.request();
  }

  onAncestorsChange(news: AncestorNews, mayHideRows: boolean): void {
    if (this.isWatch) {
      // A stored copy may have a former child. Without its user, the watch also gets the news of parents that were never shown.
      if (news.hidden.size > 0 && 'view' in this.#state) this.#endWatch();
      return;
    }
    this.#answer.pastRows?.onAncestorsChange(news);
    // No single change has told of it, and the page may have these rows in other copies, too.
    const isInDoubt = this.#state.phase === 'doubting' || this.#persistence.needsAnotherPass;
    if (mayHideRows && (isInDoubt || this.#hasWaitingCopy)) this.#hiddenNotice.request();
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
    this.#answer.pastRows?.onErasure(mark);
    this.move();
  }

  stayBehind(): void {
    this.#sender.stop();
    this.onOvertaken();
  }

  onOvertaken(): void {
    this.#copy.onOvertaken();
  }

  onDeleted(): void {
    this.#startAgain('deleted');
  }

  move(): void {
    if (this.#sender.news === 'none') this.#sender.news = 'position';
    this.#page?.touch(this);
  }

  prepare(): ReturnType<Member['prepare']> {
    this.#answer.flush?.();
    this.#keepUp();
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

  protected override fail(errorName: 'Unavailable' | 'TooManyRequests', reason: string): void {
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

  /** A change is being delivered to the room's queries, so this one leaves them only afterwards. */
  #endWatch(): void {
    const { id, membership } = this.parts;
    membership.page.output.send({ type: 'done', id, hasOlder: false });
    super.end();
    this.#state = { phase: 'ended' };
    void Promise.resolve().then(() => this.end());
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
    this.#beginNextPass();
    return true;
  }

  #beginNextPass(): void {
    if (!this.#persistence.needsAnotherPass || !('view' in this.#state)) return;
    this.#answer.doubt();
    this.#work({ phase: 'doubting' });
  }

  /** Lets the pass go on with the view that follows the last recheck. */
  async #heedRechecks(attempt: Attempt): Promise<void> {
    const { page } = this.parts.membership;
    const sender = this.#sender;
    for (let rechecks; (rechecks = sender.unheededRechecks) > 0;) {
      await this.#judgeCopy(attempt);
      const user = await page.user();
      attempt.check();
      if (rechecks !== sender.unheededRechecks) continue;
      // The former view has judged the rows that are at hand, so the answer has to let go of them.
      this.#page!.settle();
      this.#answer.flush?.();
      attempt.check();
      this.#persistence.replaceView(viewFor(page.services, user, sender, this.#query.selection!));
      this.#user = user;
      sender.unheededRechecks -= rechecks;
    }
  }

  /** The time that `authenticate` and the `read` rule take does not count. */
  async #judgeCopy(attempt: Attempt): Promise<void> {
    const { membership } = this.parts;
    const user = await membership.page.user();
    const stamp = stampOf(membership.page.services, user);
    await attempt.until(() => membership.state === 'granted');
    attempt.check();
    this.#copy.judge(stamp, this.#holdings.ancestry !== undefined);
    this.#watchParents(attempt, user);
    if (this.#sender.isSuspect) this.#copy.setDeadline();
  }

  /** Set with the first answer, or earlier for a copy of children. */
  get #page(): PageQueries | undefined {
    return this.#holdings.page;
  }

  /** Whether the page shows a copy for which there is no answer yet. */
  get #hasWaitingCopy(): boolean {
    return this.#copy.exists && this.#state.phase === 'starting';
  }

  /** Lets a copy of children hear of its parents before it has an answer. Returns whether this is such a copy. */
  #watchParents(attempt: Attempt, user: User): boolean {
    attempt.check();
    if (!this.#hasWaitingCopy || this.#holdings.ancestry === undefined) return false;
    this.#user = user;
    this.parts.partition.peek((store) => this.#enlist(store));
    attempt.check();
    return true;
  }

  async #waitForIndex(attempt: Attempt, selection: Selection): Promise<void> {
    const { membership, partition } = this.parts;
    const isBuilt = (): Promise<boolean> =>
      attempt.step(() => isIndexed(partition, membership.room, selection));
    if (await isBuilt()) return;
    if (this.#query.isViewed) {
      const user = await membership.page.user();
      // Only the parents' fields that a rule has read are watched (parent-fields.ts). The audit runs the rule on the copy.
      if (this.#watchParents(attempt, user)) {
        this.#copy.suspect();
        this.#copy.setDeadline();
      }
    }
    do await attempt.until(() => false, BUILD_POLL_MS);
    while (!(await isBuilt()));
  }

  #wake(): void {
    this.#work({ phase: 'waking', changes: [], bytes: 0 });
  }

  #startAgain(cause: ResetCause): void {
    this.#setAnswer(NO_ANSWER);
    this.#work({ phase: 'starting', cause });
    this.#sender.stop();
  }

  /** Leads from this state to 'idle'. Earlier work ends. */
  #work(state: State): void {
    this.#state = state;
    this.#page?.touch(this);
    this.begin(async (attempt) => {
      const view = 'view' in state ? state.view : await this.#open(attempt, state);
      attempt.check();
      const pace = new ScanPace(this.parts.membership.page);
      await this.#answer.work({
        step: (scan, isFree) => this.#step(attempt, isFree ? UNPACED : pace, scan),
        compare: (rows) => this.#compare(attempt, rows),
        snapshots: this.#snapshotTools(attempt),
        onLap: () => this.#beginNextPass(),
      });
      while (this.#sender.unheededRechecks > 0) await this.#heedRechecks(attempt);
      attempt.check();
      this.#state = { phase: 'idle', view };
      if (this.parts.membership.page.output.isBlocked) this.missedMoments++;
      this.#page!.touch(this);
    });
  }

  async #open(attempt: Attempt, state: State): Promise<View> {
    const { membership, partition } = this.parts;
    const { room, page } = membership;
    const { selection, isViewed } = this.#query;
    if (isViewed) await this.#judgeCopy(attempt);
    if (selection?.fields.length) await this.#waitForIndex(attempt, selection);
    const after = state.phase === 'starting' ? state.after : undefined;
    const isInLog =
      after === undefined ||
      after < partition.nextOffset ||
      (await attempt.step(() => partition.reach(after)));
    const user = isViewed ? await page.user() : undefined;
    const unviewed = this.actorKind ? actorViewOf(await this.showing!) : SHOW_ALL;
    const plain = user ? viewFor(page.services, user, this.#sender, selection!) : unviewed;
    const open = (store: RoomStore): View => {
      this.#page?.settle();
      attempt.check();
      const view = user ? this.#copy.sampling(this.#persistence.beginPass(plain)) : plain;
      this.#sender.unheededRechecks = 0;
      if (state.phase === 'starting') {
        const isDeleted = store.rooms.get(room).deletedAt > (after ?? Infinity);
        const beginning = this.#sender.begin(
          after,
          isDeleted ? 'deleted' : isInLog ? state.cause : 'changed',
        );
        attempt.check();
        this.#join(store, beginning);
      }
      this.#answer.open(view);
      this.#state = { phase: 'scanning', view };
      this.#user = user;
      if (state.phase === 'waking')
        for (const change of state.changes.splice(0)) this.onChange(change);
      return view;
    };
    return attempt.step(() => partition.ask(open));
  }

  #enlist(store: RoomStore): RoomQueries {
    const all = this.#holdings.enlist(store);
    this.#sender.hasParents = this.#holdings.hearsOfParents;
    return all;
  }

  #join(store: RoomStore, beginning: Beginning): void {
    this.#holdings.joinIndex(this.#enlist(store));
    const { selection } = this.#query;
    this.#setAnswer(
      this.isWatch ? watchAnswerOf(selection!) : createAnswer(this.#sender, selection, beginning),
    );
  }

  #setAnswer(answer: Answer): void {
    this.#answer.close?.();
    this.#answer = answer;
    this.#holdings.listenTo(answer.ranges);
  }

  async #step(attempt: Attempt, pace: Pace, scan: Scan): Promise<void> {
    const run = (store: RoomStore): boolean => {
      this.#page?.settle();
      attempt.check();
      if (!this.#sender.maySend || !pace.tryStep(store, scan)) return false;
      this.#keepUp();
      if (this.#sender.isTooSlow()) this.#page?.touch(this);
      return true;
    };
    const inTurn = (): Promise<boolean> =>
      this.parts.partition.ask((store) => store.step(() => run(store)));
    do {
      attempt.check();
      if (this.#sender.unheededRechecks > 0) await this.#heedRechecks(attempt);
      const { waitMs } = pace;
      if (this.#sender.fallsBehind(waitMs)) this.#page?.touch(this);
      if (waitMs > 0) await attempt.until(() => false, waitMs);
      if (this.#sender.waitsForRound)
        await this.parts.partition.changes.until(() => !this.#sender.waitsForRound, BUILD_POLL_MS);
    } while (!(await attempt.step(inTurn)));
    attempt.check();
  }

  #snapshotTools(attempt: Attempt): SnapshotTools | undefined {
    if (this.#sender.wishes.changes === false) return undefined;
    const { membership, partition } = this.parts;
    const { ancestry } = this.#holdings;
    return {
      lineage: ancestry && new Lineage(partition, membership.room, ancestry),
      read: (offsets) => attempt.step(() => partition.read(membership.room, offsets)),
      survives: () => this.#persistence.survives(),
      ownSequenceIn: (store) => this.#sender.ownSequenceIn(store),
      show: (past) => this.#show(past),
    };
  }

  #show(past: PastState): void {
    this.#copy.onSnapshot();
    this.#page!.beforeLoneMoment();
    this.#sender.show(past, !this.#persistence.isOn);
    this.#page!.touch(this);
    this.#beginNextPass();
    this.#settleTimeShift();
  }

  /** To be called when the page has been sent a state that it shows. */
  #settleTimeShift(): void {
    const { timeShift } = this.#sender;
    const needsSecondLoad = timeShift?.needsSecondLoad;
    timeShift?.onShown();
    if (needsSecondLoad) this.#startAgain('behind');
  }

  async #compare(attempt: Attempt, rows: ComparedRows): Promise<void> {
    attempt.check();
    this.#sender.onCompare();
    this.#comparison = new CopyComparison(this.parts, attempt, this.#comparison);
    const isRepaired = this.#sender.isComparable && (await this.#comparison.run(rows));
    attempt.check();
    if (isRepaired) this.#comparison = undefined;
    else this.#startAgain('behind');
    attempt.check();
  }

  /** To be called when the answer has changed. */
  #keepUp(): void {
    const state = this.#state;
    if (state.phase === 'ended') return;
    // The range of a whole table never changes.
    if (this.kind !== 'table') this.#holdings.listenTo(this.#answer.ranges);
    const bytes = this.#query.bytes + this.#answer.bytes + ('bytes' in state ? state.bytes : 0);
    const problem = this.#holdings.whyFull(bytes);
    if (problem === undefined) return this.#holdings.charge(bytes);
    // An offer only saves bytes, so it must not make the query fail.
    if (this.#sender.dropOffer()) return this.#keepUp();
    // These may need the memory only because their page is behind.
    const mayPass = this.#sender.isLive || this.kind === 'table';
    this.fail(mayPass ? 'Unavailable' : 'TooManyRequests', problem);
  }
}
