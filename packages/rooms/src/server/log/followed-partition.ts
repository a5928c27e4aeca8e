/**
 * One partition of the app's topics, as the rest of the server sees it. Everything that the server knows about a room
 * comes through here, including its own writes. followed-partition.machine.ts has the life cycle, store-keeper.ts the
 * care of the store, and log-follower.ts the path of a record.
 */
import { BrokerError } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { TopicSeals } from '@odradek/protocol/seal';
import { joinName } from '../../queries/tables.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import type { Scanned } from '../../store/state/indexes.ts';
import { DamagedStore, NoSpaceForStore } from '../../store/engine/port.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { StoreRetired } from '../../store/table/buffered-table.ts';
import { BrokenInvariantError } from '../invariants.ts';
import { Changes, retryPauseMs, type MaybePromise } from '../waiting.ts';
import type { RoomBudgets } from './budgets.ts';
import type { HighTime } from './high-time.ts';
import { LandmarkWatch } from './landmark-watch.ts';
import type { Landmarks } from './landmarks.ts';
import { despiteLeaderChange } from './leader-change.ts';
import { LogEnd } from './log-end.ts';
import { LogFollower, type FollowParts, type FollowerOptions } from './log-follower.ts';
import { LogRecord } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';
import { PartitionLife, type FollowTasks } from './partition-life.ts';
import { ReadPosition } from './read-position.ts';
import { RecordReader } from './record-reader.ts';
import { RecordRouter, type RoomListener, type RouterOptions } from './record-router.ts';
import { remainsOf } from './remains.ts';
import { StoreCheck } from './store-check.ts';
import { FULL, StoreKeeper, type KeeperOptions } from './store-keeper.ts';
import type { WatchNotes } from './watch-notes.ts';
import { Watcher } from './watcher.ts';

const RETRY_MS_MAX = 2000;
/** Far below the day after which a broker forgets a producer, and would accept an outdated sequence number. */
const SILENCE_MS_MAX = 60_000;
/** Callers that try again at once must not spin. */
const NO_SPACE_PAUSE_MS = 1000;
const NO_SPACE =
  'the storage is too full for the store of this topic. Delete rooms until it fits: export and deletion still work (docs/reference/edge.md#a-full-object)';
const CLOCK_SKEW_MS_MAX = 5000;
const FAILURES_BEFORE_WARNING = 5;
/** The store pauses between its attempts, so that these take about ten seconds. */
const ERASURE_ATTEMPTS_MAX = 6;

export interface FollowOptions extends RouterOptions, KeeperOptions, FollowerOptions {
  readonly budgets?: RoomBudgets | undefined;
  readonly highTime?: HighTime | undefined;
  readonly watchNotes?: WatchNotes | undefined;
  /** The listeners have missed records, or have seen some that the log does not have any more. */
  readonly onGap: () => void;
}

const isNotAvailable = (error: unknown): boolean =>
  error instanceof BrokerError && error.code === ErrorCode.OFFSET_NOT_AVAILABLE;

