/** Says to a page what concerns one of its queries, and knows what the page has been told. */
import { SUMMARY_KEY, type Summary } from '../../../queries/virtual-topic.ts';
import { hashOfText } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { FromServer, MessageOf } from '../../../wire/messages.ts';
import { LinkWarnings } from '../../link-warnings.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { RoomAccess } from '../recipient.ts';
import type { ReadParts } from '../room-read.ts';
import type { QueryWishes, SavedAnswer } from '../saved-request.ts';
import type { Answer, Beginning, Outlet, PastState } from './answer.ts';
import { digestOfAnswer } from './create-answer.ts';
import { mayLackTombstones } from './expired-tombstones.ts';
import type { KeepingQueries } from './keeping-queries.ts';
import { LoopHistory } from './loop-history.ts';
import { blankRecord, positionOf, summaryRecord } from './made-records.ts';
import { OfferedRows } from './offered-rows.ts';
import type { Moment } from './page-queries.ts';
import type { Query } from './query-names.ts';
import { SharedRows, type Lending } from './shared-rows.ts';
import { TimeShift } from './shifted-times.ts';
import { ShownKeys } from './shown-keys.ts';
import { NO_STAMP, stampIn, stamped } from './user-stamp.ts';

/** For so long the page's other queries wait for a scan of this one, and a suspect copy stays without an audit. */
export const HOLD_MS_MAX = 250;

/** For so long an answer counts as live while a slow connection keeps it from reaching a state that the page can show. */
const SLOW_MS_MAX = 5000;

/** How the page has come by its copy. Without both it has none. */
export interface CopySource {
  readonly after?: Position | undefined;
  readonly saved?: SavedAnswer | undefined;
}

export type ResetCause = MessageOf<FromServer, 'reset'>['cause'];

/**
 * Each moment leads to 'live', and from the others it sends the message `live`.
 *
 * - loading: the page's other queries go on without it.
 * - resuming: the same, and only the page can tell whether its copy was right.
 * - live: it advances together with the others.
 * - repairing: the others wait while its copy is compared.
 */
type Phase = 'loading' | 'resuming' | 'live' | 'repairing';

export class QuerySender implements Outlet {
  readonly partition: FollowedPartition;
  readonly room: string;
  readonly wishes: QueryWishes;
  readonly isViewed: boolean;
  readonly isPlain: boolean;
  readonly viewedTables: Query['viewedTables'];
  readonly links: Outlet['links'];
  readonly history: LoopHistory | undefined;
  readonly shownKeys: ShownKeys | undefined;
  /** Set for a whole table in a page that does not know views. */
  readonly timeShift: TimeShift | undefined;
  /** Set for a page of 0.3.0 or earlier under a view. */
  keeping: KeepingQueries | undefined;
  /** As in the page's `follow`. */
  awayMs: number | undefined;
  /** What the next moment has to end. */
  news: 'none' | 'position' | 'rows' = 'none';
  /** As in `SavedAnswer`. */
  told: number | undefined;
  /** Whether the page's copy may have what the view hides by now. */
  isSuspect = false;
  /** How many rechecks have come since the view of a pass was last replaced (persistence.ts). */
  unheededRechecks = 0;
  /** The number of rows and deletions that the page has been sent. */
  rowsSent = 0;
  /** Whether its rows have parents. */
  hasParents = false;
  /** Whether rows of a later version of the app may be missing. It stays set until the page asks again. */
  lacksNewerRows: true | undefined;
  readonly onNewerRow = (): void => {
    this.lacksNewerRows = true;
  };
  /** Of the user whose view is applied. */
  stamp: number;
  #toldStamp: number;
  /** Of a relation: the summary that the page has while it is live. Unknown after a suspension. */
  #toldSummary: Summary | undefined;
  /** As in `live`. */
  #toldErasedAt = -1;
  /** The offset of the page's position. */
  #reached = -1;
  readonly #parts: ReadParts;
  readonly #isWholeTable: boolean;
  readonly #id: number;
  readonly #membership: RoomAccess;
  /** Set from `takeOffer` until the page is first told that it is live. */
  #offered: OfferedRows | undefined;
  #phase: Phase;
  #wasCompared = false;
  #hasToldLive: boolean;
  /** A loop hears only once that it passes over rows. */
  #hasToldOfNewer = false;
  /** Since when the others wait for it. */
  #heldSinceMs: number | undefined;
  /** The time of its first step since the last moment. */
  #workingSinceMs: number | undefined;

