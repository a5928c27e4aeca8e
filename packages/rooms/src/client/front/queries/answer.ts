import { needsValues, type Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import {
  SUMMARY_KEY,
  chainIn,
  headOf,
  lastIn,
  summaryIn,
  type Summary,
} from '../../../queries/virtual-topic.ts';
import type { CopyChange, CopyUpdate, Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { isClearlyBefore, type Reached } from '../../undone.ts';
import type { RoomContext } from '../lazy-store.ts';
import { NOT_READY, loadingAfter } from '../loading.ts';
import { isNewer, type AnyTopic } from '../messages.ts';
import { NO_MARKS } from '../view.ts';
import type { Wanted } from '../wants.ts';
import type { Accepted, Known, KnownLinks } from './coverage.ts';
import type { Floors } from './floors.ts';
import { pickRows } from './pick-rows.ts';
import { placeOf } from './proofs.ts';
import { keysOf } from './search.ts';
import { checkStored, type Verdict } from './stored-check.ts';

/** A server of 0.3.0 takes a selection with an `indexing` for an index that its app lacks. Later servers name the fields. */
function explained(update: CopyUpdate, { indexing }: Selection): CopyUpdate {
  const { failure } = update;
  const isUnknown = indexing && failure?.reason.includes(' without this index of ');
  // A present page makes no malformed query.
  if (!failure || !(isUnknown || failure.reason.endsWith(' is malformed'))) return update;
  const reason =
    'this server runs Odradek 0.3.0, which cannot answer this query: upgrade the servers before the pages';
  return { ...update, failure: { ...failure, reason } };
}

/** The keys of the rows that a render changes. */
export interface Taken {
  readonly changed: Set<string>;
  /** The rows that the server has taken back, such as those of a copy that the session has emptied. */
  readonly takenBack: CopiedRecord[];
  /** The stored versions that have turned out to be outdated. */
  readonly outdated: CopiedRecord[];
  /** Whether the server has turned out to be restored. */
  isRestored: boolean;
}

/** The session's copy of one virtual topic, in a tab. Updates wait until a render takes them. */
export class Answer {
  readonly rows = new Map<string, CopiedRecord>();
  /** The index keys of its rows, as far as they were needed. */
  readonly places = new WeakMap<CopiedRecord, string | undefined>();
  known: Known;
  marks = { lastOffset: -1, writer: '', ownSequence: 0 };
  /** Of two answers the one with the higher rank is right. It is Infinity while the answer is live. */
  rank = -1;
  wasLive = false;
  /** Whether the session has asked the server since the last preloaded answer to its query. Otherwise it may be behind that. */
  isAskedAnew = false;
  /** As in `CopyChange`. Undefined until the answer has had a state. */
  hasView: boolean | undefined;
  /** As in `CopyChange`, of the last one that it has taken and that has named it. */
  erasedAt = -1;
  users = 0;
  /** The last one that has arrived. */
  latest: CopyUpdate | undefined;
  arrivedOffset = -1;
  /** As `arrivedOffset`, or that of a later stored row. The device keeps only the latest version of each. */
  newestOffset = -1;
  /** The store of a relation sets it. */
  readLinks: ((links: NonNullable<Summary['links']>) => KnownLinks) | undefined;
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  /** The keys of its rows that have a later version than this page. */
  readonly #newer = new Set<string>();
  readonly #wanted: Wanted;
  readonly #floors: Floors;
  /** Set while stored rows that have arrived are being checked. The verdict waits for the render that takes them. */
  #check: Wanted | undefined;
  #verdict: Verdict | undefined;
  readonly #arrived: CopyUpdate[] = [];
  /** The session's rows that the check has found to be outdated. */
  readonly #withheld = new Map<string, CopiedRecord>();
  /** What `addToCount` has added. */
  #added: number | undefined;
  /** The summary that it has last read. */
  #parsed: readonly [Uint8Array, Summary] | undefined;
  /** As in `CopyChange`, of the last one that it has taken. */
  #versions: CopyChange['versions'];
  #isLive = false;
  /** The offset of the update with which it has last become live. */
  #liveFrom = -1;
  /** As in `CopyChange`, of the last one that has arrived. */
  #viewedAtMs: number | undefined;
  /** The server's time at the last change, minus the monotonic time then. Infinity if the session has not told it. */
  #serverLeadMs = Infinity;
  /** Preloaded rows, until the session has answered them. */
  #seed: Seed | undefined;
  /** As in `CopyChange`, of the last one that has arrived. */
  #reached: Reached | undefined;
  /** Set while it is empty in place of the session's copy, which is clearly earlier than this preloaded state. */
  #asideFor: Reached | undefined;

  constructor(
    room: RoomContext,
    topic: AnyTopic,
    name: string,
    selection: Selection,
    floors: Floors,
    onUpdate: () => void,
    seed?: Seed,
  ) {
    this.#floors = floors;
    this.#room = room;
    this.#topic = topic;
    this.#seed = seed;
    const lane = { room: room.name, topic: topic.name };
    this.known = { selection, loading: NOT_READY, span: [-1, -1] };
    const isWindow = selection.limit > 0 && selection.limit < Infinity && !chainIn(selection);
    let picked: string[] | undefined;
    this.#wanted = room.wants.add<'rows'>({
      want: () => ({
        kind: 'rows',
        room: room.name,
        topic: name,
        seenOffset: this.arrivedOffset,
        heedsErasures: true,
        seenAtMs: this.#viewedAtMs,
        restoredAt: floors.restoredAt,
        undoneBy: floors.undoneBy,
        seed: this.#seed,
        picks: isWindow ? { keys: keysOf(selection) } : undefined,
        picked,
      }),
      onUpdate: (update) => {
        if (update.candidates) {
          picked = pickRows(topic, selection, update.candidates);
          this.#wanted.refresh();
          picked = undefined;
          return;
        }
        const wasLive = this.#isLive;
        this.#isLive = update.isReady && !update.failure && room.status().connection === 'online';
        if (update.change && this.#withholds(update.change)) {
          this.#isLive = false;
          update = { ...update, change: undefined };
        }
        if (update.change) {
          if (name === headOf(topic.name)) floors.noteState('head', update.change);
          this.#noteArrival(update.change);
          room.shownOffsets.reach(lane, update.change.lastOffset, update.change.reached);
        }
        if (!wasLive) this.#liveFrom = this.arrivedOffset;
        this.wasLive ||= this.#isLive;
        this.isAskedAnew ||= !this.#isLive;
        if (this.#isLive || update.change?.isFirst) this.#endCheck();
        if (!this.#isLive && update.change?.isFirst)
          this.#beginCheck(topic, update.change, onUpdate);
        this.#arrived.push((this.latest = explained(update, selection)));
        onUpdate();
      },
      // The next session may bring other answers up to date before it says anything about this one.
      onDetach: () => {
        if (!this.#isLive) return;
        this.#isLive = false;
        this.latest = { ...this.latest!, change: undefined, isReady: false };
        this.#arrived.push(this.latest);
        onUpdate();
      },
    });
  }

  /** A session of an earlier release cannot check. */
  get isChecking(): boolean {
    return this.#check !== undefined && this.#room.wants.version !== 1;
  }

  get viewedAtMs(): number | undefined {
    return this.#viewedAtMs;
  }

  /** As in `Reached`, or 0. */
  get boundMs(): number {
    return this.#reached?.boundMs ?? 0;
  }

  get knownAtMs(): number {
    return this.#reached?.atMs ?? Infinity;
  }

  /** For a live answer: the present time, by the same clock as `viewedAtMs`. */
  get nowMs(): number {
    const { clock } = this.#room;
    const leadMs = this.#serverLeadMs;
    return leadMs < Infinity ? clock.monotonicMs() + leadMs : clock.wallTimeMs();
  }

  /** Lets go of its rows if they are clearly earlier than this preloaded state. */
  setAside(preloaded: Reached): void {
    if (this.#isLive || !this.#reached || !isClearlyBefore(this.#reached, preloaded)) return;
    const change = { ...NO_MARKS, isFirst: true, records: [], hasOlder: false };
    this.#asideFor = preloaded;
    this.#endCheck();
    this.#noteArrival(change);
    this.latest = { ...this.latest!, change, completeAtMs: undefined };
    this.#arrived.splice(0, Infinity, this.latest);
    this.#wanted.refresh();
  }

  /** Whether a change must be ignored because of `Floors.undoneBy`. */
  #withholds({ isFirst, lastOffset, reached }: CopyChange): boolean {
    const preloaded = this.#asideFor ?? (isFirst ? this.#floors.undoneBy : undefined);
    if (preloaded === undefined) return false;
    // An empty copy may take rows back, whatever its time.
    const isEarlier =
      !this.#isLive && lastOffset >= 0 && !!reached && isClearlyBefore(reached, preloaded);
    const isWithheld = isEarlier || !isFirst;
    // The session has sent only what has changed, and now sends all rows.
    if (!isEarlier && !isFirst) this.#wanted.refresh();
    this.#asideFor = isWithheld ? preloaded : undefined;
    return isWithheld;
  }

  /** As of the last update that has arrived. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** Whether it shows stored rows, which the server has yet to bring up to date. */
  get isBehind(): boolean {
    return this.known.loading.completeAtMs !== undefined && !this.latest!.isReady;
  }

  /** Whether `rows` lacks stored rows that the check has found to be outdated. */
  get hasWithheld(): boolean {
    return this.#withheld.size > 0;
  }

  /** Whether the next `take` brings stored rows up to date. */
  get hasCaughtUp(): boolean {
    return this.known.loading.completeAtMs !== undefined && this.#isLive && this.rank < Infinity;
  }

  /** Keeps the prediction of an accepted write in a count that is not live, until the server has brought that up to date. */
  addToCount(added: number, change: Accepted): void {
    const { count, selection, accepted: earlier = [] } = this.known;
    const accepted = selection.grouping && [...earlier, change];
    this.#added = (this.#added ?? 0) + added;
    this.known = { ...this.known, count: count! + added, accepted, isLate: true };
  }

  /** Its updates wait for a check. Meanwhile the rows that an earlier session has sent must not count as live. */
  endLive(changed: Set<string>): void {
    if (this.rank < Infinity) return;
    const { lastOffset } = this.marks;
    this.rank = lastOffset;
    this.known = { ...this.known, span: [lastOffset, lastOffset] };
    for (const key of this.rows.keys()) changed.add(key);
  }

  /** Takes the updates up to an offset, and adds their keys. Returns whether those were all. */
  take(taken: Taken, upTo: number): boolean {
    const { changed, takenBack, outdated } = taken;
    const { rows } = this;
    // Without that update, the stored rows in front of it would count as live, and pass no floors.
    if (this.#isLive && this.rank < Infinity && this.#liveFrom > upTo) return false;
    for (let update; (update = this.#arrived[0]); this.#arrived.shift()) {
      const { change } = update;
      if ((change?.lastOffset ?? -1) > upTo) return false;
      if (this.#floors.noteRestore(change?.restoredAt)) taken.isRestored = true;
      this.erasedAt = change?.erasedAt ?? this.erasedAt;
      if (change && change.lastOffset >= 0) this.hasView = change.hasView ?? true;
      if (this.#isLive || change?.isFirst) {
        for (const [key, row] of this.#withheld) {
          changed.add(key);
          this.#set(key, row);
        }
        this.#withheld.clear();
        this.#added = undefined;
      }
      if (change?.isFirst) {
        for (const key of rows.keys()) changed.add(key);
        if (change.lastOffset < 0) for (const row of rows.values()) takenBack.push(row);
        rows.clear();
        this.#newer.clear();
      }
      for (const row of change?.records ?? []) {
        changed.add(row.key!);
        // A state with gaps lacks the rows that a view has hidden meanwhile.
        if (!row.value && change!.lacksRow && this.hasView) takenBack.push(row);
        this.#withheld.delete(row.key!);
        this.#set(row.key!, row);
      }
      const { lastOffset, writer, ownSequence } = change ?? this.marks;
      const summary = this.#summary();
      const { count = 0, groups, links } = summary;
      const { selection } = this.known;
      const last = lastIn(summary, selection, (key) =>
        placeOf(this.#topic, selection, rows.get(key)),
      );
      const rank = this.#isLive ? Infinity : lastOffset;
      if (rank !== this.rank) for (const key of rows.keys()) changed.add(key);
      const stillLacksRow = !this.#isLive && rank === this.rank && this.known.lacksRow;
      const lacksRow = this.#isMisread(change) || change?.lacksRow || stillLacksRow;
      const until = this.#isLive ? Infinity : (change?.heardOffset ?? lastOffset);
      this.rank = rank;
      this.marks = { lastOffset, writer, ownSequence };
      this.known = {
        count: count + (this.#added ?? 0),
        groups,
        accepted: this.#added === undefined ? undefined : this.known.accepted,
        isLate: this.#added !== undefined,
        hasLater: !this.#isLive && this.known.hasLater,
        span: [lastOffset, until],
        isRead: true,
        size: rows.size - +rows.has(SUMMARY_KEY),
        last,
        related: links && this.readLinks?.(links),
        lacksRow,
        hasNewer: this.#newer.size > 0,
        selection,
        loading: loadingAfter(this.known.loading, update, this.#room, !change),
      };
    }
    const verdict = this.#verdict;
    this.#verdict = undefined;
    if (verdict === undefined) return true;
    for (const row of verdict.outdated) {
      if (rows.get(row.key!) !== row) continue;
      this.#withheld.set(row.key!, row);
      rows.delete(row.key!);
      outdated.push(row);
    }
    const lacksRow = this.known.lacksRow || verdict.lacksRow;
    this.known = { ...this.known, lacksRow, hasLater: verdict.hasLater };
    return true;
  }

  close(): void {
    this.#endCheck();
    this.#wanted.release();
  }

  /** Whether its server has had other fields than this page. */
  #isMisread(change: CopyChange | undefined): boolean {
    const { selection } = this.known;
    if (change) this.#versions = change.versions;
    if (!this.#versions || !(needsValues(selection) || chainIn(selection))) return false;
    const namesFields = !!(selection.filter ?? selection.grouping);
    // A stored answer can still wait here when the server's has arrived behind it.
    const isComing =
      this.#arrived.length > 1 || (!this.#isLive && this.#room.status().connection !== 'offline');
    return this.#room.misreads(this.#topic, this.#versions, namesFields, isComing);
  }

  #summary(): Summary {
    const bytes = this.rows.get(SUMMARY_KEY)?.value;
    if (bytes && bytes !== this.#parsed?.[0]) this.#parsed = [bytes, summaryIn(bytes)];
    return bytes ? this.#parsed![1] : {};
  }

  #noteArrival({ isFirst, lastOffset, records, viewedAtMs, reached }: CopyChange): void {
    this.#seed = undefined;
    this.#reached = reached;
    this.arrivedOffset = lastOffset;
    this.#serverLeadMs = (reached?.atMs ?? Infinity) - this.#room.clock.monotonicMs();
    this.#viewedAtMs = viewedAtMs;
    this.newestOffset = Math.max(lastOffset, isFirst ? -1 : this.newestOffset);
    for (const { offset } of isFirst ? records : [])
      this.newestOffset = Math.max(this.newestOffset, offset);
  }

  #beginCheck(topic: AnyTopic, change: CopyChange, onEnd: () => void): void {
    const { selection } = this.known;
    if (selection.limit === 0 || change.lastOffset < 0) return;
    this.#check = checkStored(this.#room, topic, selection, change, (verdict) => {
      this.#check = undefined;
      this.#verdict = verdict;
      onEnd();
    });
  }

  #endCheck(): void {
    this.#check?.release();
    this.#check = this.#verdict = undefined;
  }

  #set(key: string, row: CopiedRecord | undefined): void {
    if (row?.value) this.rows.set(key, row);
    else this.rows.delete(key);
    const name = tableOfKey(key);
    const table = name ? this.#topic.tables?.get(name) : this.#topic;
    if (row && table && isNewer(table, row)) this.#newer.add(key);
    else this.#newer.delete(key);
  }
}
