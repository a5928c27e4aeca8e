import { orElse, whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import type { Loading, RoomMessage } from '../api.ts';
import type { CopyUpdate, Seed, Want } from '../link.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import type { Below, Layer, Records } from '../store/overlay.ts';
import { RecordStore, type RecordKind, type Writes } from '../store/record-store.ts';
import { Table, type Entry } from '../store/table.ts';
import type { Lane, LaneWatcher } from './lanes.ts';
import { LazyStore } from './lazy-store.ts';
import type { RoomContext } from './lazy-store.ts';
import { NOT_READY, loadingAfter } from './loading.ts';
import { contentOf, decodeOrSkip } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import type { Marks } from './shown-offsets.ts';
import type { Wanted } from './wants.ts';

export const NO_MARKS: Marks = { lastOffset: -1, writer: '', ownSequence: 0 };
/** Listeners hear of so many writes in a row within their calls, and of the rest of a loop once. */
const TOLD_AT_ONCE_MAX = 16;

/** Feeds a `RecordStore` from the session and the outbox, and shows its snapshots. */
export abstract class View<V, Snapshot>
  extends LazyStore<Snapshot>
  implements LaneWatcher, RecordKind<V>
{
  wanted: Wanted | undefined;
  /** Set while the view has only preloaded records. */
  seed: Seed | undefined;
  /** As in `Want`. */
  emptySeed: Want<'rows'>['emptySeed'];
  store = new RecordStore<V>(this);
  readonly topic: AnyTopic;
  marks: Marks = NO_MARKS;
  protected loading = NOT_READY;
  /** What the app sees. */
  shown = { table: new Table<V>(), loading: NOT_READY };
  /** Counts the writes of this tab until the next microtask, which tells what is left. */
  writesInRow = 0;
  /** Raise it to run all pending writes again. */
  protected reruns = 0;
  readonly lane: Lane;
  #snapshot: Snapshot | undefined;
  #content: unknown;
  #unwatch: (() => void) | undefined;
  /** The render that is under way, with the writes that were made since it has begun. */
  #rendering: { done?: MaybePromise<void>; readonly late: StoredWrite[] } | undefined;
  #current: Promise<void> = Promise.resolve();
  /** The first write that a restore had lost, when the view last ran all writes again for that reason. */
  #firstLost: StoredWrite | undefined;
  #isQueued = false;
  #isUntold = false;
  #isTelling = false;

  constructor(room: RoomContext, topic: AnyTopic) {
    super(room);
    this.topic = topic;
    this.lane = { room: room.name, topic: topic.name };
  }

  abstract run(layer: Layer, below: Below): MaybePromise<Records>;
  abstract isSameInput(one: CopiedRecord | undefined, other: CopiedRecord | undefined): boolean;
  abstract placeOf(record: CopiedRecord, before: Entry<V> | undefined): number;
  protected abstract want(): Want<'events' | 'rows'>;
  protected abstract apply(update: CopyUpdate): void;
  /** Takes the view's further state as a render begins. The function shows it, and says whether it has changed. */
  protected abstract prepare(): MaybePromise<() => boolean>;
  protected abstract compose(): Snapshot;
  protected abstract clear(): void;

  invalidate(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#current = this.#current.then(async () => {
      while (this.#rendering) await this.#rendering.done;
      this.#isQueued = false;
      if (this.wanted) await this.#render();
    });
  }

  rendered(): Promise<void> {
    return this.#current;
  }

  showNow(write: StoredWrite): void {
    // The next render may have to wait for a prediction.
    if (!this.writesInRow++)
      void Promise.resolve().then(() => {
        this.writesInRow = 0;
        this.#tell();
      });
    if (this.#rendering) this.#rendering.late.push(write);
    else if (!(this.#render() instanceof Promise)) return;
    this.#show(this.store.preview(this.shown.table, write), this.shown.loading, false);
  }

  decode(id: string, record: CopiedRecord): MaybePromise<RoomMessage<V> | undefined> {
    return decodeOrSkip(this.room, this.topic, id, record);
  }

  update(update: CopyUpdate): void {
    const { change } = update;
    this.loading = loadingAfter(this.loading, update, this.room, !change);
    if (change?.isFirst) this.store.replace();
    this.apply(update);
    if (change !== undefined) {
      const { lastOffset, writer, ownSequence } = change;
      // The records have gone with their room, which is later than all of them.
      const offset = lastOffset < this.marks.lastOffset ? this.marks.lastOffset + 1 : lastOffset;
      if (offset > lastOffset) this.room.shownOffsets.raise(this.lane, offset);
      this.room.shownOffsets.reach(this.lane, offset, change.reached);
      this.marks = { lastOffset, writer, ownSequence };
      this.seed = undefined;
      this.emptySeed = undefined;
    }
    this.invalidate();
  }

  protected snapshot(): Snapshot {
    return (this.#snapshot ??= this.compose());
  }

  /** The messages in the snapshot's form. It stays the same object until they change. */
  protected content<Content>(of: (table: Table<V>) => Content): Content {
    return (this.#content ??= of(this.shown.table)) as Content;
  }

  protected follow(onUpdate = (update: CopyUpdate): void => this.update(update)): Wanted {
    return this.room.wants.add<'events' | 'rows'>({
      want: () => ({ ...this.want(), seed: this.seed, emptySeed: this.emptySeed }),
      onUpdate,
    });
  }

  protected activate(): void {
    this.wanted = this.follow();
    this.#unwatch = this.room.mirror.lanes.watch(this.lane, this);
    this.invalidate();
  }

  protected deactivate(): void {
    this.wanted?.release();
    this.#unwatch?.();
    this.room.shownOffsets.raise(this.lane, this.marks.lastOffset);
    [this.wanted, this.marks, this.loading] = [undefined, NO_MARKS, NOT_READY];
    this.store = new RecordStore(this);
    this.shown = { table: new Table(), loading: NOT_READY };
    this.#snapshot = this.#content = undefined;
    this.clear();
  }

  protected pendingRecord(write: StoredWrite): CopiedRecord {
    const { timestampMs, sequence } = write;
    const author = this.room.user()?.id ?? null;
    return { ...contentOf(write), offset: -1, timestampMs, author, sequence };
  }

  /** The writes up to these marks are not shown as pending. */
  protected confirmedMarks(): Marks {
    return this.marks;
  }

  /** A snapshot, by sequence number. */
  protected writesToShow(): Writes['lane'] {
    return this.room.mirror.lanes.snapshot(this.lane);
  }

  #writes(): Writes {
    const { mirror, user, patterns } = this.room;
    const { lastOffset, writer, ownSequence } = this.confirmedMarks();
    const lane = this.writesToShow();
    const [next] = lane.scan({ after: ownSequence }, 1);
    // The copy may have counted a lost write as confirmed until now. A rerun can change the marks, so there is only one.
    const isLeftOut = next?.acceptedMs && !next.outcome && !this.store.layers.get(next.sequence);
    if (isLeftOut && next !== this.#firstLost) {
      this.#firstLost = next;
      this.reruns++;
    }
    return {
      lane,
      // A part of the app that is loaded later may bring more mutations.
      basis: `${mirror.writer} ${this.topic.mutations?.size} ${user()?.id} ${patterns()} ${this.reruns}`,
      isConfirmed: ({ sequence, outcome }) =>
        (writer === mirror.writer && sequence <= ownSequence) ||
        (outcome?.state === 'sent' && outcome.offset <= lastOffset),
    };
  }

  /** It waits only for predictions and asynchronous schemas. */
  #render(): MaybePromise<void> {
    const { store, loading } = this;
    const late: StoredWrite[] = [];
    const rendering = (this.#rendering = { late, done: undefined as MaybePromise<void> });
    const work = (): MaybePromise<void> => {
      const prepared = this.prepare();
      return whenKnown(store.advance(this.#writes()), (table) =>
        whenKnown(prepared, (showRest) => {
          const hasMore = store === this.store && showRest();
          for (const write of late) table = store.preview(table, write);
          this.#rendering = undefined;
          if (store === this.store) this.#show(table, loading, hasMore);
        }),
      );
    };
    return (rendering.done = orElse(work, (error) => {
      this.#rendering = undefined;
      this.room.report(error);
    }));
  }

  #show(table: Table<V>, loading: Loading, hasMore: boolean): void {
    const before = this.shown;
    const hasChanged = table.changedSince(before.table).length > 0;
    this.shown = { table, loading };
    if (hasChanged) this.#content = undefined;
    if (hasChanged || hasMore || loading !== before.loading) {
      this.#snapshot = undefined;
      this.#isUntold = true;
    }
    this.#tell();
  }

  #tell(): void {
    if (!this.#isUntold || this.#isTelling || this.writesInRow > TOLD_AT_ONCE_MAX) return;
    [this.#isUntold, this.#isTelling] = [false, true];
    this.changed();
    this.#isTelling = false;
  }
}
