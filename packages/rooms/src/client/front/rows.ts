import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { tableOfKey } from '../../queries/tables.ts';
import { hidingAs, mayHidePartOf } from '../../records/hidden-fields.ts';
import { updatedRow } from '../../records/updates.ts';
import type { Loading, RoomMessage, Rows, RowsSnapshot } from '../api.ts';
import type { CopyChange, CopyUpdate, Seed, Want } from '../link.ts';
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
import type { floorsOf } from './queries/floors.ts';
import { lazyRowsOf, rowsSnapshotOf } from './row-map.ts';
import { seenLiveAtOf, type SeenRows } from './shown-offsets.ts';
import { strippedWrites } from './stripped-writes.ts';
import { View } from './view.ts';
import type { Wanted } from './wants.ts';

/** Takes the updates of a copy, and passes them on without the stored rows that the device knows to be outdated. */
export type RowsCheck = (
  room: RoomContext,
  topic: AnyTopic,
  deliver: (update: CopyUpdate) => void,
) => {
  onUpdate(update: CopyUpdate): void;
  /** Looks for the preloaded rows of which a view has hidden something since. */
  checkSeed?(seed: Seed, onHidden: (rows: readonly CopiedRecord[]) => void): Wanted;
  release(): void;
};

let checkRows: RowsCheck | undefined;
let floorsIn: typeof floorsOf | undefined;

/**
 * Only the answers to queries can disprove stored rows. So the check comes with the queries, and other pages do not download it.
 * It is set once, when their code is loaded. A room or a topic could only get it from a call of `query`, but answers of an earlier
 * visit can disprove the rows of a store that opens before that call.
 */
export function withRowsCheck<T>(check: RowsCheck, floors: typeof floorsOf, user: T): T {
  checkRows = check;
  floorsIn = floors;
  return user;
}

/**
 * For a write that a closing store still predicts. The next store predicts it again on top of the stored rows, unless the outbox has
 * forgotten it by then, as it does when its row is deleted. From then on, the tab must not show the rows that it has replaced.
 */
function guardReplaced(room: RoomContext, topic: AnyTopic, { write, written }: Layer): void {
  const { sequence, key } = write;
  const { mirror, shownOffsets } = room;
  const floors = floorsIn?.(room, topic);
  if (key === null) floors?.notePrediction(sequence, [...written.keys()]);
  mirror.whenForgotten(write, (offset, forgotten) => {
    const seen = shownOffsets.rowsOf(forgotten);
    if (floors) floors.noteAccepted(forgotten, offset);
    else if (offset > seen.seenOffset)
      shownOffsets.setRows(forgotten, { seenOffset: offset, restoredAt: seen.restoredAt });
  });
}

export class RowsStore<V> extends View<V, RowsSnapshot<V>> implements Rows<V> {
  readonly isSameInput = isSameRow;
  #predictor: Predictor | undefined;
  #deletedAt = -1;
  #lastPlace = 0;
  /** As in `CopyChange`. A prediction then cannot take a missing row for one that does not exist. */
  #lacksRow = false;
  /** The offset of the latest stored row that the server has yet to confirm. Another copy may have brought it. */
  #newestOffset = -1;
  /** Set while it shows rows that the room may never have had together, or cannot read one. The app then gets the second in place of the first. */
  #torn: readonly [ofCopy: Loading, forApp: Loading] | undefined;
  /** The first write that it has seen before its acceptance, and whether it has left out an earlier one. */
  #firstPending = Infinity;
  #hasLeftOut = false;
  /** Of the last change that has gone into the check. The store is going to show it, even if its session ends first. */
  #checkedOffset: number | undefined;
  /** Undefined until it has had a change. The tab remembers it for the next use. */
  #seen: SeenRows | undefined;
  /** Whether there is a `RowsCheck`. That leaves out single rows, so the session need not withhold a whole copy. */
  #isChecked = false;
  /** Whether it shows a copy that the server has yet to bring up to date. */
  #isBehind = false;
  #wasLive = false;
  /** By key, the offsets of the stripped writes that such a copy lacks. Their rows are left out. */
  readonly #replaced = new Map<string, number>();

  /** By key, what the session has of the rows that a preloaded answer has corrected. */
  readonly #uncorrected = new Map<string | null, CopiedRecord>();

  readonly get = (key: string): RoomMessage<V> | undefined =>
    this.shown.table.entries.get(textOf(key))?.message;

  readonly isPending = (key: string): boolean =>
    this.shown.table.entries.get(textOf(key))?.isPending ?? false;

  readonly deletedAt = (): number => this.#deletedAt;

  readonly getLoading = (): Loading => this.#torn?.[1] ?? this.shown.loading;

  /** For `predicted`. It also has a `completeAtMs` if rows are left out, because a prediction tells by itself what it lacks. */
  loadingForCalls(): Loading {
    return this.shown.loading;
  }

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

