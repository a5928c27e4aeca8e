/**
 * Knows which databases the log follows, and so which rows take no other writes (followed-rows.ts).
 *
 * A server with a bridge keeps a *note* for its database in the state topic, and all servers read these. A database is
 * uninstalled while the servers are stopped, so nobody can remove its note then. Therefore a note has to be renewed, and a
 * server removes one that it has watched for five minutes without that. The time in which no server runs does not count.
 */
import { ClientClosed } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { partitionOfRoom } from '../../records/partition.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Changes } from '../waiting.ts';
import { AdoptedRows } from './adopted-rows.ts';
import {
  isFollowed,
  type DatabaseCopies,
  type FollowedDatabase,
  type FollowedSources,
} from './followed-rows.ts';
import type { LogRecord } from './log-record.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its keys are the ids of the databases, and a value counts the renewals. */
const ROOM = '\u0000followed';
const RENEWAL_MS = 60_000;
const NOTE_SILENCE_MS_MAX = 300_000;

export interface FollowedRowsParts {
  readonly logs: RoomLogs;
  readonly clock: Clock;
  readonly warnings: RareWarnings;
}

type Source = FollowedDatabase['source'];

export class FollowedRows {
  readonly adopted: AdoptedRows;
  readonly #parts: FollowedRowsParts;
  readonly #changes: Changes;
  /** Those of this server's bridges, each with the source that the log has been told. */
  readonly #own = new Map<FollowedDatabase, Source>();
  /** When this server has last seen each note, by the id of its database. */
  readonly #notes = new Map<string, number>();
  #isWatching = false;

  constructor(parts: FollowedRowsParts) {
    this.adopted = new AdoptedRows(parts.logs);
    this.#parts = parts;
    this.#changes = new Changes(parts.clock);
  }

  /** False in an app without a bridge, where no write has to read its row for `has`. */
  get mayExist(): boolean {
    return this.#own.size > 0 || this.#notes.size > 0;
  }

  get sources(): FollowedSources {
    const own = Array.from(this.#own.keys(), ({ source }) => source);
    return [...own, ...Array.from(this.#notes.keys(), (id) => ({ id }))];
  }

  /** Those of this server's bridges. */
  get copies(): readonly DatabaseCopies[] {
    return [...this.#own.keys()].flatMap((it) => (it.source !== 'uninstalled' && it.copies) || []);
  }

  /** Whether only other servers can reach a database that the log follows. */
  get lacksBridge(): boolean {
    const own = Array.from(this.#own.keys(), ({ source }) => source);
    const isOwn = (id: string): boolean =>
      own.some((it) => (typeof it === 'string' ? it === 'unknown' : it.id === id));
    return ![...this.#notes.keys()].every(isOwn);
  }

  mayFollow(id: string): boolean {
    return this.sources.some((it) => (typeof it === 'string' ? it === 'unknown' : it.id === id));
  }

  /** `topic` is the name of the topic that stores the row. */
  has(topic: string, row: LogRecord | undefined): boolean {
    if (row === undefined) return false;
    if (this.adopted.isEmpty) return row.group !== undefined && isFollowed(this.sources, row);
    const partition = partitionOfRoom(row.room, this.#parts.logs.partitionCountOf(topic));
    return isFollowed(this.sources, row, this.adopted.at({ topic, partition }, row.offset));
  }

  /** To be called when the state topic has been read. */
  async open(): Promise<void> {
    await this.adopted.open();
    const { partition } = this.#parts.logs.state;
    partition.listen(ROOM, { onRecord: (record) => this.#see(record) });
    if (partition.peek(({ rooms }) => rooms.get(ROOM).rows) === 0) return;
    for (const row of await partition.despiteDamage(() => readRows(partition, ROOM)))
      this.#see(row);
  }

  close(): void {
    this.#changes.close();
  }

  /** As `BridgePort.protectRows`. */
  async follow(database: FollowedDatabase, serving: Promise<void>): Promise<void> {
    if (!this.#own.has(database)) this.#own.set(database, 'unknown');
    if (database.source === 'unknown') return;
    await serving;
    const { source } = database;
    for (const id of this.#endedBy(this.#own.get(database)!, source)) await this.#remove(id);
    if (typeof source === 'object' && !this.#notes.has(source.id)) await this.#renew(source.id);
    this.#own.set(database, source);
    this.#watch();
  }

  /** The databases that the log no longer follows when a bridge has found another source. */
  #endedBy(before: Source, now: Source): string[] {
    if (typeof before === 'object')
      return typeof now === 'object' && now.id === before.id ? [] : [before.id];
    const hasNone = [...this.#own.keys()].every(({ source }) => source === 'uninstalled');
    return before === 'unknown' && hasNone ? [...this.#notes.keys()] : [];
  }

  #see({ key, value }: LogRecord): void {
    if (value === null) this.#notes.delete(key!);
    else this.#notes.set(key!, this.#parts.clock.monotonicMs());
    this.#watch();
  }

  #watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    // It rejects only when the server closes.
    this.#keepNotes().catch(() => {});
  }

  async #keepNotes(): Promise<void> {
    do {
      await this.#changes.pause(RENEWAL_MS);
      await this.#renewAndExpire().catch((error: unknown) => {
        if (error instanceof ClientClosed) throw error;
        this.#parts.warnings.warn('the note of a followed database cannot be written', { error });
      });
    } while (this.mayExist);
    this.#isWatching = false;
  }

  async #renewAndExpire(): Promise<void> {
    const { clock, logs, warnings } = this.#parts;
    const silenceOf = (id: string): number =>
      clock.monotonicMs() - (this.#notes.get(id) ?? -Infinity);
    // A bridge that has not reached its database yet keeps all notes.
    const kept = Array.from(this.#own.keys()).flatMap(({ source }) => {
      if (typeof source === 'object') return source.id;
      return source === 'unknown' ? [...this.#notes.keys()] : [];
    });
    for (const id of kept) if (silenceOf(id) > RENEWAL_MS / 2) await this.#renew(id);
    for (const id of this.#notes.keys()) {
      // A server that was cut off has yet to read the renewals.
      if (silenceOf(id) >= NOTE_SILENCE_MS_MAX) await logs.state.partition.sync();
      if (!this.#notes.has(id) || silenceOf(id) < NOTE_SILENCE_MS_MAX) continue;
      await this.#remove(id);
      warnings.warn(
        'no server has a bridge any more, so the rows of its tables take other writes',
        {
          source: id,
        },
      );
    }
  }

  #renew(id: string): Promise<void> {
    return this.#parts.logs.changeState(ROOM, id, (count = '0') => String(Number(count) + 1));
  }

  async #remove(id: string): Promise<void> {
    await this.#parts.logs.changeState(ROOM, id, (count) => (count === undefined ? count : null));
    this.#notes.delete(id);
  }
}
