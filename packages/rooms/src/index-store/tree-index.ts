/** Turns the records of a partition into the entries of its tree. */
import {
  changesOf,
  DELETION,
  EVENT,
  inverted,
  putGroup,
  putNumber,
  REMOVED,
  ROW,
  STAMP,
  SUB_KEY,
  summaryOf,
  VALUE,
  WRITE,
  type Kind,
} from './entries.ts';
import { Hashes } from './keyed-hash.ts';
import type {
  Between,
  Change,
  EarlierWrite,
  LastChanges,
  PartitionIndex,
  RowsOfRoom,
  Sizes,
} from './partition-index.ts';
import { Queries, type RoomsPage } from './queries.ts';
import { minuteOf, type Shared } from './run-folder.ts';
import type { RunTree } from './run-tree.ts';
import type { Upkeep } from './upkeep.ts';

export class TreeIndex implements PartitionIndex {
  readonly #shared: Shared;
  readonly #upkeep: Upkeep;
  readonly #tree: RunTree;
  readonly #hashes: Hashes;
  #logStart: number;
  #hasRows: boolean;
  /** The clock is read once between two checkpoints. */
  #minute: number | undefined;

  constructor(shared: Shared, upkeep: Upkeep, tree: RunTree) {
    this.#shared = shared;
    this.#upkeep = upkeep;
    this.#tree = tree;
    this.#hashes = new Hashes(tree.folder.hashKey);
    this.#logStart = tree.storedProgress.logStart;
    this.#hasRows = tree.storedProgress.hasRows;
  }

  get checkpoint(): unknown {
    return this.#tree.storedProgress.checkpoint;
  }

