/**
 * The store of one view: the records that the session has sent, with the outbox's writes on top. Changes wait until
 * `advance` takes all of one moment. So a prediction or a schema may take its time, and no snapshot has half a change.
 */
import { SEEN_WRITES_MAX } from '../../wire/seen.ts';
import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import type { RoomMessage } from '../api.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import type { OrderedMap } from './ordered-map.ts';
import { Overlay, type Below, type Layer, type Records } from './overlay.ts';
import { isSameBytes, isSameRecord } from './same-record.ts';
import { Table, type Entry } from './table.ts';

/** What differs between rows and events. */
export interface RecordKind<V> {
  /** What a pending write makes of the records. It does not fail. */
  run(layer: Layer, below: Below): MaybePromise<Records>;
  /** Whether `run` gives the same for both. */
  isSameInput(one: CopiedRecord | undefined, other: CopiedRecord | undefined): boolean;
  /** Whether the record has a later version than this page, which therefore cannot read it. */
  isNewer?(record: CopiedRecord): boolean;
  /** Whether a record is ignored in favour of the one that it would replace. */
  ignores?(record: CopiedRecord, known: CopiedRecord): boolean;
  placeOf(record: CopiedRecord, before: Entry<V> | undefined): number;
  /** Undefined if the record does not fit the topic. */
  decode(id: string, record: CopiedRecord): MaybePromise<RoomMessage<V> | undefined>;
}

/** The outbox at one moment. */
export interface Writes {
  /** A snapshot, by sequence number. */
  readonly lane: OrderedMap<number, StoredWrite>;
  /** What all writes depend on besides the records. If it changes, they run again. */
  readonly basis: string;
  /** Whether the confirmed records contain the write's effect. */
  isConfirmed(write: StoredWrite): boolean;
}

export class RecordStore<V> {
  readonly #kind: RecordKind<V>;
  readonly #table = new Table<V>();
  readonly #overlay = new Overlay(this.#table);
  /** The writes that were unconfirmed at the last `advance`. */
  readonly layers = this.#overlay.layers;
  /** By id, the confirmed records of a later version, including those that are ignored. */
  readonly newer = new Map<string, CopiedRecord>();
  /** As in `CopyChange`. When it changes, the records that were kept in place of ignored ones go. */
  erasedAt = -1;
  #takenErasedAt = -1;
  #arrived: (readonly [id: string, record: CopiedRecord | undefined])[] = [];
  #isReplaced = false;
  #writes: Writes | undefined;

  constructor(kind: RecordKind<V>) {
    this.#kind = kind;
  }

  /** Only the records that are confirmed from now on stay. */
  replace(): void {
    this.#arrived = [];
    this.#isReplaced = true;
  }

  confirm(id: string, record: CopiedRecord | undefined): void {
    this.#arrived.push([id, record]);
  }

  confirmed(id: string): CopiedRecord | undefined {
    return this.#overlay.confirmed(id);
  }

  /** With the pending writes in front of a sequence number. */
  before(id: string, sequence: number): CopiedRecord | undefined {
    return this.#overlay.get(id, sequence);
  }

