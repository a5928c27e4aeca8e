/** The path of a committed record: from the log into the store, and then to those who listen to its room. */
import { Fetched } from '@odradek/client/internals';
import type { Clock, Logger } from '@odradek/ports';
import { ErrorCode, SHARED_PRODUCER_ID, batchesIn } from '@odradek/protocol';
import type { PartitionStore } from '../../store/partition-store.ts';
import { assert } from '../invariants.ts';
import type { Counters } from '../monitoring/counters.ts';
import type { Changes } from '../waiting.ts';
import { SMALL_BATCH_RECORDS, weightAfter } from '../work-budget.ts';
import type { HeldBatch } from './direct-port.ts';
import type { LandmarkWatch } from './landmark-watch.ts';
import type { BatchHeader, FetchedData } from './log-port.ts';
import { LogRecord, isEmptyMark, type TopicFormat } from './log-record.ts';
import type { PartitionClient } from './partition-client.ts';
import type { PartitionLife } from './partition-life.ts';
import type { ReadPosition } from './read-position.ts';
import { ReadProgress } from './read-progress.ts';
import type { RecordReader } from './record-reader.ts';
import type { RecordRouter } from './record-router.ts';
import type { StoreCheck } from './store-check.ts';

const FETCH_BYTES = 512 * 1024;
/** A compressed fetch can hold a thousand times its size. What follows after so many bytes is fetched again. */
const APPLIED_BYTES_MAX = 8 * FETCH_BYTES;
const FETCH_WAIT_MS = 10_000;
const GAP_PAUSE_MS = 200;
/** While a new store builds its indexes, it fetches this often. */
const INDEXES_WAIT_MS = 1000;
/** A leader that is cut off from its cluster answers fetches as if nothing was written. A check reveals it. */
const CHECK_INTERVAL_MS = 30_000;
/** So many rows take a few milliseconds. Other work can get the thread between two steps. */
const RECORDS_PER_STEP = 64;
/** A server that starts does not wait for a partition with more than this left to read. */
const SHORT_READ_BYTES = 2 * FETCH_BYTES;

export interface FollowerOptions {
  readonly client: PartitionClient;
  readonly store: PartitionStore;
  readonly logger: Logger;
  readonly counters: Counters;
  /** Records that have just arrived are held back until the result resolves. */
  readonly beforeDelivery: () => Promise<void> | undefined;
  /** Whether `beforeDelivery` would not wait. */
  readonly mayDeliver: () => boolean;
}

/** What the parts of a followed partition share. */
export interface FollowParts {
  readonly life: PartitionLife;
  readonly position: ReadPosition;
  readonly check: StoreCheck;
  readonly reader: RecordReader;
  readonly router: RecordRouter;
  readonly changes: Changes;
  readonly format: TopicFormat;
  readonly watch: LandmarkWatch | undefined;
  /** The connection to the leader has changed, so the log may be another one. */
  onAttached(): void;
  /** The server is about to skip records, or to read them again. */
  onRestart(): void;
  onServersBatch(): void;
  /** The store needs long to catch up. */
  onSlow(): void;
}

/** What the steps of one fetch have applied. */
interface Applied {
  /** The records that are worth keeping in memory. */
  readonly records: LogRecord[];
  /** The bytes that decompression has added. */
  unpackedBytes: number;
}

export class LogFollower {
  /** When the leader has last answered a fetch. */
  fetchedMs = -Infinity;
  readonly #options: FollowerOptions;
  readonly #parts: FollowParts;
  readonly #clock: Clock;
  readonly #progress: ReadProgress;
  /** Set while the store has no memory for further records. */
  #backpressure: Promise<void> | undefined;
  /** Whether the last fetch has reached the end of the log. */
  #wasAtEnd = false;

  constructor(options: FollowerOptions, parts: FollowParts) {
    this.#options = options;
    this.#parts = parts;
    this.#clock = options.client.cluster.host.clock;
    this.#progress = new ReadProgress(options.client, options.logger);
    options.client.handler.onCommitted = this.#takeHeld.bind(this);
  }

