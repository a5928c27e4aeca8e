/** One `follow` of a query. It gives the answer its turns, its view and its memory, and speaks to the page. */
import { tableOf } from '../../../app/tables.ts';
import type { JoinedRoom } from '../../../operator/user-report.ts';
import { joinName } from '../../../queries/tables.ts';
import { hashOfText } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { FromServer, MessageOf } from '../../../wire/messages.ts';
import type { View } from '../../admission/views.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { CopyComparison, type ComparedRows } from '../copy-comparison.ts';
import { RoomRead, type Attempt, type ReadParts } from '../room-read.ts';
import type { QueryWishes, SavedAnswer, SavedRequest } from '../saved-request.ts';
import {
  SHOW_ALL,
  type Answer,
  type Beginning,
  type Outlet,
  type RowChange,
  type Scan,
} from './answer.ts';
import { NO_ANSWER, createAnswer, digestOfAnswer, viewFor } from './create-answer.ts';
import type { HiddenNotice } from './hidden-notice.ts';
import type { Interval, IntervalTree } from './interval-tree.ts';
import { summaryRecord } from './made-records.ts';
import type { Member, Moment, PageQueries } from './page-queries.ts';
import type { Query } from './query-names.ts';
import { RoomQueries, type RangeListener } from './room-queries.ts';
import { ScanPace } from './scan-pace.ts';

/** For so long the page's other queries wait for a scan of this one. */
const HOLD_MS_MAX = 250;
/** A wait for the partition would outlive a request that is cancelled. */
const BUILD_POLL_MS = 100;

type Reset = Pick<MessageOf<FromServer, 'reset'>, 'cause' | 'compares'>;

interface Start extends QueryWishes {
  readonly after?: Position | undefined;
  readonly saved?: SavedAnswer;
}

export class LiveQuery extends RoomRead implements Member, Outlet, RangeListener {
  readonly kind: Member['kind'];
  readonly partition: FollowedPartition;
  readonly room: string;
  readonly wishes: QueryWishes;
  readonly isViewed: boolean;
  readonly #query: Query;
  readonly #hiddenNotice: HiddenNotice;
  #page: PageQueries | undefined;
  #tree: IntervalTree<RangeListener> | undefined;
  #intervals: Interval<RangeListener>[] = [];
  #answer: Answer = NO_ANSWER;
  /** Set until the answer is made. */
  #start: { readonly after?: number | undefined; readonly reset?: Reset } | undefined;
  /** Undefined until the answer is open. */
  #view: View | undefined;
  #comparison: CopyComparison | undefined;
  #isWorking = false;
  /** Whether the page's other queries advance only together with it. */
  #isLive = false;
  /** Set if the page is to get `live` at the next moment. */
  #live: Pick<MessageOf<FromServer, 'live'>, 'compares' | 'isCompared'> | undefined;
  #hasNews = false;
  /** As in `SavedAnswer`. */
  #told: number | undefined;
  /** Since when the others wait for it. */
  #heldSinceMs: number | undefined;
  #chargedBytes = 0;