  /** A row of a newer version has not gone. So it stays as this page has last understood it, until an erasure or a view may take that. */
  ignores(record: CopiedRecord, known: CopiedRecord): boolean {
    return (
      this.reportIfNewer(record) &&
      !mayHidePartOf(record, known, !this.room.isReshaped(this.tableOf(record.key!)!))
    );
  }

  isNewer(record: CopiedRecord): boolean {
    const topic = this.tableOf(record.key!);
    return !!topic && isNewer(topic, record);
  }

  /** Returns whether the record is of a newer version than this page knows. */
  protected reportIfNewer(record: CopiedRecord): boolean {
    const isUnknown = this.isNewer(record);
    if (isUnknown) skip(this.room, this.tableOf(record.key!)!, record);
    return isUnknown;
  }

  /** As in a `Map`, a new row comes last, and a changed one stays where it is. */
  placeOf(_: CopiedRecord, before: Entry<V> | undefined): number {
    return before?.place || ++this.#lastPlace;
  }

  /** The tab has got further `Corrections`, which may concern the rows that it shows. */
  review(): void {
    const isLive = this.#wasLive && !this.#isBehind && this.room.status().connection === 'online';
    if (isLive) this.room.shownOffsets.correctionsOf(this.lane)?.settleAll();
    else this.wanted?.refresh();
  }

  /** Undefined if the store has no rows of that table. */
  protected tableOf(storedKey: string): AnyTopic | undefined {
    return tableOfKey(storedKey) ? undefined : this.topic;
  }

  protected want(): Want<'rows'> {
    const seen = this.#lastSeen();
    const seenOffset = Math.max(seen.seenOffset, this.#checkedOffset ?? this.marks.lastOffset);
    return { kind: 'rows', ...this.lane, ...seen, seenOffset, heedsErasures: true };
  }

  protected override follow(): Wanted {
    const check = checkRows?.(this.room, this.topic, (update) => this.update(update));
    this.#isChecked = check !== undefined;
    const onUpdate = (update: CopyUpdate): void => {
      this.#checkedOffset = update.change?.lastOffset ?? this.#checkedOffset;
      check!.onUpdate(update);
    };
    const { refresh, release } = super.follow(check && onUpdate);
    const { seed } = this;
    const seedCheck =
      seed && this.room.shownOffsets.correctionsOf(this.lane)
        ? check?.checkSeed?.(seed, (rows) => this.#hideInSeed(rows))
        : undefined;
    return {
      refresh,
      release() {
        seedCheck?.release();
        check?.release();
        release();
      },
    };
  }

  protected override deactivate(): void {
    for (const layer of this.store.layers.scan()) guardReplaced(this.room, this.topic, layer);
    super.deactivate();
  }

  protected apply({ change, isReady, failure }: CopyUpdate): void {
    this.#isBehind = !isReady || !!failure || this.room.status().connection !== 'online';
    if (change === undefined) return;
    this.#noteSeen(change);
    const isAwaiting = this.#endReplaced(change);
    const records = this.#corrected(change);
    const hasLeftOut = isAwaiting || this.#replaced.size + this.#uncorrected.size > 0;
    this.#setLacksRow(!!change.lacksRow || hasLeftOut);
    this.#deletedAt = change.deletedAt ?? Infinity;
    this.store.erasedAt = change.erasedAt ?? this.store.erasedAt;
    if (change.isFirst || !this.#isBehind) this.#newestOffset = -1;
    for (const { offset, value } of this.#isBehind ? change.records : [])
      if (value) this.#newestOffset = Math.max(this.#newestOffset, offset);
    for (const record of records)
      if (record.key !== null && !this.#replaced.has(record.key))
        this.store.confirm(record.key, record.value ? record : undefined);
  }

  #hideInSeed(rows: readonly CopiedRecord[]): void {
    for (const store of this.room.mirror.lanes.watchersOf(this.lane))
      if (store !== this) (store as Partial<RowsStore<unknown>>).review?.();
    if (this.seed === undefined) return;
    for (const row of rows) this.store.confirm(row.key!, row.value ? row : undefined);
    this.#setLacksRow(true);
    this.invalidate();
  }

  #corrected({ records, isFirst, lastOffset, viewedAtMs }: CopyChange): readonly CopiedRecord[] {
    const corrections = this.room.shownOffsets.correctionsOf(this.lane);
    const uncorrected = this.#uncorrected;
    if (!corrections && uncorrected.size === 0) return records;
    if (isFirst) uncorrected.clear();
    for (const { key } of records) uncorrected.delete(key);
    if (!this.#isBehind) {
      // The server has vouched for the rows that it has not sent again.
      const all = [...uncorrected.values(), ...records];
      uncorrected.clear();
      corrections?.settleAll();
      return all;
    }
    // A session replaces preloaded rows only with a later copy.
    const atMs = this.seed ? Infinity : (viewedAtMs ?? Infinity);
    return records.map((row) => {
      if (!corrections || row.key === null || !row.value) return row;
      const corrected = corrections.correct(row, lastOffset, atMs);
      if (corrected !== row) uncorrected.set(row.key, row);
      return corrected ?? { ...row, value: null };
    });
  }

  #setLacksRow(lacksRow: boolean): void {
    if (this.#lacksRow !== lacksRow) this.reruns++;
    this.#lacksRow = lacksRow;
  }

  #lastSeen(): SeenRows {
    return this.#seen ?? this.room.shownOffsets.rowsOf(this.lane);
  }

  #noteSeen(change: CopyChange): void {
    const { lastOffset, viewedAtMs, liveAt, restoredAt } = change;
    const before = this.#lastSeen();
    const isEmptied = lastOffset < 0 && this.marks.lastOffset >= 0;
    // Preloaded rows that are taken back may have been those of another user.
    if (isEmptied && this.seed) return void (this.#seen = undefined);
    // The rows have gone with their room, which is later than all of them.
    const offset = isEmptied ? this.marks.lastOffset + 1 : lastOffset;
    const seenOffset = this.#isChecked ? -1 : offset;
    // After a restore, the server's offset is right although it is lower.
    const isPresent = !this.#isBehind && lastOffset >= 0;
    const seenAtMs = this.#isChecked ? undefined : viewedAtMs;
    const isLater = isPresent || (lastOffset >= 0 && liveAt! > before.seenLiveAt!);
    const later = isLater || seenOffset >= before.seenOffset ? { seenOffset, seenAtMs } : before;
    // After an empty state, the floor stays above the rows that have gone.
    const isNoted = !this.#isChecked && (later !== before || lastOffset < 0);
    const seenLiveAt = isNoted ? seenLiveAtOf(change) : before.seenLiveAt;
    this.#seen = { ...later, seenLiveAt, restoredAt: restoredAt ?? before.restoredAt };
    this.#wasLive ||= isPresent;
  }

  #leaveOutReplaced(): void {
    for (const [{ written, write }, offset] of strippedWrites(this.store, this.room.mirror)) {
      if (offset <= this.marks.lastOffset || write.sequence <= this.marks.ownSequence) continue;
      for (const key of written.keys()) {
        this.#replaced.set(key, offset);
        this.store.confirm(key, undefined);
      }
      this.#setLacksRow(true);
      const seen = this.#lastSeen();
      this.#seen = {
        ...seen,
        seenOffset: Math.max(seen.seenOffset, offset),
        seenLiveAt: undefined,
      };
    }
  }

