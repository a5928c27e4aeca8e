/** Decides what each view hears of a copy. It withholds the records from a view that shows better ones, or must not show these. */
import { versionOf } from '@odradek/client/versions';
import { KeptFields } from '../../records/kept-fields.ts';
import type { Failure } from '../errors.ts';
import type { CopyChange, CopyUpdate, Seed } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { isUndone, type Reached } from '../undone.ts';
import type { Interest, RoomState } from './part.ts';
import { reachedBy } from './seeds.ts';
import type { ServerLink } from './server-link.ts';
import type { StoredCopy } from './stored-copy.ts';

const KEPT_KEYS_MAX = 100_000;

/** What a copy has for one view. */
export interface ViewState {
  readonly count: number;
  readonly isFilled: boolean;
  /** The view shows more than the copy has so far, and keeps that. */
  readonly isRefilling?: boolean;
  readonly first: () => { records: CopiedRecord[]; hasOlder: boolean };
}

/** What holds for all views of a copy that has been read. */
export interface CopyState {
  readonly isLive: boolean;
  readonly isReplacing: boolean;
  readonly isFirstLoad: boolean;
  /** Whether it has a `follow` open. */
  readonly isAsking: boolean;
  /** Whether it has preloaded records, which the server has yet to confirm. */
  readonly isAdopted: boolean;
  /** Whether the app's view may hide some of its rows by now, and the server is about to tell. */
  readonly isUnverified: boolean;
  /** Another copy has heard of a restore or of the room's deletion, perhaps while this one was being read. */
  readonly isDoubted: boolean;
  readonly failure: Failure | undefined;
  readonly completeAtMs: number | undefined;
  /** The connection on which the records that this session has discarded were last live, or -1 if it has discarded none. */
  readonly discardedAt: number;
  /** The offset of the deletion that has emptied the copy, or Infinity. A view may have come further than the storage. */
  readonly emptiedAt: number;
  readonly marks: Omit<CopyChange, 'isFirst' | 'records' | 'hasOlder'>;
}

interface ViewedCopy<K extends 'events' | 'rows'> {
  readonly stored: StoredCopy;
  losesTie(seed: Seed | undefined): boolean;
  progress(isStuck: boolean): CopyUpdate['progress'];
  /** Takes the view out of `emptied` after a moment, and tells it again. */
  tellLater(interest: Interest<K>): void;
}

export class CopyViews<K extends 'events' | 'rows'> {
  /** The views that need all their records again. */
  readonly stale = new WeakSet<Interest<K>>();
  /** The views that have got records from the copy, or have brought some. */
  readonly showing = new WeakSet<Interest<K>>();
  /** The `completeAtMs` of what each view shows. */
  readonly shownAtMs = new WeakMap<Interest<K>, number | undefined>();
  /** The views of 0.3.0 that have just been emptied because of an erasure or a hidden field. */
  readonly emptied = new WeakSet<Interest<K>>();
  /** The last erasure for which each of them was looked at. */
  readonly #erasedAt = new WeakMap<Interest<K>, number>();
  readonly #keptFields = new WeakMap<Interest<K>, KeptFields>();
  /** How far the preloaded records of a view have come. It outlasts the seed. */
  readonly #preloaded = new WeakMap<Interest<K>, Reached>();
  readonly #server: ServerLink;
  readonly #room: RoomState;
  readonly #copy: ViewedCopy<K>;

  constructor(server: ServerLink, room: RoomState, copy: ViewedCopy<K>) {
    this.#server = server;
    this.#room = room;
    this.#copy = copy;
  }

  notePreloaded(interest: Interest<K>): void {
    const seed = interest.want.seed ?? interest.want.emptySeed;
    if (seed) this.#preloaded.set(interest, reachedBy(seed));
  }