  /** Returns a snapshot. Only one call may be under way. */
  advance(writes: Writes): MaybePromise<Table<V>> {
    this.#takeRecords();
    this.#takeWrites(writes);
    this.#isReplaced = false;
    const waiting = this.#runUntilOneWaits();
    return whenKnown(waiting && this.#runAllAfter(waiting), () => this.#updateTable());
  }

  /** A snapshot with one more write, for while `advance` waits. It lacks what would have to wait, too. */
  preview(shown: Table<V>, write: StoredWrite): Table<V> {
    const table = shown.snapshot();
    const below = { get: (id: string) => shown.entries.get(id)?.record };
    const written = this.#kind.run({ write } as Layer, below as Below);
    for (const [id, record] of written instanceof Promise ? [] : written) {
      const { confirmed, writers: earlier = [] } = shown.entries.get(id) ?? {};
      const writers = [{ write }, ...earlier];
      // The latest stay, and the first.
      writers.splice(SEEN_WRITES_MAX, writers.length - SEEN_WRITES_MAX - 1);
      const entry = this.#entryOf(shown, id, confirmed, record, writers);
      if (!(entry instanceof Promise)) table.set(id, entry);
    }
    return table;
  }

  #takeRecords(): void {
    const [overlay, arrived] = [this.#overlay, this.#arrived.splice(0)];
    if (this.#isReplaced && this.#table.entries.size) {
      const kept = new Map(arrived);
      for (const id of this.#table.ids()) if (!kept.has(id)) arrived.push([id, undefined]);
    }
    for (const [id, record] of arrived) {
      const known = overlay.confirmed(id);
      if (record && this.#kind.isNewer?.(record)) this.newer.set(id, record);
      else this.newer.delete(id);
      if (!isSameRecord(known, record) && !(known && record && this.#kind.ignores?.(record, known)))
        overlay.confirm(id, record);
    }
    if (this.erasedAt !== this.#takenErasedAt && this.erasedAt >= 0)
      for (const [id, record] of this.newer)
        if (!isSameRecord(overlay.confirmed(id), record)) overlay.confirm(id, record);
    this.#takenErasedAt = this.erasedAt;
  }

  #takeWrites(writes: Writes): void {
    const { lane, basis, isConfirmed } = writes;
    const { layers } = this;
    const [overlay, before] = [this.#overlay, this.#writes];
    const take = (sequence: number, write?: StoredWrite): void => {
      const layer = layers.get(sequence);
      const wanted = write && !isConfirmed(write) ? write : undefined;
      if (layer && wanted && isSameWrite(layer.write, wanted)) return void (layer.write = wanted);
      if (layer) overlay.remove(layer);
      if (wanted) overlay.add(wanted);
    };
    this.#writes = writes;
    const isRebased = basis !== before?.basis;
    if (isRebased) for (const layer of layers.scan({ isReversed: true })) overlay.remove(layer);
    else for (const [sequence, write] of lane.diff(before.lane)) take(sequence, write);
    if (isRebased || this.#isReplaced) for (const write of lane.scan()) take(write.sequence, write);
    // The server takes the writes of a lane in their order.
    for (let first; (first = layers.scan({}, 1)[0]) && isConfirmed(first.write);)
      overlay.remove(first);
  }

  #runUntilOneWaits(): Promise<void> | undefined {
    const overlay = this.#overlay;
    for (;;) {
      const layer = overlay.next(this.#kind.isSameInput);
      if (layer === undefined) return undefined;
      const running = this.#kind.run(layer, overlay.begin(layer));
      const finished = whenKnown(running, (written) => overlay.finish(layer, written));
      if (finished instanceof Promise) return finished;
    }
  }

  async #runAllAfter(waiting: Promise<void> | undefined): Promise<void> {
    for (; waiting; waiting = this.#runUntilOneWaits()) await waiting;
  }

  #updateTable(): MaybePromise<Table<V>> {
    const [table, overlay] = [this.#table, this.#overlay];
    const waiting: Promise<void>[] = [];
    for (const [id, confirmed] of overlay.touched) {
      const entry = this.#entryOf(table, id, confirmed, overlay.get(id), overlay.writersOf(id));
      const set = whenKnown(entry, (it) => table.set(id, it));
      if (set instanceof Promise) waiting.push(set);
    }
    overlay.touched.clear();
    return whenKnown<unknown, Table<V>>(waiting.length && Promise.all(waiting), () =>
      table.snapshot(),
    );
  }

  #entryOf(
    table: Table<V>,
    id: string,
    confirmed: CopiedRecord | undefined,
    record: CopiedRecord | undefined,
    writers: Entry['writers'],
  ): MaybePromise<Entry<V>> {
    const [kind, before] = [this.#kind, table.entries.get(id)];
    const place = record ? kind.placeOf(record, before) : (before?.place ?? 0);
    const decoded =
      record && (record === before?.record ? before.message : kind.decode(id, record));
    return whenKnown(decoded, (message) => ({
      confirmed,
      record,
      message,
      isPending: !!writers,
      writers,
      place,
    }));
  }
}

const isSameWrite = (one: StoredWrite, other: StoredWrite): boolean =>
  one.timestampMs === other.timestampMs &&
  isSameBytes(one.body, other.body) &&
  `${one.removed}` === `${other.removed}`;
