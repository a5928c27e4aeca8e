/** Keeps the local copy of one topic in one room up to date, and has copy-views.ts tell the views of all fronts about it. */
import { messageOf } from '@odradek/client/client-errors';
import { hasRows } from '../../queries/virtual-topic.ts';
import { targetOf } from '../../records/changes.ts';
import { STAMPED_MIN, STAMPS, type Position } from '../../records/room-record.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { Failure } from '../errors.ts';
import type { CopyUpdate, Seed, Want } from '../link.ts';
import { copyKeyOf } from '../storage/format.ts';
import type { CopiedRecord, CopyHead, CopyName } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import { reachedOf } from '../undone.ts';
import { CopyViews, type CopyState, type ViewState } from './copy-views.ts';
import type { Follow } from './early-requests.ts';
import { checkForErasures, type ErasureCheck } from './erasure-check.ts';
import type { LendableRows } from './lent-rows.ts';
import { Part, failureOf, recordsOf } from './part.ts';
import type { Context, Interest, RoomState } from './part.ts';
import { copiesBefore, endUndoneCopies, reportLosses } from './restores.ts';
import { winsTie } from './seeds.ts';
import type { Answer, OpenRequest } from './server-link.ts';
import type { StoredCopy } from './stored-copy.ts';

export type CopyKind = 'events' | 'rows';

/**
 * - reading: from the storage. Views hear nothing.
 * - behind: views show the copy, but the server may have more.
 * - replacing: the server sends the copy anew, and views keep what they show.
 * - live: the copy has caught up on this connection.
 */
type Phase = 'reading' | 'behind' | 'replacing' | 'live' | 'closed';

/** A load of more records has a progress, and so has a first load that was cut. */
const SHORT_LOAD = 500;

/** A tab shows only the last of the changes that arrive together. */
const EMPTY_MS = 100;

export abstract class Copy<K extends CopyKind = CopyKind> extends Part<K> {
  readonly stored: StoredCopy;
  protected readonly name: CopyName;
  protected readonly key: string;
  phase: Phase = 'reading';
  protected position: Position | undefined;
  protected ownSequence = 0;
  /** Only rows have one. */
  protected digest: number | undefined;
  /** As `Rows.deletedAt`. */
  protected deletedAt = -1;
  protected failure: Failure | undefined;
  readonly #views: CopyViews<K>;
  /** As in `CopyViews`. */
  protected readonly stale: WeakSet<Interest<K>>;
  /** Of the writes that reach it. The copy of a query has the name of a virtual topic. */
  readonly #lane: Omit<CopyName, 'kind'>;
  /** Whether the copy was opened online, and has not been live since. It then shows no rows that a view may hide by now. */
  #awaitsServer: boolean;
  #completeAtMs: number | undefined;
  /** As in `CopyHead`. */
  #knownAtMs: number | undefined;
  #boundMs: number | undefined;
  /** Whether the server has left out rows. The copy is then stored as one that has never been complete. */
  #hasGaps = false;
  #following: OpenRequest | undefined;
  #erasureCheck: ErasureCheck | undefined;
  #live: CopyHead['live'];
  #source: CopyHead['source'];
  /** As in `CopyState`. */
  #discardedAt = -1;
  /** As in `CopyState`. */
  #emptiedAt = Infinity;
  /** What the copy had before the server reported a change of its log. */
  #doubted: readonly CopiedRecord[] | undefined;
  /** The number of the connection (`Stamp`) when it has last asked the server. */
  #askedAt = 0;
  /** As in `CopyChange`. */
  #restoredAt: number | undefined;
  /** As in `CopyChange`. */
  #erasedAt: number | undefined;
  /** It takes effect together with the records in front of it. */
  #stagedErasedAt: number | undefined;
  /** As in `CopyState`. */
  #isAdopted = false;