  /** Applies records until the store has to be checked, loaded or cleared. */
  async follow(): Promise<void> {
    const { life, changes } = this.#parts;
    const untilMs = this.#clock.monotonicMs() + CHECK_INTERVAL_MS;
    if (changes.isClosed) return;
    let mayGoOn = await this.#fetch();
    if (mayGoOn) life.send({ type: 'fetch.succeeded' });
    while (mayGoOn && life.isSound && !changes.isClosed) {
      if (!this.#options.client.isStillConnected) return this.#parts.onAttached();
      if (this.#clock.monotonicMs() > untilMs) return;
      mayGoOn = await this.#fetch();
    }
  }

  /** Resolves with false if it was broken off. */
  async #fetch(): Promise<boolean> {
    const { client, store, beforeDelivery } = this.#options;
    const { life, position, reader, changes } = this.#parts;
    const waitMs = life.hasCaughtUp ? FETCH_WAIT_MS : 0;
    const data = await client.follow(position.checkpoint.nextOffset, FETCH_BYTES, waitMs);
    if (data === undefined) return this.#skipDeleted();
    const fetchedMs = this.#clock.monotonicMs();
    const bytes = data.records?.length ?? 0;
    await this.#whenStoreHasMemory();
    if (bytes > 0) await beforeDelivery();
    const end = data.lastStableOffset < 0 ? data.highWatermark : data.lastStableOffset;
    if (!life.hasCaughtUp && this.#bytesLeft(data, end) > SHORT_READ_BYTES) {
      this.#parts.onSlow();
      if (life.isSound) store.postponeIndexes();
    }
    const applied = await this.#applyInSteps(data);
    if (applied === undefined) return false;
    const { nextOffset } = position.checkpoint;
    this.fetchedMs = fetchedMs;
    this.#wasAtEnd = nextOffset >= end;
    const lacksIndexes = this.#wasAtEnd && !life.hasCaughtUp && !store.catchUpIndexes();
    if (this.#wasAtEnd) {
      this.#parts.watch?.onEnd(nextOffset);
      reader.remember(applied.records, bytes + applied.unpackedBytes);
      if (!life.hasCaughtUp && !lacksIndexes) life.send({ type: 'end.reached' });
    }
    this.#progress.note(nextOffset, data.logStartOffset, life.hasCaughtUp ? nextOffset : end);
    void this.#advance(bytes);
    await this.#whenStoreHasMemory();
    this.#backpressure = undefined;
    if (lacksIndexes) await changes.until(() => store.catchUpIndexes(), INDEXES_WAIT_MS);
    // The log ends with a gap that compaction has left, or a quota holds records back.
    if (bytes === 0 && nextOffset < end) await changes.pause(GAP_PAUSE_MS);
    return true;
  }

  /** Estimates how much of the log is not applied yet, by the density of what has just been fetched. */
  #bytesLeft({ records }: FetchedData, end: number): number {
    const from = this.#parts.position.checkpoint.nextOffset;
    const last = [...batchesIn(records ?? new Uint8Array(0))].at(-1);
    return last === undefined ? 0 : (records!.length * (end - from)) / (last.nextOffset - from);
  }

  /** Resolves with undefined if the store must not take the rest. */
  async #applyInSteps(data: FetchedData): Promise<Applied | undefined> {
    const { store, counters } = this.#options;
    const { life, position, check, changes } = this.#parts;
    const applied: Applied = { records: [], unpackedBytes: 0 };
    const steps = this.#stepsOf(data, applied);
    const step = (): 'more' | 'done' | 'stopped' => {
      if (changes.isClosed || !life.isSound) return 'stopped';
      this.#setLogStart(data.logStartOffset);
      counters.noteTime(this.#clock.monotonicMs());
      const isDone = steps.next().done;
      if (check.mayMissDeletions(position.checkpoint)) {
        life.send({ type: 'end.lost' });
        return 'stopped';
      }
      if (isDone) return 'done';
      void this.#advance(0);
      return 'more';
    };
    // A new message does not stand in line behind long reads.
    let outcome = this.#wasAtEnd ? step() : await store.state.step(step);
    while (outcome === 'more') {
      await this.#whenStoreHasMemory();
      outcome = await store.state.step(step);
    }
    return outcome === 'done' ? applied : undefined;
  }

  /** While the store has readers, a step never ends within a batch of a room server, which may hold a transaction. */
  *#stepsOf(data: FetchedData, applied: Applied): Generator<undefined, void> {
    const { topic, partition, cluster } = this.#options.client;
    const { life, position, format } = this.#parts;
    const bytes = data.records ?? new Uint8Array(0);
    const fetched = new Fetched(bytes, data.abortedTransactions ?? []);
    let inStep = 0;
    for (const batch of batchesIn(bytes)) {
      if (applied.unpackedBytes > APPLIED_BYTES_MAX) return;
      if (inStep >= RECORDS_PER_STEP) {
        inStep = 0;
        yield;
      }
      const from = position.checkpoint.nextOffset;
      const { records, nextOffset } = fetched.read(cluster.host, topic, partition, from);
      const isOfServer = batch.producerId === SHARED_PRODUCER_ID;
      const hasServersTime = isOfServer || isEmptyMark(records, format);
      if (nextOffset > from)
        this.#parts.watch?.onBatch(batch, position.checkpoint, life.hasCaughtUp, hasServersTime);
      let count = 0;
      for (const each of records) {
        if (inStep >= RECORDS_PER_STEP && !(isOfServer && life.hasCaughtUp)) {
          this.#passed(batch, each.offset, count, hasServersTime);
          count = 0;
          inStep = 0;
          yield;
        }
        const record = new LogRecord(each, format);
        inStep++;
        if (record.mark !== 'gap') count++;
        if (batch.compression !== undefined) applied.unpackedBytes += record.sizeBytes;
        // Others would push out the records that pages need, and keep the collector busy.
        if (this.#route(record)) applied.records.push(record);
      }
      this.#passed(batch, nextOffset, count, hasServersTime);
      if (isOfServer) this.#parts.onServersBatch();
    }
  }

