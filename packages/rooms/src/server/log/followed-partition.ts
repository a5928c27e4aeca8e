/**
 * Follows one partition of the app's topics. Each committed record goes into the store, and then to those who listen
 * to its room. Everything that the server knows about a room comes through here, including its own writes.
 */
import { Fetched } from '@odradek/client/internals';
import type { Logger } from '@odradek/ports';
import { ErrorCode, SHARED_PRODUCER_ID, batchesIn, incrementSequence } from '@odradek/protocol';
import { DamagedStore } from '../../store/engine/port.ts';
import type { Stores } from '../../store/open-stores.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { StoreRetired } from '../../store/table/buffered-table.ts';
import type { RoomBudgets } from './budgets.ts';
import { BrokenInvariantError, assert } from '../invariants.ts';
import type { Counters } from '../monitoring/counters.ts';
import { Changes, retryPauseMs, type MaybePromise } from '../waiting.ts';
import { MarkOfBatch, NOTHING_READ, type BatchHeader, type Checkpoint } from './checkpoint.ts';
import type { HeldBatch } from './direct-port.ts';
import { LogEnd } from './log-end.ts';
import type { FetchedData } from './log-port.ts';
import { LogRecord } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';
import { ReadProgress } from './read-progress.ts';
import { remainsOf } from './remains.ts';
import { RecordReader } from './record-reader.ts';
import { RecordRouter, type RoomListener, type RouterOptions } from './record-router.ts';
import { StoreCheck, type CheckOptions } from './store-check.ts';
import { TopicSeals } from '@odradek/protocol/seal';

const FETCH_BYTES = 512 * 1024;
/** A compressed fetch can hold a thousand times its size. What follows after so many bytes is fetched again. */
const APPLIED_BYTES_MAX = 8 * FETCH_BYTES;
const FETCH_WAIT_MS = 10_000;
const RETRY_MS_MAX = 2000;
/** A leader that is cut off from its cluster answers fetches as if nothing was written. Metadata reveals it. */
const METADATA_AGE_MS_MAX = 30_000;
/** Far below the day after which a broker forgets a producer, and would accept an outdated sequence number. */
const SILENCE_MS_MAX = 60_000;
const CLOCK_SKEW_MS_MAX = 5000;
const FAILURES_BEFORE_WARNING = 5;

export interface FollowOptions extends RouterOptions, CheckOptions {
  readonly stores: Pick<Stores, 'upgrade'>;
  /** The id of the topic that `partitionCount` was agreed for. */
  readonly topicId: string;
  readonly firstId: string;
  /**
   * Resolves with the first id of the topic that has replaced that one. Rejects if the servers use another number of
   * partitions for it.
   */
  readonly checkPartitions: (topicId: string, partitionCount: number) => Promise<string>;

  readonly budgets?: RoomBudgets | undefined;
  readonly logger: Logger;
  readonly counters: Counters;
  /** Records that have just arrived are held back until the result resolves. */
  readonly beforeDelivery: () => Promise<void> | undefined;
  /** Whether `beforeDelivery` would not wait. */
  readonly mayDeliver: () => boolean;
  /** The listeners have missed records, or have seen some that the log does not have any more. */
  readonly onGap: () => void;
}

export class FollowedPartition {
  readonly client: PartitionClient;
  readonly hasRows: boolean;
  readonly seals: TopicSeals;
  /** Its id where it was created. It changes if the topic is created again, but not by a move or a link. */
  topicId: string;
  /** Notified after each fetch, and each held batch. */
  readonly changes: Changes;
  readonly router: RecordRouter;
  /** Called after each batch of a room server that was read from the log. */
  onServersBatch: () => void = () => {};
  /** Counts how often the server has begun to read the log again. */
  restarts = 0;
  /** Counts the steps in which the store builds indexes. `changes` is notified of each. */
  buildSteps = 0;
  /** Whether the store is dropping its old entries. */
  isExpiring = false;
  /** Retention has removed the records below. */
  logStart = 0;
  readonly #options: FollowOptions;
  readonly #reader: RecordReader;
  readonly #end: LogEnd;
  readonly #check: StoreCheck;
  readonly #progress: ReadProgress;
  #checkpoint: Checkpoint;
  #checkedTopicId: string;
  #hasCaughtUp = false;
  /** 'interrupted': the store has failed, but what it has written is sound. */
  #fault: 'damaged' | 'interrupted' | undefined;