  constructor(parts: ReadParts, query: Query, start: Start, hiddenNotice: HiddenNotice) {
    super(parts);
    const { after, saved, changes, differs, views } = start;
    const { selection } = query;
    this.kind = selection === undefined ? 'head' : selection.limit === Infinity ? 'table' : 'range';
    this.partition = parts.partition;
    this.room = parts.membership.room;
    this.wishes = { changes, differs, views };
    this.isViewed = query.isViewed;
    this.#query = query;
    this.#hiddenNotice = hiddenNotice;
    this.#charge(query.bytes);
    if (saved === undefined) {
      this.#start = { after: after?.offset };
      this.#work();
      return;
    }
    [this.#isLive, this.#told] = [true, saved.told];
    this.partition
      .ask((store) => this.#join(store, { saved }))
      .catch((error: unknown) => this.giveUp(error));
  }

  get maySend(): boolean {
    return this.parts.membership.maySend;
  }

  describe(): JoinedRoom['subscriptions'][number] {
    const topic = joinName(this.partition.client.topic, this.#query.selection?.table ?? '');
    return { topic, isLive: this.#isLive };
  }

  override save(): SavedRequest | undefined {
    if (!this.#isLive || this.#isWorking || !this.#page?.isIdle) return undefined;
    const answer = { ...this.#answer.save(), told: this.#told };
    return { ...this.place, type: 'query', name: this.#query.name, wishes: this.wishes, answer };
  }

  override end(): void {
    this.#dropAnswer();
    this.#charge(0);
    this.#page?.remove(this);
    this.#page = undefined;
    super.end();
  }

  takeDigests(digests: readonly number[]): void {
    this.#comparison?.takeDigests(digests);
  }

  doubtView(): void {
    if (!this.isViewed) return;
    this.#view = undefined;
    this.#answer.doubt();
    this.#work();
  }

  onChange(change: RowChange): void {
    const { before, after } = change;
    this.#answer.apply(change);
    this.#page?.touch(this);
    // The page may have the row in other copies, too.
    const view = this.isViewed ? this.#view : undefined;
    if (before && view && !(after && view(after)) && view(before)) this.#hiddenNotice.request();
  }

  onDeleted(): void {
    this.#beginAgain('deleted');
  }

  send(records: readonly LogRecord[]): void {
    if (records.length === 0) return;
    const { id, membership } = this.parts;
    this.#hasNews = true;
    this.#page?.onSent();
    if (records.length === 1) membership.page.output.sendRecord(id, records[0]!, true);
    else membership.page.output.sendRecords(id, records, true);
  }

  move(): void {
    this.#hasNews = true;
    this.#page?.touch(this);
  }

  prepare(): ReturnType<Member['prepare']> {
    this.#answer.flush?.();
    this.#keepUp();
    if (this.#answer.hasWork && !this.#isWorking) this.#work();
    if (!this.#isWorking) return 'ready';
    return this.#isLive && this.wishes.changes !== false ? 'working' : 'behind';
  }

  complete({ blank, ownSequence, deletedAt }: Moment): boolean {
    const { id, membership } = this.parts;
    const { output } = membership.page;
    const { summary } = this.#answer;
    const live = this.#live;
    const told = summary && (summary.count ?? hashOfText(summary.last ?? ''));
    if (summary && (live || told !== this.#told)) {
      output.sendRecord(id, summaryRecord(summary), true);
      [this.#told, this.#hasNews] = [told, true];
    }
    const last = this.wishes.changes ? blank : undefined;
    const hasNews = this.#hasNews || live !== undefined;
    if (live) {
      if (last) output.sendRecord(id, last, true);
      const digest = digestOfAnswer(this.#answer);
      output.send({
        type: 'live',
        id,
        ...live,
        digest,
        ...(deletedAt >= 0 && { deletedAt }),
        ownSequence,
      });
    } else if (hasNews) output.complete(id, last, ownSequence);
    this.#live = this.#heldSinceMs = undefined;
    [this.#isLive, this.#hasNews] = [true, false];
    return hasNews;
  }

  /** The digests of a page that does not know views miss a change of the fields that are shown. */
  get #isComparable(): boolean {
    return this.wishes.differs !== undefined && (!!this.wishes.views || !this.isViewed);
  }

  #work(): void {
    this.#isWorking = true;
    this.#page?.touch(this);
    this.begin(async (attempt) => {
      if (this.#view === undefined) await this.#open(attempt);
      attempt.check();
      const pace = new ScanPace(this.parts.membership.page);
      await this.#answer.work({
        step: (scan) => this.#step(attempt, pace, scan),
        compare: (rows) => this.#compare(attempt, rows),
      });
      attempt.check();
      this.#isWorking = false;
      this.#page!.touch(this);
    });
  }

  async #open(attempt: Attempt): Promise<void> {
    const { partition, room } = this;
    const { page } = this.parts.membership;
    const { selection } = this.#query;
    const isBuilt = (): Promise<boolean> =>
      partition.ask(({ indexes }) => !selection || indexes.isBuilt(room, selection));
    while (!(await attempt.step(isBuilt))) await attempt.until(() => false, BUILD_POLL_MS);
    const after = this.#start?.after;
    const isInLog = after === undefined || (await attempt.step(() => partition.reach(after)));
    const view = this.isViewed
      ? viewFor(page.services, await page.user(), this, selection!)
      : SHOW_ALL;
    const open = (store: RoomStore): void => {
      if (this.#start) this.#begin(store, isInLog);
      this.#answer.open((this.#view = view));
    };
    await attempt.step(() => partition.ask(open));
  }

  /** Decides what the page's copy is good for. */
  #begin(store: RoomStore, isInLog: boolean): void {
    const { id, membership } = this.parts;
    const { changes, views } = this.wishes;
    const last = this.partition.nextOffset - 1;
    let { after, reset } = this.#start!;
    if (!isInLog) reset = { cause: 'changed', compares: this.#isComparable && last >= 0 };
    else if (store.rooms.get(this.room).deletedAt > (after ?? Infinity))
      reset = { cause: 'deleted' };
    else if (after !== undefined && this.isViewed && !views && changes !== false)
      reset = { cause: 'behind' };
    if (reset) after = reset.compares ? last : undefined;
    const differs = after !== undefined && (!!reset || this.wishes.differs);
    this.#live = after !== undefined && !differs && this.#isComparable ? { compares: true } : {};
    this.#start = undefined;
    this.#join(store, { after, differs });
    if (reset) membership.page.output.send({ type: 'reset', id, ...reset });
  }

  #join(store: RoomStore, beginning: Beginning): void {
    const { membership, partition } = this.parts;
    const { selection } = this.#query;
    const all = RoomQueries.of(partition, store, this.room);
    const table =
      selection && tableOf(membership.page.services.app, partition.client.topic, selection.table);
    this.#page = all.join(membership, this);
    this.#tree = selection && all.treeOf(table!, selection);
    this.#answer = createAnswer(this, selection, beginning);
    this.#listen();
  }

  #beginAgain(cause: Reset['cause']): void {
    this.#dropAnswer();
    [this.#start, this.#isLive] = [{ reset: { cause } }, false];
    this.#work();
  }

  #dropAnswer(): void {
    [this.#answer, this.#view] = [NO_ANSWER, undefined];
    this.#listen();
  }

  async #step(attempt: Attempt, pace: ScanPace, scan: Scan): Promise<void> {
    const run = (store: RoomStore): boolean => {
      attempt.check();
      if (!this.maySend || !pace.tryStep(store, scan)) return false;
      this.#keepUp();
      return true;
    };
    do {
      attempt.check();
      const { waitMs } = pace;
      this.#holdOthers(waitMs);
      if (waitMs > 0) await attempt.until(() => false, waitMs);
    } while (
      !(await attempt.step(() => this.partition.ask((store) => store.step(() => run(store)))))
    );
    attempt.check();
  }

  /** It goes by time, because a number of steps would tell the page how many hidden rows a range has. */
  #holdOthers(waitMs: number): void {
    const { id, membership } = this.parts;
    // The others cannot go on either while the page is slow.
    if (!this.#isLive || !this.maySend) return void (this.#heldSinceMs = undefined);
    const nowMs = membership.page.services.clock.monotonicMs();
    if (nowMs + waitMs - (this.#heldSinceMs ??= nowMs) <= HOLD_MS_MAX) return;
    this.#isLive = false;
    this.#live ??= {};
    this.#page!.touch(this);
    if (this.wishes.views) membership.page.output.send({ type: 'behind', id });
  }

  async #compare(attempt: Attempt, rows: ComparedRows): Promise<void> {
    attempt.check();
    if (this.#isLive && this.isViewed) this.#hiddenNotice.request();
    this.#live = { isCompared: true };
    this.#comparison = new CopyComparison(this.parts, attempt);
    const isRepaired = this.#isComparable && (await this.#comparison.run(rows));
    attempt.check();
    this.#comparison = undefined;
    if (!isRepaired) this.#beginAgain('behind');
    attempt.check();
  }

  /** To be called when the answer has changed. */
  #keepUp(): void {
    if (this.#page === undefined) return;
    this.#listen();
    const bytes = this.#query.bytes + this.#answer.bytes;
    const more = bytes - this.#chargedBytes;
    const problem = more > 0 ? this.parts.membership.page.account.whyFull(more) : undefined;
    if (problem === undefined) this.#charge(bytes);
    // A table needs memory only while its page is behind.
    else
      this.fail(this.#isLive || this.kind === 'table' ? 'Unavailable' : 'TooManyRequests', problem);
  }

  #listen(): void {
    const { ranges } = this.#answer;
    const old = this.#intervals;
    const isKept = (at: number): boolean =>
      old[at]?.from === ranges[at]?.[0] && old[at]?.to === ranges[at]?.[1];
    if (old.length === ranges.length && old.every((_, at) => isKept(at))) return;
    for (const [at, interval] of old.entries()) if (!isKept(at)) this.#tree!.remove(interval);
    this.#intervals = ranges.map((range, at) =>
      isKept(at) ? old[at]! : this.#tree!.add(range, this),
    );
  }

  #charge(bytes: number): void {
    this.parts.membership.page.account.heldBytes += bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
  }
}
