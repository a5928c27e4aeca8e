/** Keeps the state of one partition in its table: how far it has come, when it is tidied, and how it begins anew. */
import type { Clock, Logger, Random, WorkSlices } from '@odradek/ports';
import type { DiskWork } from './disk-work.ts';
import { DamagedStore, type Table } from './engine/port.ts';
import type { IndexName, IndexedTable } from './state/index-entries.ts';
import { Hashes, type HashKey } from './state/keyed-hash.ts';
import {
  FORMAT_VERSION,
  FORMAT_WITH_INDEXES,
  FORMAT_WITH_LONG_TEXTS,
  FORMAT_WITH_SCHEMES,
  SPACES,
  type Header,
  type Inheritance,
} from './state/layout.ts';
import { REMEMBERED_MS, RoomStore } from './state/room-store.ts';
import { IndexWarnings } from './state/index-warnings.ts';
import { StaleIndexes } from './state/stale-indexes.ts';
import { BufferedTable, StoreRetired, retired } from './table/buffered-table.ts';
import { jsonCodec } from './table/codecs.ts';
import type { Steps } from './table/lists.ts';
import type { Buffered, WriteBehind } from './write-behind.ts';

const HEADER = jsonCodec<Header>();
const FORMATS = [FORMAT_VERSION, FORMAT_WITH_INDEXES, FORMAT_WITH_SCHEMES, FORMAT_WITH_LONG_TEXTS];
const EXPIRY_PAUSE_MS = 86_400_000;
const EXPIRY_RECORDS_MIN = 10_000;

export interface StoreParts {
  readonly clock: Clock;
  readonly disk: DiskWork;
  readonly logger: Logger;
  readonly random: Random;
  readonly slices: WorkSlices;
  readonly writeBehind: WriteBehind;
  readonly hasSpaceForIndexes?: (() => boolean) | undefined;
}

export interface StoreContent {
  readonly hasRows: boolean;
  readonly hasQuotas: boolean;
  /** As in the app's limits. With it, the store has an index of files. */
  readonly unusedFileMs?: number | undefined;
  /** The store has their indexes, and no others. */
  readonly tables: readonly IndexedTable[];
}

/** What compaction has left of a log. */
export interface Remains {
  readonly count: number;
  /** False if in doubt. */
  readonly lacks: (offset: number) => boolean;
}

interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

export class PartitionStore implements Buffered {
  readonly name: string;
  readonly tables: readonly IndexedTable[];
  readonly staleIndexes: StaleIndexes;
  readonly #indexWarnings: IndexWarnings;
  /** `load` and `clear` replace it. */
  state!: RoomStore;
  /** The store is of no use until its owner has called `load` or `clear`. */
  onFailure: (error: unknown) => void = () => {};
  /** The build or the check of an index has come further. */
  onBuildStep: () => void = () => {};
  onFull: Buffered['onFull'] = () => {};
  unwrittenLogBytes = 0;
  /** Why the last write has failed. Undefined if it has succeeded. */
  writeError: unknown;
  /** Why its table could not be opened, cleared or written at the last attempt. Damage does not count: a rebuild mends it. */
  diskError: unknown;
  /** Whether it needs `load` or `clear`. */
  isRetired = true;
  readonly #parts: StoreParts;
  readonly #openTable: () => Promise<Table>;
  readonly #hasRows: boolean;
  readonly #hasQuotas: boolean;
  readonly #unusedFileMs: number | undefined;
  /** The first `load` or `clear` that succeeds sets these. */
  #engineTable!: Table;
  #table!: BufferedTable;
  #header!: Header;
  /** The engine's table takes one change at a time. Never rejects. */
  #changing: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  #tidying: Promise<void> | undefined;
  /** The state whose indexes are built, or are being built. */
  #indexed: RoomStore | undefined;
  /** The state whose indexes have been postponed. */
  #postponed: RoomStore | undefined;
  /** The state whose indexes are left unbuilt for lack of space. */
  #starved: RoomStore | undefined;
  /** Set while an erasure is wanted that has not begun. */
  #erasure: Waiter[] | undefined;
  /** Until its bytes in memory and of the log reach this sum, `advance` has nothing to start or to report. */
  #upkeepAt = 0;

  constructor(parts: StoreParts, name: string, open: () => Promise<Table>, content: StoreContent) {
    this.#parts = parts;
    this.name = name;
    this.#openTable = open;
    this.#hasRows = content.hasRows;
    this.#hasQuotas = content.hasQuotas;
    this.#unusedFileMs = content.unusedFileMs;
    this.tables = content.tables;
    this.#indexWarnings = new IndexWarnings(parts.logger, name);
    this.staleIndexes = new StaleIndexes(parts.clock, parts.logger, name);
  }