  constructor(context: Context, room: RoomState, name: CopyName) {
    super(context, room);
    this.name = { kind: name.kind, room: name.room, topic: name.topic };
    this.#lane = { room: name.room, topic: name.topic.split('?')[0]! };
    this.key = copyKeyOf(name);
    this.#awaitsServer = context.server.status.connection === 'online';
    this.stored = context.cache.use(this.key);
    this.stored.onSaved = () => this.tell();
    this.stored.isLive = () => this.phase === 'live';
    this.#views = new CopyViews(context.server, room, {
      stored: this.stored,
      losesTie: (seed) => this.#losesTie(seed),
      progress: (isStuck) => this.#progress(isStuck),
      tellLater: (interest) =>
        void context.clock.setTimeout(() => {
          this.#views.emptied.delete(interest);
          if (this.interests.has(interest)) this.#tellOne(interest, []);
        }, EMPTY_MS),
    });
    this.stale = this.#views.stale;
    void this.#open();
  }

  /** Reads from the storage what the views lack. */
  protected abstract read(): Promise<void>;
  /** Takes records that count from the next `commit` on. */
  protected abstract stage(records: readonly CopiedRecord[], total?: number): void;
  /** Returns the records for the views that are not stale. */
  protected abstract commit(): CopiedRecord[];
  /** What has arrived since the copy was last live. */
  protected abstract load(): Partial<CopyUpdate['progress']>;
  /** The `last` of the `follow`. */
  protected abstract last(): number | undefined;
  protected abstract caughtUp(live: MessageOf<FromServer, 'live'>): void;
  protected abstract viewOf(interest: Interest<K>): ViewState;
  /** The rows to which the server may refer in the records of other copies. */
  protected rowsToLend?(): LendableRows;

  /** Whether an empty copy means an empty room. */
  protected get isKnown(): boolean {
    return (this.position ?? this.#completeAtMs) !== undefined;
  }

  get #hasView(): boolean {
    return (this.position?.timestampMs ?? 0) >= STAMPED_MIN;
  }

  /** As in `CopyChange`. A state with gaps is later than the last complete one. */
  get #viewedAtMs(): number | undefined {
    if (!this.#hasView) return undefined;
    return (
      this.#knownAtMs ?? (this.#hasGaps ? this.context.clock.wallTimeMs() : this.#completeAtMs)
    );
  }

  wanted(interest: Interest<K>): void {
    const { restoredAt, seed } = interest.want;
    this.#views.notePreloaded(interest);
    // An answer that is on its way may be earlier than the preloaded one.
    const isOvertaken = seed && seed.records.at(-1)!.offset > (this.position?.offset ?? -1);
    const isAsking = this.#following && this.phase !== 'live';
    // Under a view, the server has to judge the preloaded rows. It may take back the copy although they are right.
    const isViewed = seed && seed.records.at(-1)!.timestampMs >= STAMPED_MIN;
    const mayAdopt = isViewed || this.name.topic.includes('?');
    if (isAsking && mayAdopt && (isOvertaken || this.#losesTie(seed))) this.restart();
    if (seed || interest.want.seenOffset >= 0) this.#views.showing.add(interest);
    if (restoredAt)
      for (const key of copiesBefore(this.context, this.#lane, restoredAt)) this.#giveUp(key);
    if (this.name.kind === 'rows')
      endUndoneCopies(this.context, this.room, this.#lane.topic, interest.want);
    this.stale.add(interest);
    this.#tellOne(interest, []);
  }

  #losesTie(seed: Seed | undefined): boolean {
    if (seed === undefined || !this.#hasView) return false;
    const { offset, timestampMs } = seed.records.at(-1)!;
    let viewedAtMs = this.#viewedAtMs ?? Infinity;
    // The copy shares its stored rows with those of queries, which may have got them later for other data of the user.
    for (const head of this.context.cache.heads.values()) {
      const { room, topic, position, completeAtMs = 0, knownAtMs = completeAtMs } = head;
      const isOfLane = room === this.#lane.room && topic.split('?')[0] === this.#lane.topic;
      if (isOfLane && position && position.offset >= offset && position.timestampMs !== timestampMs)
        viewedAtMs = Math.max(viewedAtMs, knownAtMs);
    }
    return winsTie(seed, this.stored.records, this.position!, viewedAtMs);
  }

  get #connection(): number {
    return this.context.cache.stampAt(-1, 0).connection;
  }

  /** For a copy of its topic from before a restore. Another one that is in use ends when it restarts. */
  #giveUp(key: string): void {
    const { cache } = this.context;
    if (cache.spare.has(key) || (key === this.key && this.phase === 'reading')) cache.drop(key);
    else if (key !== this.key) cache.doubted.add(key);
    else {
      this.discard();
      this.restart();
    }
  }

  restart(): void {
    if (this.phase === 'reading') return;
    this.stop();
    this.#endErasureCheck();
    this.failure = undefined;
    if (!this.room.isOpen && this.context.cache.doubted.has(this.key)) this.discard();
    if (this.room.isOpen) this.follow();
    else this.phase = 'behind';
    this.tell();
  }

  override forget(): void {
    this.discard();
  }

  close(): void {
    if (this.#hasView && this.phase !== 'live') this.context.cache.verified.delete(this.key);
    this.stop();
    this.save();
    this.phase = 'closed';
    this.#endErasureCheck();
    this.context.cache.release(this.key);
  }

  protected stop(): void {
    this.retry.clear();
    this.#following?.cancel();
    this.#following = undefined;
    if (this.phase === 'live') this.#fallBehind();
  }

  /** While the connection lasts, the other copies go on without this one. */
  #fallBehind(): void {
    const { server, cache } = this.context;
    const isLeft = this.phase === 'live' && server.status.connection === 'online';
    this.phase = 'behind';
    if (!this.#live) return;
    // After a reset, the numbers would not tell a later reader that it has kept up with the head.
    const { connection } = cache.headOfAnswers(this.name)?.live ?? this.#live;
    if (!isLeft && connection === this.#live.connection) return;
    this.#live = { connection: this.#live.connection, until: this.#heardOffset() };
    this.save();
  }

  #heardOffset(): number {
    const { position } = this;
    return this.context.cache.heardOffsetOf({ position, live: this.#live, ...this.name });
  }

  protected discard(): void {
    const { stored } = this;
    this.context.cache.drop(this.key);
    stored.records = new OrderedMap();
    stored.hasOlder = false;
    stored.mixed = undefined;
    this.#discardedAt = this.#live?.connection ?? Infinity;
    this.#emptiedAt = Infinity;
    stored.draft = this.position = this.digest = this.#completeAtMs = this.#live = undefined;
    this.#knownAtMs = this.context.server.timeMs();
    this.#boundMs = this.context.server.boundMs;
    this.#source = undefined;
    this.phase = 'replacing';
    this.#isAdopted = false;
    for (const interest of this.interests) this.stale.add(interest);
  }

  protected save(): void {
    const { position, ownSequence, digest, context } = this;
    const completeAtMs = this.#hasGaps ? undefined : this.#completeAtMs;
    const usedAtMs = context.clock.wallTimeMs();
    // V8 is slow to add fields behind a spread, and this runs for each record.
    if (this.phase !== 'reading' && (this.isKnown || this.stored.draft))
      context.cache.save({
        position,
        ownSequence,
        digest,
        completeAtMs,
        knownAtMs: this.#knownAtMs,
        boundMs: this.#boundMs,
        usedAtMs,
        live: this.#live,
        source: this.#source,
        ...this.name,
      });
  }

  /**
   * Gives adopted rows to the views that show others, so that the server can check them in place of taking everything back.
   * Returns whether no view shows other rows any more.
   */
  protected showAdopted(): boolean {
    if (!this.#isAdopted) return false;
    this.phase = 'behind';
    this.tell();
    return [...this.interests].every(
      (it) => it.want.isHidden || !this.#views.showing.has(it) || !this.stale.has(it),
    );
  }

  /** It lasts until the next commit. */
  protected noteGaps(): void {
    this.#hasGaps = true;
    this.stored.mixed = { ownSequence: 0, ...this.stored.mixed, lacksRow: true };
  }

  /** Other stored copies may hold the same rows, and a search must not bring them back. */
  protected takeBack(rows: readonly CopiedRecord[]): void {
    const versions = rows.map(({ key, offset }) => [key!, offset] as const);
    this.context.outbox.onTakenBack(this.#lane);
    this.context.cache.outdate(this.name.room, this.name.topic, versions);
  }

  protected tell(records: readonly CopiedRecord[] = []): void {
    for (const interest of this.interests) this.#tellOne(interest, records);
  }

  protected readOrDrop(): Promise<void> {
    return this.read().catch((error: unknown) => {
      if (this.phase === 'closed') return;
      const reason = `the copy of ${this.name.topic} cannot be read: ${messageOf(error)}`;
      this.context.report({ errorName: 'StorageFailed', reason }, this.name.room);
      this.context.cache.drop(this.key);
    });
  }

  async #open(): Promise<void> {
    // The first views say how much they want.
    await undefined;
    await this.readOrDrop();
    if (this.phase !== 'reading') return;
    const head = this.context.cache.heads.get(this.key);
    const discardedAt = this.#discardedAt;
    if (head === undefined) this.discard();
    this.#discardedAt = discardedAt;
    this.phase = 'behind';
    this.position = head?.position;
    this.ownSequence = head?.ownSequence ?? 0;
    this.#completeAtMs = head?.completeAtMs;
    this.#knownAtMs = head?.knownAtMs;
    this.#boundMs = head?.boundMs;
    this.#live = head?.live;
    this.#source = head?.source;
    this.save();
    this.restart();
  }

  override nextFollow(differs = false): Follow | undefined {
    const { kind, room, topic } = this.name;
    // A seed can move the position, but not before the user is known.
    if (this.phase === 'reading' || [...this.interests].some(({ want }) => want.seed))
      return undefined;
    return {
      type: 'follow',
      room,
      topic,
      after: this.stored.draft?.load.position ?? this.position,
      last: this.last(),
      changes: true,
      views: true,
      differs: kind === 'rows' ? differs : undefined,
      lists: kind === 'rows' || undefined,
    };
  }

  protected follow(differs = false): void {
    const { server } = this.context;
    const { kind, topic } = this.name;
    if (kind === 'events' && server.welcome!.rows.includes(topic)) {
      this.failure = { errorName: 'InvalidRequest', reason: `${topic} has rows: use \`rows\`` };
      return;
    }
    for (const { want } of this.interests) this.#adopt(want);
    if (this.position === undefined) {
      this.phase = 'replacing';
      for (const interest of this.interests) this.stale.add(interest);
    }
    this.#askedAt = this.#connection;
    this.#following = server.request(
      this.nextFollow(differs)!,
      (answer, body) => this.receive(answer, body),
      this.rowsToLend?.bind(this),
    );
  }

  /** Only just before a `follow`, whose answer tells whether these records still hold. */
  #adopt(want: Want<K>): void {
    const { server, outbox } = this.context;
    const { seed } = want;
    want.seed = undefined;
    if (seed?.user !== server.welcome!.user.id) return;
    const { offset, timestampMs } = this.position ?? { offset: -1, timestampMs: -1 };
    const last = seed.records.at(-1)!;
    // Under a view, the last digits of a time stand for the user, and have no order.
    const unit = this.#hasView ? STAMPS : 1;
    const isEarlier = Math.floor(last.timestampMs / unit) < Math.floor(timestampMs / unit);
    if (isEarlier || (last.offset <= offset && !this.#losesTie(seed))) return;
    const records = seed.records.map(({ origin, ...record }) =>
      origin?.[0] === outbox.writer ? { ...record, sequence: origin[1] } : record,
    );
    const overlaps = records.some((it) => it.offset === offset && it.timestampMs === timestampMs);
    const isContinued = overlaps && !seed.hasChanges && want.kind === 'events';
    if (!isContinued) this.discard();
    this.stage(records);
    this.#complete({}, seed);
    this.#isAdopted = true;
    this.stored.stamp = { ...this.stored.stamp, connection: 0 };
    if (!isContinued) this.stored.hasOlder = seed.hasOlder;
  }

  /** `resolved` has the records of the body, with rows in place of references. */
  protected receive(answer: Answer, body: Uint8Array, resolved?: CopiedRecord[]): void {
    const { clock, outbox } = this.context;
    if (answer.type === 'records') {
      const records = resolved ?? recordsOf(answer, body);
      if (records.some((it) => (it.key && it.value === null) || targetOf(it)))
        outbox.onTakenBack(this.#lane);
      this.stage(records, answer.total);
      this.#stagedErasedAt = answer.erasedAt ?? this.#stagedErasedAt;
      // Only the digest in `live` tells that rows are a state which the room has had.
      const isLoading = this.phase !== 'live' && this.name.kind === 'rows';
      if (!answer.isPartial && !isLoading) return this.#complete(answer);
      this.save();
      if (this.#progress()) this.tell();
    } else if (answer.type === 'reset') this.#reset(answer);
    else if (answer.type === 'failed' && answer.isMoved) this.restart();
    else if (answer.type === 'failed') this.fail(answer);
    else if (answer.type === 'behind') {
      this.#fallBehind();
      this.tell();
    } else if (answer.type === 'live') {
      // A restore may have lost own writes. They are pending again, and views must not take them for confirmed.
      if (answer.ownSequence !== undefined || answer.isCompared) this.ownSequence = 0;
      this.#stagedErasedAt = Math.max(answer.erasedAt ?? -1, answer.deletedAt ?? -1);
      const records = this.#commit(answer);
      this.phase = 'live';
      this.#awaitsServer = false;
      this.#isAdopted = false;
      this.context.cache.doubted.delete(this.key);
      this.#live = { connection: this.#connection };
      if (answer.hasGaps) this.noteGaps();
      this.#source = this.#sourceOf(answer);
      if (answer.isUnchecked) this.context.cache.verified.delete(this.key);
      else this.context.cache.verified.add(this.key);
      this.#completeAtMs = clock.wallTimeMs();
      this.#endErasureCheck();
      this.failure = undefined;
      this.failures = 0;
      this.deletedAt = Math.max(this.deletedAt, answer.deletedAt ?? -1);
      this.caughtUp(answer);
      this.save();
      this.#reportLosses();
      this.context.onLive();
      // A long timeline that was sent anew still lacks its older events.
      for (const interest of this.interests) this.#views.shownAtMs.delete(interest);
      this.tell(records);
    }
  }

  protected fail(failure: Failure & { readonly isLasting?: boolean | undefined }): void {
    this.stop();
    if (this.#erasureCheck?.after !== this.position) this.#endErasureCheck();
    const isResting = failure.isLasting && this.#erasureCheck?.isWatching;
    if (!isResting) this.retries(failure, () => this.follow());
    this.failure = failureOf(failure);
    this.phase = 'behind';
    this.tell();
    if (!this.room.isOpen || !(this.position ?? failure.isLasting)) return;
    this.#erasureCheck ??= checkForErasures(this.context, this.name, this.position, {
      onWatchEnded: () => {
        if (!this.#following) this.retries(this.failure!, () => this.follow());
      },
      onErased: () => {
        this.#endErasureCheck();
        this.stop();
        this.receive({ type: 'reset', id: 0, cause: 'behind', hides: true }, new Uint8Array());
        this.follow();
      },
    });
  }

  #endErasureCheck(): void {
    this.#erasureCheck?.end();
    this.#erasureCheck = undefined;
  }

  #commit({ ownSequence = 0 }: { readonly ownSequence?: number }, seed?: Seed): CopiedRecord[] {
    const records = this.commit();
    this.#knownAtMs = seed ? seed.atMs : this.context.server.timeMs();
    const { boundMs } = seed ?? this.context.server;
    // The position may be from a server that was further than this one.
    this.#boundMs = boundMs && Math.max(boundMs, this.#boundMs ?? 0);
    this.ownSequence = Math.max(this.ownSequence, ownSequence);
    if (this.name.kind !== 'rows') return records;
    if (!seed) this.#erasedAt = this.#stagedErasedAt;
    this.stored.stamp = this.context.cache.stampAt(this.position?.offset ?? -1, this.ownSequence);
    this.stored.mixed = undefined;
    this.#hasGaps = false;
    this.context.cache.committed(this.key, this.name, records);
    if (this.phase === 'live') this.context.cache.verified.add(this.key);
    return records;
  }

  #sourceOf({ lacksNewer }: MessageOf<FromServer, 'live'>): CopyHead['source'] {
    const all = this.context.server.welcome?.laterVersions;
    const isOwn = ([name]: [string, unknown]): boolean => name.split('/')[0] === this.#lane.topic;
    return { lacksNewer, versions: all && Object.fromEntries(Object.entries(all).filter(isOwn)) };
  }

  #complete(answer: { readonly ownSequence?: number }, seed?: Seed): void {
    const records = this.#commit(answer, seed);
    if (this.phase === 'live') this.#completeAtMs = this.context.clock.wallTimeMs();
    this.save();
    this.tell(records);
  }

  #reset({ cause, compares, hides, deletedAt = Infinity }: MessageOf<FromServer, 'reset'>): void {
    const { room, topic } = this.#lane;
    this.stored.draft = undefined;
    this.context.outbox.onTakenBack(this.#lane);
    if (cause === 'changed') {
      this.#restoredAt = this.#askedAt;
      this.#doubted ??= this.stored.records.scan();
      this.ownSequence = 0;
    }
    if (cause !== 'behind')
      this.context.outbox.strip((write) => write.room === room && write.topic === topic);
    if (cause !== 'behind') this.context.cache.renewStamps();
    if (this.name.kind === 'rows' && cause !== 'behind') this.context.cache.doubt(room, topic);
    if (this.name.kind === 'rows' && (hides || cause === 'deleted'))
      this.takeBack(this.stored.records.scan());
    this.deletedAt = cause === 'deleted' ? (this.position?.offset ?? -1) + 1 : -1;
    if (!compares) this.discard();
    this.#emptiedAt = deletedAt;
    if (cause === 'deleted') this.context.onGone(room);
    else if (!hides) return;
    this.phase = 'behind';
    this.tell();
  }

  #reportLosses(): void {
    const doubted = this.#doubted;
    this.#doubted = undefined;
    // A row can leave a query without being lost.
    if (doubted && this.name.topic === this.#lane.topic)
      reportLosses(this.context, this.#lane, doubted, this.stored.records.scan());
  }

  #progress(isStuck?: boolean): CopyUpdate['progress'] {
    const { loaded = 0, total } = this.load() ?? {};
    if (this.phase === 'live' || (loaded <= SHORT_LOAD && !total && !isStuck)) return undefined;
    return { loaded, total: total && Math.max(total, loaded) };
  }

  #tellOne(interest: Interest<K>, records: readonly CopiedRecord[]): void {
    const { phase, stored, context } = this;
    const view = this.viewOf(interest);
    if (phase === 'reading' || (this.stale.has(interest) && !view.isFilled && stored.floor > 0))
      return;
    const isLive = phase === 'live';
    // Otherwise a server is about to answer, which may have another version.
    const isLast = isLive || context.server.status.connection === 'offline';
    if (isLast && this.#source?.lacksNewer) this.tellOfNewer(interest);
    const state: CopyState = {
      isLive,
      isReplacing: phase === 'replacing',
      isFirstLoad: !!stored.draft && !this.isKnown,
      isAsking: this.#following !== undefined,
      isAdopted: this.#isAdopted,
      isUnverified:
        this.#awaitsServer &&
        this.#hasView &&
        !context.cache.verified.has(this.key) &&
        hasRows(this.name.topic),
      isDoubted: !isLive && context.cache.doubted.has(this.key),
      failure: this.failure,
      completeAtMs: this.#completeAtMs,
      discardedAt: this.#discardedAt,
      emptiedAt: this.#emptiedAt,
      marks: {
        lastOffset: this.position?.offset ?? -1,
        writer: context.outbox.writer,
        ownSequence: Math.max(this.ownSequence, stored.mixed?.ownSequence ?? 0),
        deletedAt: this.deletedAt,
        erasedAt: this.#erasedAt,
        lacksRow: stored.mixed?.lacksRow,
        heardOffset: isLive || !this.#live ? undefined : this.#heardOffset(),
        hasView: this.#hasView,
        viewedAtMs: this.#viewedAtMs,
        reached: reachedOf(
          this.position,
          isLive ? context.server.timeMs() : this.#knownAtMs,
          this.#boundMs,
        ),
        liveAt: this.#live?.connection,
        restoredAt: this.#restoredAt,
        versions: this.#source?.versions,
      },
    };
    this.#views.tell(interest, state, view, records);
  }
}