  constructor(
    parts: ReadParts,
    wishes: QueryWishes,
    { name, selection, isViewed, isPlain, viewedTables }: Query,
    { after, saved }: CopySource,
  ) {
    const { id, membership, partition } = parts;
    this.partition = partition;
    this.room = membership.room;
    this.wishes = wishes;
    this.isViewed = isViewed;
    this.isPlain = isPlain;
    this.viewedTables = viewedTables;
    this.links =
      viewedTables && new LinkWarnings(membership.page.services.warnings, partition, this.room);
    if (isViewed && wishes.changes === false && wishes.views)
      this.history = LoopHistory.of(membership.page, membership.room, name);
    else if (isViewed && wishes.changes === false)
      this.shownKeys = ShownKeys.of(membership.page, membership.room, name);
    else if (isViewed && !wishes.views && selection!.limit === Infinity)
      this.timeShift = new TimeShift(saved?.shift ?? (after && stampIn(after)));
    this.told = saved?.told;
    this.lacksNewerRows = saved?.lacksNewerRows;
    this.stamp = this.#toldStamp = saved?.stamp ?? NO_STAMP;
    if (saved) this.#reached = partition.nextOffset - 1;
    this.#parts = parts;
    this.#isWholeTable = selection?.limit === Infinity;
    this.#id = id;
    this.#membership = membership;
    this.#phase = saved ? 'live' : 'loading';
    this.#hasToldLive = saved !== undefined;
  }

  get maySend(): boolean {
    return this.#membership.maySend && !this.waitsForRound && this.unheededRechecks === 0;
  }

  /** A bridge's round can span batches, and a later one may hide the parent of a row that an earlier one has written. */
  get waitsForRound(): boolean {
    return this.hasParents && this.partition.router.rounds.isOpen(this.room);
  }

  get isLive(): boolean {
    return this.#phase === 'live' || this.#phase === 'repairing';
  }

  /**
   * The digests of a page that does not know views can miss a change of the fields that are shown. A loop without a view
   * needs no comparison, because it gets the stored tombstones.
   */
  get isComparable(): boolean {
    const { differs, views, changes } = this.wishes;
    return differs !== undefined && (this.isViewed ? !!views : changes !== false);
  }

  /** Decides what a copy with the position `after` is good for. `deletedAt` is set if a deletion lies behind that. */
  begin(after: number | undefined, cause: ResetCause | undefined, deletedAt?: number): Beginning {
    const { changes, views, differs } = this.wishes;
    const last = this.partition.nextOffset - 1;
    if (after !== undefined && this.isViewed && !views && changes !== false) cause ??= 'behind';
    const digest = after === undefined ? undefined : this.history?.digestAt(after);
    if (after !== undefined && this.history && !this.isComparable && digest === undefined)
      cause ??= 'behind';
    const needsTombstones = after !== undefined && !this.isViewed;
    if (needsTombstones && mayLackTombstones(this.partition, this.room, after, this.awayMs))
      cause ??= 'behind';
    this.timeShift?.beginLoad();
    this.#wasCompared = false;
    this.#reached = cause === undefined ? (after ?? -1) : -1;
    if (cause !== undefined) {
      this.history?.clear();
      const compares = cause === 'changed' && this.isComparable && last >= 0;
      this.#tell({ type: 'reset', id: this.#id, cause, deletedAt, ...(compares && { compares }) });
      return compares ? { after: last, differs: true } : {};
    }
    if (after === undefined && changes === false && differs !== undefined)
      this.#tell({ type: 'records', id: this.#id, isPartial: true, pastUpTo: last });
    if (after === undefined && this.history && last >= 0) {
      const position = blankRecord(stamped(positionOf(this.partition), NO_STAMP));
      this.#membership.page.output.sendRecord(this.#id, position, true);
    }
    if (after === undefined) return {};
    if (!differs && this.isComparable) this.#phase = 'resuming';
    return { after, differs, digest };
  }