  /** Set while the store has no memory for further records. */
  #stored: Promise<void> | undefined;
  #fetchedMs = -Infinity;
  #verifiedMs = -Infinity;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.client = options.client;
    this.hasRows = options.hasRows;
    this.seals = new TopicSeals(options.client.topic);
    this.topicId = options.firstId;
    this.#checkedTopicId = options.topicId;
    this.changes = new Changes(options.client.cluster.host.clock);
    this.#reader = new RecordReader(
      options.client,
      this,
      options.budgets,
      () => this.router.roomCount,
    );
    this.router = new RecordRouter(options.client, options, this.changes);
    options.client.handler.onCommitted = (batch, logStart) => this.#takeHeld(batch, logStart);
    this.#end = new LogEnd(options.client, this.changes);
    this.#checkpoint = (options.store.checkpoint as Checkpoint | undefined) ?? NOTHING_READ;
    this.#check = new StoreCheck(options);
    options.store.onFailure = (error) => this.#onStoreFailure(error);
    options.store.onBuildStep = () => {
      this.buildSteps++;
      this.changes.notify();
    };
    this.#progress = new ReadProgress(options.client, options.logger);
  }

  /** The store has everything below. */
  get nextOffset(): number {
    return this.#checkpoint.nextOffset;
  }

  /** The store knows each record that the log has ever had from this offset on. */
  get wholeFrom(): number {
    return this.#checkpoint.wholeFrom ?? this.nextOffset;
  }

  /** Whether the store would know a write at this offset, even if its record has left the log. */
  knowsWriteAt(offset: number): boolean {
    return offset >= this.wholeFrom || this.#check.hasInheritedWriteAt(offset);
  }

  /** No server has accepted a record below `nextOffset` later than this, also if its clock is ahead. */
  get latestMs(): number {
    const nowMs = Math.floor(this.client.cluster.host.clock.wallTimeMs());
    const lastMs = this.#checkpoint.lastBatch?.maxTimestampMs ?? nowMs;
    return Math.max(nowMs, Math.min(lastMs, nowMs + CLOCK_SKEW_MS_MAX));
  }

  get nextSequence(): number | undefined {
    const { inherited } = this.#check;
    return (inherited?.nextOffset === this.nextOffset ? inherited : this.#checkpoint).nextSequence;
  }

  /** Whether the store has reached the end of the log, and the leader has answered lately. */
  get isCurrent(): boolean {
    return this.#hasCaughtUp && this.#nowMs() - this.#fetchedMs < SILENCE_MS_MAX;
  }

  whenCurrent(timeoutMs?: number): Promise<boolean> {
    return this.changes.until(() => this.isCurrent, timeoutMs);
  }

  /** Resolves when the store has everything that was acknowledged before the call, to whichever server. */
  async sync(): Promise<void> {
    await this.#readUpTo(await this.#end.ask());
  }

  /** Runs `work` after `sync`. If the store turns out to be damaged, it runs once more when that is built again. */
  async whenSynced<T>(work: () => Promise<T>): Promise<T> {
    await this.sync();
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof DamagedStore || error instanceof StoreRetired)) throw error;
      await this.sync();
      return work();
    }
  }

  /**
   * Waits for an offset that a page has from some server, which may be ahead of this one. Resolves with false only if
   * the log certainly did not have it.
   */
  async reach(offset: number): Promise<boolean> {
    if (offset >= this.nextOffset) await this.sync();
    if (offset < this.nextOffset) return true;
    const end = await this.#end.prove();
    await this.#readUpTo(end);
    return offset < end;
  }

  async #readUpTo(end: number): Promise<void> {
    const isReached = (): boolean => this.#hasCaughtUp && this.nextOffset >= end;
    // A rebuild or an import can take longer.
    for (
      let from = this.nextOffset;
      !(await this.changes.until(isReached, SILENCE_MS_MAX));
      from = this.nextOffset
    )
      if (this.nextOffset <= from)
        throw this.client.error(
          ErrorCode.REQUEST_TIMED_OUT,
          'the server has not read the latest records',
        );
  }

  /** Asks the store, at once. A damaged store is built again. */
  async ask<T>(query: (store: RoomStore) => MaybePromise<T>): Promise<T> {
    if (!this.#hasCaughtUp) throw this.client.error(ErrorCode.OFFSET_NOT_AVAILABLE);
    try {
      return await query(this.#options.store.state);
    } catch (error) {
      if (error instanceof DamagedStore) this.#options.store.fail(error);
      throw error;
    }
  }

  /** As `ask`, for a shortcut. Undefined after any failure, which `ask` then meets and reports. */
  peek<T>(query: (store: RoomStore) => T): T | undefined {
    try {
      return this.#hasCaughtUp ? query(this.#options.store.state) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Resolves when no file of the store has a row that was deleted or replaced so far. */
  whenErased(): Promise<void> {
    return this.hasRows
      ? this.whenSynced(() => this.#options.store.whenErased())
      : Promise.resolve();
  }

  /** Reads the first of a room's offsets from the log. Some are found by hashes, so the room of each record is checked. */
  async read(room: string, offsets: readonly number[]): ReturnType<RecordReader['read']> {
    const { records, count } = await this.#reader.read(offsets);
    return { records: records.filter((record) => record.room === room), count };
  }

  /** Undefined unless all of them are in memory. */
  readRecent(offsets: readonly number[]): LogRecord[] | undefined {
    return this.#reader.recent(offsets);
  }

  /** As `read`, of any room. */
  readSome(offsets: readonly number[]): ReturnType<RecordReader['read']> {
    return this.#reader.read(offsets);
  }

  /** Of any room. */
  readAll(offsets: readonly number[]): Promise<LogRecord[]> {
    return this.#reader.readAll(offsets);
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
  async run(): Promise<void> {
    const { topic, partition, cluster } = this.client;
    for (let failures = 0; !this.changes.isClosed;) {
      try {
        if (failures > 0)
          await this.changes.pause(retryPauseMs(cluster.host.random, failures, RETRY_MS_MAX));
        const isOld = this.#nowMs() - this.#verifiedMs > METADATA_AGE_MS_MAX;
        if (failures > 0 || isOld || this.#fault || !this.client.isStillConnected)
          await this.#verify();
        if (!this.changes.isClosed) await this.#fetch();
        failures = 0;
      } catch (error) {
        if (error instanceof BrokenInvariantError) this.doubt(error);
        if (++failures >= FAILURES_BEFORE_WARNING && !this.changes.isClosed)
          this.#options.warnings.warn('a topic with rooms cannot be read', {
            topic,
            partition,
            error,
          });
      }
    }
  }

  /** Nothing that the server has concluded from the log counts any more. */
  doubt(error: unknown): void {
    const { topic, partition } = this.client;
    this.#options.logger.error('the room server has failed', { topic, partition, error });
    [this.#fault, this.#hasCaughtUp] = ['damaged', false];
  }

  #onStoreFailure(error: unknown): void {
    const { logger, store } = this.#options;
    logger.error('a store of rooms has failed', { store: store.name, error });
    this.#fault = error instanceof DamagedStore ? 'damaged' : (this.#fault ?? 'interrupted');
    this.#hasCaughtUp = false;
  }

  /** A lack of file descriptors, for instance, must not cost the writes that the store remembers. */
  async #goBackToWritten(): Promise<void> {
    const { store } = this.#options;
    this.#restart();
    try {
      await store.load();
    } catch (error) {
      if (error instanceof DamagedStore) return this.#onStoreFailure(error);
      throw error;
    }
    this.#checkpoint = (store.checkpoint as Checkpoint | undefined) ?? NOTHING_READ;
    if (this.#fault === 'interrupted') this.#fault = undefined;
  }

  async #verify(): Promise<void> {
    const { topic, partition } = this.client;
    const { topicId, partitions } = await this.client.describe().catch(async (error: unknown) => {
      if (this.#check.isTopicGone(error) && this.nextOffset > 0)
        await this.#clear('the topic was deleted');
      throw error;
    });
    this.#check.noteTopic();
    if (partitions.length !== this.#options.partitionCount && partition === 0)
      this.#options.warnings.warn(
        'the number of partitions has changed, but rooms stay where they are: records in other partitions reach no page',
        { topic, partitions: partitions.length, used: this.#options.partitionCount },
      );
    if (this.#fault === 'interrupted') await this.#goBackToWritten();
    const cause =
      this.#fault === 'damaged'
        ? 'it is damaged'
        : await this.#check.whyOutdated(this.#checkpoint, topicId, this.isCurrent);
    if (cause !== undefined) await this.#clear(cause);
    await this.#options.stores.upgrade(
      this.#options.store,
      async (old) => (await this.#check.whyNotInLog(old as Checkpoint, topicId)) === undefined,
    );
    if (topicId !== this.#checkedTopicId) {
      this.#hasCaughtUp = false;
      this.topicId = await this.#options.checkPartitions(topicId, partitions.length);
      this.#checkedTopicId = topicId;
    }
    this.#checkpoint = { ...this.#checkpoint, topicId };
    this.#verifiedMs = this.#nowMs();
  }

  async #clear(cause: string): Promise<void> {
    const { topic, partition } = this.client;
    this.#options.logger.warn('the store of rooms is built again', { topic, partition, cause });
    this.#restart();
    // If clearing fails, it is tried again.
    this.#fault = 'damaged';
    await this.#options.store.clear();
    [this.#checkpoint, this.#fault] = [NOTHING_READ, undefined];
    this.#check.reset();
  }

  #restart(): void {
    this.restarts++;
    this.#hasCaughtUp = false;
    this.logStart = 0;
    this.#reader.forget();

    this.#options.onGap();
    this.changes.notify();
  }

  async #fetch(): Promise<void> {
    const waitMs = this.#hasCaughtUp ? FETCH_WAIT_MS : 0;
    const data = await this.client.follow(this.nextOffset, FETCH_BYTES, waitMs);
    if (data === undefined) return this.#skipDeleted();
    const fetchedMs = this.#nowMs();
    const bytes = data.records?.length ?? 0;
    await this.#stored;
    if (bytes > 0) await this.#options.beforeDelivery();
    if (this.changes.isClosed) return;
    const end = data.lastStableOffset < 0 ? data.highWatermark : data.lastStableOffset;
    this.#setLogStart(data.logStartOffset);
    this.#options.counters.noteTime(this.#nowMs());
    const { records, unpackedBytes } = this.#apply(data);
    if (this.#check.mayMissDeletions(this.#checkpoint)) {
      [this.#hasCaughtUp, this.#verifiedMs] = [false, -Infinity];
      return;
    }
    if (this.nextOffset >= end) this.#reader.remember(records, bytes + unpackedBytes);
    this.#hasCaughtUp ||= this.nextOffset >= end && this.#fault === undefined;
    this.#fetchedMs = fetchedMs;
    this.#stored = this.#advance(bytes);
    this.#progress.note(
      this.nextOffset,
      data.logStartOffset,
      this.#hasCaughtUp ? this.nextOffset : end,
    );
    this.changes.notify();
    await this.#stored;
    this.#stored = undefined;
    // The log ends with a gap that compaction has left, or a quota holds records back.
    if (bytes === 0 && this.nextOffset < end) await this.changes.pause(RETRY_MS_MAX / 10);
  }

  /** The leader's log has the latest records in memory, so these are not remembered. */
  #takeHeld({ records, sequence, sizeBytes }: HeldBatch, logStart: number): boolean {
    if (this.#stored !== undefined || !this.#hasCaughtUp || this.changes.isClosed) return false;
    if (!this.#options.mayDeliver()) return false;
    const { offset: baseOffset, timestampMs } = records[0]!;
    assert(baseOffset === this.nextOffset, 'a held batch follows what was read');
    assert(
      sequence === (this.nextSequence ?? sequence),
      'a batch is committed only if its server has seen all earlier ones',
    );
    this.#setLogStart(logStart);
    this.#options.counters.noteTime(this.#nowMs());
    for (const record of records) this.#route(new LogRecord(record, this));
    const header = {
      baseOffset,
      lastOffsetDelta: records.length - 1,
      producerId: SHARED_PRODUCER_ID,
      baseSequence: sequence,
      recordCount: records.length,
      maxTimestampMs: timestampMs,
    };
    this.#passed(header, baseOffset + records.length, records.length);
    this.#stored = this.#advance(sizeBytes);
    this.changes.notify();
    return true;
  }

  #advance(logBytes: number): Promise<void> | undefined {
    const { store, warnings, counters } = this.#options;
    counters.followedBytes += logBytes;
    if (this.#hasCaughtUp && store.isExpiryDue(this.#checkpoint.wallTimeMs)) {
      this.isExpiring = true;
      store
        .expire(() => remainsOf(this))
        .catch((error: unknown) => {
          if (!this.changes.isClosed)
            warnings.warn('old entries stay in a store of rooms for another day', {
              store: store.name,
              error,
            });
        })
        .finally(() => (this.isExpiring = false));
    }
    return store.advance(this.#check.toStore(this.#checkpoint), logBytes);
  }

  #setLogStart(offset: number): void {
    this.logStart = Math.max(this.logStart, offset);
    this.#options.store.setLogStart(this.logStart);
  }

  /** Retention has removed records before this server read them. */
  async #skipDeleted(): Promise<void> {
    const start = await this.client.offsetAt('start');
    if (start <= this.nextOffset) throw this.client.error(ErrorCode.OFFSET_OUT_OF_RANGE);
    if (this.#hasCaughtUp) this.#restart();
    const { topicId, wallTimeMs } = this.#checkpoint;
    this.#checkpoint = {
      ...NOTHING_READ,
      topicId,
      wallTimeMs,
      nextOffset: start,
      wholeFrom: start,
    };
  }

  /** Returns the records that are worth keeping, and the bytes that decompression has added. */
  #apply(data: FetchedData): { records: readonly LogRecord[]; unpackedBytes: number } {
    const { topic, partition, cluster } = this.client;
    const bytes = data.records ?? new Uint8Array(0);
    const fetched = new Fetched(bytes, data.abortedTransactions ?? []);
    const applied: LogRecord[] = [];
    let unpackedBytes = 0;
    for (const batch of batchesIn(bytes)) {
      if (unpackedBytes > APPLIED_BYTES_MAX) break;
      const { records, nextOffset } = fetched.read(cluster.host, topic, partition, this.nextOffset);
      let count = 0;
      for (const each of records) {
        const record = new LogRecord(each, this);
        if (record.mark !== 'gap') count++;
        if (batch.compression !== undefined) unpackedBytes += record.sizeBytes;
        // Others would push out the records that pages need, and keep the collector busy.
        if (this.#route(record)) applied.push(record);
      }
      this.#passed(batch, nextOffset, count);
      if (batch.producerId === SHARED_PRODUCER_ID) this.onServersBatch();
    }
    return { records: applied, unpackedBytes };
  }

  #route(record: LogRecord): boolean {
    assert(record.offset >= this.nextOffset, 'a record is applied once');
    if (record.mark === 'deleted' || record.mark === 'erased') this.#reader.forget();
    return this.router.route(record);
  }

  /** `count` records of the batch have been applied. */
  #passed(batch: BatchHeader, nextOffset: number, count: number): void {
    this.#checkpoint = {
      topicId: this.#checkpoint.topicId,
      nextOffset,
      wholeFrom: count < nextOffset - this.nextOffset ? nextOffset : this.wholeFrom,
      nextSequence:
        batch.producerId === SHARED_PRODUCER_ID
          ? incrementSequence(batch.baseSequence, batch.lastOffsetDelta + 1)
          : this.nextSequence,
      lastBatch: new MarkOfBatch(batch),
      wallTimeMs: this.client.cluster.host.clock.wallTimeMs(),
    };
    const delivered = this.router.takeDeliveredCount();
    // A Kafka program can write any timestamp, and another server's clock may be ahead.
    if (delivered > 0 && batch.producerId === SHARED_PRODUCER_ID) {
      const ageMs = this.#checkpoint.wallTimeMs - batch.maxTimestampMs;
      this.#options.counters.deliveries.add(Math.max(0, ageMs), delivered);
    }
  }

  #nowMs(): number {
    return this.client.cluster.host.clock.monotonicMs();
  }
}