  /** The leader's log has the latest records in memory, so these are not remembered. */
  #takeHeld(batch: HeldBatch, logStart: number): boolean {
    const { records, baseOffset, baseSequence } = batch;
    const { life, position, changes, format } = this.#parts;
    if (this.#backpressure !== undefined || !life.hasCaughtUp || changes.isClosed) return false;
    if (!this.#options.mayDeliver()) return false;
    assert(baseOffset === position.checkpoint.nextOffset, 'a held batch follows what was read');
    assert(
      baseSequence === (position.nextSequence ?? baseSequence),
      'a batch is committed only if its server has seen all earlier ones',
    );
    if (logStart > position.logStart) this.#setLogStart(logStart);
    const startMs = this.#clock.monotonicMs();
    this.#options.counters.noteTime(startMs);
    this.#parts.watch?.onBatch(batch, position.checkpoint, true, true);
    for (const record of records) this.#route(new LogRecord(record, format));
    if (format.hasRows && records.length > SMALL_BATCH_RECORDS) {
      const { handler } = this.#options.client;
      const tookMs = this.#clock.monotonicMs() - startMs;
      handler.recordWeight = weightAfter(handler.recordWeight ?? 1, records.length, tookMs);
    }
    this.#passed(batch, baseOffset + records.length, records.length, true);
    void this.#advance(batch.sizeBytes);
    return true;
  }

  #route(record: LogRecord): boolean {
    const { position, reader, router } = this.#parts;
    assert(record.offset >= position.checkpoint.nextOffset, 'a record is applied once');
    if (record.mark === 'deleted' || record.mark === 'erased') reader.forget();
    this.#parts.watch?.onRecord(record);
    return router.route(record);
  }

  #passed(batch: BatchHeader, nextOffset: number, count: number, hasServersTime: boolean): void {
    const { position, router } = this.#parts;
    position.pass(batch, nextOffset, count, hasServersTime);
    const delivered = router.deliveredCount;
    router.deliveredCount = 0;
    // A Kafka program can write any timestamp, and another server's clock may be ahead.
    if (delivered > 0 && batch.producerId === SHARED_PRODUCER_ID) {
      const ageMs = position.checkpoint.wallTimeMs - batch.maxTimestampMs;
      this.#options.counters.deliveries.add(Math.max(0, ageMs), delivered);
    }
  }

  /** Tells the store, and those who wait, how far the server has come. Returns the backpressure. */
  #advance(logBytes: number): Promise<void> | undefined {
    const { store, counters } = this.#options;
    const { life, position, check, changes } = this.#parts;
    counters.followedBytes += logBytes;
    if (life.hasCaughtUp && store.isExpiryDue(position.checkpoint.wallTimeMs))
      life.send({ type: 'expiry.due' });
    this.#backpressure = store.advance(check.toStore(position.checkpoint), logBytes);
    changes.notify();
    return this.#backpressure;
  }

  /** Rejects when the partition is closed. Otherwise a server with a full disk could never leave it, and delete its store. */
  #whenStoreHasMemory(): Promise<unknown> | undefined {
    if (this.#backpressure === undefined) return undefined;
    const { changes } = this.#parts;
    let hasMemory = false;
    void this.#backpressure.then(() => {
      hasMemory = true;
      changes.notify();
    });
    return changes.until(() => hasMemory);
  }

  #setLogStart(offset: number): void {
    const { position } = this.#parts;
    position.logStart = Math.max(position.logStart, offset);
    this.#options.store.setLogStart(position.logStart);
  }

  /** Retention has removed records before this server read them. */
  async #skipDeleted(): Promise<boolean> {
    const { client } = this.#options;
    const { life, position } = this.#parts;
    const start = await client.offsetAt('start');
    if (start <= position.checkpoint.nextOffset) throw client.error(ErrorCode.OFFSET_OUT_OF_RANGE);
    if (life.hasCaughtUp) {
      life.send({ type: 'end.lost' });
      this.#parts.onRestart();
    }
    position.skipTo(start);
    return true;
  }
}