  /** The others go on without it. */
  stop(): void {
    if (this.isLive && this.wishes.views) this.#tell({ type: 'behind', id: this.#id });
    this.#phase = 'loading';
  }

  /** The page drops its copy, and shows nothing in its place. */
  takeBack(): void {
    this.#tell({ type: 'reset', id: this.#id, cause: 'behind', hides: true });
    [this.#phase, this.isSuspect] = ['loading', false];
  }

  /** For a page of an earlier release. Its code passes the reason of a `dropped` to `onError`, and goes on waiting. */
  tellStarved(): void {
    const { topic } = this.partition.client;
    const reason = `the rows of ${topic} are hidden, revealed or erased faster than this page can load them: reload it with the current build of the app`;
    this.#tell({
      type: 'dropped',
      room: this.room,
      what: 'load',
      errorName: 'PageOutdated',
      reason,
    });
    this.#membership.page.services.warnings.warn(
      'a page of an earlier release waits for a pause between rechecks, and has been asked to reload',
      { topic, room: this.room },
    );
  }

  onCompare(): void {
    this.history?.clear();
    [this.#phase, this.#wasCompared] = [this.isLive ? 'repairing' : 'loading', true];
  }

  /**
   * Before a step that is `waitMs` away. Returns true as the others stop waiting for it. That goes by time, because a number
   * of steps would tell the page how many hidden rows a range has.
   */
  fallsBehind(waitMs: number): boolean {
    // The others cannot go on either while the page is slow.
    if (!this.isLive || !this.maySend) {
      this.#heldSinceMs = undefined;
      return false;
    }
    const nowMs = this.#membership.page.services.clock.monotonicMs();
    if (nowMs + waitMs - (this.#heldSinceMs ??= nowMs) <= HOLD_MS_MAX) return false;
    this.stop();
    return true;
  }

  /**
   * After a step. Returns true as it tells the page that the answer is behind. A snapshot would say so when it is shown, but
   * that can take much longer.
   */
  isTooSlow(): boolean {
    const showsEachRecord = this.#hasLooseRows || this.wishes.changes === false;
    if (!this.isLive || showsEachRecord) return false;
    const nowMs = this.#membership.page.services.clock.monotonicMs();
    this.#workingSinceMs ??= nowMs;
    if (nowMs - this.#workingSinceMs <= SLOW_MS_MAX) return false;
    this.stop();
    return true;
  }

  announce(total: number): void {
    this.#tell({ type: 'records', id: this.#id, isPartial: true, total });
  }

  /** `offer` is as in the page's `follow`. */
  takeOffer(offer: string): void {
    if (this.wishes.references)
      this.#offered = OfferedRows.take(this.#membership.page.account, this.#id, offer);
  }

  /** Returns whether there was an offer. */
  dropOffer(): boolean {
    const offered = this.#offered;
    this.#offered = undefined;
    offered?.release();
    return offered !== undefined;
  }

  lend(rows: ReadonlyMap<string, Position>): Lending | undefined {
    if (this.wishes.references === undefined) return undefined;
    return SharedRows.lendWindow(this.#parts, rows);
  }

  send(records: readonly LogRecord[], mayBeReplaced = false): void {
    if (records.length === 0 || this.keeping?.admits(records, this.#hasToldLive) === false) return;
    const { output } = this.#membership.page;
    this.news = 'rows';
    if (records[0]!.key !== SUMMARY_KEY) this.rowsSent += records.length;
    if (this.isViewed && this.wishes.views && this.wishes.changes)
      records = this.#withStamp(records);
    const isPartial = !this.#hasLooseRows || records.at(-1)!.group?.hasMore || undefined;
    const shared = this.wishes.references ? SharedRows.find(this.#parts) : undefined;
    const mayAskTable = !this.#isWholeTable && !mayBeReplaced;
    const lent = shared?.withReferences(this.#id, records, mayAskTable) ?? records;
    const offered = this.#offered;
    const sent = offered ? records.map((it, at) => offered.referenceTo(it) ?? lent[at]!) : lent;
    if (sent.length === 1) return output.sendRecord(this.#id, sent[0]!, isPartial);
    output.expectMore();
    output.sendRecords(this.#id, sent, isPartial);
  }

  ownSequenceIn({ writes }: RoomStore): number | undefined {
    if (!this.#needsSequence) return undefined;
    return writes.last(this.room, this.#membership.page.output.writer!);
  }

  /** The page shows this state, and its other queries go on without this one. Unless it `isExact`, its digest may be wrong. */
  show(past: PastState, isExact = true): void {
    const { position, summary, ownSequence, deletedAt } = past;
    // Only the digest tells whether a resumed copy has rows that were deleted meanwhile. A page that differs asks for a repair.
    const isUnchecked = !isExact && this.#phase !== 'resuming';
    const doubts = {
      ...((past.hasGaps || !isExact || this.#hasGaps) && { hasGaps: true }),
      ...(isUnchecked && { isUnchecked }),
    };
    const { output } = this.#membership.page;
    // Any stamp tells the page that there is a view, so that it does not keep rows which leave the answer.
    const stamp = this.timeShift?.stamp ?? (this.isSuspect ? NO_STAMP : this.stamp);
    const last = blankRecord(this.isViewed ? stamped(position, stamp) : position);
    output.together(() => {
      if (summary) this.send([summaryRecord(summary)]);
      if (this.wishes.changes) output.sendRecord(this.#id, last, true);
      this.#tellLive(digestOfAnswer(past), ownSequence, deletedAt, doubts);
      this.#phase = 'live';
      this.stop();
    });
    this.#reached = position.offset;
    this.#wasCompared = false;
  }

  /** Returns whether there was anything to tell. */
  complete(answer: Answer, moment: Moment): boolean {
    const { deletedAt, erasedAt } = moment;
    const ownSequence = this.#needsSequence ? moment.ownSequence() : undefined;
    const { summary } = answer;
    const phase = this.#phase;
    if (summary) this.#sendSummary(summary);
    // The last record of a plain copy is its position, unless that lies in front of a repair or an erasure.
    const needsBlank = !this.isPlain || this.#wasCompared || erasedAt > this.#reached;
    // The tab of a loop under a view names it in its writes (wire/seen.ts).
    const takesBlank = this.wishes.changes || this.history !== undefined;
    const plain = takesBlank && needsBlank ? moment.blank() : undefined;
    const last =
      plain && this.isViewed
        ? blankRecord(stamped(plain, this.timeShift?.stamp ?? this.stamp))
        : plain;
    const hasNews = this.news !== 'none' || phase !== 'live' || this.stamp !== this.#toldStamp;
    const { output } = this.#membership.page;
    const end = (blank: LogRecord | undefined): void => {
      if (blank) output.sendRecord(this.#id, blank, true);
      const doubts = this.#hasGaps ? { hasGaps: true } : undefined;
      const erasure = erasedAt < 0 ? undefined : { erasedAt };
      this.#tellLive(digestOfAnswer(answer), ownSequence, deletedAt, { ...doubts, ...erasure });
    };
    if (phase === 'live' && hasNews && this.wishes.changes && erasedAt > this.#toldErasedAt)
      this.#tell({ type: 'records', id: this.#id, isPartial: true, erasedAt });
    if (hasNews) this.#toldErasedAt = erasedAt;
    const isUnproven = this.isSuspect && phase === 'resuming';
    // A page whose copy differs cancels at `live`, and so does not get the new stamp.
    if (phase !== 'live') end(isUnproven ? last && plain : last);
    if (phase === 'live' ? hasNews : isUnproven) {
      // Only `live` can tell of gaps, and any other end of a moment closes them.
      if (this.#hasGaps) end(last);
      else output.complete(this.#id, last, ownSequence);
      if (this.lacksNewerRows && !this.#hasToldOfNewer) end(undefined);
    }
    // A page of an earlier release knows no gaps, but does not take a late answer for complete.
    if (hasNews && this.#hasGaps && this.wishes.views && !this.wishes.lists)
      this.#tell({ type: 'behind', id: this.#id });
    if (hasNews && last) this.#reached = last.offset;
    this.#workingSinceMs = undefined;
    [this.isSuspect, this.#toldStamp] = [false, this.stamp];
    [this.#phase, this.news, this.#heldSinceMs, this.#wasCompared] = [
      'live',
      'none',
      undefined,
      false,
    ];
    return hasNews;
  }

  /** A live copy gets it only if it has changed. */
  #sendSummary(summary: Summary): void {
    const isLive = this.#phase === 'live';
    if (isLive && summary === this.#toldSummary) return;
    const told =
      summary.count ??
      hashOfText(
        summary.last?.concat(summary.lastKey ?? '') ??
          JSON.stringify(summary.links ?? summary.groups) ??
          '',
      );
    const before = isLive && this.wishes.patches ? this.#toldSummary : undefined;
    if (!isLive || told !== this.told) this.send([summaryRecord(summary, before)]);
    this.told = told;
    this.#toldSummary = summary.links && summary;
  }

  #tellLive(
    digest: number,
    ownSequence: number | undefined,
    deletedAt: number,
    more: Pick<MessageOf<FromServer, 'live'>, 'hasGaps' | 'isUnchecked' | 'erasedAt'>,
  ): void {
    this.dropOffer();
    this.#hasToldLive = true;
    this.#hasToldOfNewer = this.lacksNewerRows === true;
    this.#tell({
      ...{ type: 'live', id: this.#id, digest, ownSequence },
      ...more,
      ...(this.lacksNewerRows && { lacksNewer: true }),
      ...(this.#phase === 'resuming' && { compares: true }),
      ...(this.#wasCompared && { isCompared: true }),
      ...(deletedAt >= 0 && { deletedAt }),
    });
  }

  /** A loop has no answer that could be complete. */
  get #hasGaps(): boolean {
    return this.lacksNewerRows === true && this.wishes.changes !== false;
  }

  /** In a plain copy, only the prediction of a mutation needs it to end. */
  get #needsSequence(): boolean {
    return !this.isPlain || this.#hasMutations;
  }

  get #hasMutations(): boolean {
    return (
      this.#membership.page.services.app.mutatedTopics?.has(this.partition.client.topic) ?? false
    );
  }

  /** Whether no rows belong together. A page that has fallen behind then shows each record as it gets it. */
  get #hasLooseRows(): boolean {
    return (
      this.isPlain &&
      !this.#wasCompared &&
      !this.#hasMutations &&
      !this.partition.router.rounds.hasSource
    );
  }

  /** A row would become the position of a load that is cut. */
  #withStamp(records: readonly LogRecord[]): readonly LogRecord[] {
    const offset = records.reduce((highest, it) => Math.max(highest, it.offset), -1);
    if (offset <= this.#reached) return records;
    this.#reached = offset;
    if (this.isSuspect || this.isLive) return records;
    return [
      ...records,
      blankRecord(stamped({ ...positionOf(this.partition), offset }, this.stamp)),
    ];
  }

  #tell(message: FromServer): void {
    this.#membership.page.output.send(message);
  }
}
