import { comparisonsIn } from '../../../queries/comparisons.ts';
import { needsValues, type Selection } from '../../../queries/selection.ts';
import { keyInTable, splitName, storedKeyOf } from '../../../queries/tables.ts';
import { nameOf } from '../../../queries/virtual-topic.ts';
import type { Loading, Room, RoomMessage } from '../../api.ts';
import { RoomError } from '../../errors.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { Timer } from '../../timer.ts';
import type { Lane } from '../lanes.ts';
import { LazyStore } from '../lazy-store.ts';
import { NOT_READY } from '../loading.ts';
import { decodeOrSkip, type AnyTopic } from '../messages.ts';
import { coversAtOnce, type Known } from './coverage.ts';
import { heldRowsOf, type HeldRows, type Reader } from './held-rows.ts';

/** A preloaded answer waits at most so long for a live one that is behind it. */
const TRAILING_MS = 5000;

/** An answer that a store follows. */
interface Followed {
  readonly name: string;
  readonly selection: Selection;
  readonly release: (isSuperseded?: boolean) => void;
  /** Whether the server has brought it up to date during this use, and the session has not lost it since. */
  wasServed?: boolean;
  /** Set from the time when pending writes have made room in its window while offline, until it is live again. */
  isShort?: boolean;
  /** Set while the device is searched for it. */
  endSearch?: (() => void) | undefined;
}

/** A preloaded answer. */
export interface Beginning {
  readonly user: string;
  readonly lastOffset: number;
  readonly hasView: boolean;
  /** Whether the tab has later rows for the query. */
  isOutdated(): boolean;
  /** Whether it is from after a restore that has undone the tab's answers, whose offsets then mean nothing. */
  undoes(): boolean;
  /** Whether the server has shown that a restore has lost it. */
  isLost(): boolean;
  /** Whether the store's own answer lacks one of its rows. After a restore, their offsets need not show that they are later. */
  hasOtherRows(): boolean;
  /** Adds its rows to those of the tab, until the result is called. */
  give(): () => void;
  /** Its number for a link of the relation at this position. */
  readonly countOf?: ((at: number, link: string) => number | undefined) | undefined;
}

function endSearch(followed: Followed): void {
  followed.endSearch?.();
  followed.endSearch = undefined;
}