  /** `records` are for a view that is not stale. */
  tell(
    interest: Interest<K>,
    copy: CopyState,
    { count, isFilled, isRefilling, first }: ViewState,
    records: readonly CopiedRecord[],
  ): void {
    const { want } = interest;
    const { isLive, isFirstLoad, isAsking, marks } = copy;
    const { denial } = this.#room;
    const isStale = this.stale.has(interest);
    const isShowing = this.showing.has(interest);
    const failure = denial ?? copy.failure;
    const isUnreachable = failure !== undefined || this.#server.status.connection === 'offline';
    // A copy that the session has never had is no reason to empty a view. Neither is one from before a restore that the view has seen.
    const wasDiscarded = copy.discardedAt >= (want.restoredAt ?? 0);
    const isTakenBack = failure !== undefined || (isUnreachable && wasDiscarded);
    const isGivenUp = want.seed ? denial !== undefined : isTakenBack;
    const mayBeDeleted =
      marks.lastOffset < 0 && (isGivenUp || (isAsking && want.seenOffset < copy.emptiedAt));
    const mayBeHidden =
      copy.isUnverified && isStale && !isUnreachable && !(copy.isAdopted && isShowing);
    const isWithheld =
      mayBeHidden ||
      (copy.isDoubted && !isShowing) ||
      copy.isReplacing ||
      isFirstLoad ||
      isRefilling ||
      (isStale && !isLive && !isUnreachable && this.#mayBeUndone(interest, copy)) ||
      (isStale && !isLive && !mayBeDeleted && this.#isBehind(interest, copy));
    const isReady = isFirstLoad ? !!failure : isUnreachable || (isLive && isFilled);
    const fill = isFilled && !isWithheld ? 'filled' : isUnreachable ? 'unreachable' : 'loading';
    let completeAtMs = this.shownAtMs.get(interest);
    if (completeAtMs === undefined ? isFilled : !isLive && !isWithheld)
      this.shownAtMs.set(interest, (completeAtMs = copy.completeAtMs));
    // A copy that is kept for offline use is of no use in memory.
    if (want.isHidden && (!this.#copy.stored.isSaved || marks.lacksRow)) completeAtMs = undefined;
    const progress = this.#copy.progress(isFirstLoad && isUnreachable);
    const state = { isReady, failure, count, fill, completeAtMs, progress } as const;
    if (isWithheld || want.isHidden) return interest.tell(state);
    if (this.emptied.has(interest)) return;
    const content = isStale ? first() : { records, hasOlder: false };
    if (
      this.#mayKeepErased(interest, marks, first) ||
      this.#mayKeepCut(interest, content.records)
    ) {
      for (const views of [this.stale, this.emptied]) views.add(interest);
      const change = { ...marks, isFirst: true, records: [], hasOlder: false, lastOffset: -1 };
      interest.tell({ ...state, change, isReady: false, fill: 'loading', completeAtMs: undefined });
      return this.#copy.tellLater(interest);
    }
    this.stale.delete(interest);
    this.showing.add(interest);
    // A query gets the stored rows while it still shows better preloaded ones. The next `follow` has to begin with those.
    const seedOffset = want.seed?.records.at(-1)!.offset ?? -1;
    const isOvertaken = marks.hasView && seedOffset > marks.lastOffset;
    if (isAsking || !(isOvertaken || this.#copy.losesTie(want.seed))) want.seed = undefined;
    interest.tell({ change: { isFirst: isStale, ...content, ...marks }, ...state });
  }

  /** A front of 0.3.0 keeps showing a row that a newer version has replaced, even if that was an erasure. True once for each. */
  #mayKeepErased(
    interest: Interest<K>,
    { erasedAt }: CopyState['marks'],
    first: ViewState['first'],
  ): boolean {
    const { heedsErasures, seenOffset } = interest.want;
    if (heedsErasures || erasedAt === undefined) return false;
    const before = this.#erasedAt.get(interest);
    this.#erasedAt.set(interest, erasedAt);
    // After a restore, a new erasure can have a lower offset than the last one.
    const isNew =
      erasedAt >= 0 && (before === undefined ? erasedAt > seenOffset : erasedAt !== before);
    const hasRows = seenOffset >= 0 || this.showing.has(interest);
    return hasRows && isNew && first().records.some((it) => versionOf(it) !== 1);
  }

  #mayKeepCut(interest: Interest<K>, records: readonly CopiedRecord[]): boolean {
    const { kind, heedsErasures, seenOffset } = interest.want;
    if (heedsErasures || kind !== 'rows') return false;
    let kept = this.#keptFields.get(interest);
    if (!kept) {
      kept = new KeptFields({ keysMax: KEPT_KEYS_MAX });
      kept.hasOthers = seenOffset >= 0;
      this.#keptFields.set(interest, kept);
    }
    return !kept.admits(records);
  }

  /**
   * Whether the view's preloaded records were read after the copy was last live, and yet have not come as far. If nothing was written
   * since a restore, it looks like a wrong clock. Only the server can tell, so the view waits for it while it can be reached.
   */
  #mayBeUndone(interest: Interest<K>, { marks }: CopyState): boolean {
    const { offset = Infinity, atMs = 0 } = this.#preloaded.get(interest) ?? {};
    return marks.lastOffset > offset && atMs < Infinity && atMs > marks.reached!.atMs;
  }

  /** Whether the copy is earlier than what the view or its tab has shown. */
  #isBehind(interest: Interest<K>, { marks, completeAtMs }: CopyState): boolean {
    const { seed, emptySeed, seenOffset, seenAtMs, seenLiveAt } = interest.want;
    const { lastOffset, liveAt, reached } = marks;
    const preloaded = this.#preloaded.get(interest);
    if (preloaded && isUndone(reached!, preloaded)) return true;
    if (lastOffset >= 0 && lastOffset < ((seed ?? emptySeed)?.changedAt ?? -1)) return true;
    if (lastOffset < seenOffset) return !!seed || !(liveAt! > seenLiveAt!);
    if (lastOffset > seenOffset) return false;
    if (seed) return this.#copy.losesTie(seed);
    return (reached!.atMs < Infinity ? reached!.atMs : completeAtMs!) < seenAtMs!;
  }
}
