import type { RoomRecord } from '../../records/room-record.ts';
import type { Loading, RoomMessage, Rows, RowsSnapshot } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { isNewer, skip } from './messages.ts';
import type { PredictedWrite, Predictor } from './messages.ts';
import { applied } from './row-writes.ts';
import { NOT_READY, View } from './view.ts';

export class RowsStore<V> extends View<V, RowsSnapshot<V>> implements Rows<V> {
  #records = new Map<string, CopiedRecord>();
  /** The records that a running prediction reads. They must not change under it. */
  #lent: ReadonlyMap<string, CopiedRecord> | undefined;
  /** The unconfirmed writes of the last render, by key. */
  #writes = new Map<string, PredictedWrite[]>();
  #predictor: Predictor | undefined;
  #dirty = new Set<string>();
  #rows = new Map<string, RoomMessage<V>>();
  #shown = NOT_READY;
  #deletedAt = -1;
  #changedKeys: readonly string[] = [];
  #snapshot: RowsSnapshot<V> | undefined;

  readonly get = (key: string): RoomMessage<V> | undefined => this.#rows.get(key);

  readonly isPending = (key: string): boolean => this.#writes.has(key);

  readonly deletedAt = (): number => this.#deletedAt;

  readonly getLoading = (): Loading => this.#shown;

  readonly onChange = (listener: (keys: readonly string[]) => void): (() => void) =>
    this.subscribe(() => listener(this.#changedKeys));

  protected snapshot(): RowsSnapshot<V> {
    return (this.#snapshot ??= { ...this.#shown, rows: new Map(this.#rows) });
  }

  protected want(): Want<'rows'> {
    const seenOffset = this.marks.lastOffset;
    return { kind: 'rows', room: this.room.name, topic: this.topic.name, seenOffset };
  }

  protected apply({ change }: CopyUpdate): void {
    if (change === undefined) return;
    const before = this.#records;
    this.#deletedAt = change.deletedAt ?? Infinity;
    if (change.isFirst) this.#records = new Map();
    else if (before === this.#lent) this.#records = new Map(before);
    for (const record of change.records) {
      const { key, offset, timestampMs, value } = record;
      if (key === null) continue;
      const known = before.get(key);
      if (known !== undefined && isNewer(this.topic, record)) {
        // The row has not gone, so it stays as this page has last understood it.
        skip(this.room, this.topic, record);
        this.#records.set(key, known);
        continue;
      }
      if (known?.offset !== offset || known.timestampMs !== timestampMs) this.#dirty.add(key);
      if (value === null) this.#records.delete(key);
      else this.#records.set(key, record);
    }
    if (change.isFirst)
      for (const key of before.keys()) if (!this.#records.has(key)) this.#dirty.add(key);
  }

  protected async render(): Promise<() => void> {
    const [dirty, before, { loading }] = [this.#dirty, this.#writes, this];
    const records = this.#records;
    let unconfirmed = this.unconfirmed();
    this.#dirty = new Set();
    if (this.topic.predictorFor && unconfirmed.some(({ key }) => key === null)) {
      const { wanted } = this;
      this.#lent = records;
      this.#predictor ??= this.topic.predictorFor(this.room);
      unconfirmed = await this.#predictor.expand(records, unconfirmed, loading.isReady);
      this.#lent = undefined;
      if (wanted !== this.wanted) return () => {};
    } else this.#predictor = undefined;
    this.#writes = new Map();
    for (const write of unconfirmed) {
      if (write.key === null) continue;
      const writes = this.#writes.get(write.key) ?? [];
      this.#writes.set(write.key, writes);
      writes.push(write);
    }
    for (const key of [...before.keys(), ...this.#writes.keys()])
      if (!areSame(before.get(key), this.#writes.get(key))) dirty.add(key);
    const rows = await Promise.all(Array.from(dirty, (key) => this.#rowOf(key, records.get(key))));
    return () => {
      const keys: string[] = [];
      for (const [index, key] of [...dirty].entries()) {
        const row = rows[index];
        if (row) this.#rows.set(key, row);
        if (row || this.#rows.delete(key)) keys.push(key);
      }
      if (keys.length === 0 && loading === this.#shown) return;
      [this.#shown, this.#changedKeys, this.#snapshot] = [loading, keys, undefined];
      this.changed();
    };
  }

  protected clear(): void {
    this.#changedKeys = [...this.#rows.keys()];
    [this.#records, this.#writes, this.#dirty] = [new Map(), new Map(), new Set()];
    [this.#rows, this.#shown, this.#snapshot] = [new Map(), NOT_READY, undefined];
  }

  async #rowOf(key: string, confirmed: RoomRecord | undefined): Promise<RoomMessage<V> | null> {
    let row: RoomRecord | undefined = confirmed;
    for (const write of this.#writes.get(key) ?? [])
      row = applied(this.topic, row, this.pendingRecord(write), write.removed);
    if (row === undefined) return null;
    const message = await this.decode(key, row);
    return message ?? (confirmed && confirmed !== row ? this.decode(key, confirmed) : null);
  }
}

const areSame = (one: PredictedWrite[] = [], other: PredictedWrite[] = []): boolean =>
  one.length === other.length &&
  one.every(
    (it, at) => it.sequence === other[at]!.sequence && it.prediction === other[at]!.prediction,
  );
