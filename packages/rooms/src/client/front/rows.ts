import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { tableOfKey } from '../../queries/tables.ts';
import { hidingAs, mayHidePartOf } from '../../records/hidden-fields.ts';
import { updatedRow } from '../../records/updates.ts';
import type { Loading, RoomMessage, Rows, RowsSnapshot } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord } from '../storage/format.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { isSameRow } from '../store/same-record.ts';
import type { Entry } from '../store/table.ts';
import type { RoomContext } from './lazy-store.ts';
import {
  decodeOrSkip,
  isNewer,
  skip,
  type AnyTopic,
  type Holdings,
  type Predictor,
} from './messages.ts';
import { lazyRowsOf, rowsSnapshotOf } from './row-map.ts';
import { View } from './view.ts';
import type { Wanted } from './wants.ts';

/** Takes the updates of a copy, and passes them on without the stored rows that the device knows to be outdated. */
export type RowsCheck = (
  room: RoomContext,
  topic: AnyTopic,
  deliver: (update: CopyUpdate) => void,
) => { onUpdate(update: CopyUpdate): void; release(): void };

let checkRows: RowsCheck | undefined;

/**
 * Only the answers to queries can disprove stored rows. So the check comes with the queries, and other pages do not download it.
 * It is set once, when their code is loaded. A room or a topic could only get it from a call of `query`, but answers of an earlier
 * visit can disprove the rows of a store that opens before that call.
 */
export function withRowsCheck<T>(check: RowsCheck, user: T): T {
  checkRows = check;
  return user;
}

export class RowsStore<V> extends View<V, RowsSnapshot<V>> implements Rows<V> {
  readonly isSameInput = isSameRow;
  #predictor: Predictor | undefined;
  #deletedAt = -1;
  #lastPlace = 0;
  /** As in `CopyChange`. A prediction then cannot take a missing row for one that does not exist. */
  #lacksRow = false;
  /** The first write that it has seen before its acceptance, and whether it has left out an earlier one. */
  #firstPending = Infinity;
  #hasLeftOut = false;
  /** Of the last change that has gone into the check. The store is going to show it, even if its session ends first. */
  #checkedOffset: number | undefined;
  /** As in `CopyChange`. */
  #restoredAt: number | undefined;

  readonly get = (key: string): RoomMessage<V> | undefined =>
    this.shown.table.entries.get(key)?.message;

  readonly isPending = (key: string): boolean =>
    this.shown.table.entries.get(key)?.isPending ?? false;

  readonly deletedAt = (): number => this.#deletedAt;

  readonly getLoading = (): Loading => this.shown.loading;

  readonly onChange = (listener: (keys: readonly string[]) => void): (() => void) => {
    let told: typeof this.shown | undefined = this.shown;
    const tell = (): void => {
      const before = told;
      if (before && before !== this.shown)
        listener((told = this.shown).table.changedSince(before.table));
    };
    // These listeners keep state of their own, which may be half changed while their program writes.
    const end = this.subscribe(() =>
      this.writesInRow > 0 && this.wanted ? Promise.resolve().then(tell) : tell(),
    );
    return () => {
      told = undefined;
      end();
    };
  };

  run(layer: Layer, below: Below, held?: Holdings): MaybePromise<Records> {
    const { key, removed, outcome, sequence } = layer.write;
    if (!outcome) this.#firstPending = Math.min(this.#firstPending, sequence);
    // The outbox keeps accepted writes for long. Without any state, the store cannot tell whether later writes have replaced them.
    if (sequence < this.#firstPending && this.marks.lastOffset < 0) {
      this.#hasLeftOut = true;
      return new Map();
    }
    let row = this.pendingRecord(layer.write);
    if (key === null) {
      this.#predictor ??= this.topic.predictorFor?.(this.room);
      if (this.#lacksRow)
        held ??= { lacksTables: true, need: () => false, has: (id) => !!this.store.confirmed(id) };
      return this.#predictor?.run(layer, row, below, held) ?? new Map();
    }
    const topic = this.tableOf(key);
    if (!topic) return new Map();
    // The server will refuse a write that gives no valid row, so later writes must not build on it.
    const resultOf = (isValid: unknown): Records =>
      new Map([[key, isValid ? (row.value ? row : undefined) : below.get(key)]]);
    try {
      if (removed) row = { ...row, ...updatedRow(topic, below.get(key), { ...row, removed }) };
    } catch {
      return resultOf(false);
    }
    if (!row.value) return resultOf(true);
    if (topic.value.schema) row = hidingAs(row, below.get(key), topic);
    return whenKnown(decodeOrSkip(this.room, topic, key, row), (it) =>
      resultOf(it && !topic.isUnfit?.(it.value)),
    );
  }

  /** A row of a newer version has not gone. So it stays as this page has last understood it, unless a view may hide a part of that. */
  ignores(record: CopiedRecord, known: CopiedRecord): boolean {
    return this.reportIfNewer(record) && !mayHidePartOf(record, known);
  }

  /** Returns whether the record is of a newer version than this page knows. */
  protected reportIfNewer(record: CopiedRecord): boolean {
    const topic = this.tableOf(record.key!);
    const isUnknown = !!topic && isNewer(topic, record);
    if (isUnknown) skip(this.room, topic, record);
    return isUnknown;
  }

  /** As in a `Map`, a new row comes last, and a changed one stays where it is. */
  placeOf(_: CopiedRecord, before: Entry<V> | undefined): number {
    return before?.place || ++this.#lastPlace;
  }

  /** Undefined if the store has no rows of that table. */
  protected tableOf(storedKey: string): AnyTopic | undefined {
    return tableOfKey(storedKey) ? undefined : this.topic;
  }

  protected want(): Want<'rows'> {
    const seenOffset = this.#checkedOffset ?? this.marks.lastOffset;
    const restoredAt = this.#restoredAt;
    return { kind: 'rows', room: this.room.name, topic: this.topic.name, seenOffset, restoredAt };
  }

  protected override follow(): Wanted {
    const check = checkRows?.(this.room, this.topic, (update) => this.update(update));
    const onUpdate = (update: CopyUpdate): void => {
      this.#checkedOffset = update.change?.lastOffset ?? this.#checkedOffset;
      check!.onUpdate(update);
    };
    const { refresh, release } = super.follow(check && onUpdate);
    return {
      refresh,
      release() {
        check?.release();
        release();
      },
    };
  }

  protected apply({ change }: CopyUpdate): void {
    if (change === undefined) return;
    if (this.#lacksRow !== !!change.lacksRow) this.reruns++;
    this.#lacksRow = !!change.lacksRow;
    this.#restoredAt = change.restoredAt ?? this.#restoredAt;
    this.#deletedAt = change.deletedAt ?? Infinity;
    for (const record of change.records)
      if (record.key !== null) this.store.confirm(record.key, record.value ? record : undefined);
  }

  protected prepare(isReady = this.loading.isReady): () => boolean {
    if (this.#hasLeftOut && this.marks.lastOffset >= 0) {
      this.#hasLeftOut = false;
      this.reruns++;
    }
    return () => {
      // Before the rows are there, a function may well miss one.
      if (isReady) this.#predictor?.reportFailures(this.store.layers);
      return false;
    };
  }

  protected compose(): RowsSnapshot<V> {
    return rowsSnapshotOf(this.content(lazyRowsOf), this.shown.loading);
  }

  protected clear(): void {
    this.#predictor = undefined;
    this.#lacksRow = false;
    this.#firstPending = Infinity;
    this.#checkedOffset = undefined;
  }
}