/** Shows a part of the rows that a tab has. */
export abstract class SelectionStore<V, Snapshot extends Loading>
  extends LazyStore<Snapshot>
  implements Reader
{
  /** Preloaded rows, which the session need not fetch. */
  seed: Seed | undefined;
  /** Set while preloaded rows that have been shown may be later than its own. */
  beginning: Beginning | undefined;
  /** Set once those are among the rows of the tab. `known` is the state of the answers just before. */
  #given: { readonly end: () => void; readonly known: unknown } | undefined;
  readonly #trailing = new Timer(this.room.clock);
  readonly held: HeldRows;
  /** The highest offset of an answer or a row that it has shown, also in an earlier use. */
  seenOffset: number;
  /** Under this name the front remembers `seenOffset`, because the store is freed with its room. */
  readonly #lane: Lane;
  protected readonly table: AnyTopic;
  readonly selection: Selection;
  protected shown: Snapshot;
  /** The answer from which `shown` has come. Null if that is out of date. */
  protected composedFor: Known | undefined | null = null;
  readonly #empty: Snapshot;
  readonly #messages = new WeakMap<CopiedRecord, unknown>();
  /** The largest first. The first window stays, because a reload begins with it. */
  #followed: Followed[] = [];
  #releaseRows: (() => void) | undefined;
  /** The rows of the tab from which `shown` has come while nobody has subscribed. */
  #previewed: unknown;
  /** Whether its answer may be from a server that cannot read the rows of this page's version, or has other fields in them. */
  #isOfOtherVersion = false;
  /** As in `HeldRows`. */
  #mayGainRow = false;
  readonly #status: Room;
  /** Without fields it is the name of the table. */
  readonly #indexName: string;

  constructor(
    room: Room,
    table: AnyTopic,
    selection: Selection,
    empty: Omit<Snapshot, keyof Loading>,
  ) {
    const held = heldRowsOf(room, table);
    super(held.room);
    this.#status = room;
    this.#indexName = [table.name, ...selection.fields].join();
    this.held = held;
    this.table = table;
    this.selection = selection;
    this.#lane = { room: room.name, topic: nameOf(table.name, selection) };
    this.seenOffset = this.room.shownOffsets.get(this.#lane);
    this.shown = this.#empty = { ...NOT_READY, ...empty } as Snapshot;
  }

  /** `own` is undefined until the device has the answer. The result is undefined while a schema is at work. */
  protected abstract compose(own: Known | undefined): Omit<Snapshot, keyof Loading> | undefined;

  readonly isPending = (key: string): boolean => {
    const storedKey = storedKeyOf(this.selection.table, key);
    return this.held.isPending(storedKey) || this.held.answers.inDoubt.has(storedKey);
  };

  refresh(): (() => void) | undefined {
    const { known, answers } = this.held;
    const before = this.shown;
    const { name } = this.#followed[0]!;
    const { latest, rank, marks } = answers.all.get(name)!;
    const own = known.get(name);
    const { isReady, error, completeAtMs, progress } = own?.loading ?? NOT_READY;
    if (error instanceof RoomError && error.errorName === 'PageOutdated')
      this.room.outdated(error.reason, this.#indexName);
    else if (rank === Infinity) this.room.served(this.#indexName);
    this.#checkVersions(rank === Infinity);
    const mayGainRow = this.held.mayGainRow(this.selection);
    if (mayGainRow !== this.#mayGainRow) this.composedFor = null;
    this.#mayGainRow = mayGainRow;
    const isAnswered = completeAtMs !== undefined;
    // A restore may have undone what it has shown, and no later answer need ever reach that offset.
    if (rank === Infinity && answers.floors.restoredAt !== undefined && !this.beginning)
      this.seenOffset = Math.min(this.seenOffset, answers.marks.lastOffset);
    this.seenOffset = Math.max(this.seenOffset, marks.lastOffset);
    if (own && latest) this.#keepSearches(own, marks.lastOffset, rank === Infinity);
    const isRead = !!own?.isRead && !answers.searches.isSearching(name);
    if (this.#awaitsPredictions(isRead) || this.#givesBeginning(isRead)) {
      this.composedFor = null;
      return undefined;
    }
    const dependsOnOthers = (isReady && !(isAnswered && before.isReady)) || own?.hasLater;
    if (!this.isTouched() && !dependsOnOthers && own === this.composedFor) return undefined;
    const content = this.compose(isAnswered ? own : this.#earlierAnswer());
    this.composedFor = content ? own : null;
    if (!content) return undefined;
    const next = {
      isReady: before.isReady || (isReady && (isAnswered || !answers.searches.isSearching(name))),
      error,
      progress,
      completeAtMs: this.largestAnswer()?.loading.completeAtMs,
      ...content,
      ...((this.#isOfOtherVersion || mayGainRow) &&
        'isComplete' in content && { isComplete: false }),
    } as Snapshot;
    for (const field in next) if (next[field] !== before[field]) this.shown = next;
    return this.shown === before ? undefined : () => this.changed();
  }

  /** All tables of the topic count, because an answer can depend on parents and related rows. */
  #checkVersions(isLive: boolean): void {
    const { room, held } = this;
    const differs = room.isAhead(held.described) || room.isReshaped(held.described);
    const isOfOtherVersion = (this.#isOfOtherVersion && !isLive) || differs;
    if (isOfOtherVersion !== this.#isOfOtherVersion) this.composedFor = null;
    this.#isOfOtherVersion = isOfOtherVersion;
  }

  /** The first rows that it shows have the pending calls on top, although those may have to search the device for other rows. */
  #awaitsPredictions(isRead: boolean): boolean {
    const { held } = this;
    return this.shown === this.#empty && held.hasSought && (!isRead || held.isSeeking);
  }

  /**
   * Preloaded rows are shown by another store (preload/selections.ts). Before that gives way to this one, which may have older
   * rows, they join the rows of the tab. Returns true until they have.
   */
  #givesBeginning(isRead: boolean): boolean {
    const { beginning, held } = this;
    if (beginning === undefined) return false;
    const { name } = this.#followed.at(-1)!;
    const { rank, known, isAskedAnew } = held.answers.all.get(name)!;
    const undoes = beginning.undoes();
    const wasEmptied = !undoes && !!this.shown.completeAtMs && !known.loading.completeAtMs;
    // Its own answer is about to be shown, but may lack a row that the view has revealed since (ties.ts).
    const isTie = beginning.hasView && rank === beginning.lastOffset;
    const isTrailing = rank === Infinity && !isAskedAnew && this.#trails(beginning);
    const isReached = rank >= (undoes ? Infinity : beginning.lastOffset) && !isTie && !isTrailing;
    const isOver = isReached || wasEmptied || !!known.loading.error || beginning.isLost();
    if (isOver || (this.room.user()?.id ?? beginning.user) !== beginning.user) {
      this.#endBeginning();
      return false;
    }
    if (isTrailing) return true;
    this.#trailing.clear();
    // A device that has come further may know that they have changed, and other lists must not show them then.
    const isLatest = held.answers.marks.lastOffset <= beginning.lastOffset;
    // The answers that are on their way may have earlier versions.
    const isAhead = held.answers.awaits(beginning.lastOffset);
    const isDue = isTie || (isRead && !isAhead && (isLatest || this.isBeyondPreload));
    if (!this.#given && (isDue || beginning.isOutdated()))
      this.#given = { end: beginning.give(), known: held.answers.known };
    return this.#given?.known === held.known;
  }

  /**
   * Whether the live answers have yet to get the changes that the preloaded one has. After a restore they never will, so the
   * wait is limited.
   */
  #trails({ lastOffset }: Beginning): boolean {
    const { marks } = this.held.answers;
    if (marks.lastOffset < 0 || marks.lastOffset >= lastOffset) return false;
    if (!this.#trailing.isSet)
      this.#trailing.set(TRAILING_MS, () => {
        this.#endBeginning();
        this.held.invalidate();
      });
    return true;
  }

  /** Whether its live answer is earlier than the preloaded one. */
  get isTrailing(): boolean {
    return this.#trailing.isSet;
  }

  /** Whether it has to show pending writes or a larger window, which a preloaded answer lacks. */
  get isBeyondPreload(): boolean {
    return this.held.store.layers.size > 0 || this.#followed.length > 1;
  }

  /** Whether it has the preloaded rows or later ones. */
  get hasBeginning(): boolean {
    return !this.beginning || (!!this.#given && this.#given.known !== this.held.known);
  }

  #endBeginning(): void {
    this.#trailing.clear();
    this.#given?.end();
    this.beginning = this.#given = undefined;
  }

  /** Searches the device until the server has answered. A smaller window and its search end when the larger one has something. */
  #keepSearches({ loading }: Known, lastOffset: number, isLive: boolean): void {
    const { searches } = this.held.answers;
    const [largest, ...smaller] = this.#followed as [Followed, ...Followed[]];
    const { selection } = largest;
    const isOnline = this.room.status().connection === 'online';
    const isAnswered = loading.completeAtMs !== undefined;
    const isServed = isAnswered && (isLive || !!largest.wasServed);
    largest.wasServed = isServed;
    const isWindow = selection.limit > 0 && selection.limit < Infinity;
    // Other stored answers may be later than its own.
    const mayFind = isAnswered ? loading.isReady && selection.limit > 0 : isWindow || !isOnline;
    // An answer that waits for its head still counts as live offline, and each render would begin the search again.
    if (isLive && isOnline) largest.isShort = false;
    if ((isServed && !largest.isShort) || (isOnline && loading.error)) endSearch(largest);
    else if (mayFind)
      largest.endSearch ??= searches.use(selection, isAnswered ? lastOffset : -Infinity);
    const hasEnded = largest.endSearch === undefined || !searches.isSearching(largest.name);
    if (hasEnded && loading.isReady) for (const it of smaller) endSearch(it);
    for (const it of isServed ? this.#followed.splice(1, smaller.length - 1) : []) it.release(true);
  }

  /** Searches all stored answers, also the earlier ones, for the rows behind its largest window. */
  protected searchBehindWindow(): void {
    const [largest] = this.#followed;
    if (largest === undefined || largest.isShort) return;
    largest.isShort = true;
    endSearch(largest);
    largest.endSearch = this.held.answers.searches.use(largest.selection);
  }

  /** Whether the tab has a row for it that is later than an answer with this offset. */
  hasRowsAfter(offset: number): boolean {
    const { ranges, isDescending, limit } = this.selection;
    const { held } = this;
    if (held.wanted === undefined || held.answers.marks?.lastOffset <= offset) return false;
    const rows = held.indexOf(this.table, this.selection).scan(ranges, isDescending, limit);
    return rows.some(([, row]) => row.offset > offset);
  }

  /** Of its largest window. */
  get isLive(): boolean {
    return this.held.known.get(this.#followed[0]?.name ?? '')?.span[1] === Infinity;
  }

  /** Whether the tab has all stored rows of its largest window. */
  protected get isSearched(): boolean {
    return this.held.answers.searches.foundFor(this.#followed[0]!.name)?.isPartial === false;
  }

  /** Whether its rows may have changed since the last `refresh`. */
  protected isTouched(): boolean {
    return true;
  }

  protected snapshot(): Snapshot {
    const { held } = this;
    held.refreshReaders();
    if (this.#followed.length > 0 || this.#previewed === held.table) return this.shown;
    // React renders before it subscribes, and a list must not be empty in between.
    this.#previewed = held.table;
    const hasRows = held.wanted !== undefined && this.#status.getSnapshot().state !== 'left';
    const next = { ...this.#empty, ...(hasRows && this.compose(undefined)) };
    for (const field in next)
      if (next[field as keyof Snapshot] !== this.shown[field as keyof Snapshot]) this.shown = next;
    return this.shown;
  }

  /** Of those that the device has. */
  protected largestAnswer(): Known | undefined {
    const known = this.#followed.map(({ name }) => this.held.known.get(name));
    return known.find((it) => it?.loading.completeAtMs !== undefined) ?? this.#earlierAnswer();
  }

  /** Offline, what an earlier release has stored for this query. If that may have other rows, it counts as late. */
  #earlierAnswer(): Known | undefined {
    const { selection, held } = this;
    const first = this.#followed.at(-1);
    const earlier = first && held.answers.searches.foundFor(first.name)?.earlier;
    if (earlier === undefined) return undefined;
    const needsAllFields = comparisonsIn(selection).some(
      (it) => it.field === selection.fields.at(-1),
    );
    const isSame = selection.indexing === 'stored' && needsAllFields;
    return { ...earlier, selection, isLate: !isSame };
  }

  protected activate(): void {
    this.#releaseRows = this.held.hold();
    this.held.readers.add(this);
    this.follow(this.selection);
  }

  protected deactivate(): void {
    this.held.readers.delete(this);
    if (this.beginning?.hasOtherRows())
      this.seenOffset = Math.max(this.seenOffset, this.beginning.lastOffset);
    this.#endBeginning();
    this.room.shownOffsets.raise(this.#lane, this.seenOffset);
    for (const it of this.#followed.splice(0)) {
      endSearch(it);
      it.release();
    }
    this.#releaseRows!();
    this.shown = this.#empty;
    this.composedFor = null;
    this.#previewed = undefined;
    if (this.#status.getSnapshot().state === 'left') this.held.end();
  }

  /** Whether other answers have all rows up to an index key (`coversAtOnce`). While the server can answer, that is not worth finding out. */
  protected isCovered(since: number, last?: string): boolean {
    const { held, table, selection } = this;
    return (
      this.room.status().connection === 'offline' &&
      !(needsValues(selection) && held.indexOf(table, selection).newer.size > 0) &&
      coversAtOnce(held.known.values(), selection, since, last)
    );
  }

  protected follow(selection: Selection): void {
    const name = nameOf(splitName(this.table.name)[0], selection);
    this.#followed.unshift({
      name,
      selection,
      release: this.held.answers.use(selection, this.seed),
    });
    this.seed = undefined;
  }

  /** A row that does not fit has no message. Undefined while a schema is at work, and then there is another `refresh`. */
  protected messagesOf(
    rows: readonly (CopiedRecord | undefined)[],
    table: AnyTopic = this.table,
  ): (RoomMessage<V> | undefined)[] | undefined {
    const known = this.#messages;
    const messages = rows.map((row) => {
      if (row && !known.has(row)) {
        this.seenOffset = Math.max(this.seenOffset, row.offset);
        const message = decodeOrSkip(this.room, table, keyInTable(row.key!), row);
        known.set(row, message);
        if (message instanceof Promise)
          void message.then((it) => {
            known.set(row, it);
            this.held.invalidate();
          });
      }
      return known.get(row!) as RoomMessage<V> | undefined;
    });
    return messages.some((it) => it instanceof Promise) ? undefined : messages;
  }
}
