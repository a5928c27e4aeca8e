/** A store with a log in memory, for tests. */
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import type { Engine } from '../../store/engine/port.ts';
import { createMemoryEngine, openStores, type Stores, type Table } from '../../store/index.ts';
import type { PartitionStore } from '../../store/partition-store.ts';
import type { IndexedTable } from '../../store/state/index-entries.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { BufferedTable } from '../../store/table/buffered-table.ts';
import { BYTES } from '../../store/table/codecs.ts';
import { keysUnder } from '../../store/table/keys.ts';
import { applyRecord } from './apply-record.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { LogRecord } from './log-record.ts';

export const DAY_MS = 86_400_000;
/** The offsets pass 2^32. */
export const FIRST: number = 2 ** 32 - 300;
export const NOTHING: LogRecord = new LogRecord({
  offset: 0,
  timestampMs: 0,
  key: null,
  value: null,
  headers: [],
});

/** The engine needs no time, so all work in the background has ended by then. */
// oxlint-disable-next-line no-restricted-globals
export const idle = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0));
export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export class Partition {
  readonly clock: ManualClock = new ManualClock();
  readonly engine: Engine = createMemoryEngine();
  readonly log: LogRecord[] = [];
  readonly logged: string[] = [];
  readonly hasRows: boolean;
  /** For the next `open`. */
  tables: IndexedTable[] = [];
  unusedFileMs: number | undefined;
  stores!: Stores;
  store!: PartitionStore;
  table!: Table;

  constructor(hasRows: boolean) {
    this.hasRows = hasRows;
  }

  get state(): RoomStore {
    return this.store.state;
  }

  get nextOffset(): number {
    return FIRST + this.log.length;
  }

  /** Whatever was open is killed. */
  async open(memoryBytes?: number, hasQuotas = true): Promise<this> {
    await this.store?.close();
    const log = (message: string): void => void this.logged.push(message);
    const logger = { ...silentLogger, info: log, warn: log, error: log };
    const { engine, clock } = this;
    this.stores = openStores({ engine, clock, random: seededRandom(1), logger, memoryBytes });
    this.store = this.stores.storeOf(
      't-0',
      this.hasRows,
      hasQuotas,
      this.tables,
      this.unusedFileMs,
    );
    await this.store.load();
    this.table = await engine.open('t-0');
    return this;
  }

  catchUp(): Promise<void> | undefined {
    for (const record of this.log.slice(Number(this.store.checkpoint ?? 0)))
      applyRecord(this.store, record, this.hasRows);
    return this.advance();
  }

  add(fields: Partial<LogRecord>): LogRecord {
    const usual = { room: 'r', key: this.hasRows ? '' : null, author: 'ada', value: bytes('{}') };
    const timestampMs = this.clock.wallTimeMs();
    const place = {
      offset: this.nextOffset,
      timestampMs,
      acceptedMs: fields.timestampMs ?? timestampMs,
    };
    const record = NOTHING.with({ ...usual, ...place, ...fields });
    this.log.push(record);
    applyRecord(this.store, record, this.hasRows);
    return record;
  }

  addMany(count: number, fields: Partial<LogRecord> = {}): Promise<void> | undefined {
    for (let at = 0; at < count; at++) this.add({ key: `k${at}`, sequence: at, ...fields });
    return this.advance();
  }

  advance(logBytes = 0): Promise<void> | undefined {
    return this.store.advance(this.log.length, logBytes);
  }

  async expire(days: number, lacks = (_: number): boolean => false): Promise<void> {
    this.clock.advance(days * DAY_MS);
    await this.store.expire(async () => ({ count: 0, lacks }));
    await this.store.write();
  }

  /** Each key with its value. */
  written(): string[] {
    const all = new BufferedTable(this.table).entries(keysUnder(''), BYTES, 500);
    return Array.from(all, ([key, value]) => key + new TextDecoder().decode(value));
  }

  /** What a snapshot needs of it. */
  get followed(): FollowedPartition {
    return Object.assign(Object.create(this) as FollowedPartition, {
      changes: { pause: async () => {} },
      ask: async (query: (store: RoomStore) => unknown) => query(this.state),
      read: async (_: string, [first]: number[]) => ({
        records: [this.log[first! - FIRST]],
        count: 1,
      }),
    });
  }
}