  /** Returns whether the store lacks some of these rows until the next change. */
  #endReplaced({ lastOffset, records, isFirst }: CopyChange): boolean {
    const ended = new Set<string | null>();
    for (const [key, offset] of this.#replaced)
      if (!this.#isBehind || offset <= lastOffset) ended.add(key);
    if (ended.size === 0) return false;
    for (const key of ended) this.#replaced.delete(key!);
    for (const { key } of records) ended.delete(key);
    if (ended.size === 0 || isFirst) return false;
    // A restore has lost their writes, so the session has these rows unchanged. It now sends all rows again.
    this.wanted?.refresh();
    return true;
  }

  protected prepare(isReady = this.loading.isReady): () => boolean {
    if (this.#isBehind) this.#leaveOutReplaced();
    if (this.#hasLeftOut && this.marks.lastOffset >= 0) {
      this.#hasLeftOut = false;
      this.reruns++;
    }
    const { loading } = this;
    const isTorn = this.#lacksRow || this.#newestOffset > this.marks.lastOffset;
    return () => {
      // Before the rows are there, a function may well miss one.
      if (isReady) this.#predictor?.reportFailures(this.store.layers);
      const before = this.#torn;
      if (!isTorn && this.store.newer.size === 0) this.#torn = undefined;
      else if (before?.[0] !== loading)
        this.#torn = [loading, { ...loading, completeAtMs: undefined }];
      return this.#torn !== before;
    };
  }

  protected compose(): RowsSnapshot<V> {
    return rowsSnapshotOf(this.content(lazyRowsOf), this.getLoading());
  }

  protected clear(): void {
    this.#predictor = undefined;
    this.#lacksRow = false;
    this.#newestOffset = -1;
    this.#torn = undefined;
    this.#firstPending = Infinity;
    this.#checkedOffset = undefined;
    const { shownOffsets } = this.room;
    const seen = this.#seen;
    // A store with another description of the topic may have come further.
    if (seen && (this.#wasLive || seen.seenOffset >= shownOffsets.rowsOf(this.lane).seenOffset))
      shownOffsets.setRows(this.lane, seen);
    this.#seen = undefined;
    this.#isChecked = this.#isBehind = this.#wasLive = false;
    this.#replaced.clear();
    this.#uncorrected.clear();
  }
}

/** Keys are strings, but a program without types may ask with a numeric id. */
function textOf(key: string | number): string {
  return typeof key === 'number' ? String(key) : key;
}