  addEvent(room: string, offset: number, timestampMs: number, author: string | null): void {
    const at = this.#add(this.#hashes.room(room), EVENT, timestampMs);
    putNumber(this.#words, at + SUB_KEY, offset);
    this.#putName(at + VALUE, author);
  }

  addRow(room: string, key: string, offset: number, timestampMs: number, isDeleted: boolean): void {
    this.#hasRows = true;
    const at = this.#add(this.#hashes.room(room), ROW, isDeleted ? this.#now() : timestampMs);
    this.#putName(at + SUB_KEY, key);
    putNumber(this.#words, at + VALUE, offset, isDeleted);
  }

  addWrite(
    room: string,
    writer: string,
    sequence: number,
    offset: number,
    isRefused: boolean,
  ): void {
    const at = this.#add(this.#hashes.writer(room, writer), WRITE, this.#now());
    putNumber(this.#words, at + SUB_KEY, inverted(sequence));
    putNumber(this.#words, at + VALUE, offset, isRefused);
  }

  deleteRoom(room: string, offset: number): void {
    this.#delete(this.#hashes.room(room), offset);
  }

  addChange(room: string, offset: number, timestampMs: number, change: Change): void {
    const group = this.#hashes.room(room);
    const addEvent = (to: Uint32Array, ofEvent: number, stamp: number, author: number): void => {
      const at = this.#add(to, EVENT, stamp);
      putNumber(this.#words, at + SUB_KEY, ofEvent);
      this.#words.fill(author, at + VALUE, at + STAMP);
    };
    addEvent(changesOf(group), offset, timestampMs, 0);
    this.#delete(summaryOf(group), offset);
    if (change.type === 'removed')
      return addEvent(group, change.offset, change.timestampMs, REMOVED);
    const isErasure = change.type === 'erased';
    const at = isErasure
      ? this.#add(summaryOf(group), DELETION, 0)
      : this.#add(changesOf(group), ROW, 0);
    if (isErasure) this.#putName(at + SUB_KEY, change.author);
    else putNumber(this.#words, at + SUB_KEY, change.offset);
    putNumber(this.#words, at + VALUE, offset);
  }

  addSize(owner: string, offset: number, bytes: number, row: string | undefined): void {
    const kind = row === undefined ? EVENT : ROW;
    const at = this.#add(this.#hashes.owner(owner), kind, bytes === 0 ? this.#now() : bytes);
    if (row === undefined) {
      putNumber(this.#words, at + SUB_KEY, offset);
      this.#putName(at + VALUE, null);
    } else {
      this.#putName(at + SUB_KEY, row);
      putNumber(this.#words, at + VALUE, offset, bytes === 0);
    }
  }

  deleteSizes(owner: string, offset: number): void {
    this.#delete(this.#hashes.owner(owner), offset);
  }

  setLogStart(offset: number): void {
    this.#logStart = Math.max(this.#logStart, offset);
  }

  advance(checkpoint: unknown, logBytes: number): Promise<void> | undefined {
    this.#minute = undefined;
    this.#tree.commit({ checkpoint, logStart: this.#logStart, hasRows: this.#hasRows }, logBytes);
    return this.#upkeep.changed(this.#tree);
  }

  clear(): Promise<void> {
    this.#logStart = 0;
    this.#hasRows = false;
    const cleared = this.#tree.clear();
    void this.#upkeep.changed(this.#tree);
    return cleared;
  }

  events(room: string, range: Between, count: number, end: 'oldest' | 'newest'): Promise<number[]> {
    return this.#ask((queries) => queries.events(room, range, count, end === 'newest'));
  }

  changes(room: string, range: Between, count: number): Promise<number[]> {
    return this.#ask((queries) => queries.changes(room, range, count));
  }

  edits(room: string, range: Between): Promise<ReadonlyMap<number, number>> {
    return this.#ask((queries) => queries.edits(room, range));
  }

  lastChanges(room: string, author?: string): Promise<LastChanges> {
    return this.#ask((queries) => queries.lastChanges(room, author));
  }

  hasEvent(room: string, offset: number, timestampMs: number): Promise<boolean> {
    return this.#ask((queries) => queries.hasEvent(room, offset, timestampMs));
  }

  countEvents(
    room: string,
    after: number,
    exceptAuthor: string,
    countMax: number,
  ): Promise<number> {
    return this.#ask((queries) => queries.countEvents(room, after, exceptAuthor, countMax));
  }

  row(room: string, key: string, orTombstone = false): Promise<number | undefined> {
    return this.#ask((queries) => queries.row(room, key, orTombstone));
  }

  rows(room: string, after: number): Promise<RowsOfRoom> {
    return this.#ask((queries) => queries.rows(room, after));
  }

  allRows(range: Between, count: number): Promise<Float64Array> {
    return this.#ask((queries) => queries.allRows(range, count));
  }

  write(room: string, writer: string, sequence: number): Promise<EarlierWrite> {
    return this.#ask((queries) => queries.write(room, writer, sequence));
  }

  lastWrite(room: string, writer: string): Promise<number> {
    return this.#ask((queries) => queries.lastWrite(room, writer));
  }

  deletedAt(room: string): Promise<number> {
    return this.#ask((queries) => queries.deletedAt(room));
  }

  sizes(owner: string): Promise<Sizes> {
    return this.#ask((queries) => queries.sizes(owner));
  }

  rooms(after: string | undefined, count: number): Promise<RoomsPage> {
    return this.#ask((queries) => queries.rooms(after, count));
  }

  get #words(): Uint32Array {
    return this.#tree.table.unsorted;
  }

  #add(group: Uint32Array, kind: Kind, stamp: number): number {
    const at = this.#tree.table.add();
    putGroup(this.#words, at, group, kind);
    this.#words[at + STAMP] = stamp;
    return at;
  }

  #delete(group: Uint32Array, offset: number): void {
    const at = this.#add(group, DELETION, 0);
    putNumber(this.#words, at + SUB_KEY, 0);
    putNumber(this.#words, at + VALUE, offset);
  }

  #putName(at: number, name: string | null): void {
    const hash = name === null ? undefined : this.#hashes.name(name);
    this.#words[at] = hash?.[0] ?? 0;
    this.#words[at + 1] = hash?.[1] ?? 0;
  }

  #now(): number {
    return (this.#minute ??= minuteOf(this.#shared.clock));
  }

  #ask<T>(query: (queries: Queries) => Promise<T>): Promise<T> {
    return this.#tree.read((runs) =>
      query(new Queries(runs, this.#logStart, this.#hashes, this.#shared.slices)),
    );
  }
}