export class FollowedPartition {
  readonly client: PartitionClient;
  readonly hasRows: boolean;
  readonly seals: TopicSeals;
  /** Notified when records have been applied, and when the state changes. */
  readonly changes: Changes;
  readonly router: RecordRouter;
  /** Undefined unless the topic has rows that pages may write, or that have a view. */
  readonly landmarks: Landmarks | undefined;
  /** Undefined unless the topic has a view. */
  readonly watcher: Watcher | undefined;
  /** When the server has last begun to follow the log, as it has to after any restore. */
  attachedMs: number;
  /** Called after each batch of a room server that was read from the log. */
  onServersBatch: () => void = () => {};
  /** Counts how often the server has begun to read the log again. */
  restarts = 0;
  /** Counts the steps in which the store builds indexes. `changes` is notified of each. */
  buildSteps = 0;
  /** When the store first caught up, by the monotonic clock. Infinity until then. */
  firstReadMs = Infinity;
  readonly #options: FollowOptions;
  readonly #life: PartitionLife;
  readonly #position: ReadPosition;
  readonly #reader: RecordReader;
  readonly #end: LogEnd;
  /** The last proof of the log's end that it has read up to. */
  #proven = { number: 0, end: Infinity };
  readonly #check: StoreCheck;
  readonly #keeper: StoreKeeper;
  readonly #follower: LogFollower;
  readonly #watch: LandmarkWatch | undefined;
  #lastError: unknown;
  /** Resolves `started`. */
  #onStarted!: () => void;
  /** Resolves when the store has caught up, or has turned out to need long for that, or the partition is closed. */
  readonly started: Promise<void> = new Promise((resolve) => (this.#onStarted = resolve));

  constructor(options: FollowOptions) {
    const { client, store, budgets, landmarks, watchNotes, warnings } = options;
    const { clock } = client.cluster.host;
    this.#options = options;
    this.client = client;
    this.hasRows = options.hasRows;
    this.seals = new TopicSeals(client.topic);
    this.changes = new Changes(clock);
    this.router = new RecordRouter(client, options, this.changes);
    this.#life = new PartitionLife(this.#tasks(), this.changes, clock);
    this.#position = new ReadPosition(clock, options.highTime);
    this.#reader = new RecordReader(client, this, budgets, () => this.router.roomCount);
    this.#end = new LogEnd(client, this.changes);
    this.#check = new StoreCheck(options);
    this.landmarks = landmarks;
    this.attachedMs = clock.wallTimeMs();
    const shared = landmarks && {
      landmarks,
      place: client,
      clock,
      changes: this.changes,
      warnings,
    };
    this.watcher =
      shared &&
      watchNotes &&
      new Watcher({ ...shared, notes: watchNotes, recordAt: (offset) => this.recordAt(offset) });
    this.#watch = shared && new LandmarkWatch({ ...shared, watcher: this.watcher });
    const parts: FollowParts = {
      life: this.#life,
      position: this.#position,
      check: this.#check,
      reader: this.#reader,
      router: this.router,
      changes: this.changes,
      format: this,
      watch: this.#watch,
      onAttached: () => this.#noteAttached(),
      onRestart: () => this.#restart(),
      onServersBatch: () => this.onServersBatch(),
      onSlow: this.#onStarted,
    };
    this.#keeper = new StoreKeeper(options, parts);
    this.#follower = new LogFollower(options, parts);
    store.onBuildStep = () => {
      this.buildSteps++;
      this.changes.notify();
    };
    this.whenUpToDate()
      .then(() => void (this.firstReadMs = clock.monotonicMs()))
      .then(this.#onStarted, this.#onStarted);
  }

  /** Its id where it was created. It changes if the topic is created again, but not by a move or a link. */
  get topicId(): string {
    return this.#keeper.firstId;
  }

  /** The description of a table that the app has. The table '' is the topic itself. */
  tableOf(table: string): IndexedTable {
    const name = joinName(this.client.topic, table);
    return this.#options.store.tables.find((it) => it.name === name)!;
  }

  /** Says why a selection has no answer, if its schema has turned out to give other values each time, or its index has no space. */
  whyUnstable(selection: Scanned): string | undefined {
    const { store } = this.#options;
    if (store.lacksSpaceFor(selection))
      return `the storage has no space for the index over ${selection.fields.join(', ')}: delete rows or rooms, or remove an index`;
    const { staleIndexes } = store;
    return selection.indexing === 'output' ? staleIndexes.whyUnstable(selection) : undefined;
  }

  /** The store has everything below. */
  get nextOffset(): number {
    return this.#position.checkpoint.nextOffset;
  }

  get nextSequence(): number | undefined {
    return this.#position.nextSequence;
  }

  /** Retention has removed the records below. */
  get logStart(): number {
    return this.#position.logStart;
  }

  /** The store knows each record that the log has ever had from this offset on. */
  get wholeFrom(): number {
    return this.#position.wholeFrom;
  }

  /** How long the log keeps a tombstone at least. */
  get tombstonesMs(): number {
    return this.#options.tombstonesMs;
  }

  /** Whether the store would know a write at this offset, even if its record has left the log. */
  knowsWriteAt(offset: number): boolean {
    return offset >= this.wholeFrom || this.#check.hasInheritedWriteAt(offset);
  }

  /** No server has accepted a record below `nextOffset` later than this, also if its clock is ahead. */
  get latestMs(): number {
    const nowMs = Math.floor(this.client.cluster.host.clock.wallTimeMs());
    const lastMs = this.#position.checkpoint.lastBatch?.maxTimestampMs ?? nowMs;
    return Math.max(nowMs, Math.min(lastMs, nowMs + CLOCK_SKEW_MS_MAX));
  }

  /** As in `Checkpoint`. */
  get highMs(): number | undefined {
    return this.#position.checkpoint.highMs;
  }

  /** Whether the store is dropping its old entries. */
  get isExpiring(): boolean {
    return this.#life.isExpiring;
  }

  /** False while the store is being loaded or built. Until then `ask` rejects. */
  get hasCaughtUp(): boolean {
    return this.#life.hasCaughtUp;
  }

  /** Whether the store has reached the end of the log, and the leader has answered lately. */
  get isUpToDate(): boolean {
    return this.#life.hasCaughtUp && this.#hasHeardLately();
  }

  whenUpToDate(): Promise<boolean> {
    return this.changes.until(() => this.isUpToDate);
  }

  /** Whether the server may write: the store is up to date, and nothing holds writes back. */
  get isCurrent(): boolean {
    return this.#life.mayWrite && this.#hasHeardLately();
  }

  whenCurrent(timeoutMs?: number): Promise<boolean> {
    return this.changes.until(() => this.isCurrent, timeoutMs);
  }

  /** Why writes are held back, if they are. */
  get hold(): string | undefined {
    return this.#life.holds[0];
  }

  /** The error that keeps the server from following the log or from writing the store, if there is one. */
  get error(): unknown {
    return this.#life.isFailing ? this.#lastError : this.#options.store.writeError;
  }

  /** Whether the store has stopped following the log until something is deleted there. */
  get lacksSpace(): boolean {
    return (
      this.#options.store.writeError instanceof NoSpaceForStore && this.#life.holds.includes(FULL)
    );
  }

  /** Makes writes wait until the result is called. Each hold needs a reason of its own. */
  holdWrites(reason: string): () => void {
    this.#life.send({ type: 'writes.held', reason });
    return () => this.#life.send({ type: 'writes.released', reason });
  }

  /** Resolves when the store has everything that was acknowledged before the call, to whichever server. */
  async sync(): Promise<void> {
    await this.#readUpTo(await despiteLeaderChange(this, this.#end.ask));
  }

  /** The next `sync` does not take the word of a broker that may have been replaced as the leader. That costs a mark. */
  doubtLeader(): void {
    this.#end.doubt();
  }

  /** All that was acknowledged before the call lies below the result. Unlike `sync`, it does not wait for the store. */
  async endOffset(): Promise<number> {
    const end = await despiteLeaderChange(this, this.#end.ask);
    return this.hasCaughtUp ? Math.max(end, this.nextOffset) : end;
  }

  /** Runs `work` after `sync`, and as `despiteDamage` does. */
  async whenSynced<T>(work: () => Promise<T>): Promise<T> {
    await this.sync();
    return this.despiteDamage(work);
  }

  /** If the store turns out to be damaged, `work` runs once more when that is built again. */
  async despiteDamage<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      const isOfStore = error instanceof DamagedStore || error instanceof StoreRetired;
      const isOfRebuild = !this.#life.hasCaughtUp && isNotAvailable(error);
      if (!isOfStore && !isOfRebuild) throw error;
      await this.sync();
      return work();
    }
  }

  get proofCount(): number {
    return this.#end.proofCount;
  }

  /**
   * Waits for an offset that a page has from some server, which may be ahead of this one. Resolves with false only if
   * the log certainly did not have it. With the `proofCount` of the time when the page named the offset, any later proof
   * serves. Otherwise requests that wait for their turn would each need a new one, and there is only one in a second.
   */
  async reach(offset: number, proofCount = Infinity): Promise<boolean> {
    if (this.#proven.number > proofCount && offset >= this.#proven.end && offset >= this.nextOffset)
      return false;
    if (offset >= this.nextOffset) await this.sync();
    if (offset < this.nextOffset) return true;
    const number = this.proofCount + 1;
    const end = await despiteLeaderChange(this, () => this.#end.prove());
    await this.#readUpTo(end);
    this.#proven = { number, end };
    return offset < end;
  }

  async #readUpTo(end: number): Promise<void> {
    const isReached = (): boolean => this.#life.hasCaughtUp && this.nextOffset >= end;
    // A rebuild, an import or a conversion can take longer.
    const progress = (): number => this.nextOffset + this.buildSteps;
    do {
      const from = progress();
      if (this.lacksSpace && !isReached()) {
        await this.changes.pause(NO_SPACE_PAUSE_MS);
        if (this.lacksSpace) throw this.client.error(ErrorCode.KAFKA_STORAGE_ERROR, NO_SPACE);
      }
      const hasEnded = await this.changes.until(
        () => isReached() || this.lacksSpace,
        SILENCE_MS_MAX,
      );
      if (!hasEnded && progress() === from && !this.#life.isLoading)
        throw this.client.error(
          ErrorCode.REQUEST_TIMED_OUT,
          'the server has not read the latest records',
        );
    } while (!isReached());
  }

  /** Asks the store, at once. A damaged store is built again. */
  async ask<T>(query: (store: RoomStore) => MaybePromise<T>): Promise<T> {
    if (!this.#life.hasCaughtUp) throw this.client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
    try {
      return await query(this.#options.store.state);
    } catch (error) {
      if (error instanceof DamagedStore) this.#options.store.fail(error);
      throw error;
    }
  }

  /** As `ask`, for a caller that cannot wait. */
  askNow<T>(query: (store: RoomStore) => T): T {
    if (!this.#life.hasCaughtUp) throw this.client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
    try {
      return query(this.#options.store.state);
    } catch (error) {
      if (error instanceof DamagedStore) this.#options.store.fail(error);
      throw error;
    }
  }

  /** As `ask`, for a shortcut. Undefined after any failure, which `ask` then meets and reports. */
  peek<T>(query: (store: RoomStore) => T): T | undefined {
    try {
      return this.#life.hasCaughtUp ? query(this.#options.store.state) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Whether the files of the store may still have rows of an erasure that it has read. */
  get needsErasure(): boolean {
    return this.#options.store.needsErasure;
  }

  /** Resolves when no file of the store has a row that was deleted or replaced so far. It outlasts a few failed writes. */
  async whenErased(): Promise<void> {
    if (!this.hasRows) return;
    await this.whenSynced(async () => {
      for (let attempt = 1; ; attempt++)
        try {
          return await this.#options.store.whenErased();
        } catch (error) {
          if (attempt === ERASURE_ATTEMPTS_MAX || this.#options.store.isRetired) throw error;
        }
    });
  }

  /** Reads the first of a room's offsets from the log. Some are found by hashes, so the room of each record is checked. */
  async read(room: string, offsets: readonly number[]): ReturnType<RecordReader['read']> {
    const { records, count } = await despiteLeaderChange(this, () => this.#reader.read(offsets));
    return { records: records.filter((record) => record.room === room), count };
  }

  /** Undefined unless all of them are in memory. */
  readRecent(offsets: readonly number[]): LogRecord[] | undefined {
    return this.#reader.recent(offsets);
  }

  /** Of any room. */
  readAll(offsets: readonly number[]): Promise<LogRecord[]> {
    return despiteLeaderChange(this, () => this.#reader.readAll(offsets));
  }

  /** Undefined if the log does not have it any more. */
  async recordAt(offset: number): Promise<LogRecord | undefined> {
    const [record] = offset < this.logStart ? [] : await this.readAll([offset]);
    return record?.mark === 'gap' ? undefined : record;
  }

  async row(room: string, key: string, orTombstone = false): Promise<LogRecord | undefined> {
    const row = await this.ask(({ rows }) => rows.get(room, key, orTombstone));
    return row && new LogRecord({ room, row });
  }

  /** Returns a function that removes the listener. */
  listen(room: string, listener: RoomListener): () => void {
    this.router.add(room, listener);
    return () => this.router.remove(room, listener);
  }

  /** Runs until `changes` is closed. */
  run(): Promise<void> {
    return this.#life.run();
  }

  /** Nothing that the server has concluded from the log counts any more. */
  doubt(error: unknown): void {
    const { topic, partition } = this.client;
    this.#options.logger.error('the room server has failed', { topic, partition, error });
    this.#keeper.reject('it is damaged');
  }

  #tasks(): FollowTasks {
    const { topic, partition, cluster } = this.client;
    return {
      load: () => this.#keeper.load(),
      clear: (cause) => this.#keeper.clear(cause),
      check: () => this.#keeper.check(() => this.isUpToDate),
      follow: () => this.#follower.follow(),
      expire: () => this.#keeper.expire(() => remainsOf(this)),
      pause: (failures) =>
        this.changes.pause(retryPauseMs(cluster.host.random, failures, RETRY_MS_MAX)),
      reportFailure: (error, failures) => {
        this.#lastError = error;
        this.#noteAttached();
        if (error instanceof BrokenInvariantError) this.doubt(error);
        if (failures < FAILURES_BEFORE_WARNING || this.changes.isClosed) return;
        const message = 'a topic with rooms cannot be read';
        this.#options.warnings.warn(message, { topic, partition, error });
      },
    };
  }

  #noteAttached(): void {
    this.attachedMs = this.client.cluster.host.clock.wallTimeMs();
    this.#watch?.onAttached();
  }

  #restart(): void {
    this.restarts++;
    this.watcher?.onRestart();
    this.#noteAttached();
    this.#position.logStart = 0;
    this.#reader.forget();
    this.#options.onGap();
    this.changes.notify();
  }

  #hasHeardLately(): boolean {
    return this.client.cluster.host.clock.monotonicMs() - this.#follower.fetchedMs < SILENCE_MS_MAX;
  }
}
