/**
 * Passes the stored rows of a table to the fronts whose queries the server has not answered. Only a front has the schema, so it
 * picks the rows that it needs (front/queries/search.ts).
 */
import { messageOf } from '@odradek/client/client-errors';
import { mayHaveRowsOf } from '../../queries/overlap.ts';
import type { Selection } from '../../queries/selection.ts';
import { SUMMARY_KEY, headOf, nameOf, selectionIn } from '../../queries/virtual-topic.ts';
import { STAMPED_MIN } from '../../records/room-record.ts';
import type { SearchedCopy } from '../link.ts';
import { copyKeyOf, type CopiedRecord } from '../storage/format.ts';
import type { SharedRow } from '../storage/row-set-format.ts';
import { reachedOf } from '../undone.ts';
import { Part, type Context, type Interest, type RoomState } from './part.ts';
import type { Holder } from './row-set.ts';
import type { StoredHead } from './stored-copy.ts';

/** A server answers sooner than a device reads more than this. */
const ONLINE_BYTES_MAX = 2 ** 20;
/** While the page is online, a search is repeated within this time if a view may hide what it has found. */
const REVIEW_MS = 1000;
/** A tab decodes each page in one task, often while its user is at work in a list that is already shown. */
const PAGE_ROWS = 500;

type Searcher = Interest<'search'>;

interface Source {
  readonly key: string;
  readonly head: StoredHead;
  readonly copy: SearchedCopy;
  /** Set if its rows are to be read from the row set. */
  readonly holder: Holder | undefined;
  /** Set if the storage does not have them yet. */
  readonly unsaved: readonly CopiedRecord[] | undefined;
}

export class RowSearch extends Part<'search'> {
  readonly #topic: string;
  readonly #due = new Set<Searcher>();
  /** Where each searcher's last result has come from. */
  readonly #results = new WeakMap<Searcher, readonly Source[]>();
  /** By the name of a stored answer. Each search looks at all of them. */
  readonly #selections = new Map<string, Selection>();
  /** Searches by key have a lane of their own, so that they never wait for a pass over a table. */
  readonly #running = new Set<'keys' | 'table'>();

  #wasOnline = this.#isOnline;