  /** Begins with what was last written. Rejects with `DamagedStore` if the table has to be cleared. */
  async load(): Promise<void> {
    this.#retire();
    await this.#inTurn(() => this.#open());
    if (this.#isClosed) throw retired();
    const written = new BufferedTable(this.#engineTable);
    const header = written.get(SPACES.header, HEADER);
    if (header === undefined && !written.hasKeysUnder('')) return this.#begin(this.#newHeader());
    if (header === undefined || !FORMATS.includes(header.version))
      throw new DamagedStore('its format is unknown');
    const lacksFiles = this.#unusedFileMs !== undefined && (header.filesEnd ?? 0) < header.end;
    // Only the log has the values of events.
    if (lacksFiles && !this.#hasRows) throw new DamagedStore('it lacks the index of files');
    if (this.#hasRows && (header.reusesEnd ?? 0) < header.end) header.reusesFrom = header.end;
    this.#begin(header);
    const stale = this.state.indexes.findStale();
    for (const index of stale) this.staleIndexes.note(index);
    if (stale.length > 0) this.#declareIndexes();
    header.hasRowBytes &&= this.#hasQuotas;
    if (this.#hasQuotas && !header.hasRowBytes) await this.#inSteps(this.state.rows.sumUp());
    if (lacksFiles) await this.#inSteps(this.state.files!.catchUp());
    if (!header.needsErasure) return;
    if (header.hasGarbage) return this.requestErasure();
    // If this fails, the next write says why.
    await this.#inTurn(() => this.#engineTable.erase()).then(
      () => (header.needsErasure = false),
      () => this.requestErasure(),
    );
  }

  /** What was last passed to `advance`. Undefined for an empty store. */
  get checkpoint(): unknown {
    return this.#header.checkpoint;
  }

  get inheritance(): Inheritance | undefined {
    return this.#header.inheritance;
  }

  set inheritance(inheritance: Inheritance | undefined) {
    this.#header.inheritance = inheritance;
  }

  get bufferedBytes(): number {
    return this.isRetired ? 0 : this.#table.bufferedBytes + this.state.eventQueue.bytes;
  }

  /** Whether its files may have rows that were erased. */
  get needsErasure(): boolean {
    return this.isRetired || this.#header.needsErasure;
  }

  get isUrgent(): boolean {
    return this.#erasure !== undefined && !this.#header.hasGarbage && !this.isRetired;
  }

  /** Comes before a record is applied. False if it has been, which happens when a batch was broken off. */
  takes(offset: number): boolean {
    if (offset < this.#header.end) return false;
    this.#header.end = offset + 1;
    if (this.#hasRows) this.#header.reusesEnd = offset + 1;
    if (this.#unusedFileMs !== undefined) this.#header.filesEnd = offset + 1;
    return true;
  }

  setLogStart(offset: number): void {
    if (offset <= this.#header.logStart) return;
    this.#header.logStart = offset;
    this.#upkeepAt = 0;
  }

  /**
   * Says that everything up to `checkpoint` (small, JSON) has been applied, from `logBytes` more bytes of the log. The
   * caller awaits the result before it applies more. If the memory is used up, that takes until a write has succeeded.
   */
  advance(checkpoint: unknown, logBytes: number): Promise<void> | undefined {
    if (this.isRetired) return undefined;
    this.#header.checkpoint = checkpoint;
    this.unwrittenLogBytes += logBytes;
    const bytes = this.bufferedBytes + this.unwrittenLogBytes;
    return bytes < this.#upkeepAt && !this.#header.hasGarbage ? undefined : this.#upkeep(bytes);
  }

  #upkeep(bytes: number): Promise<void> | undefined {
    const { writeBehind } = this.#parts;
    this.#tidy();
    const mayResume = this.#starved === this.state && this.#hasSpaceForIndexes;
    if (this.#indexed !== this.state || mayResume) void this.#buildIndexes();
    const backpressure = writeBehind.changed(this);
    this.#upkeepAt = backpressure === undefined ? bytes + writeBehind.unreportedBytesMax : 0;
    return backpressure;
  }

  /** An empty store takes a long log without its indexes. To build them afterwards is cheaper than to follow each update. */
  postponeIndexes(): void {
    if (this.#header.end > 0 || this.#header.indexes === undefined) return;
    this.state.indexEntries.postpone();
    this.#postponed = this.state;
  }

  /** Begins to build the postponed indexes, if there are any. Returns whether none is left to wait for. */
  catchUpIndexes(): boolean {
    if (this.#postponed !== this.state) return true;
    if (this.#header.indexes === undefined && !this.isRetired) {
      this.#declareIndexes();
      void this.#buildIndexes();
    }
    return this.state.indexEntries.unbuilt.length === 0 || this.#starved === this.state;
  }

  /** Whether the build of this index has stopped for lack of space. */
  lacksSpaceFor(index: IndexName): boolean {
    return (
      this.#starved !== undefined &&
      this.#starved === this.state &&
      this.state.indexEntries.find(index)?.build !== undefined
    );
  }

  /** The rows that were deleted or replaced so far are to leave the files soon. */
  requestErasure(): void {
    this.#header.needsErasure = true;
    this.state.requestErasure();
    this.#erasure ??= [];
    this.#upkeepAt = 0;
  }

  /** Resolves when they have. Rejects if the table cannot be written; the store goes on trying. */
  whenErased(): Promise<void> {
    if (this.isRetired) return Promise.reject(retired());
    return new Promise((resolve, reject) => {
      this.requestErasure();
      this.#erasure!.push({ resolve, reject });
      void this.advance(this.checkpoint, 0);
    });
  }

  /** An expiry reads everything. So it waits until half as much again was written, or for a month. */
  isExpiryDue(nowMs: number): boolean {
    const { expiredMs, expireAt, end } = this.#header;
    return nowMs - expiredMs > (end >= expireAt ? EXPIRY_PAUSE_MS : REMEMBERED_MS);
  }

  /** `survey` is called for a log of rows. */
  async expire(survey: () => Promise<Remains>): Promise<void> {
    const [header, state] = [this.#header, this.state];
    // One that is broken off is repeated after the pause.
    [header.expiredMs, header.expireAt] = [this.#parts.clock.wallTimeMs(), 0];
    await this.#writeNow();
    const { count, lacks } = this.#hasRows
      ? await survey()
      : { count: header.end - header.logStart, lacks: () => false };
    await this.#inBackground(state.expire(lacks));
    header.expireAt = header.end + Math.max(EXPIRY_RECORDS_MIN, Math.ceil(count / 2));
    await this.#writeNow();
  }

  /** For a change that the next start cannot read from the log. */
  async #writeNow(): Promise<void> {
    await this.write();
    void this.#parts.writeBehind.changed(this);
  }

  /** Forgets everything. With the key of an earlier index, the state can inherit from that. */
  async clear(hashKey?: HashKey): Promise<void> {
    this.#retire();
    await this.#inTurn(() => this.#open().then(() => this.#engineTable.clear()));
    this.#begin(this.#newHeader(hashKey));
  }

  /** For when a change may have been made in part. Nothing more is written. */
  fail(error: unknown): void {
    if (this.isRetired || error instanceof StoreRetired) return;
    this.#retire();
    this.onFailure(error);
  }

  write(hasTime?: () => boolean): Promise<void> {
    return this.#inTurn(() => this.#write(hasTime), true);
  }

  /** Writes nothing more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#retire();
    await this.#changing;
  }

  async #open(): Promise<void> {
    this.#engineTable ??= await this.#openTable();
  }

  async #write(hasTime: (() => boolean) | undefined): Promise<void> {
    const [table, header, logBytes] = [this.#table, this.#header, this.unwrittenLogBytes];
    const waiters = this.isUrgent ? this.#erasure : undefined;
    if (waiters !== undefined) this.#erasure = undefined;
    try {
      await table.write(
        () => table.put(SPACES.header, { ...header }, HEADER),
        waiters ? undefined : hasTime,
      );
      this.writeError = undefined;
      this.#upkeepAt = 0;
      this.unwrittenLogBytes = Math.max(0, this.unwrittenLogBytes - logBytes);
      if (waiters === undefined) return;
      await this.#engineTable.erase();
      header.needsErasure = this.#erasure !== undefined;

      for (const waiter of waiters) waiter.resolve();
    } catch (error) {
      this.writeError = error;
      if (waiters !== undefined) this.#erasure = [...waiters, ...(this.#erasure ?? [])];
      for (const waiter of this.#erasure?.splice(0) ?? []) waiter.reject(error);
      if (error instanceof DamagedStore) this.fail(error);
      throw error;
    }
  }

  #inTurn(change: () => Promise<void>, isWrite = false): Promise<void> {
    const changed = this.#changing.then(() => this.#parts.disk.note(change(), isWrite));
    this.#changing = changed.then(
      () => (this.diskError = undefined),
      (error: unknown) => {
        const isOfDisk = !(error instanceof DamagedStore || error instanceof StoreRetired);
        this.diskError = isOfDisk ? error : undefined;
      },
    );
    return changed;
  }

  #retire(): void {
    if (this.isRetired) return;
    this.isRetired = true;
    this.#table.retire();
    this.unwrittenLogBytes = 0;
    for (const waiter of this.#erasure?.splice(0) ?? []) waiter.reject(retired());
    void this.#parts.writeBehind.changed(this);
  }

  /** Removes deleted rooms, dropped indexes, and the rows and references that the log has lost. */
  #tidy(): void {
    if (this.#tidying !== undefined || this.isRetired) return;
    const { hasGarbage, rowsStart, logStart } = this.#header;
    const { rows, files } = this.state;
    let steps: Steps;
    if (hasGarbage) steps = this.state.collectGarbage();
    else if (this.#hasRows && rowsStart < logStart) steps = rows.followLogStart();
    else if (files?.isBehindLogStart) steps = files.followLogStart();
    else return;
    this.#tidying = this.#inBackground(steps).then(() => {
      this.#tidying = undefined;
      this.#tidy();
    });
  }

  async #buildIndexes(): Promise<void> {
    const { indexEntries } = (this.#indexed = this.state);
    const { clock, logger } = this.#parts;
    this.#starved = undefined;
    const indexes = indexEntries.unbuilt.map(
      ({ table, fields }) => `${table}(${fields.join(', ')})`,
    );
    if (indexes.length === 0) return;
    const [details, startMs] = [
      { store: this.name, indexes: indexes.join(' ') },
      clock.monotonicMs(),
    ];
    logger.info('indexes are being built: their queries wait', details);
    await this.#inBackground(this.#buildSteps(this.state));
    if (indexEntries.unbuilt.length > 0) return;
    logger.info('indexes are built', { ...details, ms: Math.round(clock.monotonicMs() - startMs) });
    // If this fails, the next write says why.
    await this.#writeNow().catch(() => {});
  }

  *#buildSteps(state: RoomStore): Steps {
    const steps = state.indexEntries.build(() => this.onBuildStep());
    for (; this.#hasSpaceForIndexes; yield) if (steps.next().done) return;
    this.#starved = state;
    const message = 'the storage has no space to build indexes, so their queries fail';
    this.#parts.logger.error(message, { store: this.name });
    this.onBuildStep();
  }

  get #hasSpaceForIndexes(): boolean {
    return this.#parts.hasSpaceForIndexes?.() ?? true;
  }

  /** Never rejects. */
  #inBackground(steps: Steps): Promise<void> {
    return this.#inSteps(steps).catch(() => {});
  }

  /** If a step throws, the store has failed. */
  async #inSteps(steps: Steps): Promise<void> {
    const step = (): boolean => {
      try {
        return steps.next().done === true;
      } catch (error) {
        this.fail(error);
        throw error;
      }
    };
    for (let isDone = false; !isDone;) {
      isDone = await this.#parts.slices.step(step);
      await this.#parts.writeBehind.changed(this);
    }
  }

  #begin(header: Header): void {
    const { clock, slices } = this.#parts;
    this.#header = header;
    this.isRetired = false;
    this.#upkeepAt = 0;
    this.#table = new BufferedTable(this.#engineTable);
    this.state = new RoomStore({
      ...{ table: this.#table, header, clock, slices, hasRows: this.#hasRows },
      unusedFileMs: this.#unusedFileMs,
      hashes: new Hashes(header.hashKey),
      indexWarnings: this.#indexWarnings,
      staleIndexes: this.staleIndexes,
      onIndexChecked: () => this.onBuildStep(),
      fail: (error) => this.fail(error),
      async run(steps) {
        let step = steps.next();
        while (!step.done) step = await slices.step(() => steps.next());
        return step.value;
      },
    });
    this.#declareIndexes();
  }

  #declareIndexes(): void {
    this.state.indexEntries.declare(this.tables, (index) => this.staleIndexes.take(index));
  }

  #newHeader(hashKey?: HashKey): Header {
    const { clock, random } = this.#parts;
    return {
      version: FORMAT_VERSION,
      hashKey: hashKey ?? [random.uint32(), random.uint32()],
      ...{ checkpoint: undefined, end: 0, logStart: 0, rowsStart: 0, prunedTo: 0 },
      ...{
        hasInherited: false,
        hasGarbage: false,
        needsErasure: false,
        hasRowBytes: this.#hasQuotas,
      },
      ...{ expiredMs: clock.wallTimeMs(), expireAt: EXPIRY_RECORDS_MIN },
    };
  }
}