  constructor(context: Context, room: RoomState, topic: string) {
    super(context, room);
    this.#topic = topic;
    context.cache.watchers.add(this.#reviewLater);
  }

  wanted(searcher: Searcher): void {
    this.#due.add(searcher);
    if (!this.#running.has(laneOf(searcher))) void this.#run(laneOf(searcher));
  }

  restart(): void {
    // A search while online may have left out copies, and others may have changed since.
    const hasGoneOffline = this.#wasOnline && !this.#isOnline;
    this.#wasOnline = this.#isOnline;
    if (hasGoneOffline || this.room.denial) for (const it of this.interests) this.wanted(it);
    this.#reviewLater();
  }

  close(): void {
    this.context.cache.watchers.delete(this.#reviewLater);
    this.retry.clear();
  }

  get #isOnline(): boolean {
    return this.context.server.status.connection === 'online';
  }

  /** Follows each change that can withdraw rows. Most queries have their own answers before the review, and end their searches. */
  readonly #reviewLater = (): void => {
    if (!this.#isOnline || this.interests.size === 0 || this.retry.isSet) return;
    this.retry.set(REVIEW_MS, () => {
      for (const searcher of this.#isOnline ? this.interests : [])
        if (this.#results.get(searcher)?.some((it) => this.#isWithdrawn(it))) this.wanted(searcher);
    });
  };

  /** Whether the rows that were found in a copy may no longer be shown. */
  #isWithdrawn({ key, head }: Source): boolean {
    const { heads, spare, doubted } = this.context.cache;
    const hasChanged =
      !heads.has(key) || (spare.has(key) && heads.get(key)!.digest !== head.digest);
    return hasChanged || doubted.has(key) || this.#mayBeHidden(key, head);
  }

  #mayBeHidden(key: string, head: StoredHead): boolean {
    return hasView(head) && this.#isOnline && !this.context.cache.verified.has(key);
  }

  /** All who wait for the same table share one pass over it. */
  async #run(lane: 'keys' | 'table'): Promise<void> {
    this.#running.add(lane);
    await undefined;
    // Rows wait for their check before they are shown. Preparing a pass looks at every stored answer, so it comes afterwards.
    if (lane === 'table' && this.#running.has('keys')) await this.context.cache.afterReads();
    for (const first of this.#due) {
      if (laneOf(first) !== lane) continue;
      const { selection, isCheck = false } = first.want;
      const { table } = selection;
      const searchers = [...this.#due].filter(
        (it) =>
          it.want.selection.table === table && laneOf(it) === lane && !!it.want.isCheck === isCheck,
      );
      for (const searcher of searchers) this.#due.delete(searcher);
      await this.#search(
        table,
        searchers.filter((it) => this.interests.has(it)),
        isCheck,
      );
    }
    this.#running.delete(lane);
  }

  async #search(table: string, all: readonly Searcher[], isCheck: boolean): Promise<void> {
    const { cache, outbox, report } = this.context;
    const stored = this.room.denial ? [] : this.#sourcesOf(table, all, isCheck);
    const sources = stored.filter(({ key, head }) => isCheck || !this.#mayBeHidden(key, head));
    const copies = sources.map(({ copy }) => copy);
    const set = cache.sets.of(this.room.name, this.#topic);
    const setBytes = set?.bytes ?? 0;
    const isLarge = sources.reduce((sum, it) => sum + it.head.bytes, setBytes) > ONLINE_BYTES_MAX;
    const searchers = all.filter((searcher) => {
      const isShown = !!this.#results.get(searcher)?.length;
      const isTooSlow = this.#isOnline && isLarge && !searcher.want.keys && !isShown && !isCheck;
      const isUseful =
        !isTooSlow &&
        (sources.some((it) => mayAddTo(searcher, it)) ||
          haveOtherViews(sources, searcher.want.after) ||
          (isCheck && !!set?.hasOutdated));
      const isPartial = isTooSlow || sources.length < stored.length;
      this.#results.set(searcher, isUseful ? sources : []);
      searcher.tell({ type: 'begin', writer: outbox.writer, copies: isUseful ? copies : [] });
      if (!isUseful) searcher.tell({ type: 'end', torn: [], isPartial });
      return isUseful;
    });
    if (searchers.length === 0) return;
    let torn = sources;
    try {
      await this.#read(table, sources, searchers);
      torn = sources.filter((it) => this.#isTorn(it));
    } catch (error) {
      const reason = `the stored rows of ${this.#topic} cannot be read: ${messageOf(error)}`;
      if (this.interests.size > 0) report({ errorName: 'StorageFailed', reason }, this.room.name);
    }
    const isPartial = torn.length > 0 || sources.length < stored.length;
    // The rows may have been taken back meanwhile.
    const isVoid =
      this.room.denial ||
      sources.some(({ key }) => !cache.heads.has(key) || cache.doubted.has(key));
    for (const searcher of searchers) {
      if (isVoid) this.#due.add(searcher);
      else searcher.tell({ type: 'end', torn: torn.map(({ copy }) => copy.id), isPartial });
    }
  }

  /**
   * Returns a test for the holders that cannot change the verdict of these checks: they are no later than the checked answers,
   * and the set has their own versions of their rows. So a check costs little beside a thousand earlier answers.
   */
  #irrelevantTo(checks: readonly Searcher[]): (head: StoredHead, holder: Holder) => boolean {
    const { heads, sets, doubted } = this.context.cache;
    const room = this.room.name;
    const names = new Set(checks.map(({ want }) => nameOf(this.#topic, want.selection)));
    // A pass takes only the rows of its sources, so the checked answers must bring their own.
    const areHolders = [...names].every((topic) => {
      const key = copyKeyOf({ kind: 'rows', room, topic });
      return sets.shares.has(key) && !doubted.has(key) && heads.get(key)?.completeAtMs;
    });
    if (!areHolders || sets.of(room, this.#topic)?.hasOutdated) return () => false;
    const after = checks.reduce((lowest, { want }) => Math.min(lowest, want.after), Infinity);
    return (head, { stored }) => {
      const offset = head.position?.offset ?? -1;
      // A view can hide a row without a new offset.
      const isNoLater = offset < after || (offset === after && !hasView(head));
      return isNoLater && stored?.isMixed === false && !names.has(head.topic);
    };
  }

  #sourcesOf(table: string, searchers: readonly Searcher[], isCheck: boolean): Source[] {
    const { cache } = this.context;
    const isIrrelevant = isCheck ? this.#irrelevantTo(searchers) : undefined;
    const queryPrefix = `${this.#topic}?[`;
    const sources: Source[] = [];
    for (const [key, listed] of cache.heads) {
      const { kind, room, topic: name } = listed;
      const isOfTopic = name === this.#topic || name.startsWith(queryPrefix);
      if (kind !== 'rows' || room !== this.room.name || !isOfTopic || cache.doubted.has(key))
        continue;
      const holder = cache.sets.shares.get(key)?.holder;
      if (holder && isIrrelevant?.(listed, holder)) continue;
      const selection = holder?.selection ?? this.#selectionOf(name);
      const isAskedFor =
        selection.limit > 0 || searchers.some((it) => it.want.earlierName === name);
      const { position, ownSequence = 0, completeAtMs } = listed;
      if (selection.table !== table || !isAskedFor || completeAtMs === undefined) continue;
      const unsaved = cache.unsavedCopy(key)?.records.scan();
      const id = holder && !unsaved ? holder.id : -1 - sources.length;
      const copy = {
        id,
        name,
        selection,
        offset: position?.offset ?? -1,
        heardOffset: cache.heardOffsetOf(listed),
        ownSequence,
        completeAtMs,
        reached: reachedOf(position, listed.knownAtMs, listed.boundMs),
        hasView: hasView(listed),
      };
      sources.push({ key, head: listed, copy, unsaved, holder: unsaved ? undefined : holder });
    }
    return sources;
  }

  #selectionOf(name: string): Selection {
    const selections = this.#selections;
    if (selections.size > 2 * this.context.cache.heads.size) selections.clear();
    if (!selections.has(name)) selections.set(name, selectionIn(name));
    return selections.get(name)!;
  }

  async #read(
    table: string,
    sources: readonly Source[],
    searchers: readonly Searcher[],
  ): Promise<void> {
    const { cache } = this.context;
    const keys = searchers[0]!.want.keys && [...new Set(searchers.flatMap((it) => it.want.keys!))];
    const pass = (rows: readonly SharedRow[]): boolean => {
      for (const searcher of searchers) {
        const wanted = searcher.want.keys && new Set([SUMMARY_KEY, ...searcher.want.keys]);
        const own = wanted ? rows.filter(({ key }) => wanted.has(key)) : rows;
        if (own.length > 0 && this.interests.has(searcher))
          searcher.tell({ type: 'rows', rows: own });
      }
      return searchers.some((it) => this.interests.has(it));
    };
    const rowSet = cache.sets.of(this.room.name, this.#topic);
    const shared = sources.filter(({ holder }) => holder);
    pass(shared.flatMap(({ holder, copy }) => asShared([holder!.stored?.state.summary], copy)));
    for (const { key, copy, holder, unsaved } of sources) {
      if (holder) continue;
      const rows = unsaved ?? (await cache.readOwnRows(key, keys && [SUMMARY_KEY, ...keys]));
      const found = asShared(rows, copy);
      // The set may know that the rows of a closed copy are outdated.
      if (!pass(rowSet && cache.spare.has(key) ? rowSet.present(found) : found)) return;
    }
    const set = shared.length > 0 ? cache.sets.of(this.room.name, this.#topic) : undefined;
    const head = cache.heads.get(
      copyKeyOf({ kind: 'rows', room: this.room.name, topic: headOf(this.#topic) }),
    );
    const corrected = withoutLostOffset([head, ...sources.map((it) => it.head)]);
    if (set && keys) pass((await set.get(keys)).map(corrected));
    else await set?.scan(table, (rows) => pass(rows.map(corrected)), PAGE_ROWS);
  }

  #isTorn({ key, head, holder, unsaved }: Source): boolean {
    const { heads, sets } = this.context.cache;
    if (unsaved) return false;
    const isFolding = holder !== undefined && head.draft !== undefined && !head.draft.load;
    const now = heads.get(key);
    const isSame = now && now.digest === head.digest && sets.shares.get(key)?.holder === holder;
    return isFolding || !isSame;
  }
}

const hasView = ({ position }: StoredHead): boolean => (position?.timestampMs ?? 0) >= STAMPED_MIN;

const laneOf = ({ want }: Searcher): 'keys' | 'table' => (want.keys ? 'keys' : 'table');

/** The rows of a mixed copy may lie anywhere by now. */
const mayAddTo = ({ want }: Searcher, { copy, holder }: Source): boolean =>
  copy.name === want.earlierName ||
  !!holder?.stored?.isMixed ||
  (copy.offset > want.after && mayHaveRowsOf(want.selection, copy.selection));

/** Under a view, the time of a position has a stamp of the user's data. Copies of one offset can then differ. */
const haveOtherViews = (sources: readonly Source[], offset: number): boolean =>
  new Set(
    sources.flatMap(({ head: { position } }) =>
      position?.offset === offset && position.timestampMs >= STAMPED_MIN
        ? position.timestampMs
        : [],
    ),
  ).size > 1;

/**
 * A row that a restore has left as it was keeps its stamp, whose offset would outrank the answers from after the restore. Such a
 * stamp shows by a copy that has a lower offset from a later connection. The row then has only the ranks of its holders.
 */
function withoutLostOffset(
  heads: readonly (StoredHead | undefined)[],
): (row: SharedRow) => SharedRow {
  /** By connection, the lowest offset of the copies that were live on a later one. */
  const lowest = new Map<number, number>();
  return (row) => {
    const { connection, offset } = row;
    if (!lowest.has(connection)) {
      const later = heads.filter((it) => it?.position && (it.live?.connection ?? 0) > connection);
      lowest.set(connection, Math.min(...later.map((it) => it!.position!.offset)));
    }
    // Preloaded rows have no connection, and can be later than any copy.
    return connection > 0 && offset > lowest.get(connection)! ? { ...row, offset: -1 } : row;
  };
}

const asShared = (
  rows: readonly (CopiedRecord | undefined)[],
  { id, offset, ownSequence }: SearchedCopy,
): SharedRow[] =>
  rows.flatMap((row) =>
    row ? { key: row.key!, row, holders: [id], connection: 0, offset, ownSequence } : [],
  );
